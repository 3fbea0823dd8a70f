import Logging
import PhiAccrual
import PhiGossip
import PhiReceivingService
import PhiRequests
import PhiZeroMQ

/// What an agent logs and reports about its own condition.
struct AgentLog {
    private let logger: Logger
    private let configuration: GossipConfiguration
    /// As users wrote it, without the key.
    private let address: String
    /// When to check that the cluster is large enough for `confirmations`; nil after the warning.
    private var sizeCheck: Instant?
    private var interval: Int64
    /// When the last warning said that no agent answers; nil while some do.
    private var isolationLogged: Instant?
    private var refusals = RateLimitedLog<GossipRefusals.Reason>()
    private var unusable = RateLimitedLog<Int32>()

    private static let isolationReminder: Duration = .seconds(600)

    init(_ logger: Logger, configuration: GossipConfiguration, address: String, at now: Instant) {
        (self.logger, self.configuration, self.address) = (logger, configuration, address)
        interval = configuration.settings.every
        sizeCheck = now + .nanoseconds(10 * interval)  // by then an agent knows all others
    }

    /// Also logs what has changed.
    mutating func status(of agent: GossipAgent, at now: Instant) -> GossipStatus {
        let problem = agent.isolation(at: now).map { sentence(for: $0, members: agent.nodeCount) }
        logIsolation(problem, at: now)
        logInterval(of: agent)
        logSmallCluster(of: agent.nodeCount, at: now)
        var status = GossipStatus(
            cluster: configuration.cluster, agents: agent.nodeCount,
            configuredIntervalSeconds: agent.configuration.every.seconds, intervalSeconds: agent.interval.seconds,
            refused: Dictionary(uniqueKeysWithValues: refusals.counts.map { ($0.rawValue, $1) }), problem: problem)
        status.refusing = refusals.isRising(at: now)
        return status
    }

    private func sentence(for isolation: GossipIsolation, members: Int) -> String {
        switch isolation {
        case .noAnswers:
            return
                "other agents reach this one, but none answers it: check that they can connect to \(address) (--advertise), "
                + "and that this one can connect to them"
        case .noMessages:
            let seeds = configuration.join.map(\.address).joined(separator: " or ")
            let place = members == 0 && !seeds.isEmpty ? " at \(seeds) (--join)" : ""
            return "no other agent answers: check that one of cluster \(configuration.cluster) runs\(place), "
                + "and that it can connect to \(address) (--advertise)"
        }
    }

    private mutating func logIsolation(_ problem: String?, at now: Instant) {
        guard let problem else {
            if isolationLogged != nil { logger.info("other agents answer now") }
            return isolationLogged = nil
        }
        guard isolationLogged.map({ now - $0 >= Self.isolationReminder }) ?? true else { return }
        isolationLogged = now
        logger.warning("\(problem)")
    }

    private mutating func logSmallCluster(of agents: Int, at now: Instant) {
        // One of the others is the suspected one.
        let confirmations = configuration.confirmations
        guard let due = sizeCheck, now >= due, agents > 0, agents <= confirmations else { return }
        sizeCheck = nil
        logger.warning(
            "too few agents for --confirm: each suspicion comes one timeout late; lower it, or add agents",
            metadata: ["confirm": "\(confirmations)", "other_agents": "\(agents)"])
    }

    private mutating func logInterval(of agent: GossipAgent) {
        guard agent.interval != interval else { return }
        interval = agent.interval
        logger.info(
            "the interval changed, so that the counters of all nodes fit into --max-bytes",
            metadata: ["every": "\(Duration.nanoseconds(interval).notation)", "nodes": "\(agent.nodeCount)"])
    }

    func logDuplicate(of node: NodeIdentity, generation: UInt32) {
        logger.warning(
            "another agent is up under the name of this one: give each agent its own --node",
            metadata: ["node": "\(node)", "generation": "\(generation)"])
    }

    mutating func logRefusals(_ present: GossipRefusals, since before: GossipRefusals, at now: Instant) {
        for reason in GossipRefusals.Reason.allCases where present[reason] > before[reason] {
            refusals.count(reason, times: Int64(clamping: present[reason] - before[reason]), at: now) {
                [logger] count in
                logger.warning(
                    "refused \(counted(count, "message")) of other agents, or parts of them",
                    metadata: ["reason": "\(reason.rawValue)", "count": "\(count)"])
            }
        }
    }

    mutating func logUnusable(_ address: String, _ error: ZeroMQError, at now: Instant) {
        unusable.count(error.code, at: now) { [logger] _ in
            logger.warning(
                "cannot send to an agent", metadata: ["address": "\(address.escapingControls)", "reason": "\(error)"])
        }
    }
}
