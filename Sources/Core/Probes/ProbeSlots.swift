import PhiAccrual

/// When a target is probed: at fixed instants, whatever becomes of the probes before.
///
/// The instants and their numbers follow civil time. A prober that is started again continues both, so no target seems to be late or to
/// have restarted. Instants are nanoseconds of the prober's monotonic clock.
package struct ProbeSlots: Hashable, Sendable {
    /// The last slot at or before the start.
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
        let civil = max(0, start.addingSaturated(civilOffset).subtractingSaturated(phase))
        first = start.subtractingSaturated(civil % self.period)
        firstSequence = UInt32(truncatingIfNeeded: civil / self.period)
    }

    /// The last slot at or before an instant.
    package func last(at instant: Int64) -> Int64 { first + passed(at: instant) * period }

    /// The first slot after an instant.
    package func next(after instant: Int64) -> Int64 { last(at: instant).addingSaturated(period) }

    /// The number of the last slot at or before an instant.
    package func sequence(at instant: Int64) -> UInt32 {
        firstSequence &+ UInt32(truncatingIfNeeded: passed(at: instant))
    }

    private func passed(at instant: Int64) -> Int64 { max(0, instant.subtractingSaturated(first)) / period }
}
