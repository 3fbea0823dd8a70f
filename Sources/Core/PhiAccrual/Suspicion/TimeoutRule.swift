/// How one level of a node gets its timeout: the rule of its policy, and the bounds on what the rule gives, with the
/// defaults filled in.
///
/// The defaults of a level depend on the levels beside it, so the rules of a node's levels are made together.
/// `docs/reference/configuration.md` states the defaults for users.
package struct TimeoutRule: Hashable, Sendable {
    let rule: Policy.Rule
    /// The stated minimum.
    private var minimum = Limit.none
    private var maximum = Limit.never
    /// The least maximum that the levels after this one state. It limits only a default maximum.
    private var laterMaximum = Limit.never
    /// A default maximum is at least this long; 0 for a stated one.
    private var shortestMaximum: Nanoseconds = 0
    /// The budget of a young node; nil if the stated budget is in force from the first heartbeat on.
    let initially: MistakeBudget.Rate?
    /// Whether the timeout is at least that of the level before.
    @inline(__always) var isOrdered: Bool { level > 0 }
    /// The place of its level among the node's levels.
    let level: Int
    /// Whether the node's `Contract` bounds the timeout, and whether the timeout covers recurring stalls. That is so for `threshold=`,
    /// and for a price with a minimum, which is the form of the default policies.
    let isUnderContract: Bool

    /// The rule of a policy alone, without any default: no maximum, and no budget for young nodes, unless stated.
    init(_ policy: Policy) { self.init(policy, initially: nil, level: 0) }

    private init(_ policy: Policy, initially standard: MistakeBudget.Rate?, level: Int) {
        rule = policy.rule
        self.level = level
        switch policy.rule {
        case .threshold:
            isUnderContract = true
            minimum = Limit(.intervals(Double(Self.minimumOfYoung)))
        case .price: isUnderContract = policy.after != nil
        case .phi, .mistakes, .timeout: isUnderContract = false
        }
        if let after = policy.bounds.after { minimum = Limit(after) }
        if let within = policy.bounds.within { maximum = Limit(within) }
        switch policy.rule {
        case .mistakes(let budget): initially = if let stated = budget.initially { stated.rate } else { standard }
        case .price(_, let stated): initially = stated
        case .phi, .threshold, .timeout: initially = nil
        }
    }

    // MARK: Defaults

    /// Default price of a mistake at the first level, in intervals.
    static let defaultPrice = 15_000.0
    /// Default budget of a young node at the first level, in mistakes per heartbeat.
    static let initialBudget = MistakeBudget.Rate.perHeartbeat(1e-3)
    /// n gaps say little about mistakes that are much rarer than one in n. So a young node may make one mistake in this many times n.
    private static let heartbeatsPerAge = 10.0
    /// Default maximum timeout of the last level, in intervals. Each earlier level has half the maximum of the next.
    static let lastMaximum = 30.0
    /// Least default maximum. A shorter timeout would mostly measure the pauses of hosts and of the detector.
    static let shortestDefaultMaximum: Nanoseconds = 3_000_000_000
    /// Minimum timeout of a young node, in intervals: a silence of two intervals, at any phase, and the lateness of one
    /// heartbeat are no suspicion.
    static let minimumOfYoung: Float = 3.2
    /// Minimum timeout before a node's first gap. The announced interval may be wrong.
    private static let minimumWithoutGap: Nanoseconds = 500_000_000

    /// The rules of all levels of a node, from the least certain level to the most certain one.
    static func rules(of policies: [Policy]) -> [TimeoutRule] {
        var rules = policies.enumerated().map { level, policy in
            TimeoutRule(policy, initially: level == 0 ? initialBudget : nil, level: level)
        }
        // From the last level to the first, since a default maximum derives from the next level's.
        var next = Limit(.intervals(2 * lastMaximum))
        var stated = Limit.never
        for level in policies.indices.reversed() {
            if policies[level].bounds.within == nil {
                rules[level].maximum = next.half
                rules[level].shortestMaximum = shortestDefaultMaximum
                rules[level].laterMaximum = stated
            } else {
                stated = stated.least(rules[level].maximum)
            }
            next = rules[level].maximum == .never ? Limit(.intervals(lastMaximum)) : rules[level].maximum
        }
        return rules
    }

    /// The policy of each level as a user would state it to get the same, without what no notation has: a default
    /// maximum is at least three seconds, and at least that of the level before.
    package static func completePolicies(_ policies: [Policy]) -> [Policy] {
        zip(policies, rules(of: policies)).map { policy, rule in
            var policy = policy
            if policy.bounds.within == nil {
                let maximum = rule.maximum.notation
                policy.within = policy.after.flatMap { $0.isAbove(maximum) == true ? $0 : nil } ?? maximum
            }
            if case .mistakes(var budget) = policy.rule, budget.initially == nil, let initially = rule.initially {
                budget.initially = .rate(initially)
                policy.rule = .mistakes(budget)
            }
            return policy
        }
    }

    func with(minimum bound: TimeoutBound) -> TimeoutRule {
        var rule = self
        rule.minimum = Limit(bound)
        return rule
    }

    // MARK: Computing

    /// Whether the threshold adapts.
    @inline(__always) var needsChoice: Bool {
        switch rule {
        case .price, .mistakes: true
        case .phi, .threshold, .timeout: false
        }
    }

    @inline(__always) var isBudget: Bool { if case .mistakes = rule { true } else { false } }

    /// Whether the timeout covers the time between two batches. A price without a minimum decides that by itself.
    @inline(__always) var coversBatches: Bool { if case .price = rule { minimum != .none } else { true } }

    @inline(__always) var isPlain: Bool { if case .timeout = rule { true } else { false } }
    @inline(__always) var price: Double? { if case .price(let price, _) = rule { price } else { nil } }

    @inline(__always) var hasDefaultMaximum: Bool { shortestMaximum > 0 }

    /// The mistakes per heartbeat that the rule allows. A price counts as one mistake in as many heartbeats as it has intervals.
    func statedBudget(interval: TimeSpan) -> Double {
        switch rule {
        case .mistakes(let budget): budget.rate.perHeartbeat(interval: Double(interval.nanoseconds))
        case .price(let price, _): 1 / price
        case .phi, .threshold, .timeout: 1
        }
    }

    /// The mistakes per heartbeat that a young node may make; nil once the stated rule is no stricter.
    /// - Parameter age: The number of gaps that the node has had.
    func provisionalBudget(age: Int, interval: TimeSpan) -> Double? {
        guard let initially else { return nil }
        let first = initially.perHeartbeat(interval: Double(interval.nanoseconds))
        let budget = min(first, 1 / (Self.heartbeatsPerAge * Double(max(1, age))))
        return budget > statedBudget(interval: interval) ? budget : nil
    }

    /// The number of gaps after which the provisional budget ends.
    func grownAge(interval: TimeSpan) -> Int64 {
        Int64(saturating: 1 / (Self.heartbeatsPerAge * statedBudget(interval: interval)))
    }

    /// The timeout of a node whose interval is not known; nil if it depends on the interval.
    /// - Parameter isStarting: Whether the node has the allowance of a start, which a stated maximum limits.
    func timeoutWithoutInterval(isStarting: Bool) -> Nanoseconds? {
        if case .timeout(.time(let time)) = rule { return time }
        guard isStarting, shortestMaximum == 0, case .time(let time) = maximum.notation else { return nil }
        return time < Allowance.withoutInterval(atLevel: level) ? time : nil
    }

    /// The maximum timeout.
    /// - Parameters:
    ///   - unit: The node's interval.
    ///   - previous: The maximum of the level before; 0 without one.
    ///   - needed: A default maximum is at least this long.
    @inline(always) func maximum(unit: TimeSpan, previous: Nanoseconds, hasGap: Bool, needed: Nanoseconds = 0)
        -> Nanoseconds
    {
        var longest = maximum.time(unit: unit)
        if shortestMaximum > 0 {
            longest = max(longest, shortestMaximum, needed)
            // A stated minimum applies always.
            if minimum != .none { longest = max(longest, minimum.time(unit: unit)) }
            longest = min(longest, laterMaximum.time(unit: unit))
        }
        // A multiple of an interval that was only announced is not exact.
        if !hasGap, maximum.isMultiple { longest = max(longest, Self.minimumWithoutGap) }
        return max(longest, isOrdered ? previous : 0)
    }

    /// The minimum timeout in nanoseconds, apart from that of the level before.
    /// - Parameter isYoung: Whether the budget of a young node is in force.
    @inline(always) func minimum(unit: TimeSpan, isYoung: Bool, hasGap: Bool) -> Nanoseconds {
        var shortest: Nanoseconds = 0
        if minimum != .none {
            shortest = minimum.time(unit: unit)
        } else if isYoung {
            shortest = Nanoseconds(saturating: Double(Self.minimumOfYoung) * Double(unit.nanoseconds))
        }
        return hasGap ? shortest : max(shortest, Self.minimumWithoutGap)
    }
}

