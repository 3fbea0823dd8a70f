import PhiBasics
import PhiBinaryCoding

/// When the last runs ended that came after their deadline. Times are Unix nanoseconds.
///
/// After an alert, people repeat the missed run by hand, often hours later. If that were learned as lateness, the next missed run would
/// be found hours later too. But a job may also be slow at regular times, as with a full backup in every month. Only the regularity
/// tells the two apart.
struct LateRuns: Hashable, Sendable {
    /// The oldest first.
    private var ends: [Int64] = []

    private static let capacity = 3

    /// - Returns: Whether this run and the two before it are about equally far apart.
    mutating func note(endAt now: Int64) -> Bool {
        ends = (ends + [now]).suffix(Self.capacity)
        guard ends.count == Self.capacity else { return false }
        return LearnedInterval.agrees(
            ends[2].subtractingSaturated(ends[1]), with: ends[1].subtractingSaturated(ends[0]))
    }
}

extension LateRuns: BinaryCodable {
    func write(to writer: inout BinaryWriter) { writer.write(times: ends) }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        ends = try reader.times(atMost: Self.capacity, in: Int64.min...Int64.max)
    }
}
