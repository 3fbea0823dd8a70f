import PhiAccrual
import PhiEvents
import PhiRequests
import Synchronization
import Testing

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import WholeServiceTests

/// One run of `phi detect --cluster`: the real fleet, part, and session, with queues in place of their threads.
final class ClusteredDetector {
    /// What its state folder has.
    struct State {
        var run = DetectorRun.State()
        var memory = ClusterMemory()
        /// As `EtcdConnection.tokens`.
        var passedTokens: [String: Int64] = [:]
        /// That of `ClusterMembers`.
        var journal = EventLog(epoch: 1, capacity: 1000)
    }

    private final class Snapshot: Sendable { let fleet = Mutex(ShownFleet()) }

    let run: DetectorRun
    let etcd: EtcdConnection
    private(set) var part: ClusterPart
    private(set) var session: ClusterSession<EtcdConnection>
    private(set) var refusal: String?
    private(set) var shards: Set<UInt8> = []
    /// Whether no heartbeat reaches it.
    var isCutFromNodes = false
    /// How far the clock of its machine is ahead.
    var clockError: Duration
    var receivers: [ReceiverStatus] = []
    var troubles: [String] = []
    let senders = WaitingClients<PingOutcome>()
    let operators = WaitingClients<ClusterLink.Answer>()
    /// Since when its process does not run. Its reports wait meanwhile, as requests do in the system's queues.
    private(set) var frozenSince: Instant?
    var onEffects: (ClusterEffects) -> Void = { _ in }
    /// Nil unless a test follows the members.
    var members: ClusterMembers?
    var onEvents: ([EventMessage]) -> Void = { _ in }

    private let server: EtcdServer
    private let snapshot = Snapshot()
    private var reports: DelayQueue<ClusterLink.Report>
    private var requests: DelayQueue<(ClusteredDetector) -> Void>
    private var orders: DelayQueue<EtcdOrder>
    private var news: DelayQueue<EtcdNews>
    private var answersOfPeers: [ClusterPart.Input] = []
    private var nextStep = Instant(nanoseconds: .min)

    static let joinWithin = DetectorRun.joinWithin
    private static let wallOffset = Timestamp(virtual: Instant(nanoseconds: 0)).unixNanoseconds

    /// - Parameter configuration: With the levels `suspect` and `evict`. Nil gives them timeouts of 3 s and 6 s.
    init(
        _ name: String, replicas: Int, state: State, server: EtcdServer, clockError: Duration = .zero,
        address: String = "",
        configuration: Detector.Configuration? = nil
    ) throws {
        let levels = try [("suspect", 3), ("evict", 6)].map {
            try Level(name: $0, policy: Policy(parsing: "mistakes=1/1d,after=\($1)s,within=\($1 * 1000 + 500)ms"))
        }
        var configuration = configuration ?? .init(levels: levels, model: .adaptive(), seed: 1)
        configuration.wallOffset = Self.wallOffset + clockError.nanoseconds
        self.server = server
        self.clockError = clockError
        run = DetectorRun(configuration, state: state.run, at: server.now)
        etcd = EtcdConnection(to: server)
        etcd.tokens = state.passedTokens
        reports = DelayQueue(seed: server.random.next())
        requests = DelayQueue(seed: server.random.next())
        orders = DelayQueue(seed: server.random.next())
        news = DelayQueue(seed: server.random.next())
        let member = ClusterMember(
            name: name, cluster: "c", levels: levels.map(\.name),
            retention: configuration.rules.all.retention.map { .nanoseconds($0) } ?? .seconds(3600),
            joinWithin: Self.joinWithin, tokens: state.memory.tokens)
        part = ClusterPart(
            member, ClusterStatus(name: "c", detector: name), state.memory, address: address, incidentLevel: nil,
            seed: server.random.next(),
            machineOffset: configuration.wallOffset, at: server.now)
        let identity = ClusterIdentity(
            cluster: "c", id: "id", levels: levels.map(\.name), replicas: replicas, presence: "suspect",
            seed: UInt64(truncatingIfNeeded: server.now.nanoseconds))
        session = ClusterSession(name: name, identity, etcd: etcd)
        run.fleet.sharing = FleetSharing { [snapshot] in snapshot.fleet.withLock { $0 } }
        step([
            .detector(.restored(run.lastTransitions.map(EventMessage.transition))),
            .detector(.paused(state.run.pauses.keys.sortedByName())),
        ])
    }

    /// - Parameter isLearned: False if it is killed before it has stored what it learned.
    func state(isLearned: Bool, at now: Instant) -> State {
        var state = State(run: run.state(isLearned: isLearned, at: now), memory: part.memory, passedTokens: etcd.tokens)
        state.journal = members?.log ?? state.journal
        return state
    }

    // MARK: Nodes

