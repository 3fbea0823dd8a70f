import Logging
import PhiAccrual

/// What a start has done with the restored nodes that now belong to another shard.
struct Resharding {
    private static let maxNamedJobs = 20

    /// The nodes that are down, or away for a time. They stay with this detector until they are back.
    private(set) var kept: Set<NodeKey> = []
    private var jobs: [NodeIdentity] = []
    /// A later start finds only the kept nodes again, and must not repeat the warning.
    private var hasForgottenNodes = false

    /// Call it right after the node is restored, so that a forgotten node takes up no capacity.
    mutating func handOver(
        _ node: NodeIdentity, isJob: Bool, isPaused: Bool, in detector: inout Detector, at now: Instant,
        into events: inout [Event]
    ) {
        let key = NodeKey(of: node)
        let status = detector.status(of: key, at: now)
        if isJob, status?.levels[0].verdict != .left { jobs.append(node) }
        let isAway = !isJob && (isPaused || status?.hasLeftForLimitedTime == true)
        if status?.isSuspectedAnywhere == true || isAway {
            kept.insert(key)
        } else {
            detector.apply(.forgetting(key, at: now), into: &events)
            hasForgottenNodes = true
        }
    }

    /// Tells the log of the jobs. A node needs no warning, because its new shard hears it within an interval.
    /// - Returns: The sentence for the receivers; nil if no job has moved.
    func warn(_ logger: Logger) -> String? {
        guard hasForgottenNodes, !jobs.isEmpty else { return nil }
        let names = jobs.map(\.description).sorted()
        let rest = names.count > Self.maxNamedJobs ? ", and \(names.count - Self.maxNamedJobs) more in the log" : ""
        let summary =
            "\(counted(names.count, "job")) moved to another shard, which watches a job only from its next ping on: "
            + names.prefix(Self.maxNamedJobs).joined(separator: ", ") + rest
        for name in names { logger.warning("a job has moved to another shard", metadata: ["node": "\(name)"]) }
        return summary
    }
}
