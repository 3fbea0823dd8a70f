@testable import PhiAccrual

/// A node watched by the adaptive model, in a separate group.
struct IsolatedNode {
    private(set) var model = AdaptiveModel(.init())
    private(set) var group: AdaptiveModel.GroupState
    private var other = AdaptiveModel(.init())
    /// What its heartbeats announce, in nanoseconds.
    private var announcedInterval: Float = 0
    let thresholds: [AdaptiveModel.Threshold]
    private(set) var levelStates: [AdaptiveModel.LevelState]

    /// Each policy stands alone, without the defaults that a detector fills in.
    init(
        _ policies: [Policy] = [], announcedInterval: Int64 = 0,
        group: AdaptiveModel.GroupState = AdaptiveModel.makeGroupState()
    ) {
        self.init(policies.map(AdaptiveModel.threshold(for:)), announcedInterval: announcedInterval, group: group)
    }
    /// The policies are the levels of one detector.
    init(levels policies: [Policy], announcedInterval: Int64 = .seconds(1)) {
        self.init(
            AdaptiveModel.thresholds(for: policies), announcedInterval: announcedInterval,
            group: AdaptiveModel.makeGroupState())
    }
    private init(
        _ thresholds: [AdaptiveModel.Threshold], announcedInterval: Int64, group: AdaptiveModel.GroupState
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
    mutating func observe(_ gap: Int64, step: Int64 = 1, timestampUncertainty: Int64 = 0, hasBacklog: Bool = false) {
        observe(Arrival(gap: gap, step: step), timestampUncertainty: timestampUncertainty, hasBacklog: hasBacklog)
    }
    mutating func observe(_ arrival: Arrival, timestampUncertainty: Int64 = 0, hasBacklog: Bool = false) {
        var arrival = arrival
        arrival.announcedInterval = announcedInterval
        model.observe(arrival, in: &group)
        updateLevels(after: arrival, timestampUncertainty: timestampUncertainty, hasBacklog: hasBacklog)
    }
    /// A silence that had another cause than the node ends.
    mutating func skip(_ gap: Int64) {
        model.skip(Arrival(gap: gap, step: 1, announcedInterval: Int64(announcedInterval)))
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
    /// Other nodes join its group, or leave it.
    mutating func groupHas(nodes count: Int32) { group.nodeCount = count }
    private mutating func updateLevels(after arrival: Arrival?, timestampUncertainty: Int64, hasBacklog: Bool = false) {
        var levelStates = levelStates
        let thresholds = thresholds
        var span = levelStates.mutableSpan
        model.updateLevels(
            thresholds.span, &span, after: arrival, timestampUncertainty: timestampUncertainty, hasBacklog: hasBacklog,
            in: &group)
        self.levelStates = levelStates
    }

    /// Timeout of a level, in nanoseconds after the last arrival.
    func timeout(_ level: Int = 0) -> Int64? { model.timeout(until: thresholds[level], in: levelStates[level]) }
    func shortfall(_ level: Int = 0) -> BudgetShortfall? {
        guard model.isBudgetInfeasible(in: levelStates[level]) else { return nil }
        let maximum = thresholds[level].maximum(unit: model.interval, previous: 0, hasGap: true)
        return model.shortfall(of: thresholds[level], at: level, in: levelStates[level], within: maximum, group)
    }
}
