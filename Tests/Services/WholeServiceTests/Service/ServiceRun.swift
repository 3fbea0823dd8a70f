import Logging
import PhiAccrual
import PhiConfiguration
import PhiDurableFiles
import PhiEvents
import PhiIncidents
import PhiReceivingService
import PhiRequests

@testable import PhiDetectorService
@testable import PhiNotifications

/// One process of a `SimulatedService`. It has a queue in place of each mailbox, and a method in place of each thread.
final class ServiceRun {
    struct Crash: Error {}
    /// The open connections, and what has arrived since the last turns.
    private struct Sockets {
        var connections: Set<SimulatedConnection> = []
        var connectionChanges: [Connections.Change] = []
        var frames: [SimulatedFrame] = []
        var pings: [PendingPing] = []
        var requests: [ReceivedRequest] = []
    }
    /// When each thread wakes unless it gets mail.
    private struct TurnTimes { var detection, feed, alerting, store, receivers: Instant }

    var detection: Detection
    private(set) var feed: Feed
    private(set) var alerting: Alerting
    private(set) var reconciler: Reconciler
    /// How many more things it may do that others can see. Nil: any number.
    var actionsToLive: Int?
    var deliver: (Delivery) -> Outcome = { _ in .accepted }
    var onEvent: ([UInt8]) -> Void = { _ in }
    var onIncident: (IncidentChange) -> Void = { _ in }
    /// The number of times that a node's learned state was given to the state store.
    private(set) var learnedWrites = 0

    private let clock: SimulatedClock
    private let clocks: ServiceClocks
    private let promises: ServicePromises
    private let stores: FeedStores
    private let files: AlertFiles?
    private let limits: LimitLedger
    private let logger = Logger(label: "phi") { _ in SwiftLogNoOpLogHandler() }
    private let pingClients = WaitingClients<PingOutcome>()
    private var storeWork = StoreWork()
    private var shownDetection: Detection.View

    private var sockets = Sockets()
    private var toDetection: DelayQueue<Detection.Input>
    private var toFeed: DelayQueue<Feed.Input>
    private var toAlerting: DelayQueue<Alerting.Input>
    private var due: TurnTimes

    init(
        _ configuration: ServiceConfiguration, clock: SimulatedClock, seed: UInt64, isPrompt: Bool,
        promises: ServicePromises
    ) throws {
        var random = SplitMix64(seed: seed)
        let now = clock.now
        let files = configuration.alertFiles
        let surroundings = Surroundings(clocks: clock.clocks, access: .localOnly, logger: logger)
        let recovered = try RecoveredState(of: configuration, clocks: clock.clocks, driver: .caller, logger: logger)
        let log = try recovered.restoringLog(of: configuration)()
        let restored = try RestoredFeed(configuration, recovered, log: log, driver: .caller, surroundings)
        let ledgers = try files?.readLedgers().map(SavedLedgers.init) ?? SavedLedgers()
        detection = try Detection(configuration, recovered, Detection.Start(seed: random.next()), surroundings)
        feed = restored.feed
        alerting = Alerting(
            configuration.incidentsOfDetector, as: .detector, restoring: { try files?.readIncidents() }, at: now,
            time: Timestamp(virtual: now))
        reconciler = Reconciler(configuration.notify, restoring: ledgers, seed: random.next(), at: now)
        self.clock = clock
        self.promises = promises
        self.files = files
        clocks = clock.clocks
        stores = restored.stores
        limits = LimitLedger(configuration.limits)
        shownDetection = Detection.View(at: now)
        toDetection = DelayQueue(seed: random.next(), isPrompt: isPrompt)
        toFeed = DelayQueue(seed: random.next(), isPrompt: isPrompt)
        toAlerting = DelayQueue(seed: random.next(), isPrompt: isPrompt)
        due = TurnTimes(detection: now, feed: now, alerting: now, store: now, receivers: now)

        promises.check(restored: log)
        reconciler.origin = AlertOrigin(ownScope: "site").present(under: configuration, in: nil)
        post(detection.start().mail)
        post(feed.start(pauses: recovered.nodePauses))
        due.detection = detection.sleep()
    }

