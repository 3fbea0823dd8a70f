/// Numbers the distinct sets of effective policies ("plans") that nodes have. The number of a plan that no node has any more is given
/// to another.
struct PolicyInterner: Sendable {
    private(set) var policies: PolicyTable
    /// Per plan and level.
    private(set) var effectivePolicies: [[PolicyTable.EffectivePolicy]] = []
    /// The plan of nodes whose name is unknown.
    private(set) var unnamed: UInt32 = 0
    private var numbers: [[PolicyTable.EffectivePolicy]: UInt32] = [:]
    /// Number of nodes per plan. The plan of unnamed nodes has one more, so that it always exists.
    private var nodeCounts: [Int] = []
    private var vacant: [UInt32] = []

    init(policies: PolicyTable) {
        self.policies = policies
        _ = number(of: effectivePolicies(of: nil))
        add(1, to: unnamed)
    }

    /// Changes the policies of names. Nodes keep their plans until they are given others.
    /// - Returns: Whether the plan of unnamed nodes is a new one.
    mutating func replace(_ policies: PolicyTable) -> Bool {
        precondition(!policies.isTooLarge, "too many overrides")
        self.policies = policies
        let (plan, isNew) = number(of: effectivePolicies(of: nil))
        add(1, to: plan)
        add(-1, to: unnamed)
        unnamed = plan
        return isNew
    }

    /// - Returns: The plan of a name, and whether it is a new one.
    mutating func number(for identity: NodeIdentity?) -> (plan: UInt32, isNew: Bool) {
        policies.isUniform ? (unnamed, false) : number(of: effectivePolicies(of: identity))
    }

    private func effectivePolicies(of identity: NodeIdentity?) -> [PolicyTable.EffectivePolicy] {
        policies.levels.indices.map { policies.effectivePolicy(identity, level: $0) }
    }

    private mutating func number(of plan: [PolicyTable.EffectivePolicy]) -> (plan: UInt32, isNew: Bool) {
        if let known = numbers[plan] { return (known, false) }
        let number = vacant.popLast() ?? UInt32(effectivePolicies.count)
        if Int(number) == effectivePolicies.count {
            effectivePolicies.append(plan)
            nodeCounts.append(0)
        }
        effectivePolicies[Int(number)] = plan
        numbers[plan] = number
        return (number, true)
    }

    /// Notes that more or fewer nodes have a plan.
    mutating func add(_ count: Int, to plan: UInt32) {
        nodeCounts[Int(plan)] += count
        guard nodeCounts[Int(plan)] == 0 else { return }
        numbers[effectivePolicies[Int(plan)]] = nil
        vacant.append(plan)
    }
}
