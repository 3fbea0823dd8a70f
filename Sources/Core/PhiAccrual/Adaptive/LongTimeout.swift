/// Why a node's timeout is well above its minimum, and when it will be back.
package struct LongTimeout: Hashable, Sendable {
    package enum Cause: Hashable, Sendable {
        /// One long silence, and the time from its end to the node's last heartbeat.
        case silence(length: Nanoseconds, before: Nanoseconds)
        /// Some of the counted gaps were about two intervals or longer. The counts include what the group has lent.
        case longGaps(count: Int, among: Int)
        case batches(period: Nanoseconds)
        case regularStall
        /// The node has just started, and announces no interval.
        case start
        /// The detector itself is late in reading heartbeats.
        case slowDetector
        /// The policy allows so few false suspicions that the node's heartbeats do not yet justify a shorter timeout.
        case fewHeartbeats(Int)
    }

    package var timeout: Nanoseconds
    package var minimum: Nanoseconds
    package var cause: Cause
    /// After how many punctual heartbeats the timeout is near its minimum again; nil if that takes more than `horizon`.
    package var heartbeatsLeft: Int?

    /// The most heartbeats that a forecast covers. They take a few milliseconds.
    package static let horizon = 10_000
}

extension AdaptiveModel {
    package func longTimeout(_ rules: Span<TimeoutRule>, _ levels: [AdaptiveLevel]) -> LongTimeout? {
        guard samples > 0, pace.isKnown, let timeout = levels.first?.timeout, !rules[0].isPlain else { return nil }
        let minimum = bounds.minimum(under: rules[0], isYoung: levels[0].isYoung)
        let nearMinimum = minimum.addingSaturated(minimum / 4)
        guard minimum > 0, timeout > nearMinimum else { return nil }
        var cause = cause(of: TimeSpan(wholeNanoseconds: timeout), at: levels[0], under: rules[0])
        if case .silence = cause {
            // A silence widens the scale. It is to blame only if the usual scale would give a shorter timeout.
            var calm = self
            var calmLevels = levels
            var states = calmLevels.mutableSpan
            var group = GroupLateness()
            calm.age(byGaps: 0)
            calm.updateLevels(rules, &states, after: nil, timestampUncertainty: 0, in: &group)
            if let calmTimeout = states[0].timeout, calmTimeout >= timeout { cause = .fewHeartbeats(samples) }
        }
        var long = LongTimeout(timeout: timeout, minimum: minimum, cause: cause)
        switch cause {
        case .batches, .regularStall, .start, .slowDetector: break
        case .silence, .longGaps, .fewHeartbeats:
            long.heartbeatsLeft = punctualHeartbeats(untilAtMost: nearMinimum, rules, levels)
        }
        return long
    }

    private func cause(of timeout: TimeSpan, at level: AdaptiveLevel, under rule: TimeoutRule) -> LongTimeout.Cause {
        if level.basis == .start { return .start }
        if level.basis == .minimum || level.basis == .shortfall { return .slowDetector }
        if bounds.hasBatches { return .batches(period: pace.peak.wholeNanoseconds) }
        if rule.isUnderContract, stalls.timeout(within: timeout) >= timeout { return .regularStall }
        let longGaps = histogram.count(fromBucket: LatenessHistogram.bucket(of: 0.9)).rounded()
        if longGaps <= GapDistribution.gapsInTail {
            // So few gaps do not shape the distribution, but the last one may still widen its scale.
            guard pace.peak > Pace.tolerance * pace.interval, let stall = stalls.latest else {
                return .fewHeartbeats(samples)
            }
            return .silence(length: stall.length.wholeNanoseconds, before: stall.age)
        }
        return .longGaps(count: Int(longGaps), among: Int(histogram.total.rounded()))
    }

    /// Gives punctual heartbeats to a copy of the model, so the forecast follows all rules by itself.
    private func punctualHeartbeats(
        untilAtMost limit: Nanoseconds, _ rules: Span<TimeoutRule>, _ levels: [AdaptiveLevel]
    )
        -> Int?
    {
        var model = self
        var group = GroupLateness()
        var levels = levels
        var states = levels.mutableSpan
        let arrival = Arrival(gap: pace.interval.wholeNanoseconds, step: 1)
        for count in 1...LongTimeout.horizon {
            model.observe(arrival, in: &group)
            model.updateLevels(rules, &states, after: arrival, timestampUncertainty: 0, in: &group)
            if let timeout = states[0].timeout, timeout <= limit { return count }
        }
        return nil
    }
}
