import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiReceivingService
import PhiZeroMQ

/// The thread that runs `Detection`. It owns the heartbeat sockets and the recorder, and asks the machines of silent nodes.
struct DetectorLoop: ~Copyable {
    /// So that deadlines and requests get their share of a turn.
    private static var messagesPerTurn: Int { 4096 }
    private static var connectionEventsPerTurn: Int { 1000 }

    private var detection: Detection
    private var sockets: HeartbeatSockets
    private var message = Message()
    private var recording: LoopRecording
    private var hosts = HostAsker()
    private let background: BackgroundJobs
    private let links: ServiceLinks
    /// A thread that hears nodes for this loop.
    private let source: LocalSource?
    private let queueReader: SystemQueueReader
    private var loop: EventLoop
    private let requestSlot: Int
    private let pingSlot: Int
    private let callSlot: Int
    private let agentSlot: Int?
    private var mustReset = false
    /// When `Detection` was last told that nodes cannot connect.
    private var disconnectedAt: Instant
    /// Whether the last turn has left events of connections unread.
    private var areConnectionsBehind = false
    private var refusalLog = RateLimitedLog<Int32>()

    /// Binds the heartbeat sockets, and restores the detector.
    init(
        _ configuration: ServiceConfiguration, _ recovered: RecoveredState, source: LocalSource?, cluster: ClusterLink?,
        queueReader: SystemQueueReader, _ links: ServiceLinks, in context: Context, stop: WakeUp
    ) throws {
        let access = links.access
        let sockets = try HeartbeatSockets(
            bind: access.secured(configuration.heartbeats + access.listening(.heartbeats), as: .heartbeats),
            connect: access.secured(configuration.connect, as: .heartbeats) + (source.map { [$0.endpoint] } ?? []),
            shard: configuration.ownShard, strangers: access.strangers, in: context)
        var start = Detection.Start(seed: .random(in: .min ... .max))
        start.agent = source?.agent.map { ($0.node, $0.restored) }
        if let cluster { start.shownFleet = { cluster.fleet } }
        start.nodesAwaitingNetwork = Array(access.nodesAwaitingNetwork(at: sockets.bound))
        var detection = try Detection(configuration, recovered, start, links.surroundings)
        links.send(detection.start().mail)
        let session = RecordingSession(bounds: configuration.record, detector: configuration.model.description)
        var recording = LoopRecording(session, waits: configuration.incidents.waits)
        try recording.startUnlessDiskIsFull(&detection.fleet, links)
        var loop = EventLoop(until: stop, timer: try DeadlineTimer(), clock: links.clocks.monotonic)
        requestSlot = loop.add(links.requests)
        pingSlot = loop.add(links.pings.mailbox)
        callSlot = loop.add(fileDescriptor: links.calls.wakeUp.fileDescriptor)
        sockets.add(to: &loop)
        agentSlot = if let agent = source?.agent { loop.add(agent.reports) } else { nil }
        self.loop = loop
        self.detection = detection
        self.sockets = sockets
        self.recording = recording
        self.source = source
        self.queueReader = queueReader
        self.links = links
        background = BackgroundJobs(links)
        disconnectedAt = links.now
    }

    var bound: [Endpoint] { sockets.bound }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    mutating func run() throws(ZeroMQError) {
        defer { recording.finish(&detection.fleet) }
        while true {
            let wakeUp = detection.sleep(otherWork: hosts.due)
            try loop.wait(until: wakeUp, restingUntil: detection.restEnd)
            detection.wake(sourceProgress: source?.progress.instant)
            if loop.isStopped { return carryOut(detection.stop()) }
            if mustReset || !sockets.isBound { renewSocket() }
            let decided = detection.decide(after: try receive())
            links.detection.show(detection.view)
            carryOut(decided)
            let served = detection.step(inputs())
            if !served.mail.feed.isEmpty { links.detection.show(detection.view) }
            carryOut(served)
        }
    }

    // MARK: Inputs

