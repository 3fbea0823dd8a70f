import PhiBasics
import PhiBinaryCoding

/// Notices that a job without a schedule misses its runs at the same time of every day or every week. Such a job most likely rests
/// at night or on weekends, and needs a schedule. Times are Unix nanoseconds.
package struct RegularRests: Hashable, Sendable {
    package enum Recurrence: String, Hashable, Sendable, CaseIterable {
        case daily, weekly

        fileprivate var period: Int64 { (self == .daily ? 1 : 7) * 86_400_000_000_000 }
    }
    /// When the last rests ended, the oldest first.
    private var ends: [Int64] = []
    /// What was found; it stays until the job gets a schedule or another interval.
    private(set) var recurrence: Recurrence?

    /// More than a week of nights.
    private static let maxEnds = 12
    /// By how much the end of a rest may move: by summer time, and by the lateness of the run.
    private static let tolerance: Int64 = 2 * 3_600_000_000_000

    /// - Returns: The recurrence, if this is the third rest of its kind in a row, and none was found before.
    mutating func noteRest(endingAt now: Int64, interval: Int64) -> Recurrence? {
        ends = (ends + [now]).suffix(Self.maxEnds)
        guard recurrence == nil else { return nil }
        let tolerance = min(Self.tolerance, max(interval / 2, Self.tolerance / 8))
        func hasEnded(_ time: Int64) -> Bool {
            ends.contains { now.subtractingSaturated($0).subtractingSaturated(time).magnitude <= tolerance }
        }
        // Of many rests a day, some always fit.
        guard ends.count(where: { now.subtractingSaturated($0) < Recurrence.daily.period }) <= 3 else { return nil }
        recurrence = Recurrence.allCases.first {
            interval < $0.period / 2 && hasEnded($0.period) && hasEnded(2 * $0.period)
        }
        return recurrence
    }
}

extension RegularRests: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(times: ends)
        writer.write(recurrence?.rawValue ?? "")
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        ends = try reader.times(atMost: Self.maxEnds, in: Int64.min...Int64.max)
        recurrence = Recurrence(rawValue: try reader.text())
    }
}
