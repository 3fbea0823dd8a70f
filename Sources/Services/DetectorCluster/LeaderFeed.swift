import EventLoop
import PhiAccrual
import PhiConfiguration

/// The leader of a group.
package struct Leader: Hashable, Sendable {
    package var node: String
    /// The revision of its election. A later leader has a higher one.
    package var token: Int64
    package var labels: [String: String]
}

/// Follows who leads a group.
package struct LeaderFeed: ~Copyable {
    package enum Item: Sendable {
        /// Nil if no node of the group is present.
        case leader(Leader?)
        /// etcd has not answered for about five seconds, so the leader may have changed.
        case unknown
        case problem(String)
    }
    private let reader: ClusterReader
    private let key: String

    /// It is checked when a request has failed, which may take two seconds.
    private static let maxSilence = Duration.seconds(4)

    package init(group: String, cluster: String, etcd: EtcdAccess, stop: WakeUp) {
        reader = ClusterReader(cluster: cluster, etcd: etcd, stop: stop)
        key = reader.keys.leader(GroupName(group))
    }

    /// Returns when `stop` is signalled.
    /// - Throws: If the cluster has no leaders.
    package func run(_ deliver: (Item) -> Void) throws {
        /// Nil while the leader is unknown.
        var known: (leader: Leader?, at: Instant)?
        func note(_ version: KeyVersion?) {
            let stored = Stored<LeaderRecord>(version)
            let leader = stored.value.map { Leader(node: $0.node, token: stored.revision, labels: $0.labels) }
            if known.map({ $0.leader != leader }) ?? true { deliver(.leader(leader)) }
            known = (leader, MonotonicClock.now)
        }
        try reader.repeatSessions { definition, _ in
            guard definition.presence != nil else { throw NoPresence() }
            let (version, revision) = try reader.etcd.read(key)
            note(version)
            try reader.watch(.only(key), after: revision, in: definition) { changes in
                for change in changes { note(change) }
                known?.at = MonotonicClock.now
            }
        } onFailure: { problem in
            if let problem { deliver(.problem(problem)) }
            guard let last = known?.at, MonotonicClock.now - last > Self.maxSilence else { return }
            known = nil
            deliver(.unknown)
        }
    }
}

private struct NoPresence: Error, CustomStringConvertible {
    var description: String { "the cluster has no leaders, because its detectors run with --presence off" }
}
