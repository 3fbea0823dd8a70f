/// The policies and rules in force, in a form that a heartbeat can look up by number.
///
/// Most nodes have the same policies. So each distinct set of them is a numbered plan.
struct NodeSettings: Sendable {
    private(set) var plans: PolicyInterner
    /// By the number of the group; empty if no group has its own rules.
    private var rulesOfGroups: [NodeRules] = []
    private(set) var configuration: DetectorConfiguration

    init(_ configuration: DetectorConfiguration, groups: [String]) {
        self.configuration = configuration
        plans = PolicyInterner(policies: configuration.policies)
        replace(configuration.rules, groups: groups)
    }

    /// What turns an instant into Unix nanoseconds.
    var wallOffset: Int64 {
        get { configuration.wallOffset }
        set { configuration.wallOffset = newValue }
    }

    // MARK: Rules

    var rules: RuleTable { configuration.rules }

    func rules(ofGroup number: UInt16) -> NodeRules {
        rulesOfGroups.isEmpty ? configuration.rules.all : rulesOfGroups[Int(number)]
    }

    /// - Parameter groups: The names of all groups, by their numbers.
    mutating func replace(_ rules: RuleTable, groups: [String]) {
        configuration.rules = rules
        rulesOfGroups = rules.groups.isEmpty ? [] : groups.map { rules[$0] }
    }

    // MARK: Policies

    /// Nodes keep their plans until they are given others.
    mutating func replace(_ policies: PolicyTable, in models: inout any Models) {
        if plans.replace(policies) { introduce(plans.unnamed, to: &models) }
    }

    /// Returns the plan of a name, or of nodes without one, and keeps it until `releasePlan`.
    mutating func retainPlan(for identity: NodeIdentity?, in models: inout any Models) -> UInt32 {
        var plan = plans.unnamed
        if identity != nil {
            let found = plans.number(for: identity)
            plan = found.plan
            if found.isNew { introduce(plan, to: &models) }
        }
        plans.add(1, to: plan)
        return plan
    }

    mutating func releasePlan(_ plan: UInt32) { plans.add(-1, to: plan) }

    /// The models must know each new plan, because they derive their rules from its policies.
    func introduce(_ plan: UInt32, to models: inout any Models) {
        models.setPolicies(plans.effectivePolicies[Int(plan)].map(\.policy), ofPlan: plan)
    }
}