    private mutating func receive() throws(ZeroMQError) -> Detection.Drain {
        let isDeciding = detection.beginReceiving(callsReadUntil: links.calls.readUntil)
        var drain = Detection.Drain()
        for descriptor in detection.largestConnections {
            guard let positions = queueReader.unreadBytes(descriptor) else { continue }
            drain.unread.append(UnreadBytes(connection: descriptor, positions: positions))
        }
        if loop.isReadable(callSlot) || isDeciding && !links.calls.isEmpty { detection.receive(links.calls.drain()) }
        if loop.isReadable(pingSlot) || isDeciding && !links.pings.mailbox.isEmpty {
            detection.receive(links.pings.mailbox.drain())
        }
        var received: [Int32: Int]? = links.delivered.isCounting ? [:] : nil
        drain.isComplete = try receiveFrames(isDeciding: isDeciding, counting: &received)
        if let received { links.delivered.add(received) }
        if areConnectionsBehind || detection.awaitsConnections || !sockets.areConnectionsQuiet {
            drain.connections = try readConnectionEvents()
        }
        return drain
    }

    /// - Returns: Whether it has emptied the sockets.
    private mutating func receiveFrames(isDeciding: Bool, counting received: inout [Int32: Int]?)
        throws(ZeroMQError) -> Bool
    {
        var left = Self.messagesPerTurn
        for index in 0..<sockets.count where isDeciding || !sockets.isQuiet(index) {
            var isEmpty = false
            while !isEmpty {
                isEmpty = try receiveBatch(from: index, counting: &received)
                detection.endBatch()
                left -= HeartbeatIntake.batch
                if !isEmpty, left <= 0 || detection.hasReceivedForLong { return false }
            }
        }
        return true
    }

    /// - Returns: Whether the socket had fewer messages than a batch.
    private mutating func receiveBatch(from index: Int, counting received: inout [Int32: Int]?)
        throws(ZeroMQError) -> Bool
    {
        for _ in 0..<HeartbeatIntake.batch {
            guard let part = try sockets.receive(from: index, into: &message) else { return true }
            if received != nil { message.count(in: &received) }
            detection.receive(message, as: part, from: index)
        }
        return false
    }

    private mutating func readConnectionEvents() throws(ZeroMQError) -> [Connections.Change] {
        var changes: [Connections.Change] = []
        for _ in 0..<Self.connectionEventsPerTurn {
            let event = try sockets.connectionEvent()
            areConnectionsBehind = event != nil
            guard let event else { break }
            switch event {
            case .changed(let change): changes.append(change)
            case .failedHandshake: links.access.audit.refuseHandshakeWithoutKey()
            case .refused(let code):
                refusalLog.refused(
                    for: code, at: links.now, alternative: "let nodes share connections", logger: links.logger)
            }
        }
        return changes
    }

    private mutating func inputs() -> [Detection.Input] {
        var inputs: [Detection.Input] = []
        if let due = hosts.due, links.now >= due, !areConnectionsBehind {
            inputs += hosts.proceed(in: detection, at: links.now)
        }
        if let agentSlot, loop.isReadable(agentSlot) {
            inputs += source?.agent?.reports.drain().map(Detection.Input.agent) ?? []
        }
        if loop.isReadable(requestSlot) { inputs += links.requests.drain() }
        return inputs
    }

    // MARK: Effects

    private mutating func carryOut(_ effects: Detection.Effects) {
        for note in effects.limits { links.limits.apply(note, at: links.now) }
        // It fails only if the context was shut down, and then so does the next turn.
        if let shards = effects.shards { try? sockets.receiveOnly(shards) }
        if !effects.mail.isEmpty { links.send(effects.mail) }
        for case .events(let batch) in effects.mail.feed { hosts.note(batch.events, in: detection, at: batch.decided) }
        for change in effects.calls { links.calls.apply(change) }
        links.pings.deliver(effects.pingAnswers)
        for key in effects.forgotten { source?.agent?.forgotten.put(key) }
        for deliver in effects.deliveries { deliver() }
        for job in effects.jobs { background.start(job) }
        if effects.resetsSocket { mustReset = true }
        recording.carryOut(effects.recording, &detection.fleet, links)
    }

    /// Closes the socket to which nodes connect, or binds it again.
    private mutating func renewSocket() {
        let now = links.now
        let isReset = exchange(&mustReset, with: false)
        if isReset {
            // Without a file descriptor for another socket, this one stays.
            guard (try? sockets.reset(at: now, in: &loop)) != nil else { return }
        } else if !sockets.bindAgain(at: now), now - disconnectedAt < SelfObservation.reconnectionTime / 2 {
            return
        }
        disconnectedAt = now
        detection.noteDisconnection(wasReset: isReset)
    }
}