    func receive(_ heartbeat: Heartbeat, of node: NodeIdentity, labels: [String: String] = [:], at now: Instant) {
        guard !isCutFromNodes, frozenSince == nil, shards.contains(heartbeat.key.firstByte) else { return }
        if heartbeat.isPing, let job = try? NodeAnnouncement(identity: node, labels: labels) {
            return receive(Ping(heartbeat, of: job, reason: nil))
        }
        run.receive(heartbeat, of: node, labels: labels, at: now)
    }

    /// By ZeroMQ.
    func receive(_ ping: Ping) {
        if !isCutFromNodes, shards.contains(ping.node.key.firstByte) {
            report(.ping(PendingPing(ping, isBroadcast: true)))
        }
    }

    /// As a maintenance window does, also for nodes that the detector has only just got.
    func pause(_ node: NodeIdentity, until: Instant, at now: Instant) {
        guard let status = run.detector.status(of: NodeKey(of: node), at: now), status.pause == nil else { return }
        run.apply(.pause(status.key, until: until, reason: "", at: now))
    }

    func advance(to now: Instant) { run.apply(.advance(to: now)) }

    // MARK: Threads

    var now: Instant { server.now }
    var takesPart: Bool { part.status.scope == .cluster }

    func report(_ report: ClusterLink.Report) { reports.put([report], at: server.now) }

    /// Runs on the detector loop, after the requests so far.
    func enqueue(_ work: @escaping (ClusteredDetector) -> Void) { requests.put([work], at: server.now) }

    func freeze() { frozenSince = now }

    func wake() {
        if let start = frozenSince.take() { run.apply(.ignoredSilence(from: start, to: now)) }
    }

    /// As at SIGTERM.
    func stop() {
        let effects = part.stop()
        carryOut(effects)
        session.leave(after: effects.orders)
    }

    func notePeerWorks() { answersOfPeers.append(.peerWorks) }

    /// - Returns: Whether it has more to do.
    func turn() -> Bool {
        guard frozenSince == nil else { return false }
        let now = server.now
        if now >= nextStep { publish() }
        for _ in 0..<10 {
            for request in requests.drain(at: now) {
                request(self)
                publish()
            }
            if !etcd.isBusy { session.turn(orders.drain(at: now)) { news.put([$0], at: etcd.now) } }
            let inputs =
                reports.drain(at: now).map(ClusterPart.Input.detector) + news.drain(at: now).map(ClusterPart.Input.etcd)
            guard !inputs.isEmpty || !answersOfPeers.isEmpty || now >= nextStep else { break }
            step(inputs + exchange(&answersOfPeers, with: []))
        }
        let areQueuesEmpty = reports.isEmpty && requests.isEmpty && orders.isEmpty && news.isEmpty
        return !areQueuesEmpty || etcd.hasChanges || nextStep - now < .milliseconds(25)
    }

    func publish() {
        let messages = run.dequeueMessages(at: server.now)
        onEvents(messages)
        reports.put(run.fleet.dequeueReports() + (messages.isEmpty ? [] : [.published(messages)]), at: server.now)
        reports.put(run.fleet.pausedNodes.dequeueChanges().map { .absence($0.node, $0.absence) }, at: server.now)
    }

    private func step(_ inputs: [ClusterPart.Input]) {
        let now = server.now
        var condition = ClusterLink.Condition()
        condition.heldGroups = run.holds.sorted { $0 ?? "" < $1 ?? "" }
        condition.receivers = receivers
        condition.troubles = troubles
        let effects = part.step(
            [.machineOffset(Self.wallOffset + clockError.nanoseconds), .condition(condition)] + inputs, at: now)
        nextStep = part.nextStep
        carryOut(effects)
    }

    private func carryOut(_ effects: ClusterEffects) {
        // An optimised build has no assertions.
        if !effects.journal.isEmpty, case let nodes = part.member.table.unexplainedNodes, !nodes.isEmpty {
            Issue.record("no rule explains the verdicts on \(nodes)")
        }
        snapshot.fleet.withLock { [fleet = part.fleet] in $0 = fleet }
        run.fleet.followCivilTime(offset: part.clock.offset, at: now)
        if !effects.requests.isEmpty {
            enqueue { [all = effects.requests] in for request in all { $0.apply(request) } }
        }
        for answer in effects.answers { operators.answer(answer.ticket, with: answer) }
        orders.put(effects.orders, at: now)
        refusal = effects.refusal?.description ?? refusal
        members?.apply(effects.journal, at: now)
        onEffects(effects)
    }

    private func apply(_ request: ClusterLink.Request) {
        let now = server.now
        var adoption = Adoption(at: now)
        adoption.apply(request, to: &run.fleet) { DetectorRun.admit($0, to: &$1, at: now) }
        if case .watch(let shards) = request {
            self.shards = shards
            run.change(.release(keeping: shards), at: now)
        }
        if adoption.hasChangedPauses { run.change(.follow, at: now) }
        guard case .catchUp = request else { return }
        publish()
        report(.caughtUp)
    }
}
