// How a level's choice becomes its timeout. Functions are mutating or inlined, because each call would otherwise copy the model.

/// A timeout in nanoseconds, with what has decided it so far.
private struct Timeout {
    private(set) var time: Int64
    private(set) var basis = TimeoutBasis.rule

    @inline(__always) mutating func raise(to floor: Int64, because basis: TimeoutBasis) {
        if floor > time { self = Timeout(time: floor, basis: basis) }
    }
    @inline(__always) mutating func lower(to ceiling: Int64, because basis: TimeoutBasis) {
        if ceiling <= time { self = Timeout(time: ceiling, basis: basis) }
    }

    // Most bounds change nothing, so these two compare before they convert.

    @inline(always) mutating func raise(to floor: Float, because basis: TimeoutBasis) {
        if floor > Float(time) { raise(to: Int64(saturating: Double(floor)), because: basis) }
    }
    @inline(always) mutating func lower(to ceiling: Float, because basis: TimeoutBasis) {
        if ceiling < Float(time) { lower(to: Int64(saturating: Double(ceiling)), because: basis) }
    }
}

extension AdaptiveModel {
    /// What the timeout of a level depends on in the levels before it.
    private struct LevelBefore {
        let isFirstYoung: Bool
        var timeout: Int64 = 0  // ns
        var maximum: Int64 = 0  // ns
    }

    @inline(__always) mutating func setTimeouts(
        _ thresholds: Span<Threshold>, _ levelStates: inout MutableSpan<LevelState>, timestampUncertainty: Int64
    ) {
        var before = LevelBefore(isFirstYoung: levelStates[0].controller.isYoung)
        // From the least certain level to the most certain one.
        for level in thresholds.indices {
            setTimeout(thresholds[level], &levelStates[level], &before, timestampUncertainty)
        }
    }

    /// What was learned comes first, then the minimum, then the contract, and the maximum has the last word.
    ///
    /// Not inlined: before a loop over levels, the compiler would compute what any kind of level may need.
    @inline(never) private mutating func setTimeout(
        _ rule: borrowing Threshold, _ state: inout LevelState, _ before: inout LevelBefore,
        _ timestampUncertainty: Int64
    ) {
        let interval = interval(under: rule)
        let maximum = maximumTimeout(under: rule, interval: interval, previous: before.maximum)
        var timeout = Timeout(time: maximum)
        if !rule.isPlain {
            let minimum = minimumTimeout(under: rule, interval: interval, state, before, timestampUncertainty)
            if rule.isUnderContract, contract.fallsShort {
                timeout = Timeout(time: minimum, basis: .shortfall)
                timeout.raise(to: contract.shortestTimeout, because: .shortfall)
            } else {
                timeout = learnedTimeout(under: rule, &state, maximum: maximum, isFirstYoung: before.isFirstYoung)
                timeout.raise(to: minimum, because: .minimum)
                if rule.isUnderContract { timeout.raise(to: contract.shortestTimeout, because: .minimum) }
            }
            if isStarting(under: rule) {
                timeout.raise(to: Allowance.withoutInterval(atLevel: rule.level), because: .start)
            }
            timeout.lower(to: maximum, because: isStarting(under: rule) ? .start : .maximum)
        }
        state.timeout = timeout.time
        state.basis = timeout.basis
        before.timeout = timeout.time
        before.maximum = maximum
    }

    // MARK: What was learned

    @inline(always) private mutating func learnedTimeout(
        under rule: borrowing Threshold, _ state: inout LevelState, maximum: Int64, isFirstYoung: Bool
    ) -> Timeout {
        var learned: Timeout
        if case .phi(let phi) = rule.rule {
            learned = Timeout(time: timeout(until: phi, &state.lateness, upTo: maximum))
        } else if rule.isOrdered, !hasGap || flags.needsChoice && state.choice.isInitial, maximum < .max {
            // Before the first gap, and before the first choice, a later level relies on its maximum alone.
            learned = Timeout(time: maximum)
        } else {
            learned = Timeout(time: timeout(state.choice))
        }
        // Heartbeats in time never lengthen the timeout of a young node beyond two intervals, which no gap has reached,
        // although its budget becomes stricter.
        if !flags.hasLongGap, observed < BudgetController.searchedUntil || isFirstYoung, let last = state.timeout {
            let longest = max(last, Int64(saturating: 2 * Double(interval)))
            if longest < learned.time { learned.lower(to: longest, because: .previous) }
        }
        // The peaks are scaled for the default price. A lower price needs no floor, and a higher one no ceiling.
        if rule.isUnderContract, let price = rule.price {
            if price <= TimeoutRule.defaultPrice {
                learned.lower(to: peaks.ceiling * unit, because: .previous)
            }
            if price >= TimeoutRule.defaultPrice {
                learned.raise(to: peaks.floor * unit, because: .recentGaps)
            }
        }
        if habits.coveringAll.value > Float(learned.time) {
            learned.raise(to: habits.timeout(under: rule, maximum: maximum), because: .habit)
        }
        if batchPeriod > 0, rule.coversBatches { learned.raise(to: batchTimeout, because: .minimum) }
        return learned
    }

