import Logging
import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests

@testable import PhiDetectorCluster
@testable import PhiDetectorService

/// `ClusterRun`, `EtcdRun`, `PeerRun`, and the `PingForwarder` of one process, in virtual time.
final class ClusterThreads {
    /// What a request to etcd takes, and so the least time between two turns of a thread.
    private static let latency = Duration.milliseconds(1)

    /// An idle thread wakes ten times a second. That would be most of the work of a simulation, so it oversleeps here.
    private static let idleTime = Duration.milliseconds(450)

    var reports: DelayQueue<ClusterLink.Report>
    let etcd: EtcdConnection
    private(set) var part: ClusterPart
    private(set) var session: ClusterSession<EtcdConnection>
    /// If it is set, the program ends.
    private(set) var refusal: ClusterRefusal?
    let fleet = Shown(ShownFleet())
    private let agreedClock: AgreedClock
    private let machine: SimulatedMachine
    private let fuse: Fuse
    private var files: ClusterFiles
    private var orders: DelayQueue<EtcdOrder>
    private var news: DelayQueue<EtcdNews>
    private var hasWorkingPeer = false
    private var undeliveredAnswers: [PingAnswer] = []
    /// The pings that may not have reached the other detectors yet.
    private var forwarded: [(ticket: Ticket?, until: Instant)] = []
    private var dueOfPart: Instant
    private var lastEtcdTurn: Instant

    init(
        _ configuration: ServiceConfiguration, _ agreedClock: AgreedClock, on machine: SimulatedMachine,
        beside server: EtcdServer, fuse: Fuse, seed: UInt64, logger: Logger
    ) {
        var random = SplitMix64(seed: seed)
        let clocks = machine.clocks
        let status = ClusterStatus(name: configuration.cluster.name ?? "", detector: configuration.cluster.detectorName)
        files = ClusterFiles(in: configuration.state, clock: clocks.monotonic, logger: logger)
        etcd = EtcdConnection(to: server)
        etcd.tokens = machine.passedTokens
        part = ClusterPart(
            configuration, status, files.stored, address: machine.peers == nil ? "" : status.detector,
            seed: random.next(), machineOffset: clocks.civilOffset, at: clocks.now)
        let identity = ClusterIdentity(of: status.name, configuration, files.stored, seed: random.next())
        session = ClusterSession(name: status.detector, identity, etcd: etcd)
        reports = DelayQueue(seed: random.next())
        orders = DelayQueue(seed: random.next())
        news = DelayQueue(seed: random.next())
        self.agreedClock = agreedClock
        self.machine = machine
        self.fuse = fuse
        dueOfPart = clocks.now
        lastEtcdTurn = clocks.now
    }

    deinit { machine.passedTokens = etcd.tokens }

    var takesPart: Bool { part.status.scope == .cluster }
    private var now: Instant { machine.clock.now }

    var nextStep: Instant { min(nextStepOfPart, nextStepOfSession) }
    private var nextStepOfPart: Instant { min(dueOfPart, min(reports.nextDue, news.nextDue)) }

    private var nextStepOfSession: Instant {
        let due = min(lastEtcdTurn + Self.idleTime, min(orders.nextDue, etcd.nextChange))
        return max(due, max(lastEtcdTurn + Self.latency, etcd.now))
    }

    /// - Parameter tell: Gets what the detector must learn, and the answers to pings.
    func turn(_ condition: () -> ClusterLink.Condition, tell: (ClusterLink.News, [PingAnswer]) -> Void)
        throws(Fuse.Crash)
    {
        if nextStepOfSession <= now {
            try fuse.burn()
            lastEtcdTurn = now
            session.turn(orders.drain(at: now)) { news.put([$0], at: etcd.now) }
        }
        if nextStepOfPart <= now { try step(condition(), reports.drain(at: now), tell: tell) }
    }

    func stop(_ condition: ClusterLink.Condition, tell: (ClusterLink.News, [PingAnswer]) -> Void) {
        try? step(condition, reports.drain(at: .never), tell: tell)
        try? carryOut(part.stop(), tell: tell)
        files.store(part.memory, isLast: true)
        tell(ClusterLink.News(), undeliveredAnswers)
        session.leave(after: orders.drain(at: .never))
    }

    private func step(
        _ condition: ClusterLink.Condition, _ reports: [ClusterLink.Report],
        tell: (ClusterLink.News, [PingAnswer]) -> Void
    ) throws(Fuse.Crash) {
        var inputs: [ClusterPart.Input] = [.machineOffset(machine.clocks.civilOffset), .condition(condition)]
        inputs += reports.map(ClusterPart.Input.detector)
        inputs += news.drain(at: now).map(ClusterPart.Input.etcd)
        if exchange(&hasWorkingPeer, with: false) { inputs.append(.peerWorks) }
        try carryOut(part.step(inputs, at: now), tell: tell)
        let isIdle = part.nextStep == now + .milliseconds(100) && undeliveredAnswers.isEmpty
        dueOfPart = isIdle ? now + Self.idleTime : max(part.nextStep, now + Self.latency)
    }

    private func carryOut(_ effects: ClusterEffects, tell: (ClusterLink.News, [PingAnswer]) -> Void) throws(Fuse.Crash)
    {
        machine.promises.check(effects, of: part)
        try fuse.burn()
        files.store(part.memory)
        try fuse.burn()
        agreedClock.note(offset: part.clock.isSettled ? part.clock.offset : nil)
        fleet.show(part.fleet)
        for pending in effects.forwardedPings where !peers.isEmpty {
            for peer in peers { peer.broadcast(pending.ping) }
            forwarded.append((pending.ticket, now + PingForwarder.timeToArrive))
        }
        tell(effects.news, dequeueAnswers(adding: effects.pingAnswers))
        if effects.asksPeers {
            hasWorkingPeer = peers.contains {
                !$0.isFrozen && $0.cluster?.part.status.works(for: part.member.name) == true
            }
        }
        orders.put(effects.orders, at: now)
        refusal = effects.refusal
        if refusal != nil { throw Fuse.Crash() }
    }

    private func dequeueAnswers(adding new: [PingAnswer]) -> [PingAnswer] {
        undeliveredAnswers += new
        forwarded.removeAll { $0.until <= now }
        guard !undeliveredAnswers.isEmpty, !files.awaits(pingsOf: part.memory) else { return [] }
        let waiting = Set(forwarded.map(\.ticket))
        defer { undeliveredAnswers.removeAll { !waiting.contains($0.ticket) } }
        return undeliveredAnswers.filter { !waiting.contains($0.ticket) }
    }

    /// The other detectors that it reaches.
    private var peers: [SimulatedService] {
        guard !machine.isCutFromNodes else { return [] }
        return (machine.peers?() ?? []).filter { $0.machine !== machine && $0.run != nil && !$0.machine.isCutFromNodes }
    }
}
