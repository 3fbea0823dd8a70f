/// What a detector begins with.
package struct DetectorConfiguration<Model: ArrivalModel>: Sendable {
    /// Between one and eight levels, from the least certain to the most certain, and the overrides for groups and
    /// nodes.
    package var policies: PolicyTable
    package var model: Model.Parameters
    package var rules = RuleTable()
    /// Maximum number of nodes. A further node takes the place of one that left, that was hardly heard, or that has been suspected
    /// for long. It is refused while all others are needed.
    package var capacity: Int
    /// Seeds the hash of node keys and the sampling of nodes for mass silence. A service passes a random seed: a
    /// sender that chooses keys and knows the seed could make every look-up slow.
    package var seed: UInt64
    /// What turns an instant into Unix nanoseconds. Only jobs need it.
    package var wallOffset: Int64 = 0
    package init(
        levels: [Level], model: Model.Parameters, retention: Int64? = nil, capacity: Int = 1_000_000,
        seed: UInt64 = 0
    ) {
        precondition((1...Int(Int32.max)).contains(capacity))
        precondition(retention.map { $0 > 0 } ?? true, "the retention is above 0")
        policies = PolicyTable(levels: levels)
        self.model = model
        rules.all.retention = retention
        self.capacity = capacity
        self.seed = seed
    }

    /// Why the model refuses its policies; nil if it accepts them.
    package var refusal: InvalidPolicy? { Self.refusal(of: policies) }

    static func refusal(of policies: PolicyTable) -> InvalidPolicy? {
        for policy in policies.allPolicies {
            if let reason = Model.refusal(of: policy) {
                return InvalidPolicy(policy, refusedBecause: reason)
            }
        }
        return nil
    }
}
