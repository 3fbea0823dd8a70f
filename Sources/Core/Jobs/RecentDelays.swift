import PhiBasics
import PhiBinaryCoding

/// How late the last runs of a job were, or how long they took, and the limit that follows from that. Times are nanoseconds.
///
/// A year of daily runs is too little for the histograms of a model, so this keeps the delays themselves. The limit rests on the
/// second longest of them: a single late run is trouble, and must not hide the next one. A delay that recurs, such as that of a full
/// backup in every month, counts from its second time on.
struct RecentDelays: Hashable, Sendable {
    /// The oldest first.
    private var delays: [Int64] = []

    private static let capacity = 128
    /// With fewer delays, the longest one counts too.
    private static let minDelaysWithOutlier = 4
    /// By how much the limit exceeds the longest delay that counts, in distances of that delay from the median.
    private static let headroom = 0.6
    /// Few delays understate how long one can be. This, divided by their number, is added to the headroom.
    private static let headroomOfFew = 12.0
    /// After so many delays, the first guess counts half.
    private static let weightOfGuess = 4.0

    var count: Int { delays.count }
    var shortest: Int64? { delays.min() }

    mutating func append(_ delay: Int64) { delays = (delays + [delay]).suffix(Self.capacity) }

    /// The median, and the longest delay that counts; nil without delays.
    var usual: ClosedRange<Int64>? {
        guard !delays.isEmpty else { return nil }
        let ascending = delays.sorted()
        let outliers = count < Self.minDelaysWithOutlier ? 0 : 1
        return ascending[(count - 1) / 2]...ascending[count - 1 - outliers]
    }

    /// - Parameters:
    ///   - guess: The limit while there are no delays. It fades as they come.
    ///   - minSlack: The limit exceeds the median by at least this time.
    func limit(guess: Int64, minSlack: Int64) -> Int64 {
        let faded = Double(guess) * Self.weightOfGuess / (Self.weightOfGuess + Double(count))
        guard let usual else { return max(guess, minSlack) }
        let median = Double(usual.lowerBound)
        let spread = Double(usual.upperBound) - median
        let slack = spread * (1 + Self.headroom + Self.headroomOfFew / Double(count))
        return Int64(saturating: max(faded, median + slack, max(0, median) + Double(minSlack)))
    }
}

extension RecentDelays: BinaryCodable {
    func write(to writer: inout BinaryWriter) { writer.write(times: delays) }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        delays = try reader.times(atMost: Self.capacity, in: Int64.min...Int64.max)
    }
}
