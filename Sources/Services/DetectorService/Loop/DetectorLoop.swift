import DequeModule
import EventLoop
import HeartbeatProtocol
import Logging
import PhiAccrual
import PhiConfiguration
import ReceivingService
import ZeroMQ

/// The thread that owns the heartbeat sockets and the detector.
///
/// One turn: wait, receive everything that has arrived, handle deadlines, publish the events. Deadlines are handled
/// only up to an instant until which everything was received: a heartbeat that waited in a queue while the loop or
/// libzmq was slow is not silence.
struct DetectorLoop<Model: ArrivalModel>: ~Copyable {
    /// Limits of a turn, so that deadlines and requests get their share.
    private static var messagesPerTurn: Int { 4096 }
    static var timePerTurn: Duration { .milliseconds(5) }
    /// Heartbeats per reading of the clock: a reading costs as much as several cache misses.
    private static var batch: Int { 256 }
    /// Interval at which records are passed to the recorder.
    private static var flushInterval: Duration { .milliseconds(100) }
    /// Tolerated error of civil time. A slewed clock, at 50 µs per tick, takes at least two ticks for it.
    private static var clockTolerance: Int64 { 100_000 }  // ns
    var sockets: HeartbeatSockets
    /// Whether to close the socket to which nodes connect, and to bind it anew.
    var mustReset = false
    /// When `SelfObservation` was last told that nodes cannot connect.
    var disconnectedAt = MonotonicClock.now
    /// The first bytes of the keys of the nodes whose heartbeats are received.
    var shards: Set<UInt8>
    var detector: RecordingDetector<Model>
    var loop: EventLoop
    let requests: Mailbox<DetectorLoopInput>
    private let requestSlot: Int
    private let agentSlot: Int?
    /// Drained from the mailbox, and not answered yet.
    private var pendingRequests: Deque<DetectorLoopInput> = []
    private var answersFrom = MonotonicClock.now
    let publisher: Mailbox<EventPublisherInput>
    let report: LoopReport
    let logger: Logger
    let clocks: ServiceClocks

    private(set) var message = Message()
    /// Nil without keys.
    var publishers: PublisherGate?
    var refused = RefusedHeartbeats()
    let audit: AuditTrail
    var heartbeats: [Heartbeat] = []
    /// Announcements in the present batch.
    var announced: [NodeAnnouncement] = []
    var events: [Event] = []
    private(set) var announcements = NodeAnnouncements()
    let labels: NodeLabels
    /// Planned absences of selections, for nodes that appear while they last.
    var selectionPauses: [SelectionPause]
    var maintenance: MaintenancePlan
    /// Begun, in order.
    var longRequests: Deque<LongRequest> = []
    var pendingCensus: PendingCensus?
    var requestCount: Int { pendingRequests.count + longRequests.count }
    private(set) var malformed = RateLimitedLog<MalformedHeartbeat>()
    var connections = Connections()
    /// Their descriptors, as of the last flush.
    private(set) var largestConnections: [Int32] = []
    let queueReader: SystemQueueReader
    let recording: RecordingSession
    var recorder: Recorder?
    /// Offset from instants to civil time, in nanoseconds. It changes rarely, and each change is recorded, so that
    /// replays report the same times.
    private(set) var wallOffset: Int64
    private var lastFlush = MonotonicClock.now
    let whatIfThread = BackgroundThread(), arrivalsThread = BackgroundThread()
    /// Nodes that should be heard: all that are configured, and those in its shards.
    var configured: [NodeIdentity]
    var expected: Set<NodeIdentity> = []
    var selfObservation = SelfObservation(at: MonotonicClock.now)
    /// Everything that arrived until this instant was received, and its deadlines are still to be handled.
    private var pendingAdvance: Instant?
    /// What self-observation concluded, until it is applied.
    var conclusions: [SelfObservation.Conclusion] = []
    var findingLog = RateLimitedLog<String>()
    var refusalLog = RateLimitedLog<Int32>()
    /// A thread that hears nodes for this loop.
    let source: LocalSource?
    /// What that thread last reported, if it is an agent.
    var gossip: GossipStatus?
    let limits: LimitLedger
    /// The highest number of nodes so far.
    var mostNodes = 0
    var newNodes: NewNodeGate
    /// The connections of the present batch's heartbeats, while new nodes are checked.
    var sources: [Connections.ConnectionID?] = []
    /// Number of heartbeats without room for their node that `limits` knows of.
    var notedRefusals: Int64 = 0
    /// Whether the next frame of a socket continues a message that was dropped.
    private var isSkipping = [false, false]
    private let delivered: DeliveredBytes
    /// Received in this turn, by descriptor, while this is counted.
    private var received: [Int32: Int]?
    var policyLog = RateLimitedLog<String>()
    /// Nil if there is no state store, or it was lost.
    var learnedStateSchedule: LearnedStateSchedule?

