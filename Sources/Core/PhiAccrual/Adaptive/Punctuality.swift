/// What a lower minimum would give a node that is never late.
package struct Punctuality: Hashable, Sendable {
    /// None of so many recent gaps was about two intervals long, or longer.
    package let gaps: Int
    /// The timeout of the first level under the lower minimum.
    package let timeout: Nanoseconds
}

extension AdaptiveModel {
    package func punctuality(withMinimum minimum: TimeoutBound, _ rules: Span<TimeoutRule>, _ levels: [AdaptiveLevel])
        -> Punctuality?
    {
        // The count of a long gap fades to a half within the histogram's half-life.
        guard pace.isKnown, histogram.count(fromBucket: LatenessHistogram.bucket(of: 0.9)) < 0.5 else { return nil }
        let lowered = rules.indices.map { $0 == 0 ? rules[$0].with(minimum: minimum) : rules[$0] }
        var model = self
        var levels = levels.map { AdaptiveLevel(isYoung: $0.isYoung, controller: $0.controller) }
        var states = levels.mutableSpan
        var group = GroupLateness()
        model.updateLevels(lowered.span, &states, after: nil, timestampUncertainty: 0, in: &group)
        return states[0].timeout.map { Punctuality(gaps: min(samples, Int(LatenessHistogram.halfLife)), timeout: $0) }
    }
}
