@testable import PhiAccrual

/// A node watched by the adaptive model, in a separate group.
struct IsolatedNode {
    private(set) var model = AdaptiveModel(.init())
    private(set) var group: AdaptiveModel.GroupState
    private var other = AdaptiveModel(.init())
    /// What its heartbeats announce, in nanoseconds.
    private var announcedInterval: Float = 0
    let thresholds: [AdaptiveModel.LevelRule]
    private(set) var levelStates: [AdaptiveModel.LevelState]

    /// Each policy stands alone, without the defaults that a detector fills in.
    init(
        _ policies: [Policy] = [], announcedInterval: Int64 = 0,
        group: AdaptiveModel.GroupState = AdaptiveModel.makeGroupState()
    ) {
        self.init(policies.map(AdaptiveModel.levelRule(for:)), announcedInterval: announcedInterval, group: group)
    }
    /// The policies are the levels of one detector.
    init(levels policies: [Policy], announcedInterval: Int64 = .seconds(1)) {
        self.init(
            AdaptiveModel.levelRules(for: policies), announcedInterval: announcedInterval,
            group: AdaptiveModel.makeGroupState())
    }
    private init(
        _ thresholds: [AdaptiveModel.LevelRule], announcedInterval: Int64, group: AdaptiveModel.GroupState
    ) {
        self.group = group
        self.thresholds = thresholds
        levelStates = thresholds.map(AdaptiveModel.levelState(of:))
        begin(announcedInterval: announcedInterval)
    }

    mutating func begin(announcedInterval: Int64, timestampUncertainty: Int64 = 0) {
        self.announcedInterval = Float(announcedInterval)
        model.beginLife(interval: announcedInterval)
        model.announce(announcedInterval)
        updateLevels(after: nil, timestampUncertainty: timestampUncertainty)
    }
    mutating func observe(_ gap: Int64, step: Int64 = 1, timestampUncertainty: Int64 = 0) {
        observe(Arrival(gap: gap, step: step), timestampUncertainty: timestampUncertainty)
    }
    mutating func observe(_ arrival: Arrival, timestampUncertainty: Int64 = 0) {
        var arrival = arrival
        arrival.announcedInterval = TimeSpan(nanoseconds: announcedInterval)
        model.observe(arrival, in: &group)
        updateLevels(after: arrival, timestampUncertainty: timestampUncertainty)
    }
    /// A silence ends that the node has shared with others.
    mutating func share(_ gap: Int64) {
        let arrival = Arrival(gap: gap, step: 1, announcedInterval: Int64(announcedInterval))
        model.noteSharedSilence(arrival, in: &group)
        model.skip(arrival)
        updateLevels(after: nil, timestampUncertainty: 0)
    }
    /// The heartbeat that was observed last announces another interval.
    mutating func scaleInterval(by factor: Float) {
        announcedInterval *= factor
        model.announce(Int64(announcedInterval))
        updateLevels(after: Arrival(gap: 0, step: 1), timestampUncertainty: 0)
    }
    /// Records a gap, in nanoseconds, of another node in its group.
    mutating func groupHears(_ gap: Int64) {
        other.observe(Arrival(gap: gap, step: 1), in: &group)
    }
    private mutating func updateLevels(after arrival: Arrival?, timestampUncertainty: Int64) {
        var levelStates = levelStates
        let thresholds = thresholds
        var span = levelStates.mutableSpan
        model.updateLevels(
            thresholds.span, &span, after: arrival, timestampUncertainty: timestampUncertainty,
            in: &group)
        self.levelStates = levelStates
    }

    /// Timeout of a level, in nanoseconds after the last arrival.
    func timeout(_ level: Int = 0) -> Int64? { model.timeout(under: thresholds[level], in: levelStates[level]) }
    func shortfall(_ level: Int = 0) -> BudgetShortfall? {
        guard AdaptiveModel.isBudgetInfeasible(in: levelStates[level]) else { return nil }
        return model.shortfall(of: thresholds[level], in: levelStates[level], within: maxima[level])
    }
    var maxima: [Int64] {
        let rules = thresholds
        return rules.indices.map { model.maximumTimeout(atLevel: $0, under: rules.span) ?? .max }
    }
    /// In nanoseconds.
    var interval: Float { model.pace.interval.nanoseconds }
}
