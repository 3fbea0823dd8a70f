import Logging
import PhiAccrual
import PhiAvailability
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiReceivingService
import PhiRequests
import PhiStateStore

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications

/// One process of a `SimulatedService`. It has a queue in place of each mailbox, and a method in place of each thread.
final class ServiceRun {
    /// When each thread wakes unless it gets mail.
    private struct TurnTimes { var detection, feed, store: Instant }
    /// The past is read only when someone asks for it.
    private struct Past {
        var recorded: RecordedPast
        var earlier: [EarlierEvents]
        var events: [AvailabilityEvent] = []
    }

    private static let soundCondition = ClusterLink.Condition()

    var detection: Detection
    private(set) var feed: Feed
    let alerts: AlertThreads
    /// Nil outside a cluster.
    let cluster: ClusterThreads?
    let stores: FeedStores
    var sockets: SimulatedSockets
    let fuse: Fuse
    /// The number of times that a node's learned state was given to the state store.
    private(set) var learnedWrites = 0

    private var configuration: ServiceConfiguration
    private let machine: SimulatedMachine
    private let clocks: ServiceClocks
    private let limits: LimitLedger
    private let logger: Logger
    private let pingClients = WaitingClients<PingOutcome>()
    private var storeWork = (own: StoreWork(), ofJournal: StoreWork())
    private var shownDetection: Detection.View
    private var past: Past
    /// The number of the last event of the cluster that the machine was given.
    private var lastOfCluster: UInt64

    private var toDetection: DelayQueue<Detection.Input>
    private var toFeed: DelayQueue<Feed.Input>
    private var due: TurnTimes

    /// In the order of `DetectorService.init`.
    init(_ configuration: ServiceConfiguration, on machine: SimulatedMachine, seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let agreedClock = AgreedClock()
        let clocks = machine.etcd == nil ? machine.clocks : agreedClock.correcting(machine.clocks)
        let now = clocks.now
        let logger = Logger(label: "phi") { _ in SwiftLogNoOpLogHandler() }
        let fuse = Fuse()
        let surroundings = Surroundings(clocks: clocks, access: .localOnly, logger: logger)
        let recovered = try RecoveredState(of: configuration, clocks: clocks, driver: .caller, logger: logger)
        let log = try recovered.restoringLog(of: configuration)()
        let restored = try RestoredFeed(configuration, recovered, log: log, driver: .caller, surroundings)
        let cluster = machine.etcd.map {
            ClusterThreads(
                configuration, agreedClock, on: machine, beside: $0, fuse: fuse, seed: random.next(), logger: logger)
        }
        var start = Detection.Start(seed: random.next())
        if let fleet = cluster?.fleet { start.shownFleet = { fleet.view } }
        alerts = try AlertThreads(
            configuration.incidentsOfDetector, as: cluster == nil ? .detector : .memberOfCluster, configuration.notify,
            files: configuration.alertFiles, inputs: DelayQueue(seed: random.next(), isPrompt: machine.isPrompt),
            fuse: fuse, seed: random.next(), at: now, time: clocks.time.civil)
        alerts.timeOfSave = machine.timeOfWrite
        detection = try Detection(configuration, recovered, start, surroundings)
        feed = restored.feed
        stores = restored.stores
        past = Past(recorded: RecordedPast(configuration, pauses: recovered.nodePauses), earlier: restored.past)
        sockets = SimulatedSockets(shards: configuration.ownShard.map { Set($0.firstBytes) } ?? [])
        limits = LimitLedger(configuration.limits)
        shownDetection = Detection.View(at: now)
        lastOfCluster = restored.feed.journal?.log.lastSequence ?? 0
        toDetection = DelayQueue(seed: random.next(), isPrompt: machine.isPrompt)
        toFeed = DelayQueue(seed: random.next(), isPrompt: machine.isPrompt)
        due = TurnTimes(detection: now, feed: now, store: now)
        self.configuration = configuration
        self.machine = machine
        self.clocks = clocks
        self.logger = logger
        self.fuse = fuse
        self.cluster = cluster

        machine.promises.check(restored: log)
        followOrigin()
        if cluster != nil { post(Mail(cluster: recovered.reportsForCluster)) }
        post(detection.start().mail)
        post(feed.start(pauses: recovered.nodePauses))
        due.detection = detection.sleep()
    }

    var openIncidents: [Incident] { alerts.alerting.view.open ?? [] }

    var health: ServiceHealth {
        ServiceHealth(
            now: now, detection: shownDetection.asOf(now), alerting: alerts.alerting.view,
            cluster: cluster?.part.status,
            receivers: alerts.reconciler.statuses, limits: limits.status(at: now), storeLoss: storeLoss.map { "\($0)" },
            outside: limits.issues)
    }

    private var facts: RunFacts { RunFacts(health: health, reconciler: alerts.reconciler) }
    private var storeLoss: StoreError? {
        machine.isDiskFull ? .lost(file: "phi.sqlite", reason: "the disk is full") : stores.own?.loss
    }
    private var now: Instant { machine.clock.now }
    private var time: Timestamp { clocks.time.civil }

