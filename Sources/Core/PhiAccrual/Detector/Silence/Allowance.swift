/// How long one level lets a node be silent, and what it then says is the cause.
///
/// Streaming nodes, jobs, and nodes that are only expected differ in this and in little else. So the difference is made here, once,
/// and `SilenceClocks` treats all nodes alike. The manual has the same table, under "The allowance".
struct Allowance {
    let time: Duration
    let cause: Evidence.Cause

    /// Nil if the node may stay away for ever.
    static func of(_ slot: Int, _ level: Int, in nodes: NodeTable, after silence: Silence) -> Allowance? {
        of(slot, level, in: nodes, granted: silence[level].grantedTime, announced: silence.announcedAbsence)
    }

    /// - Parameters:
    ///   - granted: The time that was stated for a node without a timeout.
    ///   - announced: The absence that the node's goodbye has announced.
    static func of(
        _ slot: Int, _ level: Int, in nodes: NodeTable, granted: Duration?, announced: Duration?
    ) -> Allowance? {
        let node = nodes[slot]
        if node.isJob, let ofJob = Allowance(ofJob: slot, level, in: nodes) { return ofJob }
        if nodes.hasOnlyFailedProbes(slot) {
            let timeout = nodes.timeout(slot, level) ?? withoutInterval(atLevel: level)
            return Allowance(time: .nanoseconds(timeout), cause: .failureReported)
        }
        let isExpected = nodes.isExpected(slot)
        switch node.state.phase {
        case .learning, .trusted:
            if let timeout = nodes.timeout(slot, level) {
                return Allowance(time: .nanoseconds(timeout), cause: .timeout)
            }
            if let granted { return Allowance(time: granted, cause: .joinTimeout) }
            return Allowance(time: .nanoseconds(withoutInterval(atLevel: level)), cause: .timeout)
        case .new:
            guard isExpected || granted != nil, let time = granted ?? nodes.joinWithin(slot) else { return nil }
            return Allowance(time: time, cause: .joinTimeout)
        case .left:
            // Only a `join_within` that the configuration states for an expected node overrules the node's own word.
            if let announced, !isExpected || nodes.rules(slot).stretchesJoinWithin {
                return Allowance(time: announced, cause: .notBack)
            }
            guard isExpected, let time = granted ?? nodes.joinWithin(slot) else { return nil }
            return Allowance(time: time, cause: .notBack)
        }
    }

    /// The timeout of a node whose interval is unknown, in nanoseconds. Without one, its death would never be found. Each later
    /// level waits twice as long as the one before.
    @inline(__always) static func withoutInterval(atLevel level: Int) -> Int64 {
        300_000_000_000 << Int64(level)
    }
}

extension NodeTable {
    /// Whether a prober has reported the node as failed, and it has not been up since it was added or has left.
    func hasOnlyFailedProbes(_ slot: Int) -> Bool {
        let node = self[slot]
        return !node.state.isWatched && node.state.isSuspected(atLevel: 0) && node.hasPeriodOfProbes
            && coldStates[slot].suspicions.cause(atLevel: 0) == .failureReported
    }

    /// Whether the node is never forgotten by itself, and must return after a goodbye.
    func isExpected(_ slot: Int) -> Bool {
        self[slot].flags.contains(.kept) || self[slot].state.phase != .new && rules(slot).isPermanent
    }
}