    init(
        sockets: consuming HeartbeatSockets, detector: Detector<Model>, shards: Set<UInt8>, expected: [NodeIdentity],
        learnedStateSchedule: LearnedStateSchedule?, recording: RecordingSession,
        requests: Mailbox<DetectorLoopInput>,
        publisher: Mailbox<EventPublisherInput>, report: LoopReport, limits: LimitLedger,
        newNodes: ServiceConfiguration.NewNodeRate?, delivered: DeliveredBytes,
        labels: NodeLabels, selectionPauses: [SelectionPause], maintenance: MaintenancePlan,
        source: LocalSource?, access: AccessControl, clocks: ServiceClocks,
        queueReader: SystemQueueReader, logger: Logger, stop: WakeUp
    ) throws {
        (self.labels, self.selectionPauses, self.maintenance) = (labels, selectionPauses, maintenance)
        (self.source, publishers, audit) = (source, PublisherGate(access), access.audit)
        loop = EventLoop(until: stop, timer: try DeadlineTimer())
        requestSlot = loop.add(requests)
        sockets.add(to: &loop)
        agentSlot = if let agent = source?.agent { loop.add(agent.reports) } else { nil }
        self.sockets = sockets
        (self.shards, configured) = (shards, expected)
        let now = MonotonicClock.now
        self.detector = RecordingDetector(detector, at: now)
        self.recording = recording
        wallOffset = clocks.civilOffset
        (self.requests, self.publisher, self.report) = (requests, publisher, report)
        (self.limits, self.delivered, self.newNodes) = (limits, delivered, NewNodeGate(newNodes, at: now))
        (self.clocks, self.queueReader, self.logger) = (clocks, queueReader, logger)
        heartbeats.reserveCapacity(Self.batch)
        self.learnedStateSchedule = learnedStateSchedule
        updateExpectations(at: now)
    }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    // Unspecialised code would look up the types of this value's parts for each frame. The rest of a turn is
    // specialised with it.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    mutating func run() throws(ZeroMQError) {
        var awake = MonotonicClock.now
        while true {
            var asleep = MonotonicClock.now
            selfObservation.worked(from: awake, to: asleep, into: &conclusions)
            if applyConclusions() {
                asleep = MonotonicClock.now  // handling a pause is no pause, which would take as long again
            }
            var wakeUp =
                connections.hasClosed || pendingAdvance != nil
                ? asleep : selfObservation.nextWakeUp(after: asleep, deadline: detector.nextDeadline)
            if !pendingRequests.isEmpty { wakeUp = min(wakeUp, max(asleep, answersFrom)) }
            if detector.detector.isChangingPolicies || !longRequests.isEmpty || pendingCensus != nil { wakeUp = asleep }
            try loop.wait(until: wakeUp)
            awake = MonotonicClock.now
            selfObservation.polled(from: asleep, to: awake, wakeUp: wakeUp, into: &conclusions)
            if let source { selfObservation.heardThrough(source.progress.instant, at: awake, into: &conclusions) }
            applyConclusions()
            if let reading = clocks.reading {
                selfObservation.read(reading, at: awake, into: &conclusions)
                if !conclusions.isEmpty { followCivilTime() }
                applyConclusions()
            }
            if loop.isStopped { return finish() }
            if mustReset || !sockets.isBound { renewSocket(at: awake) }
            try turn(after: awake)
            report.note(
                LoopReport.Turn(
                    at: awake, listening: selfObservation.listening(at: awake), heldGroups: detector.detector.heldGroups
                ))
            if let agentSlot, loop.isReadable(agentSlot) { receiveAgentReports() }
            if loop.isReadable(requestSlot) { receiveRequests() }
            // What a request changes must come after the deadlines that are being handled.
            if !pendingRequests.isEmpty, awake >= answersFrom, pendingAdvance == nil { answerRequests() }
            continueLongRequest(at: awake)
            if pendingCensus != nil { continueCensus() }
            if awake - lastFlush >= Self.flushInterval {
                flushRecording(at: awake)
                noteLimits(at: awake)
                beginMaintenance(at: awake)
                largestConnections = connections.largest
            }
            persistLearnedState(at: awake)
        }
    }

    private mutating func receiveRequests() {
        for input in requests.drain() {
            if case .reset = input {
                mustReset = true  // before what clients ask
            } else if case .census(let census) = input {
                pendingCensus = census
            } else if case .request(_, let sink) = input, requestCount >= DetectorLoopInput.maxPending {
                publisher.put(.refusal(.tooManyRequests, to: sink))
            } else {
                pendingRequests.append(input)
            }
        }
    }

    /// Answers as many requests as fit in a turn. After expensive ones, heartbeats and deadlines get three times as long: clients that
    /// ask without pause must not delay a suspicion.
    private mutating func answerRequests() {
        let start = MonotonicClock.now
        while let request = pendingRequests.popFirst() {
            answer(request)
            let now = MonotonicClock.now
            guard now - start > Self.timePerTurn else { continue }
            answersFrom = now + (now - start) * 3
            return
        }
    }

    private mutating func turn(after awake: Instant) throws(ZeroMQError) {
        let start = MonotonicClock.now
        selfObservation.beganTurn(at: start, awake: awake)
        received = delivered.isCounting ? [:] : nil
        let unread = unreadBytes
        let isEmpty = try drain(since: start)
        if let received { delivered.add(received) }
        for input in refused.dequeue(at: start) { detector.apply(input, into: &events) }
        selfObservation.drained(completely: isEmpty, since: start, unread: unread, into: &conclusions)
        detector.setBacklog(selfObservation.hasBacklog(at: start))
        applyConclusions()
        if isEmpty, pendingAdvance == nil,
            selfObservation.mayAdvance(since: start, nextDeadline: detector.nextDeadline, at: MonotonicClock.now)
        {
            pendingAdvance = selfObservation.receivedUntil
        }
        continueAdvance()
        try updateConnections(isDrained: isEmpty)
        publishEvents()
    }

    /// After an overload, this takes several turns. In one, it would be a pause, which causes the next overload.
    private mutating func continueAdvance() {
        guard let target = pendingAdvance else { return }
        let start = MonotonicClock.now
        while detector.prepareAdvance(to: target) { if MonotonicClock.now - start > Self.timePerTurn { return } }
        detector.advance(to: target, into: &events)
        pendingAdvance = nil
    }

    /// Applies what self-observation concluded. Returns whether there was anything to apply.
    @discardableResult
    mutating func applyConclusions() -> Bool {
        guard !conclusions.isEmpty else { return false }
        for conclusion in conclusions {
            switch conclusion {
            case .ignoreSilence(let start, let end):
                detector.apply(.ignoredSilence(from: start, to: end), into: &events)
            case .report(let finding, let now):
                log(finding, at: now)
                publisher.put(.notice(.observed(finding), at: now))
            case .warnOfUnreadHeartbeats(let now): warnOfUnreadHeartbeats(at: now)
            }
        }
        conclusions.removeAll(keepingCapacity: true)
        return true
    }

    private mutating func flushRecording(at now: Instant) {
        lastFlush = now
        followCivilTime()
        let records = detector.dequeueRecords(at: now)
        guard let recorder else { return }
        if let records { recorder.write(records) }
        if let reason = recorder.failure {
            stopRecording()
            logger.error(
                "recording stopped; heartbeats from now on are not recorded", metadata: ["reason": "\(reason)"])
            publisher.put(.notice(.recordingStopped(reason), at: now))
        } else if recorder.wantsBeginning, !detector.detector.isChangingPolicies {
            recorder.begin(makeSegmentHeader(at: now))
        }
    }

    private mutating func followCivilTime() {
        let offset = clocks.civilOffset
        guard abs(offset.subtractingSaturated(wallOffset)) > Self.clockTolerance else { return }
        wallOffset = offset
        detector.setWallOffset(offset)
    }

    private mutating func finish() {
        flushRecording(at: MonotonicClock.now)
        stopRecording()
        persistAllLearnedState()
    }

    mutating func publishEvents() {
        guard !events.isEmpty else { return }
        for case .transition(let transition) in events {
            learnedStateSchedule?.note(transition)
            warnOfShortMaximum(transition)
            guard transition.to == .forgotten else { continue }
            warnOfRetention(transition)
            let key = NodeKey(of: transition.node)
            announcements.forget(key)
            connections.forget(key)
            publishers?.forget(key)
        }
        publisher.put(.events(events, wallOffset: wallOffset, decided: MonotonicClock.now))
        events = []  // another thread owns them now: to keep their capacity would be to allocate as much again
    }

    /// Returns whether it emptied the sockets.
    private mutating func drain(since start: Instant) throws(ZeroMQError) -> Bool {
        var left = Self.messagesPerTurn
        for index in 0..<sockets.count {
            var isEmpty = false
            while !isEmpty {
                isEmpty = try receiveBatch(from: index)
                left -= Self.batch
                if !isEmpty, left <= 0 || MonotonicClock.now - start > Self.timePerTurn { return false }
            }
        }
        return true
    }

    /// Returns whether the socket had fewer messages than a batch.
    private mutating func receiveBatch(from index: Int) throws(ZeroMQError) -> Bool {
        let hasKeys = publishers?.followRules() != nil
        var isEmpty = false
        for _ in 0..<Self.batch {
            guard try sockets.receive(from: index, into: &message) else {
                isEmpty = true
                break
            }
            if received != nil { message.count(in: &received) }
            // The rest of a message of several frames, which may be long. Each frame counts, so that it ends no turn late.
            if isSkipping[index] { isSkipping[index] = message.hasMore } else { read(from: index, hasKeys: hasKeys) }
        }
        guard !heartbeats.isEmpty else { return isEmpty }
        let now = MonotonicClock.now
        selfObservation.timestamped(at: now)
        detector.setTimestampUncertainty(selfObservation.timestampUncertainty)
        if newNodes.isChecking { refuseNewNodes(at: now) }
        let nodesBefore = detector.detector.nodeCount
        for announcement in announced {
            let wasNamed = selectionPauses.isEmpty && expected.isEmpty || detector.detector.hasName(announcement.key)
            let isKept = detector.announce(announcement.identity, key: announcement.key, at: now, into: &events)
            guard isKept else { continue }
            announcements.keep(announcement)
            labels.apply(announcement)
            guard !wasNamed else { continue }
            // It was forgotten on request, and is back.
            if expected.contains(announcement.identity) { expect(announcement.identity, at: now) }
            pauseIfSelected(announcement.identity, announcement.key, at: now)
        }
        // Swapped out, since a span of a property would block changes to the loop. Nothing is copied.
        var batch: [Heartbeat] = []
        swap(&batch, &heartbeats)
        detector.receive(batch.span, at: now, into: &events)
        batch.removeAll(keepingCapacity: true)
        swap(&batch, &heartbeats)
        announced.removeAll(keepingCapacity: true)
        newNodes.began(newNodes.isChecking ? 0 : detector.detector.nodeCount - nodesBefore, at: now)
        return isEmpty
    }

    private mutating func read(from index: Int, hasKeys: Bool) {
        do throws(MalformedHeartbeat) {
            if message.hasMore {
                isSkipping[index] = true
                throw .multipart
            }
            // Accesses no property of the loop: each access would count references, for every heartbeat.
            let (heartbeat, announces) = try message.withUnsafeBytes {
                (bytes) throws(MalformedHeartbeat) in try HeartbeatFrame.decode(bytes)
            }
            let announcement = announces ? try announcement(of: heartbeat.key) : nil
            if hasKeys, !isAuthorized(for: heartbeat.key, announced: announcement?.identity) { return }
            heartbeats.append(heartbeat)
            if newNodes.isChecking {
                sources.append(message.sourceFileDescriptor.map { .init(socket: index, descriptor: $0) })
            }
            guard announces else { return }
            if let descriptor = message.sourceFileDescriptor {
                let id = Connections.ConnectionID(socket: index, descriptor: descriptor)
                if !connections.isKnown(heartbeat.key, at: id) {
                    connections.note(heartbeat.key, at: id, address: message.property("Peer-Address"))
                }
            }
            // A goodbye from an unknown node needs no slot.
            if let announcement, !heartbeat.isLeaving || detector.detector.knows(heartbeat.key) {
                announced.append(announcement)
            }
        } catch {
            malformed.dropped(for: error, at: MonotonicClock.now, logger: logger)
        }
    }

    private func announcement(of key: NodeKey) throws(MalformedHeartbeat) -> NodeAnnouncement? {
        try message.withUnsafeBytes { (frame) throws(MalformedHeartbeat) in
            try announcements.parseIfChanged(in: frame, of: key)
        }
    }
}
