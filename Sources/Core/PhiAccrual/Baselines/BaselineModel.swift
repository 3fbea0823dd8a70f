import PhiBinaryCoding

/// A baseline model: it computes φ or a timeout, and does not weigh mistakes against time.
package protocol BaselineModel: ArrivalModel where LevelState == NoLevelState, GroupState == NoGroupState {
    mutating func observe(_ arrival: Arrival)
    func timeout(under rule: LevelRule) -> Nanoseconds?
}

extension BaselineModel {
    package static func refusal(of policy: Policy) -> String? {
        let isSupported = policy.phi != nil && policy.after == nil && policy.within == nil
        return usesPolicy && !isSupported
            ? "only the detector 'adaptive' supports it; the others need a φ threshold" : nil
    }
    /// Baseline detectors keep their authors' rules, so there are no defaults.
    package static func levelRules(for policies: [Policy]) -> [LevelRule] { policies.map(levelRule(for:)) }
    package static func levelState(of rule: LevelRule) -> NoLevelState { NoLevelState() }
    package static func makeGroupState(_ parameters: Parameters) -> NoGroupState { NoGroupState() }

    package mutating func beginLife(interval: Nanoseconds) { begin(announcedInterval: interval) }
    package mutating func observe(_ arrival: Arrival, in group: inout NoGroupState) { observe(arrival) }
    package mutating func skip(_ arrival: Arrival) { begin(announcedInterval: 0) }
    package mutating func noteSharedSilence(_ arrival: Arrival, in group: inout NoGroupState) {}
    package mutating func announce(_ interval: Nanoseconds) {}
    package mutating func updateLevels(
        _ rules: Span<LevelRule>, _ levelStates: inout MutableSpan<NoLevelState>, after arrival: Arrival?,
        timestampUncertainty: Nanoseconds, in group: inout NoGroupState
    ) {}

    @inline(always) package func timeout(under rule: LevelRule, in levelState: NoLevelState) -> Nanoseconds? {
        timeout(under: rule)
    }
    package static func basis(of levelState: NoLevelState) -> TimeoutBasis { .rule }
    package func limits(ofLevel level: Int, under rules: Span<LevelRule>, in levelState: NoLevelState)
        -> TimeoutLimits
    {
        TimeoutLimits(interval: nil, maximum: nil, provisionalBudget: nil)
    }
    package static func isBudgetInfeasible(in levelState: NoLevelState) -> Bool { false }
    package func adaptiveNode(rules: @autoclosure () -> [LevelRule], levels: @autoclosure () -> [NoLevelState])
        -> AdaptiveNode?
    { nil }
    package func isPhiSurelyBelowOne(after silence: Nanoseconds) -> Bool { false }
    package var latenessOfLast: Nanoseconds { 0 }
}

/// A baseline that follows no policy, and has a parameter that changes its timeout but not what it learns.
///
/// So one model can answer for many values of that parameter, and a comparison learns a trace once for all of them. Each value
/// is a rule. The rule nil stands for the value with which the model was made.
package protocol TunableBaseline: BaselineModel where LevelRule == Tuned? {
    associatedtype Tuned: Sendable
    /// The value of that parameter.
    static func tuned(in parameters: Parameters) -> Tuned
}

extension TunableBaseline {
    package static func levelRule(for policy: Policy) -> Tuned? { nil }
}

/// The group state of a model whose nodes share no statistics.
package struct NoGroupState: Hashable, Sendable, BinaryCodable {
    init() {}
    package func write(to writer: inout BinaryWriter) {}
    package init(from reader: inout BinaryReader) throws(CorruptData) {}
}

/// The level state of a model whose timeouts depend only on what was observed.
package struct NoLevelState: Hashable, Sendable, BinaryCodable {
    init() {}
    package func write(to writer: inout BinaryWriter) {}
    package init(from reader: inout BinaryReader) throws(CorruptData) {}
}

extension Policy {
    /// The φ threshold of a policy that was not refused.
    var phiThreshold: Double {
        guard let phi else { preconditionFailure("refused: \(self)") }
        return phi
    }
}
