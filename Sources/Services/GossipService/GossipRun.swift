import EventLoop
import Gossip
import HeartbeatProtocol
import HeartbeatPublisher
import Logging
import PhiAccrual
import ReceivingService
import Roles
import ZeroMQ

/// The thread of an agent: it owns all sockets, and does what `GossipAgent` decides.
struct GossipRun: ~Copyable {
    /// Messages per turn, so that the agent's own exchanges are not delayed.
    private static let messagesPerTurn = 256

    private var agent: GossipAgent
    private let cluster: String
    private let confirmations: Int
    private var loop: EventLoop
    private var receiver: ListeningSocket
    private var message = Message()
    private let link: AgentLink
    /// Maximum number of reports that wait for the detector.
    private static let maxReports = 10_000
    private var nextStatus = MonotonicClock.now
    /// When to check that the cluster is large enough for `confirmations`; nil after the warning.
    private var sizeCheck: Instant?
    private var peers: GossipConnections
    private var sender: HeartbeatSender
    private let progress: SourceProgress
    /// Interval at which this thread reports that it runs.
    private static let tick: Duration = .milliseconds(50)
    private let logger: Logger
    private var effects = GossipEffects()
    private var heartbeats = GossipHeartbeats()
    /// The nodes whose names were published, by their numbers. A number may be given to another node later.
    private var named: [NodeKey?] = []
    private var interval: Int64
    private var refusals = RateLimitedLog<GossipRefusals.Reason>()
    private var unusable = RateLimitedLog<Int32>()

    init(
        agent: GossipAgent, configuration: GossipConfiguration, receiver: consuming ListeningSocket,
        peers: consuming GossipConnections,
        sender: consuming HeartbeatSender, progress: SourceProgress, link: AgentLink, logger: Logger, stop: WakeUp
    ) {
        (self.agent, cluster, self.logger, interval) = (agent, configuration.cluster, logger, agent.interval)
        (self.progress, self.link, confirmations) = (progress, link, configuration.confirmations)
        // By then an agent knows all others.
        sizeCheck = MonotonicClock.now + .nanoseconds(10 * agent.interval)
        loop = EventLoop(until: stop)
        loop.add(receiver.socket)
        self.receiver = receiver
        self.peers = peers
        self.sender = sender
    }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    mutating func run() throws(ZeroMQError) {
        while !loop.isStopped {
            try receive()
            let now = MonotonicClock.now
            agent.note(unixTime: WallClock.now / 1_000_000_000, at: now)
            agent.advance(to: now, into: &effects)
            try apply(at: now)
            try peers.advance()
            renewSocket(at: now)
            if now >= nextStatus { reportStatus(at: now) }
            progress.note(until: now)
            try loop.wait(until: min(agent.nextStep, now + Self.tick))
        }
        agent.leave(at: MonotonicClock.now, into: &effects)
        try apply(at: MonotonicClock.now)
        try peers.lingerOnClose()
    }

    private mutating func receive() throws(ZeroMQError) {
        var received: [Int32: Int]? = link.delivered.isCounting ? [:] : nil
        defer { if let received { link.delivered.add(received) } }
        for _ in 0..<Self.messagesPerTurn {
            guard let frame = try receiver.receive(into: &message) else { return }
            message.count(in: &received)
            guard frame != .skipped else { continue }
            if let sender = peers.access.sender(of: message), !sender.rights.mayGossip {
                peers.access.audit.refuse(
                    .gossip, by: sender.name, GossipConnections.refusal(of: sender.name, sender.lapse))
                continue
            }
            let now = MonotonicClock.now
            let before = agent.refusals
            do throws(GossipRefusals.Reason) {
                guard frame == .whole else { throw .malformed }
                agent.receive(
                    try GossipMessage(decoding: message.bytes[...], cluster: cluster), at: now, into: &effects)
            } catch {
                agent.refuse(error)
            }
            if agent.refusals != before { logRefusals(since: before, at: now) }
            try apply(at: now)
        }
    }

