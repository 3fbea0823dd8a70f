import PhiBinaryCoding

/// The models of all nodes of a detector, with the state of their levels and of their groups.
///
/// Nothing else in the detector depends on the kind of model. `ModelTable` has the implementation. `NodeTable` owns the value, and
/// chooses the numbers of slots, plans, and groups.
package protocol Models: FormerLevels, Sendable {
    // MARK: Learning

    /// Applies the steps `observe` and `updateLevels` in one call. That is all that most heartbeats need.
    mutating func learn(_ arrival: Arrival, at place: ModelPlace, timestampUncertainty: Nanoseconds) -> Outlook
    mutating func apply(_ step: ModelStep, at place: ModelPlace) -> Outlook
    /// Fetches what `learn` changes into the processor's cache.
    func prefetch(_ slot: Int)

    // MARK: Plans, groups, and slots

    /// Sets the policies of all levels of a plan. A new plan has the next number.
    /// - Precondition: The model refuses none of the policies.
    mutating func setPolicies(_ policies: [Policy], ofPlan plan: UInt32)
    /// Gives a group the initial state. A new group has the next number, and group 0 always exists.
    mutating func resetGroup(_ number: UInt16)
    /// Keeps a node's model in less memory until it is next changed. Questions about it take longer meanwhile.
    mutating func pack(_ slot: Int)
    /// Removes the slots from this one on, and gives their memory back.
    mutating func release(from slot: Int)

    // MARK: Questions

    func outlook(at place: ModelPlace) -> Outlook
    /// Nil while the node's interval is unknown.
    func timeout(ofLevel level: Int, at place: ModelPlace) -> Nanoseconds?
    /// What has decided that timeout.
    func basis(ofLevel level: Int, at place: ModelPlace) -> TimeoutBasis
    func limits(ofLevel level: Int, at place: ModelPlace) -> TimeoutLimits
    /// The properties of `ArrivalModel` with the same names.
    func history(_ slot: Int) -> (samples: Int, latenessOfLast: Nanoseconds)
    func phi(_ slot: Int, after silence: Nanoseconds) -> Double?
    mutating func isPhiSurelyBelowOne(_ slot: Int, after silence: Nanoseconds) -> Bool
    /// A copy of all that was learned about a node, for explanations. Nil for a baseline, which has none to give.
    func adaptiveNode(at place: ModelPlace) -> AdaptiveNode?

    // MARK: Stored state

    /// Writes a node's model, and the policy and the state of each of its levels.
    /// - Parameter policies: Those of the node's plan, here and in `read`.
    func write(at place: ModelPlace, under policies: [PolicyTable.EffectivePolicy], to writer: inout BinaryWriter)
    /// Replaces a node's model. A level gets its stored state if its policy has stayed, and otherwise the initial state.
    /// - Throws: If the bytes are invalid. Then nothing changes.
    mutating func read(
        at place: ModelPlace, under policies: [PolicyTable.EffectivePolicy], from reader: inout BinaryReader
    ) throws(CorruptData) -> StoredLevels
    /// - Parameter number: Nil stands for the initial state of all groups, here and in `readGroup`.
    func writeGroup(_ number: UInt16?, to writer: inout BinaryWriter)
    mutating func readGroup(_ number: UInt16?, from reader: inout BinaryReader) throws(CorruptData)
}

/// Where the state of one node lies.
package struct ModelPlace: Sendable {
    let slot: Int
    /// The number of the node's set of policies.
    let plan: UInt32
    /// The number of the group that the node learns with.
    let group: UInt16
}

/// What can happen to the model of a node. `ArrivalModel` describes each step under the name of its method.
///
/// The adaptive model chooses its timeouts only in `updateLevels`, so that step follows the others.
package enum ModelStep: Sendable {
    /// The model and its levels start anew. A new slot has the next number.
    case reset
    /// A level starts anew, because it has another policy.
    case resetLevel(Int)
    case beginLife(interval: Nanoseconds)
    case begin(announcedInterval: Nanoseconds)
    case announce(Nanoseconds)
    case observe(Arrival)
    case skip(Arrival)
    case noteSharedSilence(Arrival)
    case updateLevels(after: Arrival?, timestampUncertainty: Nanoseconds)
}

/// What the detector needs to know of a model after each heartbeat. Times count from the node's last arrival.
package struct Outlook: Hashable, Sendable {
    /// Nil while the node's interval is unknown.
    let expectedGap: Nanoseconds?
    /// The timeout of the first level; nil while the node's interval is unknown.
    let firstTimeout: Nanoseconds?
    /// One bit for each level whose budget of mistakes cannot be met.
    let infeasibleLevels: UInt8
}

/// What limits the timeout of a level. It is derived from the policies at each call.
package struct TimeoutLimits: Sendable {
    /// The interval in which the bounds of the level's policy are counted; nil while it is unknown, and for a baseline.
    let interval: Nanoseconds?
    /// The longest timeout that the node's policies allow; nil without a maximum.
    let maximum: Nanoseconds?
    /// Nil unless the node is young.
    let provisionalBudget: ProvisionalBudget?
}

/// What was found about the levels of a stored node.
package struct StoredLevels: Sendable {
    /// An earlier run may have had fewer levels.
    var count = 0
    /// One bit for each level that has kept its policy, and so its state.
    var kept: UInt8 = 0
}
