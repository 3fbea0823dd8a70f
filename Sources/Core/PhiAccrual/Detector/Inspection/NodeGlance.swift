/// What a view of the whole fleet needs of a named node. Unlike `NodeStatus`, it is cheap enough to take of every node each second.
///
/// Timeout and budgets are those of the first level.
package struct NodeGlance: Sendable {
    /// Stays the same while the detector knows the node.
    package var slot: Int
    package var key: NodeKey
    package var identity: NodeIdentity
    /// `suspected` if any level suspects the node, or else the state at the first level.
    package var state: NodeStatus.State
    /// In nanoseconds; nil while unknown.
    package var silence, timeout, expected: Int64?
    /// As `NodeStatus.missing`.
    package var missing: Int64
    /// Share of the heartbeats since the node's start that were lost.
    package var loss: Double
    package var gaps: RecentGaps
    /// False suspicions per second that the stated budget allows.
    package var budget: Double
    /// Whether the configuration or a cluster expects the node, or it has announced its return.
    package var isExpected = false

    /// How much of its timeout the silence has used up; above 1 after the deadline.
    package var share: Double? {
        guard let silence, let timeout else { return nil }
        return Double(silence) / Double(max(1, timeout))
    }

    /// Above 0 for a node that needs attention, and higher for a worse one.
    package var urgency: Double {
        switch state {
        case .suspected: 5 + 1e9 / Double(max(1, silence ?? .max))  // nodes that died long ago must not hide others
        case .held: 5
        case .trusted, .learning: missing > 0 ? 3 + min(1, share ?? 0) : 0
        case .new: 2
        case .paused: 1
        case .left: isExpected ? 2 : -1
        }
    }
}

extension NodeGlance {
    /// A node that only other detectors of the cluster watch.
    package init(elsewhere identity: NodeIdentity, key: NodeKey, slot: Int, state: NodeStatus.State, timeout: Int64?) {
        self.init(
            slot: slot, key: key, identity: identity, state: state, timeout: timeout, missing: 0, loss: 0,
            gaps: RecentGaps(), budget: 0)
    }
}

extension Inspector {
    /// The named nodes in at most `limit` slots from `cursor` on, and the next cursor; nil after the last slot.
    /// - Parameter isWanted: Other nodes are left out, and cost almost nothing.
    package func glances(
        from cursor: Int, limit: Int, at now: Instant, where isWanted: (NodeIdentity) -> Bool = { _ in true }
    ) -> (page: [NodeGlance], next: Int?) {
        let (slots, next) = nodes.page(from: cursor, limit: limit)
        var page: [NodeGlance] = []
        for slot in slots {
            guard let identity = nodes.coldStates[slot].identity, isWanted(identity) else { continue }
            page.reserveCapacity(slots.count)
            let node = nodes[slot]
            let isWatched = node.state.isWatched
            let level = (0..<nodes.levelCount).first { node.state.isSuspected(atLevel: $0) } ?? 0
            page.append(
                NodeGlance(
                    slot: slot, key: NodeKey(rawValue: node.key), identity: identity,
                    state: state(slot, level, at: now),
                    silence: node.state.phase == .new
                        ? nil
                        : max(0, now.nanoseconds.subtractingSaturated(clocks.lastHeard(slot, in: nodes).nanoseconds)),
                    timeout: isWatched ? nodes.timeout(slot, 0) : nil, expected: nodes[slot].expectedGap,
                    missing: isWatched ? missing(slot, at: now) : 0,
                    loss: min(1, Double(node.missing) / (Double(node.sequence) + 1)), gaps: node.recentGaps,
                    budget: isWatched ? allowedMistakes(slot, 0, under: nil) : 0,
                    isExpected: nodes.isExpected(slot) || clocks[slot].announcedAbsence != nil))
        }
        return (page, next)
    }

    /// The nodes that `glances` leaves out of these slots, because their names are unknown.
    package func namelessNodes(from cursor: Int, limit: Int) -> [(slot: Int, key: NodeKey)] {
        nodes.page(from: cursor, limit: limit).slots.filter { nodes.coldStates[$0].identity == nil }
            .map { ($0, NodeKey(rawValue: nodes[$0].key)) }
    }

    /// As `NodeStatus.samples`.
    /// - Precondition: The glance is of this detector, and of its present step.
    package func samples(of glance: NodeGlance) -> Int { nodes.models.history(glance.slot).samples }
}
