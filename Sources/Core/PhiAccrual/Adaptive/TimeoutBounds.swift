/// Turns the silence at which φ reaches a threshold into a timeout, for one level of a node after another.
///
/// The order of the steps says which bound wins. Regular stalls and batches come first, then the minimum and the contract, and the
/// maximum has the last word.
struct TimeoutBounds {
    private let pace: Pace
    private let stalls: RegularStalls
    private let contract: Contract
    private let hasGap: Bool
    /// The maximum of the present level.
    private(set) var maximum: Nanoseconds = 0
    private var timeoutOfLevelBefore: Nanoseconds = 0

    /// A timeout, with what has decided it so far.
    struct Timeout {
        private(set) var time: Nanoseconds
        private(set) var basis = TimeoutBasis.rule

        @inline(always) fileprivate mutating func raise(to floor: Nanoseconds, because basis: TimeoutBasis) {
            if floor > time { self = Timeout(time: floor, basis: basis) }
        }
        @inline(always) fileprivate mutating func raise(to floor: TimeSpan, because basis: TimeoutBasis) {
            if floor > TimeSpan(wholeNanoseconds: time) { raise(to: floor.wholeNanoseconds, because: basis) }
        }
    }

    @inline(always) init(pace: Pace, stalls: RegularStalls, contract: Contract, hasGap: Bool) {
        self.pace = pace
        self.stalls = stalls
        self.contract = contract
        self.hasGap = hasGap
    }

    /// The interval in which a rule's bounds are counted.
    @inline(always) func interval(under rule: TimeoutRule) -> TimeSpan {
        rule.isUnderContract ? contract.interval(learned: pace.interval) : pace.interval
    }

    /// Whether the node's announced heartbeats do arrive, but after gaps that would otherwise be outages.
    @inline(always) var hasBatches: Bool {
        contract.announced > .zero && pace.timeoutCoveringPeak > Pace.outage * max(pace.interval, contract.announced)
    }

    /// Moves on to the next level, and finds its maximum.
    @inline(always) mutating func enterLevel(under rule: TimeoutRule) {
        var unit = interval(under: rule)
        if rule.isUnderContract, rule.hasDefaultMaximum { unit = contract.intervalOfMaximum(learned: pace.interval) }
        var covering = pace.timeoutCoveringPeak
        // A node that announces no interval has promised nothing, so what it does every hour is its way to work.
        if rule.isUnderContract, contract.announced == .zero {
            covering = max(covering, stalls.timeoutCoveringFrequent)
        }
        var needed = ((rule.isOrdered ? 2 : 1) * covering).wholeNanoseconds
        if isStarting(under: rule) { needed = max(needed, Allowance.withoutInterval(atLevel: rule.level)) }
        maximum = rule.maximum(unit: unit, previous: maximum, hasGap: hasGap, needed: needed)
    }

    /// The timeout of the present level.
    /// - Parameters:
    ///   - learned: The silence at which φ reaches the level's threshold.
    ///   - isYoung: Whether the first level follows a provisional budget.
    ///   - timestampUncertainty: How late the detector may stamp a heartbeat that arrives as expected.
    @inline(always) mutating func timeout(
        learned: Nanoseconds, under rule: TimeoutRule, isYoung: Bool, timestampUncertainty: Nanoseconds
    ) -> Timeout {
        let fallsShort = rule.isUnderContract && contract.fallsShort
        var timeout = Timeout(time: fallsShort ? 0 : learned)
        if !fallsShort {
            let longest = TimeSpan(wholeNanoseconds: maximum)
            if rule.isUnderContract { timeout.raise(to: stalls.timeout(within: longest), because: .regularStall) }
            if hasBatches, rule.coversBatches { timeout.raise(to: pace.timeoutCoveringPeak, because: .batches) }
        }

        let basisOfMinimum: TimeoutBasis = fallsShort ? .shortfall : .minimum
        timeout.raise(to: minimum(under: rule, isYoung: isYoung), because: basisOfMinimum)
        if timestampUncertainty > 0 {
            let expected = fallsShort ? contract.proven : pace.mean
            timeout.raise(to: expected.wholeNanoseconds.addingSaturated(timestampUncertainty), because: basisOfMinimum)
        }
        if isStarting(under: rule) {
            timeout.raise(to: Allowance.withoutInterval(atLevel: rule.level), because: .start)
        }

        if rule.isPlain {
            timeout = Timeout(time: maximum)
        } else if timeout.time >= maximum {
            timeout = Timeout(time: maximum, basis: isStarting(under: rule) ? .start : .maximum)
        }
        assert(!rule.isOrdered || timeout.time >= timeoutOfLevelBefore, "a more certain level never suspects sooner")
        timeoutOfLevelBefore = timeout.time
        return timeout
    }

    /// The shortest timeout that the policy, the contract, and the level before allow.
    @inline(always) func minimum(under rule: TimeoutRule, isYoung: Bool) -> Nanoseconds {
        var minimum = rule.minimum(unit: interval(under: rule), isYoung: isYoung, hasGap: hasGap)
        if rule.isUnderContract { minimum = max(minimum, contract.shortestTimeout.wholeNanoseconds) }
        guard rule.isOrdered else { return minimum }
        // Where the distribution says little about rare gaps, doubling keeps the levels apart.
        let doubled = timeoutOfLevelBefore.addingSaturated(timeoutOfLevelBefore)
        return max(minimum, isYoung || hasBatches ? doubled : timeoutOfLevelBefore)
    }

    @inline(always) private func isStarting(under rule: TimeoutRule) -> Bool {
        rule.isUnderContract && contract.isStarting
    }

    /// The timeout of a level while the node's interval is not known, or nil if the detector's allowance for such a node applies.
    ///
    /// Only a plain timeout, and a maximum in seconds that cuts a start short, need no interval. The levels beside them keep their order.
    mutating func timeoutWithoutInterval(atLevel level: Int, under rules: Span<TimeoutRule>) -> Nanoseconds? {
        var isAnyStated = false
        var timeout = Nanoseconds.max
        for other in rules.indices.reversed() {
            let stated = rules[other].timeoutWithoutInterval(isStarting: contract.isStarting)
            if stated != nil { isAnyStated = true }
            if other >= level { timeout = stated ?? min(timeout, Allowance.withoutInterval(atLevel: other)) }
        }
        guard isAnyStated else { return nil }
        if rules[level].isOrdered { timeout = max(timeout, timeoutOfLevelBefore) }
        timeoutOfLevelBefore = timeout
        return timeout
    }
}
