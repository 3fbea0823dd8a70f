/// The condition of an agent of `phi gossip`.
public struct GossipStatus: Codable, Hashable, Sendable {
    /// The name of the cluster.
    public var cluster: String
    /// Number of other agents that it knows, without those that left.
    public var agents: Int
    /// The configured time between two heartbeats (`--every`), in seconds.
    public var configuredIntervalSeconds: Double
    /// The time in force, in seconds. It is longer if the counters of all agents do not fit into `--max-bytes`.
    public var intervalSeconds: Double
    /// Messages of other agents, or parts of them, that it refused, by reason.
    public var refused: [String: Int64]
    /// Whether it has refused something in the last ten minutes.
    package var refusing: Bool?
    /// Why no other agent answers this one; nil while some do, or if it has none to try.
    public var problem: String?

    package init(
        cluster: String, agents: Int, configuredIntervalSeconds: Double, intervalSeconds: Double,
        refused: [String: Int64], problem: String? = nil
    ) {
        self.problem = problem
        (self.cluster, self.agents, self.refused) = (cluster, agents, refused)
        (self.configuredIntervalSeconds, self.intervalSeconds) = (configuredIntervalSeconds, intervalSeconds)
    }
    private enum CodingKeys: String, CodingKey {
        case cluster, agents, refused, refusing, problem
        case configuredIntervalSeconds = "configured_interval_seconds"
        case intervalSeconds = "interval_seconds"
    }
}
