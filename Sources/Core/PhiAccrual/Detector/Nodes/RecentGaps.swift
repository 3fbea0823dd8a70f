/// The last sixteen gaps between heartbeats of a node, in one byte each. They are for people: no verdict depends on them, and they are not stored.
///
/// A byte has the deviation from the expected gap, to an eighth of itself, so that both jitter and outages show.
package struct RecentGaps: Hashable, Sendable {
    /// The newest gap is the lowest byte; 0 stands for no gap. A byte is a floating-point number: a sign, five bits of exponent, two of significand.
    private var bytes: UInt128 = 0
    /// The exponent and the first two bits of the significand of 1024 as a `Double`.
    private static var microsecond: Int { (1023 + 10) << 2 }

    /// The difference of the two times is limited to between 1 µs and an hour.
    @inline(__always) mutating func append(_ gap: Nanoseconds, expected: Nanoseconds) {
        let deviation = gap.subtractingSaturated(expected)
        let magnitude = Int(truncatingIfNeeded: abs(Double(deviation)).bitPattern >> 50) &- Self.microsecond
        bytes = bytes << 8 | UInt128(truncatingIfNeeded: min(127, max(1, magnitude)) | (deviation < 0 ? 128 : 0))
    }

    /// By how many seconds each gap was longer than expected, the oldest first.
    package var deviations: [Double] {
        (0..<16).reversed().compactMap { age in
            let byte = Int(UInt8(truncatingIfNeeded: bytes >> (8 * age)))
            let middle = Double(bitPattern: UInt64(byte & 127 + Self.microsecond) << 50 | 1 << 49) / 1e9
            return byte == 0 ? nil : byte < 128 ? middle : -middle
        }
    }

    /// The median magnitude of the deviations, in seconds, which a lost heartbeat does not change; nil without gaps.
    package var jitter: Double? { deviations.map(abs).median }
}
