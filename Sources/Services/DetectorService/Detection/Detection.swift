import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiNotifications
import PhiReceivingService

/// Turns heartbeats and pings into events, and answers the requests that need the detector. It has no socket, file, or thread.
///
/// A heartbeat that waits in a queue looks like silence. So a verdict may rest only on a turn that has emptied all queues, and nothing
/// else may take so long that they fill again. Each turn therefore receives first, and then decides. Requests get what is left, in
/// slices of some milliseconds. `DetectorTurn` has the rules about time.
///
/// A turn is `sleep`, `wake`, `beginReceiving`, any number of `receive` and `endBatch`, `decide`, and `step`. Frames come by direct
/// calls, because an array of inputs would cost more than the detector does.
///
/// These always hold:
///
/// - Deadlines are handled only up to an instant until which everything was received.
/// - No request changes the detector while deadlines are being handled.
/// - The feed gets the reply to a request after all events and changes that follow from it.
/// - With a state store, a ping that has changed a job is answered only by the feed.
struct Detection: ~Copyable {
    private enum Phase { case asleep, awake, receiving, decided }

    /// A turn gives so much to receiving, to deadlines, and to requests.
    static var timePerTurn: Duration { .milliseconds(5) }
    private static var timeForMaintenance: Duration { .milliseconds(50) }
    private static var flushInterval: Duration { .milliseconds(100) }

    /// A recorder takes the inputs of its detector from it. Nothing else changes it from outside.
    var fleet: WatchedFleet
    private var intake: HeartbeatIntake
    private var calls: CallIntake
    private var requests: RequestHandler
    private var chores: DetectionChores
    /// Nil if there is no state store.
    private var learnedState: LearnedStateWriter?
    private var log: LoopLog
    private var turn: DetectorTurn
    private let surroundings: Surroundings
    private let hasAgent: Bool
    private var effects: Effects
    private var phase = Phase.decided
    private var awake: Instant
    private var startOfReceiving: Instant
    private var lastFlush: Instant
    private var answersOfTurn: [PingAnswer] = []

    /// - Parameter mail: What its start has to tell.
    init(
        _ fleet: consuming WatchedFleet, _ intake: consuming HeartbeatIntake, _ chores: DetectionChores,
        learnedState: LearnedStateWriter?, requests: RequestHandler, hasAgent: Bool, mail: Mail,
        _ surroundings: Surroundings
    ) {
        let now = surroundings.now
        self.fleet = fleet
        self.intake = intake
        self.chores = chores
        self.learnedState = learnedState
        self.surroundings = surroundings
        self.hasAgent = hasAgent
        effects = Effects(mail: mail)
        calls = CallIntake(logger: surroundings.logger)
        self.requests = requests
        log = LoopLog(surroundings.logger)
        turn = DetectorTurn(at: now)
        awake = now
        startOfReceiving = now
        lastFlush = now
    }

    /// Call it once, before the feed starts. Incidents must have the pauses of alerts before their first snapshot, or a restart would
    /// end those for a moment.
    mutating func start() -> Effects {
        passOnAlertPauses(at: surroundings.now)
        chores.passOnAwaitedNodes(of: fleet.recorded.detector, at: awake, into: &effects.mail)
        return dequeueEffects()
    }

    var view: View {
        var view = View(at: awake, listening: turn.listening(at: awake), heldGroups: fleet.detector.heldGroups)
        if !view.heldGroups.isEmpty { view.heldCarriers = fleet.detector.inspector.heldCarriers }
        view.heldPausedGroups = fleet.pausedNodes.heldGroups
        view.silentCarriers = fleet.detector.silentCarriers
        view.sharedNames = fleet.detector.sharedNames
        view.issues = chores.issues
        view.isFullSinceStart = chores.isFullSinceStart
        return view
    }

    // MARK: Sleeping

    /// Until when the sleep leaves the heartbeat sockets alone; nil if it does not.
    var restEnd: Instant? { turn.restEnd }

