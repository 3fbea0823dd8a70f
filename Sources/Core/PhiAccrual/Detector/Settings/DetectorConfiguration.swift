/// What a detector begins with.
package struct DetectorConfiguration: Sendable {
    /// Between one and eight levels, from the least certain to the most certain, and the overrides for groups and
    /// nodes.
    package var policies: PolicyTable
    package var model: DetectorSpec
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
        levels: [Level], model: DetectorSpec, retention: Int64? = nil, capacity: Int = 1_000_000,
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

    /// A table without nodes.
    func makeModels() -> any Models { model.parameters.makeModels(levels: policies.levels.count) }

    /// Why the model refuses its policies; nil if it accepts them.
    package var refusal: InvalidPolicy? { refusal(of: policies) }

    func refusal(of policies: PolicyTable) -> InvalidPolicy? {
        for policy in policies.allPolicies {
            if let reason = model.refusal(of: policy) {
                return InvalidPolicy(policy, refusedBecause: reason)
            }
        }
        return nil
    }
}
