/// A moment on the observer's monotonic clock.
///
/// The clock chooses the origin, so only differences have a meaning. Arithmetic saturates instead of overflowing:
/// instants also come from files, which can contain any number.
public struct Instant: Hashable, Comparable, Sendable {
    /// Nanoseconds since the clock's origin.
    public var nanoseconds: Int64

    /// - Parameter nanoseconds: Nanoseconds since the clock’s origin.
    @inlinable public init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    @inlinable public static func == (a: Instant, b: Instant) -> Bool { a.nanoseconds == b.nanoseconds }
    @inlinable public static func < (a: Instant, b: Instant) -> Bool { a.nanoseconds < b.nanoseconds }
    /// The instant this much later.
    @inlinable public static func + (instant: Instant, duration: Duration) -> Instant {
        Instant(nanoseconds: instant.nanoseconds.addingSaturated(duration.nanoseconds))
    }
    /// The instant this much earlier.
    @inlinable public static func - (instant: Instant, duration: Duration) -> Instant {
        Instant(nanoseconds: instant.nanoseconds.subtractingSaturated(duration.nanoseconds))
    }
    /// The time from the earlier instant to the later one; negative if they are in the other order.
    @inlinable public static func - (later: Instant, earlier: Instant) -> Duration {
        .nanoseconds(later.nanoseconds.subtractingSaturated(earlier.nanoseconds))
    }
}

extension Duration {
    /// Whole nanoseconds, rounded towards zero and saturated at ±292 years.
    @inlinable package var nanoseconds: Int64 {
        let (seconds, attoseconds) = components
        let (scaled, overflow) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        guard !overflow else { return seconds < 0 ? .min : .max }
        return scaled.addingSaturated(attoseconds / 1_000_000_000)
    }
}

extension Int64 {
    /// The sum, saturated at the ends of the range.
    @inlinable package func addingSaturated(_ other: Int64) -> Int64 {
        let (sum, overflow) = addingReportingOverflow(other)
        return overflow ? (other < 0 ? .min : .max) : sum
    }
    /// The difference, saturated at the ends of the range.
    @inlinable package func subtractingSaturated(_ other: Int64) -> Int64 {
        let (difference, overflow) = subtractingReportingOverflow(other)
        return overflow ? (other < 0 ? .max : .min) : difference
    }
    /// The nearest whole number, saturated at the ends of the range; 0 for NaN. Halves are rounded away from zero.
    @inlinable @inline(__always) package init(saturating value: Double) {
        // Every heartbeat does this several times, and `rounded()` calls the C library.
        if value.magnitude < 0x1p51 {
            // The sum has no bits for a fraction, so the processor rounds it, halves to the even neighbour.
            let shift = 0x1.8p52
            let sum = value + shift
            self = Int64(bitPattern: sum.bitPattern &- shift.bitPattern)
            let rest = value - (sum - shift)
            if rest.magnitude == 0.5, (rest > 0) == (value > 0) { self &+= rest > 0 ? 1 : -1 }
        } else {
            self = Self.saturated(large: value)
        }
    }
    /// The same for the least whole number that is not below the value.
    @inlinable @inline(__always) package init(saturatingRoundedUp value: Double) {
        guard value.magnitude < 0x1p51 else {
            self = Self.saturated(large: value.rounded(.up))
            return
        }
        let shift = 0x1.8p52
        let sum = value + shift
        self = Int64(bitPattern: sum.bitPattern &- shift.bitPattern) &+ (sum - shift < value ? 1 : 0)
    }
    @inline(never) @usableFromInline static func saturated(large value: Double) -> Int64 {
        // 2⁶³ is a Double but does not fit; the largest Double below it does.
        value.isNaN ? 0 : Int64(Swift.min(Swift.max(value, -0x1p63), 0x1.fffffffffffffp62).rounded())
    }
}

extension Int64 {
    /// Converts nanoseconds to seconds.
    @inlinable package var seconds: Double { Double(self) / 1e9 }
}
