/// Why a node's timeout is well above its minimum, and when it will be back. Times are nanoseconds.
package struct LongTimeout: Hashable, Sendable {
    package enum Cause: Hashable, Sendable {
        /// One long silence, and the time from its end to the node's last heartbeat.
        case silence(length: Int64, before: Int64)
        /// Some gaps between its heartbeats were about two intervals or longer.
        case longGaps(count: Int, among: Int)
        case batches(period: Int64)
        /// A recurring stall, or a slow phase.
        case habit
        /// The node is in its first step, and announces no interval.
        case start
        /// The detector itself is late in reading heartbeats.
        case slowDetector
        /// The policy allows so few false suspicions that the node's heartbeats do not yet justify a shorter timeout.
        case fewHeartbeats(Int)
    }

    package var timeout: Int64
    package var minimum: Int64
    package var cause: Cause
    /// After how many punctual heartbeats the timeout is near its minimum again; nil if that takes more than `horizon`.
    package var heartbeatsLeft: Int?

    /// The most heartbeats that a forecast covers. They take a few milliseconds.
    package static let horizon = 10_000
}

extension AdaptiveModel {
    package func longTimeout(
        _ thresholds: Span<Threshold>, _ levelStates: [LevelState], in group: borrowing GroupState
    ) -> LongTimeout? {
        guard hasGap, let timeout = levelStates.first?.timeout else { return nil }
        let rule = thresholds[0]
        if rule.isPlain { return nil }
        var minimum = rule.minimum(
            unit: interval(under: rule), isYoung: levelStates[0].controller.isYoung, hasGap: true)
        if rule.isUnderContract { minimum = max(minimum, Int64(saturating: Double(contract.shortestTimeout))) }
        let nearMinimum = minimum.addingSaturated(minimum / 4)
        guard minimum > 0, timeout > nearMinimum else { return nil }
        var long = LongTimeout(
            timeout: timeout, minimum: minimum, cause: cause(of: timeout, levelStates[0].basis, under: rule))
        switch long.cause {
        case .batches, .habit, .start, .slowDetector: break
        case .silence, .longGaps, .fewHeartbeats:
            long.heartbeatsLeft = punctualHeartbeats(untilAtMost: nearMinimum, thresholds, levelStates, group)
        }
        return long
    }

    private func cause(of timeout: Int64, _ basis: TimeoutBasis, under rule: Threshold) -> LongTimeout.Cause {
        if isStarting(under: rule) { return .start }
        if timeout > batchTimeout, habits.timeout(under: rule, maximum: timeout) >= timeout { return .habit }
        if batchPeriod > 0 { return .batches(period: Int64(saturating: Double(batchPeriod))) }
        if basis == .minimum || basis == .shortfall { return .slowDetector }
        if basis != .rule, let stall = habits.lastStall, peaks.floor * unit >= Float(timeout),
            peaks.floorFollows(stall.length / unit, heartbeatsAgo: Float(stall.age) / unit)
        {
            return .silence(length: Int64(saturating: Double(stall.length)), before: stall.age)
        }
        let gaps = longGaps
        return gaps.count > 0 ? .longGaps(count: gaps.count, among: gaps.among) : .fewHeartbeats(samples)
    }

    /// Gives punctual heartbeats to copies of the model and its group, so the forecast follows all rules by itself.
    private func punctualHeartbeats(
        untilAtMost limit: Int64, _ thresholds: Span<Threshold>, _ levelStates: [LevelState], _ group: GroupState
    ) -> Int? {
        var model = self
        var group = group
        var levelStates = levelStates
        var states = levelStates.mutableSpan
        let arrival = Arrival(gap: Int64(saturating: Double(unit)), step: 1)
        for count in 1...LongTimeout.horizon {
            model.observe(arrival, in: &group)
            model.updateLevels(
                thresholds, &states, after: arrival, timestampUncertainty: 0, hasBacklog: false, in: &group)
            if let timeout = states[0].timeout, timeout <= limit { return count }
        }
        return nil
    }
}
