import PhiAccrual
import PhiDetectorService
import PhiEvents

/// Finds the pauses of the nodes that a `FleetTable` shows as suspected. Pure.
///
/// The detector loop announces only the pauses of the nodes that it watches, but the incidents need those of the whole fleet.
struct SuspicionPauses: Sendable {
    var plan: ClusterLink.PlannedPauses?
    /// The nodes that were paused in the detector's earlier run, until it has caught up.
    var restored: [NodeIdentity] = []
    /// The nodes that are suspected, or still have the pause of a suspicion. They must be updated from time to time.
    private(set) var nodes: Set<NodeIdentity> = []

    mutating func noteSuspicion(of node: NodeIdentity) { nodes.insert(node) }

    /// - Returns: A notice if the node's pause has begun, changed, or ended.
    mutating func update(_ node: NodeIdentity, in rows: inout FleetRows, at now: Instant) -> NodeNotice? {
        guard let row = rows[node], row.levels[0].shown.verdict == .suspected || row.pausedUntil != nil else {
            nodes.remove(node)
            return nil
        }
        let pause = plan?.pause(of: node, labels: row.labels, at: now)
        return pause?.until == row.pausedUntil ? nil : rows.change(node) { $0.show(pause, at: now) }
    }

    /// - Returns: A notice for each restored pause that has ended while the detector was away.
    mutating func endRestored(in rows: inout FleetRows, at now: Instant) -> [NodeNotice] {
        exchange(&restored, with: []).compactMap { node in
            guard let row = rows[node], plan?.pause(of: node, labels: row.labels, at: now) == nil else { return nil }
            return rows.change(node) { $0.show(nil, at: now) }
        }
    }
}
