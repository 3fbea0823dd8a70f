import PhiAccrual

/// When a target is probed: at fixed instants, whatever becomes of the probes before.
///
/// Sequence numbers follow civil time, so that they continue when the prober is started again, and no target seems to have restarted.
/// Instants are nanoseconds of the prober's monotonic clock.
package struct ProbeSlots: Hashable, Sendable {
    private let first: Int64
    private let period: Int64
    private let firstSequence: UInt32
    /// Phases are multiples of this, so that thousands of targets share few wake-ups of the prober and of the detector.
    private static let grid: Int64 = 2_000_000  // ns

    /// - Parameters:
    ///   - key: Spreads the slots of targets with the same period.
    ///   - civilOffset: From the monotonic clock to Unix time.
    package init(from start: Int64, period: Duration, key: NodeKey, civilOffset: Int64) {
        self.period = max(1, period.nanoseconds)
        let phase = Int64(key.rawValue % UInt64(self.period)) / Self.grid * Self.grid
        first = start.addingSaturated(phase)
        firstSequence = UInt32(truncatingIfNeeded: first.addingSaturated(civilOffset) / self.period)
    }

    /// The first slot at or after an instant.
    package func next(at instant: Int64) -> Int64 {
        guard instant > first else { return first }
        let passed = (instant - first + period - 1) / period
        let (offset, overflow) = passed.multipliedReportingOverflow(by: period)
        return overflow ? .max : first.addingSaturated(offset)
    }

    /// The number of the last slot at or before an instant.
    package func sequence(at instant: Int64) -> UInt32 {
        firstSequence &+ UInt32(truncatingIfNeeded: max(0, instant - first) / period)
    }
}
