extension AdaptiveModel {
    package func maximumTimeout(atLevel level: Int, under thresholds: Span<TimeoutRule>) -> Int64? {
        guard isExpecting else { return nil }
        var maximum: Int64 = 0  // of the level before
        for index in 0...level {
            maximum = maximumTimeout(under: thresholds[index], previous: maximum)
        }
        return maximum == .max ? nil : maximum
    }

    /// - Parameter previous: The maximum of the level before; 0 without one.
    @inline(__always) func maximumTimeout(under rule: TimeoutRule, previous: Int64) -> Int64 {
        let batch = batchTimeout
        return rule.maximum(
            unit: interval, previous: previous, hasGap: hasGap,
            batch: rule.isOrdered ? batch.addingSaturated(batch) : batch)
    }
}
