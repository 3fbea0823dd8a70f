/// The policies and rules in force, in a form that a heartbeat can look up by number.
///
/// Most nodes have the same policies. So each distinct set of them is a numbered plan, whose thresholds are computed once.
struct NodeSettings<Model: ArrivalModel>: Sendable {
    private(set) var plans: PolicyInterner
    /// A row for each plan. Only this type changes it, but others may pass it `inout`, which saves a copy.
    var thresholds: LevelTable<Model.Threshold>
    /// By the number of the group; empty if no group has its own rules.
    private var rulesOfGroups: [NodeRules] = []
    private(set) var configuration: DetectorConfiguration<Model>

    init(_ configuration: DetectorConfiguration<Model>, groups: [String]) {
        self.configuration = configuration
        plans = PolicyInterner(policies: configuration.policies)
        thresholds = LevelTable(levels: configuration.policies.levels.count)
        setThresholds(of: plans.unnamed)
        replace(configuration.rules, groups: groups)
    }

    /// What turns an instant into Unix nanoseconds.
    var wallOffset: Int64 {
        get { configuration.wallOffset }
        set { configuration.wallOffset = newValue }
    }

    // MARK: Rules

    var rules: RuleTable { configuration.rules }

    @inline(__always) func rules(ofGroup number: UInt16) -> NodeRules {
        rulesOfGroups.isEmpty ? configuration.rules.all : rulesOfGroups[Int(number)]
    }

    /// - Parameter groups: The names of all groups, by their numbers.
    mutating func replace(_ rules: RuleTable, groups: [String]) {
        configuration.rules = rules
        rulesOfGroups = rules.groups.isEmpty ? [] : groups.map { rules[$0] }
    }

    // MARK: Policies

    /// Nodes keep their plans until they are given others.
    mutating func replace(_ policies: PolicyTable) {
        if plans.replace(policies) { setThresholds(of: plans.unnamed) }
    }

    /// Returns the plan of a name, or of nodes without one, and keeps it until `releasePlan`.
    mutating func retainPlan(for identity: NodeIdentity?) -> UInt32 {
        var plan = plans.unnamed
        if identity != nil {
            let found = plans.number(for: identity)
            plan = found.plan
            if found.isNew { setThresholds(of: plan) }
        }
        plans.add(1, to: plan)
        return plan
    }

    mutating func releasePlan(_ plan: UInt32) { plans.add(-1, to: plan) }

    private mutating func setThresholds(of plan: UInt32) {
        let row = Model.thresholds(for: plans.effectivePolicies[Int(plan)].map(\.policy))
        if Int(plan) == thresholds.rowCount {
            thresholds.appendRow { row[$0] }
        } else {
            thresholds.setRow(Int(plan)) { row[$0] }
        }
    }
}