    /// When φ reaches a threshold, in nanoseconds after the last arrival; `maximum` if it does so later.
    @inline(never) private mutating func timeout(until phi: Double, _ lateness: inout Float, upTo maximum: Int64)
        -> Int64
    {
        let curve = suspicion
        if maximum < .max, curve.phi(after: Double(maximum)) < phi { return maximum }
        let timeout = curve.timeout(until: phi, near: curve.silence(ofLateness: Double(lateness)))
        lateness = Float(curve.lateness(after: timeout))
        return Int64(saturating: timeout.rounded(.up))
    }

    /// The shortest timeout between batches of heartbeats, in nanoseconds; 0 if they arrive one by one. A silence that is no longer
    /// than the time between two batches says nothing.
    @inline(__always) var batchTimeout: Int64 {
        batchPeriod > 0 ? Int64(saturating: Double(Habits.margin * batchPeriod)) : 0
    }

    // MARK: Bounds

    /// The interval in which a rule's bounds are counted, in nanoseconds.
    @inline(always) func interval(under rule: borrowing Threshold) -> Float {
        rule.isUnderContract ? contract.interval(learned: interval) : interval
    }

    package func intervalOfBounds(under rule: TimeoutRule) -> Int64? {
        isExpecting ? Int64(saturating: Double(interval(under: rule))) : nil
    }

    @inline(always) func isStarting(under rule: borrowing Threshold) -> Bool {
        rule.isUnderContract ? contract.isStarting : false
    }

    @inline(always) private func minimumTimeout(
        under rule: borrowing Threshold, interval: Float, _ state: borrowing LevelState, _ before: LevelBefore,
        _ timestampUncertainty: Int64
    ) -> Int64 {
        let isYoung = rule.isOrdered ? before.isFirstYoung : state.controller.isYoung
        var minimum = rule.minimum(unit: interval, isYoung: isYoung, hasGap: hasGap)
        if rule.isOrdered {
            let isDoubled = batchPeriod > 0 || isYoung
            minimum = max(minimum, isDoubled ? before.timeout.addingSaturated(before.timeout) : before.timeout)
        }
        guard timestampUncertainty > 0 else { return minimum }
        // The timestamp of a heartbeat that arrives as expected may be this late.
        var expected = centre(of: rule.needsChoice ? state.choice.family : .bursts)
        if rule.isUnderContract, contract.fallsShort { expected = Double(contract.proven) }
        return max(minimum, Int64(saturating: expected + Double(timestampUncertainty)))
    }

    /// - Parameter previous: The maximum of the level before; 0 without one.
    @inline(always) func maximumTimeout(under rule: borrowing TimeoutRule, previous: Int64) -> Int64 {
        maximumTimeout(under: rule, interval: interval(under: rule), previous: previous)
    }

    @inline(always) private func maximumTimeout(under rule: borrowing TimeoutRule, interval: Float, previous: Int64)
        -> Int64
    {
        var needed = batchTimeout
        if needed > 0, rule.isOrdered { needed = needed.addingSaturated(needed) }
        if isStarting(under: rule) { needed = max(needed, Allowance.withoutInterval(atLevel: rule.level)) }
        return rule.maximum(unit: interval, previous: previous, hasGap: hasGap, needed: needed)
    }

    package func maximumTimeout(atLevel level: Int, under thresholds: Span<TimeoutRule>) -> Int64? {
        guard isExpecting else { return nil }
        var maximum: Int64 = 0  // of the level before
        for index in 0...level {
            maximum = maximumTimeout(under: thresholds[index], previous: maximum)
        }
        return maximum == .max ? nil : maximum
    }

    /// Only a plain timeout, and a maximum in seconds that cuts a start short, need no interval. The levels beside them keep their order.
    @inline(never) mutating func setTimeoutsWithoutInterval(
        _ thresholds: Span<Threshold>, _ levelStates: inout MutableSpan<LevelState>
    ) {
        let isStarting = contract.isStarting
        guard thresholds.contains(where: { $0.timeoutWithoutInterval(isStarting: isStarting) != nil }) else {
            // A plain timeout may have been removed.
            for level in thresholds.indices { levelStates[level].timeout = nil }
            return
        }
        var (before, later) = (Int64(0), Int64.max)
        for level in thresholds.indices.reversed() {
            later =
                thresholds[level].timeoutWithoutInterval(isStarting: isStarting)
                ?? min(later, Allowance.withoutInterval(atLevel: level))
            levelStates[level].timeout = later
        }
        for level in thresholds.indices {
            before = max(levelStates[level].timeout ?? 0, thresholds[level].isOrdered ? before : 0)
            levelStates[level].timeout = before
        }
    }
}
