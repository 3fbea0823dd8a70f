import PhiBinaryCoding

/// The periods in which the detector received nothing. They count as no node's silence, and heartbeats that were due in them are not
/// missing.
struct IgnoredPeriods: Sendable {
    private var total: Int64 = 0  // ns
    private var totalBeforeLast: Int64 = 0  // ns
    private var last = Instant.earliest..<Instant.earliest
    /// The latest periods. They are for `NodeStatus.missing` alone, so checkpoints do not have them.
    private var periods: [Range<Int64>] = []  // ns, in order

    /// Number of periods that are kept apart. An overloaded detector has one a second.
    private static let capacity = 32

    /// The sum of all periods, in nanoseconds. A deadline before the last period may still be unhandled, and that period must not move it.
    @inline(__always) func total(at instant: Instant) -> Int64 { instant < last.lowerBound ? totalBeforeLast : total }

    /// The instant itself, or the end of the last period if the instant lies in it.
    func firstCounted(from instant: Instant) -> Instant { last.contains(instant) ? last.upperBound : instant }

    mutating func note(from start: Instant, to end: Instant) {
        guard start < end else { return }
        totalBeforeLast = total
        total = total.addingSaturated((end - start).nanoseconds)
        last = start..<end
        appendPeriod(from: start.nanoseconds, to: end.nanoseconds)
    }

    private mutating func appendPeriod(from start: Int64, to end: Int64) {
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

extension IgnoredPeriods: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        for time in [total, totalBeforeLast, last.lowerBound.nanoseconds, last.upperBound.nanoseconds] {
            writer.write(time)
        }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        total = try reader.integer(in: 0...(.max))
        totalBeforeLast = try reader.integer(in: 0...total)
        let start = try reader.instant()
        last = start..<Instant(nanoseconds: try reader.integer(in: start.nanoseconds...(.max)))
    }
}

extension Range<Int64> {
    fileprivate var length: Int64 { upperBound.subtractingSaturated(lowerBound) }
}
