/// The latest periods in which the detector received nothing. Heartbeats that were due in them are not missing.
struct IgnoredPeriods: Sendable {
    private var periods: [Range<Int64>] = []  // ns, in order

    /// Number of periods that are kept apart. An overloaded detector has one a second.
    private static let capacity = 32

    mutating func note(from start: Int64, to end: Int64) {
        // A pause that lasts is reported in pieces, and a piece may repeat the end of the one before.
        let start = max(start, periods.last?.upperBound ?? start)
        guard start < end else { return }
        if periods.count == Self.capacity {
            // The two oldest become one, as long as both and with the later end.
            let end = periods[1].upperBound
            periods[1] = end.subtractingSaturated(periods[0].length).subtractingSaturated(periods[1].length)..<end
            periods.removeFirst()
        }
        periods.append(start..<end)
    }

    /// Time since `instant` in which nothing was received, in nanoseconds.
    func time(since instant: Int64) -> Int64 {
        periods.reduce(0) { time, period in
            time.addingSaturated(max(0, period.upperBound.subtractingSaturated(max(period.lowerBound, instant))))
        }
    }
}

extension Range<Int64> {
    fileprivate var length: Int64 { upperBound.subtractingSaturated(lowerBound) }
}
