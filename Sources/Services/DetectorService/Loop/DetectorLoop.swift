import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiReceivingService
import PhiZeroMQ

/// The thread that owns the heartbeat sockets and the detector.
///
/// One turn: wait, receive everything that has arrived, handle deadlines, publish the events, answer requests. `DetectorTurn`
/// decides how long to rest, when to wake, and which deadlines may be handled. This type reads the clocks, and gives each part its share of the time.
struct DetectorLoop: ~Copyable {
    /// Limits of a turn, so that deadlines and requests get their share.
    private static var messagesPerTurn: Int { 4096 }
    private static var timePerTurn: Duration { .milliseconds(5) }
    /// Interval at which records are passed to the recorder.
    private static var flushInterval: Duration { .milliseconds(100) }

    private var fleet: WatchedFleet
    private var intake: HeartbeatIntake
    private var calls: CallIntake
    private var requests: RequestHandler
    private var recording: LoopRecording
    private var chores = IncidentChores()
    private var hosts = HostAsker()
    /// Nil if there is no state store.
    private var learnedState: LearnedStateWriter?
    private var log: LoopLog
    private var turn: DetectorTurn
    private let links: ServiceLinks
    /// A thread that hears nodes for this loop.
    private let source: LocalSource?
    private let cluster: ClusterLink?
    private var loop: EventLoop
    private let requestSlot: Int
    private let pingSlot: Int
    private let callSlot: Int
    private let agentSlot: Int?
    private var lastFlush: Instant

    init(
        _ fleet: consuming WatchedFleet, _ intake: consuming HeartbeatIntake, recording: LoopRecording,
        learnedState: LearnedStateWriter?, source: LocalSource?, cluster: ClusterLink?, _ links: ServiceLinks,
        stop: WakeUp
    ) throws {
        var loop = EventLoop(until: stop, timer: try DeadlineTimer(), clock: links.clocks.monotonic)
        requestSlot = loop.add(links.requests)
        pingSlot = loop.add(links.pings.mailbox)
        callSlot = loop.add(fileDescriptor: links.calls.wakeUp.fileDescriptor)
        intake.add(to: &loop)
        agentSlot = if let agent = source?.agent { loop.add(agent.reports) } else { nil }
        self.loop = loop
        self.fleet = fleet
        self.intake = intake
        self.recording = recording
        self.learnedState = learnedState
        self.source = source
        self.links = links
        self.cluster = cluster
        calls = CallIntake(links)
        requests = RequestHandler(links)
        log = LoopLog(links.logger)
        turn = DetectorTurn(at: links.now)
        lastFlush = links.now
        // Incidents must have these before their first snapshot, or a restart would end the pauses for a moment.
        chores.passOnAlertPauses(of: self.fleet.pauses, links)
    }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    mutating func run() throws(ZeroMQError) {
        while true {
            let asleep = links.now
            let isBusy = intake.hasClosedConnections || fleet.detector.isChangingPolicies
            let ownWork = isBusy ? asleep : requests.workDue(at: asleep) ?? fleet.pauses.nextWindow
            let workDue = min(ownWork, hosts.due ?? .never)
            guard
                let wakeUp = turn.sleep(
                    at: asleep, nextDeadline: fleet.pausedNodes.nextCheck(or: fleet.recorded.nextDeadline),
                    workDue: workDue)
            else {
                carryOutEffects()
                continue
            }
            try loop.wait(until: wakeUp, restingUntil: turn.restEnd)
            let awake = links.now
            turn.woke(at: awake, clocks: links.clocks.reading, sourceProgress: source?.progress.instant)
            carryOutEffects()
            if loop.isStopped { return finish() }
            if intake.renewSocket(at: awake, in: &loop) {
                turn.disconnectedNodes(at: awake)
                carryOutEffects()
            }
            if awake >= fleet.pauses.nextWindow { beginMaintenance(at: awake) }
            try detect()
            reportTurn(at: awake)
            if let due = hosts.due, awake >= due, intake.areConnectionsCurrent { askHosts() }
            if let agentSlot, loop.isReadable(agentSlot) { receiveAgentReports() }
            if loop.isReadable(requestSlot) { receiveRequests() }
            if requests.workDue(at: awake) != nil { serveRequests(at: awake) }
            if awake - lastFlush >= Self.flushInterval {
                flushRecording(at: awake)
                intake.noteUsage(of: &fleet, at: awake)
                fleet.pauses.removeEnded(at: awake)
                if !turn.isAdvancing { chores.perform(in: &fleet, links, at: awake) }
                publish()
            }
            learnedState?.proceed(with: &fleet, receivedUntil: turn.receivedUntil, at: awake)
        }
    }