    var openIncidents: [Incident] { alerting.view.open ?? [] }

    private var facts: RunFacts {
        let health = ServiceHealth(
            now: now, detection: shownDetection.asOf(now), alerting: alerting.view, receivers: reconciler.statuses,
            limits: limits.status(at: now), storeLoss: stores.own?.loss.map { "\($0)" }, outside: limits.issues)
        return RunFacts(health: health, reconciler: reconciler)
    }

    private var now: Instant { clock.now }
    private var time: Timestamp { Timestamp(virtual: now) }

    // MARK: Doors

    func isOpen(_ connection: SimulatedConnection) -> Bool { sockets.connections.contains(connection) }

    func open(_ connection: SimulatedConnection) {
        sockets.connections.insert(connection)
        sockets.connectionChanges.append(.opened(connection.id))
        due.detection = now
    }

    func close(_ connection: SimulatedConnection) {
        sockets.connections.remove(connection)
        sockets.connectionChanges.append(.closed(connection.id))
        due.detection = now
    }

    func receive(_ frame: SimulatedFrame) {
        sockets.frames.append(frame)
        due.detection = now
    }

    func receive(_ ping: Ping, _ answer: @escaping @Sendable (PingOutcome) -> Void) {
        sockets.pings.append(PendingPing(ping, ticket: pingClients.add(answer), sentAt: now))
        due.detection = now
    }

    func receive(_ request: ReceivedRequest) {
        sockets.requests.append(request)
        due.feed = now
    }

    func reload(_ reload: Reload) {
        reconciler.reload(reload.configuration.notify, at: now, time: time)
        due.receivers = now
        post(Mail(after: reload))
    }

    // MARK: Threads

    var nextStep: Instant {
        let ofMail = min(toDetection.nextDue, min(toFeed.nextDue, toAlerting.nextDue))
        let ofValues = min(due.detection, min(due.feed, due.alerting))
        return min(min(ofMail, ofValues), min(due.store, due.receivers))
    }

    /// Each thread that has something to do takes a turn.
    func turn() throws(Crash) {
        if min(due.detection, toDetection.nextDue) <= now { try turnDetection() }
        if min(due.feed, toFeed.nextDue) <= now { try turnFeed() }
        if due.store <= now { try turnStore() }
        if min(due.alerting, toAlerting.nextDue) <= now { try turnAlerting() }
        if due.receivers <= now { try turnReceivers() }
    }

    /// In the order of `DetectorService.stop`.
    func stop() {
        actionsToLive = nil
        detection.wake()
        try? carryOut(detection.stop())
        try? carryOut(alerting.stop(at: now, time: time))
        try? turnReceivers()
        try? carryOut(feed.step(toFeed.drain(at: .never), condition, at: clocks.time))
        while feed.hasWork { try? carryOut(feed.step([], condition, at: clocks.time)) }
        while let effects = feed.nextReply(condition, at: clocks.time) { try? carryOut(effects) }
        try? carryOut(feed.stop(condition, at: clocks.time))
        stores.close(within: .seconds(3600))
    }

    private func act() throws(Crash) {
        guard let left = actionsToLive else { return }
        guard left > 0 else { throw Crash() }
        actionsToLive = left - 1
    }

    private func post(_ mail: Mail) {
        toDetection.put(mail.detection, at: now)
        toAlerting.put(mail.alerting, at: now)
        toFeed.put(mail.feed, at: now)
    }

    // MARK: As `DetectorLoop`