    /// Closes the socket if its peers filled the memory, and binds it again.
    private mutating func renewSocket(at now: Instant) {
        _ = receiver.bindAgain(at: now)
        guard !link.resets.isEmpty else { return }
        _ = link.resets.drain()
        // Without a file descriptor for another socket, this one stays.
        guard let socket = try? receiver.makeSocket() else { return }
        receiver.reset(to: socket, at: now)
        loop.add(receiver.socket)
    }

    // MARK: Effects

    private mutating func apply(at now: Instant) throws(ZeroMQError) {
        for envelope in effects.messages {
            let address =
                switch envelope.to {
                case .node(let number): agent.directory[number]?.address
                case .address(let address): address
                }
            guard let address, GossipConnections.isUsable(address) else { continue }
            do throws(ZeroMQError) {
                try peers.send(envelope.message.encoded(cluster: cluster), to: address)
            } catch {
                if error.isTerminated { throw error }
                logUnusable(address, error, at: now)
            }
        }
        for answer in effects.answers.compactMap(heartbeats.peerAnswer) { report(.answer(answer)) }
        let announces = try sender.hasNewSubscribers(at: now.nanoseconds)
        for arrival in effects.arrivals { try publish(arrival, announces: announces) }
        for case .duplicateName(let generation) in effects.findings {
            report(.duplicate(agent.me.announcement.identity))
            logger.warning(
                "another agent is up under the name of this one: give each agent its own --node",
                metadata: ["node": "\(agent.me.announcement.identity)", "generation": "\(generation)"])
        }
        effects.removeAll()
    }

    private mutating func publish(_ arrival: GossipEffects.Arrival, announces: Bool) throws(ZeroMQError) {
        if named.count <= arrival.node {
            named += Array(repeating: nil, count: arrival.node + 1 - named.count)
        }
        let needsName = announces || named[arrival.node] != arrival.key
        named[arrival.node] = arrival.key
        try sender.send(
            heartbeats.heartbeat(for: arrival, every: agent.interval),
            announcing: needsName ? agent.directory[arrival.node]?.announcement : nil)
    }

    private func report(_ report: AgentLink.Report) {
        if link.reports.count < Self.maxReports { link.reports.put(report) }
    }

    private mutating func reportStatus(at now: Instant) {
        nextStatus = now + .seconds(1)
        let refused = Dictionary(uniqueKeysWithValues: refusals.counts.map { ($0.rawValue, $1) })
        report(
            .status(
                GossipStatus(
                    cluster: cluster, agents: agent.nodeCount,
                    configuredIntervalSeconds: agent.configuration.every.seconds,
                    intervalSeconds: agent.interval.seconds, refused: refused)))
        logInterval()
        logSmallCluster(at: now)
    }

    // MARK: Log

    private mutating func logSmallCluster(at now: Instant) {
        // One of the others is the suspected one.
        let (agents, confirmations) = (agent.nodeCount, confirmations)
        guard let due = sizeCheck, now >= due, agents > 0, agents <= confirmations else { return }
        sizeCheck = nil
        logger.warning(
            "too few agents for --confirm: each suspicion comes one timeout late; lower it, or add agents",
            metadata: ["confirm": "\(confirmations)", "other_agents": "\(agents)"])
    }

    private mutating func logInterval() {
        guard agent.interval != interval else { return }
        interval = agent.interval
        let nodes = agent.nodeCount
        logger.info(
            "the interval changed, so that the counters of all nodes fit into --max-bytes",
            metadata: ["every": "\(Duration.nanoseconds(interval).notation)", "nodes": "\(nodes)"])
    }

    private mutating func logRefusals(since before: GossipRefusals, at now: Instant) {
        for reason in GossipRefusals.Reason.allCases where agent.refusals[reason] > before[reason] {
            refusals.count(reason, times: Int64(clamping: agent.refusals[reason] - before[reason]), at: now) { count in
                logger.warning(
                    "refused \(counted(count, "message")) of other agents, or parts of them",
                    metadata: ["reason": "\(reason.rawValue)", "count": "\(count)"])
            }
        }
    }

    private mutating func logUnusable(_ address: String, _ error: ZeroMQError, at now: Instant) {
        unusable.count(error.code, at: now) { _ in
            logger.warning(
                "cannot send to an agent", metadata: ["address": "\(address.escapingControls)", "reason": "\(error)"])
        }
    }
}
