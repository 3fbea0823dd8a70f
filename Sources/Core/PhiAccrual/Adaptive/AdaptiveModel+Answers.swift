// The rest of `ArrivalModel`: how the detector sets the model up, and what it asks about the levels. Nothing here learns or decides.

extension AdaptiveModel {
    /// Users choose a profile apart from the detector, so it has no name here.
    package struct Parameters: DetectorParameters {
        /// The profile that every group starts with; nil for none.
        package var profile: LatenessProfile?
        package init() {}
        package init(profile: LatenessProfile?) { self.profile = profile }

        package typealias Model = AdaptiveModel
        package static let detectorName = "adaptive"
        package static let named: [NamedParameter<Self>] = []
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<AdaptiveModel> }

    package static let usesPolicy = true
    package static func refusal(of policy: Policy) -> String? { nil }
    package static func levelRule(for policy: Policy) -> TimeoutRule { TimeoutRule(policy) }
    package static func levelRules(for policies: [Policy]) -> [TimeoutRule] { TimeoutRule.rules(of: policies) }
    package static func levelState(of rule: TimeoutRule) -> AdaptiveLevel {
        AdaptiveLevel(isYoung: rule.initially != nil)
    }
    package static func makeGroupState(_ parameters: Parameters = .init()) -> GroupLateness {
        GroupLateness(profile: parameters.profile)
    }

    package func timeout(under rule: TimeoutRule, in level: AdaptiveLevel) -> Nanoseconds? { level.timeout }
    package static func basis(of level: AdaptiveLevel) -> TimeoutBasis { level.basis }
    package static func isBudgetInfeasible(in level: AdaptiveLevel) -> Bool { level.controller.isInfeasible }

    package func limits(ofLevel level: Int, under rules: Span<TimeoutRule>, in state: AdaptiveLevel) -> TimeoutLimits {
        TimeoutLimits(
            interval: pace.isKnown ? bounds.interval(under: rules[level]).wholeNanoseconds : nil,
            maximum: maximumTimeout(atLevel: level, under: rules),
            provisionalBudget: provisionalBudget(of: rules[level], in: state))
    }

    package func adaptiveNode(rules: @autoclosure () -> [TimeoutRule], levels: @autoclosure () -> [AdaptiveLevel])
        -> AdaptiveNode?
    {
        AdaptiveNode(model: self, rules: rules(), levels: levels())
    }

    package func maximumTimeout(atLevel level: Int, under rules: Span<TimeoutRule>) -> Nanoseconds? {
        guard pace.isKnown else { return nil }
        var bounds = bounds
        for index in 0...level { bounds.enterLevel(under: rules[index]) }
        return bounds.maximum == .max ? nil : bounds.maximum
    }

    package func shortfall(of rule: TimeoutRule, in level: AdaptiveLevel, within maximum: Nanoseconds?)
        -> BudgetShortfall?
    {
        guard rule.isBudget, pace.isKnown else { return nil }
        let budget = rule.statedBudget(interval: pace.mean)
        let rate = min(1, max(budget, Double(level.controller.unavoidableRate)))
        let beyondHorizon = histogram.count(fromBucket: LatenessHistogram.lastEdge + 1)
        if beyondHorizon > max(GapDistribution.gapsInTail, Float(budget) * histogram.total) {
            return BudgetShortfall(mistakesPerHeartbeat: rate, possibleWithin: nil)
        }
        let lateness = distribution.lateness(allowing: Float(budget), within: .longest)
        let needed = max(maximum ?? 0, pace.silence(until: Double(lateness)))
        return BudgetShortfall(mistakesPerHeartbeat: rate, possibleWithin: needed)
    }

    package func provisionalBudget(of rule: TimeoutRule, in level: AdaptiveLevel) -> ProvisionalBudget? {
        guard pace.isKnown, level.isYoung, let budget = rule.provisionalBudget(age: samples, interval: pace.mean) else {
            return nil
        }
        return ProvisionalBudget(mistakesPerHeartbeat: budget, heartbeats: rule.grownAge(interval: pace.mean))
    }
}
