/// When a silent node is forgotten.
///
/// Retention begins with the suspicion at the last level, so that every level reaches its verdict first. For a node that has left for good,
/// it begins with the goodbye. The downtime of the detector counts, and a pause makes it begin again.
enum Retention {
    /// The silence after which retention begins without a verdict, because a policy may never suspect a node. It is longer for
    /// nodes whose timeouts can be longer.
    static var longestWithoutVerdict: Int64 { 366 * 86_400_000_000_000 }  // ns

    /// - Parameter lastDeadline: The deadline of the last level.
    static func end(
        of slot: Int, in nodes: NodeTable, after silence: Silence, lastDeadline: () -> Deadline?
    ) -> Instant {
        let node = nodes[slot]
        // A node that has only announced its name has not become silent.
        guard !nodes.isExpected(slot), node.state != NodeState(), let retention = nodes.retention(slot) else {
            return .never
        }
        var start = max(silence.restart?.lastHeard ?? node.arrivedAt, silence.retainedSince)
        let isAwaited = node.state.phase != .left || silence.announcedAbsence != nil || nodes.hasOnlyFailedProbes(slot)
        if isAwaited, let deadline = lastDeadline() {
            let interval = nodes[slot].expectedGap ?? 0
            let longestTimeout = Int64(saturating: Double(AdaptiveLevel.horizon) * Double(interval))
            start = start + .nanoseconds(max(longestWithoutVerdict, longestTimeout))
            if node.state.isSuspected(atLevel: nodes.levelCount - 1) {
                start = min(start, max(deadline.expiry, silence.retainedSince))
            }
        }
        // No node is forgotten in the past.
        return max(start + retention, silence.changedAt, node.arrivedAt)
    }
}

extension SilenceClocks {
    func endOfRetention(_ slot: Int, in nodes: NodeTable, at now: Instant) -> Instant {
        Retention.end(of: slot, in: nodes, after: self[slot]) {
            deadline(slot, nodes.levelCount - 1, in: nodes, at: now)
        }
    }
}
