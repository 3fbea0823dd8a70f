import PhiBasics
import PhiBinaryCoding

/// A job as `JobLayout.first` stores it. Times are nanoseconds.
///
/// The parts of a `Job` let nothing set their fields. So this type writes them in `JobLayout.runs`, and the job reads those bytes.
package struct FormerJob {
    private let announced, configured, learned: Int64?
    /// Pings in a row without an announcement.
    private let unannounced: UInt8
    /// The last gaps between pings, the oldest first.
    private let gaps: [Int64]
    /// Number of gaps that were about one interval long.
    private let runs: UInt16
    /// The most by which such a gap exceeded the interval, in intervals.
    private let peak: Double
    private let hasFailed: Bool

    package init(from reader: inout BinaryReader) throws(CorruptData) {
        announced = try reader.optionalTime()
        configured = try reader.optionalTime()
        learned = try reader.optionalTime()
        unannounced = try reader.integer(in: 0...AnnouncedTerms.lastingRuns)
        gaps = try reader.times(atMost: 16, in: 1...(.max))
        runs = try reader.integer()
        peak = try reader.double(in: 0...1)
        hasFailed = try reader.bool()
    }

    private var interval: Int64? { announced ?? configured ?? learned }

    /// The margin that version 0.3.0 gave the job. It counted in whole hundredths of the interval.
    private var margin: Int64 {
        guard let interval else { return 0 }
        let length = Double(interval)
        let minimum = max(0.05, min(0.25, 120e9 / length), 1e9 / length)
        let likely = max(min(minimum, 0.5), 3 * peak, 4 / (8 + Double(runs)))
        let maximum = announced == nil && configured == nil ? 0.75 : 0.5
        let timeout = (100 + 100 * min(likely, maximum)).rounded(.up) / 100
        return max(0, Int64(saturating: timeout * length).subtractingSaturated(interval))
    }

    /// How late its runs were, as far as that was kept. The worst lateness stands twice, so that it counts.
    private var delays: [Int64] {
        guard let interval, runs > 0 else { return [] }
        let worst = Int64(saturating: peak * Double(interval))
        return (usualGaps(of: interval).map { $0 - interval } + [worst, worst]).suffix(Int(runs))
    }

    private func usualGaps(of interval: Int64) -> [Int64] {
        gaps.filter { LearnedInterval.usualGaps.contains(Double($0) / Double(interval)) }
    }

    // MARK: The present job

    /// The job keeps its timeout until its next run. It had no times of its own, so the caller takes them from its node.
    ///
    /// - Parameters:
    ///   - since: When it ran last, in Unix nanoseconds.
    ///   - postponement: By how much a pause or a downtime had moved its deadline.
    package func converted(since: Int64, hasSucceeded: Bool, postponement: Int64) throws(CorruptData) -> Job {
        let due = interval?.addingSaturated(since).addingSaturated(postponement)
        var writer = BinaryWriter()
        for time in [since, margin, postponement] { writer.write(time) }
        writer.write(due)
        writer.write(interval)
        writer.write(0 as UInt8)  // no open runs
        writer.write(hasFailed)
        writer.write(hasSucceeded)
        writer.write(0 as UInt8)  // no used excuses
        writeTerms(every: announced, to: &writer)
        for runsWithoutTerm in [unannounced, 0, 0] { writer.write(runsWithoutTerm) }
        writeTerms(every: configured, to: &writer)
        writeLearnedInterval(to: &writer)
        writer.write(times: delays)
        for _ in 0..<3 { writer.write(times: []) }  // no late runs, durations, or rests
        writer.write("")  // no recurrence of rests
        writer.write(0 as UInt8)  // no runs in the log

        var reader = BinaryReader(writer.bytes)
        reader.layout = JobLayout.runs
        return try Job(from: &reader)
    }

    private func writeTerms(every: Int64?, to writer: inout BinaryWriter) {
        for _ in 0..<2 { writer.write(false) }  // no schedule or zone
        writer.write(every)
        for _ in 0..<2 { writer.write(false) }  // no grace or maximum duration
    }

    private func writeLearnedInterval(to writer: inout BinaryWriter) {
        writer.write(learned)
        writer.write(times: learned.map(usualGaps) ?? gaps)
        for _ in 0..<2 { writer.write(times: []) }  // no long or short gaps
        writer.write(0 as Int64)  // the sum of the short gaps
        writer.write(gaps.reduce(Int64(0)) { $0.addingSaturated($1) })  // the active time
        writer.write(gaps.count >= 8)  // a job with that many gaps counts as having had a long one
        writer.write(false)  // no interval before a slowdown
        writer.write(0 as UInt8)  // no evidence of half the interval
    }
}
