import PhiBasics
import PhiBinaryCoding

/// A job as `JobLayout.first` stores it. Times are nanoseconds.
struct FormerJob {
    let announced, configured, learned: Int64?
    /// Pings in a row without an announcement.
    let unannounced: UInt8
    /// The last gaps between pings, the oldest first.
    let gaps: [Int64]
    /// Number of gaps that were about one interval long.
    private let runs: UInt16
    /// The most by which such a gap exceeded the interval, in intervals.
    private let peak: Double
    let hasFailed: Bool

    init(from reader: inout BinaryReader) throws(CorruptData) {
        announced = try reader.optionalTime()
        configured = try reader.optionalTime()
        learned = try reader.optionalTime()
        unannounced = try reader.integer(in: 0...AnnouncedTerms.lastingRuns)
        gaps = try reader.times(atMost: 16, in: 1...(.max))
        runs = try reader.integer()
        peak = try reader.double(in: 0...1)
        hasFailed = try reader.bool()
    }

    var interval: Int64? { announced ?? configured ?? learned }

    /// The margin that version 0.3.0 gave the job. It counted in whole hundredths of the interval.
    var margin: Int64 {
        guard let interval else { return 0 }
        let length = Double(interval)
        let minimum = max(0.05, min(0.25, 120e9 / length), 1e9 / length)
        let likely = max(min(minimum, 0.5), 3 * peak, 4 / (8 + Double(runs)))
        let maximum = announced == nil && configured == nil ? 0.75 : 0.5
        let timeout = (100 + 100 * min(likely, maximum)).rounded(.up) / 100
        return max(0, Int64(saturating: timeout * length).subtractingSaturated(interval))
    }

    /// How late its runs were, as far as that was kept. The worst lateness stands twice, so that it counts.
    var delays: [Int64] {
        guard let interval, runs > 0 else { return [] }
        let worst = Int64(saturating: peak * Double(interval))
        let usual = gaps.filter { LearnedInterval.usualGaps.contains(Double($0) / Double(interval)) }
        return (usual.map { $0 - interval } + [worst, worst]).suffix(Int(runs))
    }
}
