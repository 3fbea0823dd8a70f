import PhiAccrual

extension NodeTroubles {
    /// Dropped nodes that the same receivers hear of in the same alert.
    private struct Crowd: Hashable {
        /// Nil while their alert is not due.
        let cause: Outage.Cause?
        let group: String
    }

    /// The dropped nodes to forget, so that `maxDropped` are left.
    ///
    /// A flood of names that die must not push a real death out. So the largest crowds shrink first, and each loses its oldest nodes.
    /// The alert of a crowd stays open for the nodes that are left. Among equal crowds, that of the larger incident shrinks first,
    /// and all nodes whose alert is not due count as one incident.
    var excessOfDroppedNodes: [NodeIdentity] {
        let waitingCount = dropped.keys.count { fleet.slots[$0].map(outages.contains) != true }
        var crowdSizes: [Crowd: Int] = [:]
        var ranked: [(node: NodeIdentity, placeInCrowd: Int, incidentSize: Int)] = []
        for node in dropped.keysInOrder.reversed() {
            let cause = fleet.slots[node].flatMap { outages.table.causes[$0] }
            let crowd = Crowd(cause: cause, group: node.group)
            crowdSizes[crowd, default: 0] += 1
            let incidentSize = cause.flatMap { outages.table.outages[$0]?.members.count } ?? waitingCount
            ranked.append((node, crowdSizes[crowd, default: 0], incidentSize))
        }
        ranked.sort { ($0.placeInCrowd, $0.incidentSize) < ($1.placeInCrowd, $1.incidentSize) }
        return ranked.dropFirst(Self.maxDropped).map(\.node)
    }
}