    /// - Parameter otherWork: When the caller has work of its own.
    /// - Returns: When to wake if nothing arrives.
    mutating func sleep(otherWork: Instant? = nil) -> Instant {
        enter(.asleep, after: .decided)
        while true {
            let now = surroundings.now
            let isBusy = intake.hasClosedConnections || fleet.detector.isChangingPolicies || !effects.mail.isEmpty
            let ownWork = isBusy ? now : requests.workDue(at: now) ?? fleet.pauses.nextWindow
            let wakeUp = turn.sleep(
                at: now, nextDeadline: fleet.pausedNodes.nextCheck(or: fleet.recorded.nextDeadline),
                workDue: min(ownWork, otherWork ?? .never))
            if let wakeUp { return wakeUp }
            followTurn()
        }
    }

    /// - Parameter sourceProgress: Until when a thread of this process has heard nodes for it, if there is one.
    mutating func wake(sourceProgress: Instant? = nil) {
        enter(.awake, after: .asleep)
        let now = surroundings.now
        precondition(now >= awake, "time has gone back")
        awake = now
        turn.woke(at: now, clocks: surroundings.clocks.reading, sourceProgress: sourceProgress)
        followTurn()
    }

    /// Nodes must connect again. Until they have, their silence says nothing.
    /// - Parameter wasReset: Whether their socket was closed just now.
    mutating func noteDisconnection(wasReset: Bool) {
        if wasReset {
            intake.forgetConnections(at: 0)
            effects.mail.feed.append(.notice(.socketReset("heartbeats"), at: awake))
        }
        turn.disconnectedNodes(at: awake)
        followTurn()
    }

    // MARK: Receiving

    var connections: Connections { intake.connectionTable }
    var awaitsConnections: Bool { intake.connectionTable.awaitsUpdate }
    /// Their descriptors.
    var largestConnections: [Int32] { intake.largestConnections }

    /// - Parameter callsReadUntil: Until when the HTTP server has passed on all calls; nil before the first one.
    /// - Returns: Whether verdicts may follow. Each queue must then be read, even if it had nothing when the sleep ended.
    mutating func beginReceiving(callsReadUntil: Instant?) -> Bool {
        enter(.receiving, after: .awake)
        if awake >= fleet.pauses.nextWindow { beginMaintenance() }
        let start = surroundings.now
        startOfReceiving = start
        intake.beginBatch(for: &fleet)
        let isDeciding = fleet.recorded.isDue(at: start) || fleet.pausedNodes.isDue(at: start)
        if let queue = calls.queue(readUntil: callsReadUntil, at: start) { fleet.apply(.queued(queue, at: start)) }
        return isDeciding
    }

    /// Whether the rest of the frames must wait for the next turn.
    var hasReceivedForLong: Bool { surroundings.now - startOfReceiving > Self.timePerTurn }

    mutating func receive(_ entries: [CallInbox.Entry]) {
        let now = stampBatch()
        calls.apply(entries, through: &intake, to: &fleet, at: now, into: &effects.calls)
    }

    mutating func receive(_ pings: [PendingPing]) {
        let now = stampBatch()
        for pending in pings.sorted(by: { $0.sentAt ?? now < $1.sentAt ?? now }) {
            if let answer = pending.answer(intake.apply(pending, to: &fleet, at: now)) { answersOfTurn.append(answer) }
        }
    }

    /// Call `endBatch` after at most `HeartbeatIntake.batch` frames.
    /// - Parameter socket: 0 if its sender has connected to the detector, and 1 if the detector has connected to it.
    @inline(__always) mutating func receive(
        _ frame: borrowing some IncomingFrame & ~Copyable, as part: FrameSkipper.Frame = .whole, from socket: Int
    ) {
        intake.receive(frame, as: part, from: socket, for: &fleet)
    }

    /// Gives the frames so far one timestamp.
    mutating func endBatch() {
        if intake.hasBatch { intake.applyBatch(to: &fleet, at: stampBatch()) }
        intake.beginBatch(for: &fleet)
    }

    private mutating func stampBatch() -> Instant {
        let now = surroundings.now
        turn.received(at: now)
        followTurn()
        return now
    }

    // MARK: Deciding