    private func turnDetection() throws(Crash) {
        detection.wake()
        _ = detection.beginReceiving(callsReadUntil: nil)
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

    private func carryOut(_ effects: Detection.Effects) throws(Crash) {
        try act()
        shownDetection = detection.view
        for note in effects.limits { limits.apply(note, at: now) }
        post(effects.mail)
        for answer in effects.pingAnswers { pingClients.answer(answer.ticket, with: answer.outcome) }
        for deliver in effects.deliveries { deliver() }
        for job in effects.jobs { post(job.run()) }
    }

    // MARK: As `EventPublisher`

    private var condition: Feed.Condition {
        Feed.Condition(detection: shownDetection, storeLoss: stores.own?.loss, backlog: toDetection.count)
    }

    private func turnFeed() throws(Crash) {
        let reports = now >= feed.nextBeacon ? limits.report(to: logger, at: now) : []
        try carryOut(feed.step(toFeed.drain(at: now) + reports, condition, at: clocks.time))
        while let effects = feed.nextReply(condition, at: clocks.time) { try carryOut(effects) }
        for request in exchange(&sockets.requests, with: []) {
            try carryOut(feed.receive(request, condition, at: clocks.time))
        }
        due.feed = feed.hasWork ? now : feed.nextBeacon
    }

    private func carryOut(_ effects: Feed.Effects) throws(Crash) {
        try act()
        stores.persist(effects) { [pingClients] answers in
            for answer in answers { pingClients.answer(answer.ticket, with: answer.outcome) }
        }
        for case .nodes(let nodes) in effects.pages { learnedWrites += nodes.count }
        if !effects.pages.isEmpty || !effects.pingAnswers.isEmpty || !effects.commit.isEmpty { due.store = now }
        try act()
        for event in effects.published {
            promises.check(publishing: event, in: feed.log, store: stores.own)
            onEvent(event.json)
        }
        feed.notePublication(at: now)
        post(effects.mail)
        for reply in effects.replies { reply.deliver() }
        for case .reading(let read) in effects.chores {
            if let job = read(feed.state(with: facts)) { post(job.run()) }
        }
    }

    private func turnStore() throws(Crash) {
        try act()
        let next = stores.own.map { storeWork.step($0.link, at: now, wall: time.unixNanoseconds) } ?? .never
        // Without news, a step only looks whether the files are still there.
        let isIdle = stores.own?.store.map { $0.pendingRows == 0 && $0.pendingPages == 0 } ?? true
        due.store = isIdle ? .never : next
    }

    // MARK: As `IncidentLoop` and `Notifier`

    private func turnAlerting() throws(Crash) {
        var inputs = toAlerting.drain(at: now)
        promises.check(atAlerting: inputs)
        if alerting.needsHealth(at: now) {
            inputs.append(alerting.view.nextHealth(of: shownDetection, outside: limits.issues))
        }
        try carryOut(alerting.step(inputs, at: now, time: time))
        due.alerting = alerting.nextStep
    }

    private func carryOut(_ effects: Alerting.Effects) throws(Crash) {
        promises.check(effects, against: alerting.view)
        try act()
        var saveFailure: (any Error)?
        do { if let bytes = effects.saved { try files?.incidents.write(bytes) } } catch { saveFailure = error }
        try act()
        post(Mail(after: effects, isInCluster: false, at: now))
        effects.update.notices.forEach(onIncident)
        reconciler.follow(effects, at: now, time: time)
        if effects.concernsReceivers { due.receivers = now }
        if case (var answer, let requests)? = effects.answer {
            answer.open = facts.addingReceipts(to: answer.open)
            post(Mail(feed: [.incidents(answer, requests: requests)]))
        }
        _ = alerting.finishStep(saveFailure: saveFailure, at: now)
    }

    private func turnReceivers() throws(Crash) {
        due.receivers = .never
        let canJudge = alerting.view.canJudge(in: nil, at: now)
        for key in reconciler.keys {
            var turn = reconciler.next(for: key, canJudge: canJudge, at: now, time: time)
            while case .send(let delivery)? = turn {
                try act()
                _ = reconciler.finish(delivery, for: key, with: deliver(delivery), at: now, time: time)
                turn = reconciler.next(for: key, canJudge: canJudge, at: now, time: time)
            }
            if case .wait(let end?)? = turn { due.receivers = min(due.receivers, end) }
        }
        guard exchange(&reconciler.isUnsaved, with: false) else { return }
        try act()
        try? files?.ledgers.write(reconciler.saved.bytes)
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
