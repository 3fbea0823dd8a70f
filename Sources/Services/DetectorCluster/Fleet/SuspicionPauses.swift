import PhiAccrual
import PhiDetectorService
import PhiHeartbeatProtocol

/// Finds the pauses of the nodes that a `FleetTable` shows as suspected. Pure.
///
/// The detector loop announces only the pauses of the nodes that it watches, but the incidents need those of the whole fleet.
struct SuspicionPauses: Sendable {
    var rule: ClusterLink.PauseRule = { _, _, _ in nil }
    /// The nodes that are suspected, or still have the pause of a suspicion. They must be updated from time to time.
    private(set) var nodes: Set<NodeIdentity> = []

    mutating func noteSuspicion(of node: NodeIdentity) { nodes.insert(node) }

    /// - Returns: A notice if the node's pause has begun, changed, or ended.
    mutating func update(_ node: NodeIdentity, in rows: inout FleetRows, at now: Instant) -> NodeNotice? {
        guard let row = rows[node], row.levels[0].shown.verdict == .suspected || row.pausedUntil != nil else {
            nodes.remove(node)
            return nil
        }
        let pause = rule(node, row.labels, now)
        guard pause?.until != row.pausedUntil else { return nil }
        rows.change(node) { $0.pausedUntil = pause?.until }
        return NodeNotice(pause.map { .paused($0.until - now, reason: $0.reason) } ?? .resumed, node)
    }
}