    private mutating func reportTurn(at awake: Instant) {
        var report = LoopReport.Turn(
            at: awake, listening: turn.listening(at: awake), heldGroups: fleet.detector.heldGroups,
            silentCarriers: fleet.detector.silentCarriers, sharedNames: fleet.detector.sharedNames)
        if !report.heldGroups.isEmpty { report.heldCarriers = fleet.detector.inspector.heldCarriers }
        report.heldPausedGroups = fleet.pausedNodes.heldGroups
        links.report.note(report)
    }

    private mutating func askHosts() {
        let now = links.now
        for notice in hosts.proceed(connections: intake.connectionTable, in: &fleet, at: now) {
            links.publisher.put(.notice(.host(notice), at: now))
        }
    }

    // MARK: Heartbeats and deadlines

    private mutating func detect() throws(ZeroMQError) {
        let start = links.now
        let unread = intake.beginTurn()
        let isDeciding = fleet.recorded.isDue(at: start) || fleet.pausedNodes.isDue(at: start)
        receiveCalls(isDeciding: isDeciding, at: start)
        let answers = loop.isReadable(pingSlot) || isDeciding && !links.pings.mailbox.isEmpty ? receivePings() : []
        let isEmpty = try drain(since: start, isDeciding: isDeciding)
        let count = intake.endTurn(since: start, &fleet)
        if isEmpty { turn.rest(after: count, shortestInterval: fleet.recorded.dequeueShortestInterval()) }
        let ending = turn.drained(
            completely: isEmpty, since: start, unread: unread,
            nextDeadline: fleet.pausedNodes.nextCheck(or: fleet.recorded.nextDeadline),
            at: links.now)
        carryOutEffects()
        if let target = ending.advanceTo { advance(to: min(target, fleet.pauses.nextWindow - .nanoseconds(1))) }
        try intake.updateConnections(of: &fleet, isDrained: isEmpty, isReliable: ending.areClosingsReliable)
        publish()
        let pinged = intake.dequeuePinged()
        if !pinged.isEmpty, learnedState != nil {
            learnedState?.persist(pinged: pinged, of: &fleet, then: answers)
        } else if !answers.isEmpty {
            links.pings.deliver(answers)
        }
    }

    private mutating func receivePings() -> [PingAnswer] {
        let pings = links.pings.mailbox.drain()
        let now = links.now
        turn.received(at: now)
        carryOutEffects()
        return pings.sorted { $0.sentAt ?? now < $1.sentAt ?? now }.compactMap { pending in
            pending.answer(intake.apply(pending, to: &fleet, at: now))
        }
    }

    /// - Parameter isDeciding: Whether verdicts may follow. Calls that have arrived since the wait ended are then received too.
    private mutating func receiveCalls(isDeciding: Bool, at start: Instant) {
        if let queue = calls.queue(at: start) { fleet.apply(.queued(queue, at: start)) }
        guard loop.isReadable(callSlot) || isDeciding && !links.calls.isEmpty else { return }
        let entries = links.calls.drain()
        let now = links.now
        turn.received(at: now)
        carryOutEffects()
        calls.apply(entries, through: &intake, to: &fleet, at: now)
    }

    /// Returns whether it emptied the sockets.
    ///
    /// - Parameter isDeciding: Whether verdicts may rest on that. A socket is then asked even if it had nothing when the wait ended.
    private mutating func drain(since start: Instant, isDeciding: Bool) throws(ZeroMQError) -> Bool {
        var left = Self.messagesPerTurn
        for index in 0..<intake.socketCount where isDeciding || !intake.isQuiet(socket: index) {
            var isEmpty = false
            while !isEmpty {
                isEmpty = try intake.receiveBatch(from: index, for: &fleet)
                if intake.hasBatch {
                    let now = links.now
                    turn.received(at: now)
                    carryOutEffects()
                    intake.applyBatch(to: &fleet, at: now)
                }
                left -= HeartbeatIntake.batch
                if !isEmpty, left <= 0 || links.now - start > Self.timePerTurn { return false }
            }
        }
        return true
    }

    /// After an overload, this takes several turns. In one, it would be a pause, which causes the next overload.
    private mutating func advance(to target: Instant) {
        let start = links.now
        while fleet.recorded.prepareAdvance(to: target) { if links.now - start > Self.timePerTurn { return } }
        fleet.advance(to: target)
        turn.advanced()
    }

    private mutating func carryOutEffects() {
        while let effect = turn.dequeueEffect() {
            switch effect {
            case .apply(let input): fleet.apply(input)
            case .report(let finding, let now):
                fleet.followCivilTime(offset: links.clocks.civilOffset, at: now)  // the finding may be that it jumped
                log.log(finding, at: now)
                links.publisher.put(.notice(.observed(finding), at: now))
            }
        }
    }

