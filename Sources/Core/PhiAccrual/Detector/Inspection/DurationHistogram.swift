/// Counts durations in fixed buckets, for metrics.
package struct DurationHistogram: Sendable {
    /// The inclusive upper bounds of all buckets but the last, in nanoseconds: 1 ms to 30 s.
    package static let bounds: InlineArray<10, Int64> = [
        1_000_000, 3_000_000, 10_000_000, 30_000_000, 100_000_000, 300_000_000, 1_000_000_000, 3_000_000_000,
        10_000_000_000, 30_000_000_000,
    ]
    package private(set) var counts = InlineArray<11, Int64>(repeating: 0)
    /// Of all durations, in nanoseconds.
    package private(set) var sum = 0.0

    package init() {}

    /// - Parameter duration: In nanoseconds. A negative one counts as 0.
    @inline(__always) package mutating func add(_ duration: Int64) {
        let duration = max(0, duration)
        // The sign bits count the bounds below it. The processor could not predict where a search ends.
        var bucket = 0
        for bound in Self.bounds.indices { bucket &-= Int((Self.bounds[bound] &- duration) >> 63) }
        counts[bucket] &+= 1
        sum += Double(duration)
    }

    package mutating func merge(_ other: DurationHistogram) {
        for bucket in counts.indices { counts[bucket] &+= other.counts[bucket] }
        sum += other.sum
    }
}
