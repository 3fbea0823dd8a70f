/// How many nodes of each group cannot meet the budget of a policy.
///
/// Nodes of one group mostly share a network. So the first such node is reported, and the last one that recovers.
struct InfeasibleBudgets: Sendable {
    private struct Key: Hashable {
        var group: UInt16
        var level: Int
        var policy: Policy
    }
    private var nodes: [Key: Int] = [:]

    /// Notes that a node cannot meet its budget. Returns whether it is the first of its group with this policy.
    mutating func add(_ node: inout WatchedNode, _ level: Int, _ policy: Policy) -> Bool {
        node.infeasibleLevels |= 1 << UInt8(level)
        return note(node, level, policy)
    }

    /// Notes that a node can meet its budget, or no longer has it. Returns whether it was the last of its group.
    mutating func remove(_ node: inout WatchedNode, _ level: Int, _ policy: Policy) -> Bool {
        guard node.hasInfeasibleBudget(atLevel: level) else { return false }
        node.infeasibleLevels &= ~(1 << UInt8(level))
        let key = Key(group: node.group, level: level, policy: policy)
        let left = (nodes[key] ?? 1) - 1
        nodes[key] = left > 0 ? left : nil
        return left == 0
    }

    /// Counts a node whose state was restored. Returns whether it is the first of its group with this policy.
    @discardableResult
    mutating func note(_ node: WatchedNode, _ level: Int, _ policy: Policy) -> Bool {
        guard node.hasInfeasibleBudget(atLevel: level) else { return false }
        let key = Key(group: node.group, level: level, policy: policy)
        nodes[key, default: 0] += 1
        return nodes[key] == 1
    }
}

extension WatchedNode {
    @inline(__always) func hasInfeasibleBudget(atLevel level: Int) -> Bool {
        infeasibleLevels & 1 << UInt8(level) != 0
    }
}