    /// Passes the events so far to the publisher, and then a reply. A client may rely on it: what follows from its request is
    /// persisted first.
    private mutating func publish(reply: EventPublisherInput? = nil) {
        if var batch = fleet.dequeueEvents(at: links.now) {
            for case .transition(let transition) in batch.events {
                learnedState?.note(transition)
                if let refusal = links.access.note(transition) {
                    batch.failures[transition.node] = refusal
                }
                log.warnOfShortMaximum(transition, in: fleet)
                guard transition.to == .forgotten else { continue }
                log.warnOfRetention(transition, in: fleet)
                intake.forget(NodeKey(of: transition.node))
                calls.forget(NodeKey(of: transition.node))
                source?.agent?.forgotten.put(NodeKey(of: transition.node))
            }
            hosts.note(batch.events, connections: intake.connectionTable, at: batch.decided)
            links.report.note(silentCarriers: fleet.detector.silentCarriers)
            links.publisher.put(.events(batch))
        }
        for notice in fleet.dequeueNotices(at: links.now) {
            links.publisher.put(.notice(.node(notice), at: links.now))
        }
        for (node, absence) in fleet.pausedNodes.dequeueChanges() {
            links.publisher.put(.numbered(.absence(node, absence)))
        }
        for (node, change) in fleet.dequeueUnpublishedChanges(at: links.now) where learnedState != nil {
            links.publisher.put(.numbered(.unpublished(node, change)))
        }
        chores.passOnAlertPauses(of: fleet.pauses, links)
        let changes = fleet.pauses.dequeueChanges()
        if !changes.isEmpty { links.publisher.put(.numbered(.changed(changes))) }
        for report in fleet.dequeueReports() { cluster?.reports.put(report) }
        if let reply { links.publisher.put(reply) }
    }

    // MARK: Other threads

    /// Applies what the agent of this process reported besides heartbeats.
    private mutating func receiveAgentReports() {
        let now = links.now
        for report in source?.agent?.reports.drain() ?? [] {
            switch report {
            case .answer(let answer): fleet.apply(.peerAnswer(answer, at: now))
            case .duplicate(let identity): links.publisher.put(.notice(.duplicateAgent(identity), at: now))
            case .status(let status): requests.gossip = status
            case .expected(let node): if fleet.announce(node, at: now) { fleet.expect(node.identity, at: now) }
            case .expectedNoLonger(let identity): fleet.expectNoLonger(identity, at: now)
            }
        }
        publish()
    }

    private mutating func receiveRequests() {
        for input in links.requests.drain() {
            switch input {
            case .request(let request): requests.enqueue(request)
            case .census(let census): requests.begin(census)
            case .stateStoreRecovered:
                learnedState?.persistJobsAgain(of: &fleet)
                learnedState?.persistRequestsAgain(of: &fleet)
                publish()
            case .reset: intake.requestReset()
            case .commonCause(let keys): fleet.apply(.commonCause(keys, at: links.now))
            case .awaitedProbes(let probes): fleet.note(probes, at: links.now)
            }
        }
    }

    /// Pauses the nodes of a window before any later deadline, so that it can follow another pause without a gap. In a large fleet,
    /// the remaining nodes follow in the next turns: the loop must not stall.
    private mutating func beginMaintenance(at awake: Instant) {
        requests.beginMaintenance(in: &fleet, at: awake)
        while requests.hasLongRequests, !fleet.detector.isChangingPolicies, links.now - awake < .milliseconds(50) {
            publish(reply: requests.continueLongRequest(in: &fleet, at: awake))
        }
    }

    private mutating func serveRequests(at awake: Instant) {
        if !turn.isAdvancing { answerRequests(at: awake) }
        publish(reply: requests.continueLongRequest(in: &fleet, at: awake))
        requests.continueCensus(of: fleet, intake)
    }

    /// Answers as many requests as fit in a turn.
    private mutating func answerRequests(at awake: Instant) {
        var start: Instant?
        while let request = requests.dequeue(at: awake) {
            let began = start ?? links.now
            start = began
            publish(reply: requests.answer(request, &fleet, &intake, &recording, at: links.now))
            let now = links.now
            if now - began > Self.timePerTurn { requests.giveWay(after: now - began, at: now) }
        }
    }

    private mutating func flushRecording(at now: Instant) {
        lastFlush = now
        fleet.followCivilTime(offset: links.clocks.civilOffset, at: now)
        recording.flush(&fleet, links, at: now)
    }

    private mutating func finish() {
        flushRecording(at: links.now)
        recording.stop(&fleet)
        learnedState?.persistAll(of: fleet, receivedUntil: turn.receivedUntil)
    }
}