    /// As `PingInbox`.
    func receive(_ ping: Ping, _ answer: @escaping @Sendable (PingOutcome) -> Void) {
        let pending = PendingPing(ping, ticket: pingClients.add(answer), sentAt: now)
        if cluster == nil { sockets.pings.append(pending) } else { post(Mail(cluster: [.ping(pending)])) }
    }

    func reload(_ reload: Reload) {
        configuration = reload.configuration
        followOrigin()
        alerts.change(at: now) { $0.reload(configuration.notify, at: now, time: time) }
        past.recorded.alertRule = AlertRule(configuration)
        post(Mail(after: reload))
    }

    // MARK: Threads

    var nextStep: Instant {
        let ofValues = min(nextStepOfDetection, min(nextStepOfFeed, alerts.nextStep))
        return min(ofValues, min(due.store, cluster?.nextStep ?? .never))
    }

    private var nextStepOfDetection: Instant { sockets.hasHeartbeats ? now : min(due.detection, toDetection.nextDue) }
    private var nextStepOfFeed: Instant { sockets.requests.isEmpty ? min(due.feed, toFeed.nextDue) : now }

    /// Each thread that has something to do takes a turn.
    func turn() throws(Fuse.Crash) {
        if nextStepOfDetection <= now { try turnDetection() }
        if nextStepOfFeed <= now { try turnFeed() }
        if due.store <= now { try turnStores() }
        try cluster?.turn({ conditionForCluster }, tell: follow)
        guard alerts.nextStep <= now else { return }
        try alerts.turnAlerting(at: now, time: time, promises: machine.promises, look: look, tell: follow)
        try turnReceivers()
    }

    /// In the order of `DetectorService.stop`. The detector leaves its cluster before that.
    func stop() {
        fuse.actionsLeft = nil
        cluster?.stop(conditionForCluster, tell: follow)
        detection.wake()
        try? carryOut(detection.stop())
        alerts.stopAlerting(at: now, time: time, tell: follow)
        try? turnReceivers()
        try? carryOut(feed.step(toFeed.drain(at: .never), condition, at: clocks.time))
        while feed.hasWork { try? carryOut(feed.step([], condition, at: clocks.time)) }
        while let effects = feed.nextReply(condition, at: clocks.time) { try? carryOut(effects) }
        try? carryOut(feed.stop(condition, at: clocks.time))
        stores.close(within: .seconds(3600))
    }

    private func post(_ mail: Mail) {
        toDetection.put(mail.detection, at: now)
        alerts.inputs.put(mail.alerting, at: now)
        cluster?.reports.put(mail.cluster, at: now)
        toFeed.put(mail.feed, at: now)
    }

    // MARK: As `DetectorLoop`

    private func turnDetection() throws(Fuse.Crash) {
        detection.wake()
        _ = detection.beginReceiving(callsReadUntil: sockets.isCalled ? now : nil)
        if !sockets.calls.isEmpty { detection.receive(exchange(&sockets.calls, with: [])) }
        if !sockets.pings.isEmpty { detection.receive(exchange(&sockets.pings, with: [])) }
        for (index, frame) in sockets.frames.enumerated() {
            detection.receive(frame, from: 0)
            if (index + 1).isMultiple(of: HeartbeatIntake.batch) { detection.endBatch() }
        }
        sockets.frames.removeAll(keepingCapacity: true)
        detection.endBatch()
        var drain = Detection.Drain()
        if detection.awaitsConnections || !sockets.connectionChanges.isEmpty {
            drain.connections = exchange(&sockets.connectionChanges, with: [])
        }
        try carryOut(detection.decide(after: drain))
        try carryOut(detection.step(toDetection.drain(at: now)))
        // A turn takes no time here. One that waits for the next instant would never see it.
        due.detection = max(detection.sleep(), now + .nanoseconds(1))
    }

    private func carryOut(_ effects: Detection.Effects) throws(Fuse.Crash) {
        try fuse.burn()
        shownDetection = detection.view
        for note in effects.limits { limits.apply(note, at: now) }
        if let shards = effects.shards { sockets.shards = shards }
        post(effects.mail)
        for answer in effects.pingAnswers { pingClients.answer(answer.ticket, with: answer.outcome) }
        for deliver in effects.deliveries { deliver() }
        for job in effects.jobs { post(job.run()) }
    }

    // MARK: As `EventPublisher`

    private var condition: Feed.Condition {
        Feed.Condition(
            detection: shownDetection, storeLoss: storeLoss, scope: cluster?.part.status.scope,
            backlog: toDetection.count)
    }

    private func turnFeed() throws(Fuse.Crash) {
        let reports = now >= feed.nextBeacon ? limits.report(to: logger, at: now) : []
        try carryOut(feed.step(toFeed.drain(at: now) + reports, condition, at: clocks.time))
        while let effects = feed.nextReply(condition, at: clocks.time) { try carryOut(effects) }
        for request in exchange(&sockets.requests, with: []) {
            try carryOut(feed.receive(request, condition, at: clocks.time))
        }
        due.feed = feed.hasWork ? now : feed.nextBeacon
    }

