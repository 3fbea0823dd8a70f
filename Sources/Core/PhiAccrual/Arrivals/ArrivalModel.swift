import PhiBinaryCoding

/// Learns how one node's heartbeats arrive, and computes the timeout for the next one.
///
/// All times count from the last arrival, so a model never sees a clock. `ModelTable` has one model for each node.
/// The detector calls `beginLife` at the first heartbeat of every incarnation, and `observe` at every later fresh one.
///
/// The learned state can be written and read back. The model then continues exactly as before, bit for bit.
package protocol ArrivalModel: Sendable {
    associatedtype Parameters: Sendable
    /// What `timeout` needs from the policy of a level, computed once instead of at every heartbeat.
    associatedtype LevelRule: Sendable

    /// State that one node keeps per level while it follows a rule.
    associatedtype LevelState: BinaryCodable & Sendable = NoLevelState
    /// Statistics that the nodes of a group share. A new node starts with them.
    associatedtype GroupState: BinaryCodable & Sendable = NoGroupState

    init(_ parameters: Parameters)
    /// Whether a policy decides when to suspect; if not, the parameters do.
    static var usesPolicy: Bool { get }
    /// Why this model cannot follow a policy; nil if it can.
    static func refusal(of policy: Policy) -> String?
    /// The rule of a policy alone, without any default.
    /// - Precondition: `refusal(of:)` is nil for the policy.
    static func levelRule(for policy: Policy) -> LevelRule
    /// The rules of all levels of a node, from the least certain to the most certain one, with the defaults that
    /// depend on the other levels.
    /// - Precondition: `refusal(of:)` is nil for each policy.
    static func levelRules(for policies: [Policy]) -> [LevelRule]
    /// The initial level state for a rule.
    static func levelState(of rule: LevelRule) -> LevelState
    /// The initial state of a group, before any of its nodes is heard.
    static func makeGroupState(_ parameters: Parameters) -> GroupState

    /// The first heartbeat of a node, or of a new incarnation of it, has arrived. It also starts a schedule.
    /// - Parameter interval: The interval that the sender announces or the configuration states; 0 if none.
    mutating func beginLife(interval: Nanoseconds)
    /// Starts a schedule at the last arrival. What was learned stays.
    /// - Parameter announcedInterval: The interval that the sender announces; 0 if none.
    mutating func begin(announcedInterval: Nanoseconds)
    mutating func observe(_ arrival: Arrival, in group: inout GroupState)
    /// Starts the schedule anew after a silence that had another cause than the node, and is not learned.
    mutating func skip(_ arrival: Arrival)
    /// The silence that is skipped next was shared with other nodes. Only several such gaps in a row may show a new pace.
    mutating func noteSharedSilence(_ arrival: Arrival, in group: inout GroupState)
    /// The sender announces another interval from its last heartbeat on; 0 if none.
    mutating func announce(_ interval: Nanoseconds)
    /// Updates all levels of the node at once, so that work they share is done once. Call it after each `begin`, after
    /// each `observe`, and when a policy was changed.
    /// - Parameters:
    ///   - arrival: What was observed; nil after `begin`, and when a policy was changed.
    ///   - timestampUncertainty: How late the timestamps of arrivals may be at present; 0 where that is
    ///     not known, as in a trace.
    mutating func updateLevels(
        _ rules: Span<LevelRule>, _ levelStates: inout MutableSpan<LevelState>, after arrival: Arrival?,
        timestampUncertainty: Nanoseconds, in group: inout GroupState)

    /// Time from the last arrival to the suspicion; negative if the node should have been suspected before that arrival.
    /// Nil while the interval is not known.
    func timeout(under rule: LevelRule, in levelState: LevelState) -> Nanoseconds?
    /// What has decided that timeout.
    static func basis(of levelState: LevelState) -> TimeoutBasis
    /// - Parameter rules: Those of all levels of the node.
    func limits(ofLevel level: Int, under rules: Span<LevelRule>, in levelState: LevelState) -> TimeoutLimits
    /// Whether a budget has been infeasible for long enough. Called for each heartbeat.
    static func isBudgetInfeasible(in levelState: LevelState) -> Bool
    /// The model together with its levels; nil for a baseline.
    func adaptiveNode(rules: @autoclosure () -> [LevelRule], levels: @autoclosure () -> [LevelState]) -> AdaptiveNode?
    /// Suspicion φ after a silence: 0 or more, finite, never falling as the silence grows. Nil while the
    /// interval is not known, and for models without φ.
    func phi(after silence: Nanoseconds) -> Double?
    /// True only if φ is known and below 1. A model implements it if that is much cheaper to find than φ.
    /// It changes nothing: `mutating` saves a copy of the model.
    mutating func isPhiSurelyBelowOne(after silence: Nanoseconds) -> Bool
    /// When the next heartbeat is expected; nil while the interval is not known.
    var expectedGap: Nanoseconds? { get }
    /// How long after its place in the sender's schedule the last heartbeat arrived; 0 if that is not known.
    var latenessOfLast: Nanoseconds { get }
    /// Number of gaps that were observed and still count.
    var samples: Int { get }

    /// Runs a pass of a sweep, with this as the initial model of every node. No model implements it. It is a requirement so that
    /// Swift compiles the default implementation for each model, as `CompiledTable` explains.
    func run(_ pass: SweepPass, in sweep: inout PolicySweep<Self>)

    /// Version of the stored layout of models, level states, and group states, such as `adaptive/2`. Do not read state
    /// of another version.
    static var stateVersion: String { get }
    /// Writes what was learned, but not the parameters.
    func write(to writer: inout BinaryWriter)
    /// Reads what a model with the same parameters learned. If the parameters differ, it throws, or gives a model that
    /// continues with the part that it can use.
    init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData)
}

/// What decides about a timeout.
package enum TimeoutBasis: UInt8, Hashable, Sendable {
    // Stored.
    /// The policy's rule: a budget, a price, or φ.
    case rule = 0
    /// A minimum: a stated one, that of a young node, the timeout of the level before, or timestamp uncertainty.
    case minimum = 1
    /// The maximum.
    case maximum = 2
    /// A stall that the node has regularly.
    case regularStall = 4
    /// The allowance for the start of a node that announces no interval.
    case start = 6
    /// The minimum alone, because the node delivers only a small part of the heartbeats that it announces.
    case shortfall = 7
    /// The silence between two batches of heartbeats.
    case batches = 8
}

/// Why a budget of mistakes cannot be met, in numbers.
package struct BudgetShortfall: Hashable, Sendable {
    /// Likely mistakes per heartbeat under the present maximum timeout.
    package var mistakesPerHeartbeat: Double
    /// The maximum timeout with which the budget can be met; nil if no timeout that the detector knows
    /// meets it.
    package var possibleWithin: Nanoseconds?

    package init(mistakesPerHeartbeat: Double, possibleWithin: Nanoseconds?) {
        (self.mistakesPerHeartbeat, self.possibleWithin) = (mistakesPerHeartbeat, possibleWithin)
    }
}

/// The budget of mistakes that is in force while a node is young, and until when.
package struct ProvisionalBudget: Hashable, Sendable {
    package var mistakesPerHeartbeat: Double
    /// Number of heartbeats after which the stated budget is in force.
    package var heartbeats: Int64

    package init(mistakesPerHeartbeat: Double, heartbeats: Int64) {
        (self.mistakesPerHeartbeat, self.heartbeats) = (mistakesPerHeartbeat, heartbeats)
    }
}
