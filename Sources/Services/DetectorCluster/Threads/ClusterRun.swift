import Logging
import PhiAccrual
import PhiConfiguration
import PhiDetectorService
import PhiEventLoop
import PhiEvents
import PhiInvitations
import PhiReceivingService
import PhiZeroMQ

/// The thread that runs a `ClusterPart`: it brings the inputs, and carries out the effects. It never waits for etcd.
struct ClusterRun: ~Copyable {
    private var part: ClusterPart
    private let link: ClusterLink
    private let etcd: EtcdRun.Mailboxes
    private let logger: Logger
    private var loop: EventLoop
    private var files: ClusterFiles
    private var roles: SharedAccess?
    private let peers: PeerRun
    private let access: AccessControl
    /// The other detectors that an earlier run knew. They count until this run has read etcd.
    private let formerAddresses: [String]
    private var forwarder = PingForwarder()
    private var undeliveredAnswers: [PingAnswer] = []

    init(
        _ link: ClusterLink, _ etcd: EtcdRun.Mailboxes, _ peers: PeerRun, _ files: ClusterFiles,
        _ configuration: ServiceConfiguration,
        access: AccessControl,
        logger: Logger, stop: WakeUp
    ) {
        let address = configuration.security.listen?.advertised.description ?? ""
        part = ClusterPart(
            configuration, link.status, files.stored, address: address, seed: .random(in: .min ... .max),
            machineOffset: Self.machineOffset, at: MonotonicClock.now)
        loop = EventLoop(until: stop)
        loop.add(link.reports)
        loop.add(etcd.news)
        loop.add(peers.answers)
        roles = SharedAccess(configuration)
        formerAddresses = roles?.rememberedAddresses.filter { $0 != address } ?? []
        self.peers = peers
        self.access = access
        self.link = link
        self.etcd = etcd
        self.files = files
        self.logger = logger
    }

    /// A thread that is held up between the two clocks reads too low an offset.
    private static var machineOffset: Int64 { max(WallClock.offset, WallClock.offset) }

    /// - Throws: `ClusterRefusal` at the start.
    mutating func run() throws {
        while !loop.isStopped {
            try step()
            try loop.wait(until: min(part.nextStep, forwarder.nextTurn ?? part.nextStep))
        }
        try step()
        try carryOut(part.stop())
        files.store(part.memory, isLast: true)
        link.deliver(undeliveredAnswers)
    }

    private mutating func step() throws {
        var inputs: [ClusterPart.Input] = [.machineOffset(Self.machineOffset), .condition(link.condition)]
        if part.status.scope == .cluster, let changes = roles?.reconcile(with: part.member.view, at: MonotonicClock.now)
        {
            let problem = roles?.failure.map {
                "the detector \(part.member.name) cannot share its invitations and secrets: \($0)"
            }
            inputs += [.detector(.changed(changes)), .accessProblem(problem)]
        }
        inputs += link.reports.drain().map(ClusterPart.Input.detector)
        inputs += etcd.news.drain().map(ClusterPart.Input.etcd)
        inputs += peers.answers.drain().map { .peerWorks }
        try carryOut(part.step(inputs, at: MonotonicClock.now))
    }

    private mutating func carryOut(_ effects: ClusterEffects) throws {
        files.store(part.memory)
        let offset = part.clock.isSettled ? part.clock.offset : nil
        link.clock.note(offset: offset)
        link.show(part.status, part.standing, part.fleet)
        let endpoints = effects.forwardedPings.isEmpty ? [] : endpoints(.heartbeats)
        forwarder.send(effects.forwardedPings, to: endpoints, at: MonotonicClock.now)
        link.send(effects.news)
        deliver(effects.pingAnswers)
        if effects.asksPeers { peers.questions.put(self.endpoints(.control)) }
        for order in effects.orders { etcd.orders.put(order) }
        for line in effects.log { logger.log(level: line.level, "\(line.text)", metadata: line.metadata) }
        if let refusal = effects.refusal { throw refusal }
    }

    private mutating func deliver(_ answers: [PingAnswer]) {
        undeliveredAnswers += answers
        guard !undeliveredAnswers.isEmpty, !files.awaits(pingsOf: part.memory) else { return }
        let forwarded = forwarder.tickets
        link.deliver(undeliveredAnswers.filter { !forwarded.contains($0.ticket) })
        undeliveredAnswers.removeAll { !forwarded.contains($0.ticket) }
    }

    /// Those of the other detectors.
    private func endpoints(_ socket: DetectorSocket) -> [Endpoint] {
        let view = part.member.view
        let others = view.members.filter { $0.key != part.member.name }
        let addresses = view.members.isEmpty ? formerAddresses : others.values.sorted()
        return addresses.compactMap { access.endpoint(socket, ofDetectorAt: $0) }
    }
}