    private func carryOut(_ effects: Feed.Effects) throws(Fuse.Crash) {
        try fuse.burn()
        stores.persist(effects) { [pingClients] answers in
            for answer in answers { pingClients.answer(answer.ticket, with: answer.outcome) }
        }
        for case .nodes(let nodes) in effects.pages { learnedWrites += nodes.count }
        let hasCommit = !effects.commit.isEmpty || !effects.commitsOfJournal.isEmpty
        if hasCommit || !effects.pages.isEmpty || !effects.pingAnswers.isEmpty {
            due.store = min(due.store, now + machine.timeOfWrite)
        }
        try fuse.burn()
        publish(effects)
        past.events += effects.availability
        post(effects.mail)
        for reply in effects.replies { reply.deliver() }
        for chore in effects.chores { perform(chore) }
    }

    private func publish(_ effects: Feed.Effects) {
        for event in effects.published {
            machine.promises.check(publishing: event, in: feed.log, store: stores.own)
            if let onEvent = machine.onEvent, let message = try? EventMessage(json: event.json) { onEvent(message) }
        }
        feed.notePublication(at: now)
        if let beacon = effects.beacon { machine.onBeacon(beacon) }
        guard let onEvent = machine.onEventOfCluster, let log = feed.journal?.log else { return }
        for event in log.recentEvents(since: exchange(&lastOfCluster, with: log.lastSequence), limit: .max) {
            if let message = try? EventMessage(event.unpacked) { onEvent(message) }
        }
    }

    private func perform(_ chore: Feed.Chore) {
        switch chore {
        case .reading(let read): if let job = read(feed.state(with: facts)) { post(job.run()) }
        case .past(let question, let sink):
            past.recorded.read(exchange(&past.earlier, with: [])) { false }
            past.recorded.apply(exchange(&past.events, with: []))
            let content = past.recorded.answer(question, dropped: alerts.alerting.view.down.dropped, at: time)
            Reply(content: content, sink: sink).deliver()
        case .reset, .history, .backup, .log: break
        }
    }

    private func turnStores() throws(Fuse.Crash) {
        func step(_ work: inout StoreWork, on writer: StoreWriter?) -> Instant {
            guard let writer else { return .never }
            let next = work.step(writer.link, at: now, wall: time.unixNanoseconds)
            // Without news, a step only looks whether the files are still there.
            return writer.store.map { $0.pendingRows == 0 && $0.pendingPages == 0 } ?? true ? .never : next
        }
        try fuse.burn()
        due.store = step(&storeWork.own, on: stores.own)
        due.store = min(due.store, step(&storeWork.ofJournal, on: stores.ofJournal))
    }

    // MARK: As `ClusterLink`

    private var conditionForCluster: ClusterLink.Condition {
        var condition = Self.soundCondition
        condition.receivers = alerts.reconciler.statuses
        return condition.adding(shownDetection.asOf(now), alerts.alerting.view)
    }

    private func follow(_ news: ClusterLink.News, answers: [PingAnswer]) {
        post(Mail(news, at: now))
        for answer in answers { pingClients.answer(answer.ticket, with: answer.outcome) }
    }

    // MARK: As `DetectorIncidentHost`

    private func look() -> [Alerting.Input] {
        if let part = cluster?.part {
            followOrigin()
            alerts.assume(
                part.standing.role(of: part.status.detector, at: now), isCovered: part.standing.isCovered(at: now),
                inheritance: part.standing.inheritance, at: now, time: time)
        }
        return [alerts.alerting.view.nextHealth(of: shownDetection, outside: limits.issues)]
    }

    private func followOrigin() {
        let origin = AlertOrigin(ownScope: "site").present(under: configuration, in: cluster?.part.status)
        alerts.change(at: now) { $0.origin = origin }
    }

    private func follow(_ effects: Alerting.Effects) {
        post(Mail(after: effects, isInCluster: cluster != nil, at: now))
        effects.update.notices.forEach(machine.onIncident)
        if case (var answer, let requests)? = effects.answer {
            answer.open = facts.addingReceipts(to: answer.open)
            post(Mail(feed: [.incidents(answer, requests: requests)]))
        }
    }

    private func turnReceivers() throws(Fuse.Crash) {
        try alerts.turnReceivers(
            at: now, time: time, canJudge: alerts.alerting.view.canJudge(in: cluster?.part.standing, at: now),
            deliver: machine.deliver
        ) { post(Mail(cluster: [.alerts($0)])) }
    }
}

private struct RunFacts: ServiceFacts {
    let health: ServiceHealth
    let reconciler: Reconciler

    var alerting: Alerting.View { health.alerting }

    func addingReceipts(to incidents: [Incident]) -> [Incident] {
        reconciler.addingReceipts(to: incidents, ofSender: nil)
    }

    /// A simulation has no addresses and no keys.
    func complete(_ status: inout StatusAnswer) {}
}