/// A bound in the form that computing needs: the shorter of a duration and a multiple of the interval.
private struct Limit: Hashable, Sendable {
    private var time: Nanoseconds  // `.max`: no duration
    private var intervals: Float  // infinite: no multiple

    static let never = Limit(time: .max, intervals: .infinity)
    static let none = Limit(time: 0, intervals: 0)

    private init(time: Nanoseconds, intervals: Float) { (self.time, self.intervals) = (time, intervals) }
    init(_ bound: TimeoutBound) {
        switch bound {
        case .time(let time): self.init(time: time, intervals: .infinity)
        case .intervals(let intervals): self.init(time: .max, intervals: Float(intervals))
        case .never: self = .never
        }
    }

    var half: Limit { Limit(time: time == .max ? .max : max(1, time / 2), intervals: intervals / 2) }
    func least(_ other: Limit) -> Limit {
        Limit(time: min(time, other.time), intervals: min(intervals, other.intervals))
    }
    var isMultiple: Bool { intervals < .infinity }
    var notation: TimeoutBound {
        if isMultiple { return .intervals(Double(intervals)) }
        return time == .max ? .never : .time(time)
    }

    @inline(__always) func time(unit: TimeSpan) -> Nanoseconds {
        // Each heartbeat does this several times. The product is not negative, so rounding it is simple.
        let rounded = Double(intervals) * Double(unit.nanoseconds) + 0.5
        return rounded < 0x1p63 ? min(time, Nanoseconds(rounded)) : time
    }
}

extension TimeoutRule {
    /// The shortest and the longest timeout of a default level for an established node. All times are seconds.
    package static func standardRange(atLevel level: Int, interval: Double) -> ClosedRange<Double> {
        let rule = AdaptiveModel.levelRules(for: Level.standard.map(\.policy))[level]
        let unit = TimeSpan(nanoseconds: Float(interval * 1e9))
        let longest = rule.maximum(unit: unit, previous: 0, hasGap: true).seconds
        return min(longest, rule.minimum(unit: unit, isYoung: false, hasGap: true).seconds)...longest
    }
}