    /// Handles the deadlines, as far as the drain allows that.
    mutating func decide(after drain: Drain) -> Effects {
        enter(.decided, after: .receiving)
        precondition(!intake.hasBatch, "a heartbeat that was received would count as silence")
        let count = intake.endTurn(since: startOfReceiving, &fleet)
        if drain.isComplete { turn.rest(after: count, shortestInterval: fleet.recorded.dequeueShortestInterval()) }
        let ending = turn.drained(
            completely: drain.isComplete, since: startOfReceiving, unread: drain.unread,
            nextDeadline: fleet.pausedNodes.nextCheck(or: fleet.recorded.nextDeadline), at: surroundings.now)
        followTurn()
        if let target = ending.advanceTo { advance(to: min(target, fleet.pauses.nextWindow - .nanoseconds(1))) }
        if let changes = drain.connections {
            intake.apply(changes, to: &fleet, isDrained: drain.isComplete, isReliable: ending.areClosingsReliable)
        }
        publish()
        let pinged = intake.dequeuePinged()
        if !pinged.isEmpty, learnedState != nil {
            learnedState?.persist(pinged: pinged, of: &fleet, then: answersOfTurn, into: &effects.mail.feed)
        } else if !answersOfTurn.isEmpty {
            effects.pingAnswers += answersOfTurn
        }
        if !answersOfTurn.isEmpty { answersOfTurn = [] }
        return dequeueEffects()
    }

    /// After an overload, this takes several turns. In one, it would be a pause, which causes the next overload.
    private mutating func advance(to target: Instant) {
        let start = surroundings.now
        while fleet.recorded.prepareAdvance(to: target) { if surroundings.now - start > Self.timePerTurn { return } }
        fleet.advance(to: target)
        turn.advanced()
    }

    // MARK: Other work

    /// Applies the inputs, and does the next slice of requests and chores.
    mutating func step(_ inputs: [Input]) -> Effects {
        enter(.decided, after: .decided)
        for input in inputs { apply(input) }
        if !inputs.isEmpty { publish() }
        if requests.workDue(at: awake) != nil { serveRequests() }
        if awake - lastFlush >= Self.flushInterval {
            flush(at: awake)
            intake.noteUsage(of: &fleet, down: requests.down.keys, at: awake)
            fleet.pauses.removeEnded(at: awake)
            chores.passOnAwaitedNodes(of: fleet.recorded.detector, at: awake, into: &effects.mail)
            if !turn.isAdvancing { chores.perform(in: &fleet, replaced: requests.down.replaced, at: awake) }
            publish()
        }
        learnedState?.proceed(with: &fleet, receivedUntil: turn.receivedUntil, at: awake, into: &effects.mail.feed)
        return dequeueEffects()
    }

    /// Call it instead of `beginReceiving`.
    mutating func stop() -> Effects {
        flush(at: surroundings.now)
        learnedState?.persistAll(of: fleet, receivedUntil: turn.receivedUntil, into: &effects.mail.feed)
        return dequeueEffects()
    }

    private mutating func apply(_ input: Input) {
        switch input {
        case .request(let request): requests.enqueue(request, &effects)
        case .census(let census): requests.begin(census)
        case .stateStoreRecovered: learnedState?.persistAgain(of: &fleet, into: &effects.mail.feed)
        case .reset: effects.resetsSocket = true
        case .down(let nodes): requests.down = nodes
        case .commonCause(let keys): fleet.apply(.commonCause(keys, at: surroundings.now))
        case .awaitedProbes(let probes): fleet.note(probes, at: surroundings.now)
        case .agent(let report): apply(report, at: surroundings.now)
        case .host(var notice, let nodes):
            let now = surroundings.now
            notice.labels = notice.node.map { fleet.labels[$0] } ?? [:]
            fleet.hosts.note(notice, carrying: nodes, in: fleet.recorded.detector, at: now)
            effects.mail.feed.append(.notice(.host(notice), at: now))
        }
    }

    private mutating func apply(_ report: AgentLink.Report, at now: Instant) {
        switch report {
        case .answer(let answer): fleet.apply(.peerAnswer(answer, at: now))
        case .duplicate(let identity): effects.mail.feed.append(.notice(.duplicateAgent(identity), at: now))
        case .status(let status):
            requests.gossip = status
            chores.replace(.gossip, by: status.problem)
        case .expected(let node): if fleet.announce(node, at: now) { fleet.expect(node.identity, at: now) }
        case .expectedNoLonger(let identity): fleet.expectNoLonger(identity, at: now)
        }
    }

