/// How many nodes of each group cannot meet the budget of a policy.
///
/// Nodes of one group mostly share a network. So the first such node is reported, and the last one that recovers.
struct InfeasibleBudgets: Sendable {
    private struct Key: Hashable {
        var group: UInt16
        var level: Int
        var policy: Policy
    }
    private var counts: [Key: Int] = [:]

    /// Notes at which levels the node's budget has become infeasible, or feasible again. It runs for each heartbeat.
    @inline(always) mutating func update(
        _ slot: Int, with outlook: Outlook, in nodes: inout NodeTable, at now: Instant, into events: inout [Event]
    ) {
        guard outlook.infeasibleLevels != nodes[slot].infeasibleLevels else { return }
        for level in 0..<nodes.levelCount {
            let isInfeasible = outlook.infeasibleLevels & 1 << UInt8(level) != 0
            guard isInfeasible != nodes[slot].hasInfeasibleBudget(atLevel: level) else { continue }
            if let notice = change(slot, level, isInfeasible: isInfeasible, in: &nodes, at: now) {
                events.append(notice)
            }
        }
    }

    /// The node loses its budgets at these levels, because it is forgotten or gets another group or policy.
    /// - Returns: A notice for each level at which it was the last node that could not meet the budget.
    mutating func remove(
        _ slot: Int, atLevels levels: some Sequence<Int>, in nodes: inout NodeTable, at now: Instant
    ) -> [Event] {
        guard nodes[slot].infeasibleLevels != 0 else { return [] }
        return levels.compactMap { change(slot, $0, isInfeasible: false, in: &nodes, at: now) }
    }

    /// Counts the budgets that a restored node could not meet. They were reported before.
    mutating func restore(_ slot: Int, in nodes: NodeTable) {
        guard nodes[slot].infeasibleLevels != 0 else { return }
        for level in 0..<nodes.levelCount { note(nodes[slot], level, nodes.effectivePolicy(slot, level).policy) }
    }

    @inline(never) private mutating func change(
        _ slot: Int, _ level: Int, isInfeasible: Bool, in nodes: inout NodeTable, at now: Instant
    ) -> Event? {
        let policy = nodes.effectivePolicy(slot, level)
        let isNews = isInfeasible ? add(&nodes[slot], level, policy.policy) : remove(&nodes[slot], level, policy.policy)
        guard isNews else { return nil }
        var notice = nodes.notice(isInfeasible ? .budgetInfeasible : .budgetFeasible, slot, at: now)
        notice.level = level
        notice.effectivePolicy = policy
        if isInfeasible { notice.shortfall = nodes.adaptiveNode(slot)?.shortfall(atLevel: level) }
        return .notice(notice)
    }

    /// Notes that a node cannot meet its budget. Returns whether it is the first of its group with this policy.
    private mutating func add(_ node: inout WatchedNode, _ level: Int, _ policy: Policy) -> Bool {
        node.infeasibleLevels |= 1 << UInt8(level)
        return note(node, level, policy)
    }

    /// Notes that a node can meet its budget, or no longer has it. Returns whether it was the last of its group.
    private mutating func remove(_ node: inout WatchedNode, _ level: Int, _ policy: Policy) -> Bool {
        guard node.hasInfeasibleBudget(atLevel: level) else { return false }
        node.infeasibleLevels &= ~(1 << UInt8(level))
        let key = Key(group: node.group, level: level, policy: policy)
        let left = (counts[key] ?? 1) - 1
        counts[key] = left > 0 ? left : nil
        return left == 0
    }

    /// Counts a node that cannot meet its budget. Returns whether it is the first of its group with this policy.
    @discardableResult
    private mutating func note(_ node: WatchedNode, _ level: Int, _ policy: Policy) -> Bool {
        guard node.hasInfeasibleBudget(atLevel: level) else { return false }
        let key = Key(group: node.group, level: level, policy: policy)
        counts[key, default: 0] += 1
        return counts[key] == 1
    }
}

extension WatchedNode {
    @inline(__always) func hasInfeasibleBudget(atLevel level: Int) -> Bool {
        infeasibleLevels & 1 << UInt8(level) != 0
    }
}
