import HeartbeatPublisher
import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiGossip
import PhiReceivingService
import PhiZeroMQ
import ServiceLifecycle

/// One agent of a cluster without a coordinator: it exchanges heartbeat counters with other agents over ZeroMQ.
///
/// Each newer counter becomes a heartbeat of its node, which the detector of the same process receives through `source`. So the
/// detector works as with nodes that send heartbeats.
package final class GossipService: Service {
    /// The endpoint bound for other agents, with wildcards resolved.
    package let bound: Endpoint
    /// How other agents reach this one.
    package let address: String
    /// The heartbeats of all other agents.
    package let source: LocalSource
    private let thread: ServiceThread
    private let members: MemberFile?
    private let authenticator: Authenticator?

    /// Binds and starts.
    /// - Throws: `InvalidGossip`, or `ZeroMQError` for an endpoint that cannot be used; then nothing is left running.
    package init(_ configuration: GossipConfiguration, access: AccessControl = .localOnly, logger: Logger) throws {
        if let reason = configuration.mistake { throw InvalidGossip(reason: reason) }
        // Apart from that of the detector: each context has one authenticator, and one thread for all its connections.
        let (context, peers) = (try Context(), try Context())
        authenticator = try Authenticator(for: access, in: peers)
        var receiver = try ListeningSocket { () throws(ZeroMQError) in
            // A short queue: counters that waited for long are worth little.
            try Socket.receiver(.dealer, queue: 64, maximumSize: GossipMessage.maximumSize, in: peers)
        }
        try receiver.bind(to: access.secured([configuration.bind], as: .gossip))
        let bound = Endpoint(receiver.bound[0].address)
        // Many nodes share this connection, and all of them may be heard at once.
        let sender = try HeartbeatSender(connect: [], bind: ["inproc://gossip"], queue: 65_536, in: context)
        let progress = SourceProgress(at: MonotonicClock.now)
        let address = configuration.advertise?.address ?? bound.address
        (self.bound, self.address) = (bound, address)

        var settings = configuration.settings
        settings.seeds = configuration.join.filter { $0.address != address }.map {
            GossipConnections.address(of: $0, key: $0.security.serverKey)
        }
        if settings.seeds.count < configuration.join.count {
            logger.warning(
                "--join names the address of this agent, which is ignored", metadata: ["address": "\(address)"])
        }
        let advertised = GossipConnections.address(of: Endpoint(address), key: access.key?.publicKey)
        guard GossipConnections.isUsable(advertised) else {
            throw InvalidGossip(reason: "the address \(address) is too long: with keys, the maximum is 210 bytes")
        }
        var agent = GossipAgent(
            settings, as: GossipPeer(announcement: configuration.announcement, address: advertised),
            directory: GossipDirectory(seed: .random(in: .min ... .max)), civilTime: WallClock.now,
            at: MonotonicClock.now, seed: .random(in: .min ... .max))
        let members = try configuration.state.map {
            try MemberFile(in: $0, cluster: configuration.cluster, logger: logger)
        }
        self.members = members
        let restored = members?.read().map { agent.restore($0, at: MonotonicClock.now) }
        let link = try AgentLink(
            cluster: configuration.cluster, node: configuration.announcement.identity, bound: receiver.bound,
            restored: restored ?? [])
        source = LocalSource(context: context, endpoint: "inproc://gossip", progress: progress, agent: link)
        let stopping = try WakeUp()
        let run = GossipRun(
            agent: agent, cluster: configuration.cluster, receiver: receiver,
            peers: GossipConnections(access: access, interval: .nanoseconds(configuration.settings.every), in: peers),
            sender: sender, progress: progress, link: link,
            members: members,
            log: AgentLog(logger, configuration: configuration, address: address, at: MonotonicClock.now),
            stop: stopping)
        thread = try ServiceThread(name: "phi-gossip", owning: run, until: stopping) { try $0.run() }
    }

    /// Runs until the task is cancelled or the service group shuts down, and then says goodbye.
    /// - Throws: The error that ended its thread before that.
    package func run() async throws {
        try await thread.run(stoppingWith: stop)
    }

    /// Says goodbye, and returns when the thread has ended.
    package func stop() {
        thread.stop()
        members?.close()
    }
}