    /// Pauses the nodes of a window before any later deadline, so that it can follow another pause without a gap. In a large fleet,
    /// the remaining nodes follow in the next turns.
    private mutating func beginMaintenance() {
        requests.beginMaintenance(in: &fleet, at: awake)
        while requests.hasLongRequests, !fleet.detector.isChangingPolicies,
            surroundings.now - awake < Self.timeForMaintenance
        {
            publish(reply: requests.continueLongRequest(in: &fleet, at: awake, &effects))
        }
    }

    private mutating func serveRequests() {
        let start = surroundings.now
        while !turn.isAdvancing, let request = requests.dequeue(at: awake) {
            publish(reply: requests.answer(request, &fleet, &intake, at: surroundings.now, &effects))
            let now = surroundings.now
            if now - start > Self.timePerTurn { requests.giveWay(after: now - start, at: now) }
        }
        publish(reply: requests.continueLongRequest(in: &fleet, at: awake, &effects))
        requests.continueCensus(of: fleet, intake, &effects)
    }

    private mutating func flush(at now: Instant) {
        lastFlush = now
        fleet.followCivilTime(offset: surroundings.clocks.civilOffset, at: now)
        fleet.recorded.limitRecent(at: now)
        effects.recording.flushes = true
    }

    // MARK: Effects

    private mutating func enter(_ next: Phase, after former: Phase) {
        precondition(phase == former, "the calls of a turn are out of order")
        phase = next
    }

    private mutating func followTurn() {
        while let effect = turn.dequeueEffect() {
            switch effect {
            case .apply(let input): fleet.apply(input)
            case .report(let finding, let now):
                // The finding may be that civil time has jumped.
                fleet.followCivilTime(offset: surroundings.clocks.civilOffset, at: now)
                log.log(finding, at: now)
                effects.mail.feed.append(.notice(.observed(finding), at: now))
            }
        }
    }

    /// Passes the events so far to the feed, and then a reply.
    private mutating func publish(reply: Feed.Input? = nil) {
        if var batch = fleet.dequeueEvents(at: surroundings.now) {
            for case .transition(let transition) in batch.events {
                if let refusal = surroundings.access.note(transition) { batch.failures[transition.node] = refusal }
                follow(transition)
            }
            effects.mail.feed.append(.events(batch))
        }
        for notice in fleet.dequeueNotices(at: surroundings.now) {
            effects.mail.feed.append(.notice(.node(notice), at: surroundings.now))
        }
        for (node, absence) in fleet.pausedNodes.dequeueChanges() {
            effects.mail.feed.append(.numbered(.absence(node, absence)))
        }
        for (node, change) in fleet.dequeueUnpublishedChanges(at: surroundings.now) where learnedState != nil {
            effects.mail.feed.append(.numbered(.unpublished(node, change)))
        }
        passOnAlertPauses(at: awake)
        let changes = fleet.pauses.dequeueChanges()
        if !changes.isEmpty { effects.mail.feed.append(.numbered(.changed(changes))) }
        for report in fleet.dequeueReports() { effects.mail.cluster.append(report) }
        if let reply { effects.mail.feed.append(reply) }
    }

    private mutating func passOnAlertPauses(at now: Instant) {
        if let changes = fleet.pauses.dequeueAlertChanges(at: now) { effects.mail.alerting.append(.tracker(changes)) }
    }

    private mutating func follow(_ transition: Transition) {
        learnedState?.note(transition)
        log.warnOfShortMaximum(transition, in: fleet)
        guard transition.to == .forgotten else { return }
        log.warnOfRetention(transition, in: fleet)
        let key = NodeKey(of: transition.node)
        intake.forget(key)
        calls.forget(key, into: &effects.calls)
        if hasAgent { effects.forgotten.append(key) }
    }

    private mutating func dequeueEffects() -> Effects {
        intake.dequeueOrders(into: &effects)
        return exchange(&effects, with: Effects())
    }
}
