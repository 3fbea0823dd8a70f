import BinaryCoding

/// The rhythm of a node that sends pings: how often it runs, and how punctual it is.
///
/// A job is no lossy link. It repeats a ping that does not get through, so a silence of two intervals is a missed run, and no timeout
/// should wait for the run after it. A year of daily runs is also too little for the histograms of a model.
package struct Job: Hashable, Sendable {
    /// In nanoseconds; nil while none is stated or learned.
    var interval: Int64? { announced ?? configured ?? learned }

    /// Whether its last ping reported a failure.
    var hasFailed = false

    private var announced, configured, learned: Int64?  // ns
    /// Pings in a row without an announcement.
    private var unannounced: UInt8 = 0
    /// The last gaps between pings, the oldest first, in nanoseconds.
    private var gaps: [Int64] = []
    /// Number of gaps that were about one interval long.
    private var runs: UInt16 = 0
    /// The most by which such a gap exceeded the interval, in intervals. It fades with each run.
    private var peak = 0.0

    private static let maxGaps = 16
    /// So many gaps give an interval whatever they are like. An announcement lasts for as many pings.
    private static let enoughGaps = 8
    /// A shorter gap, in intervals, lies within one run: between its start and its end, or before a retry.
    private static let withinRun = 0.25
    /// The longest margin of a stated interval, in intervals. A gap beyond it is a missed run.
    private static let maxMargin = 0.5
    /// The same of a learned interval, which may be too short. The timeout still ends before the next run but one.
    private static let maxLearnedMargin = 0.75
    /// About as long as curl's five retries take.
    private static let retryTime: Int64 = 120_000_000_000  // ns
    /// Stands in for an unknown interval where nothing may last for ever. A monthly job runs again before it has passed.
    static let longestInterval: Int64 = 32 * 86_400_000_000_000  // ns

    /// Whether a job ran too late to count as late. Times are nanoseconds.
    package static func isMissedRun(_ gap: Int64, interval: Int64) -> Bool {
        Double(gap) > (1 + maxMargin) * Double(interval)
    }

    // MARK: Learning

    /// One ping by hand, without the usual announcement, must not leave a job without a timeout.
    /// - Parameters:
    ///   - interval: What a ping announces, in nanoseconds; 0 if nothing.
    ///   - configured: The interval of its group, in nanoseconds.
    mutating func announce(_ interval: Int64, configured: Int64?) {
        unannounced = interval > 0 ? 0 : min(unannounced + 1, UInt8(Self.enoughGaps))
        if interval > 0 {
            announced = interval
        } else if unannounced == Self.enoughGaps, learned != nil {
            announced = nil
        }
        self.configured = configured
    }

    /// Learns the time between two pings, in nanoseconds.
    /// - Returns: Whether it is about one interval long: neither within a run, nor across a missed one.
    mutating func observe(_ gap: Int64) -> Bool {
        defer { learnInterval(from: gap) }
        guard let interval, Double(gap) >= Self.withinRun * Double(interval), !Self.isMissedRun(gap, interval: interval)
        else { return false }
        runs = runs == .max ? .max : runs + 1
        peak = max(0.99 * peak, Double(gap) / Double(interval) - 1)
        return true
    }

    /// How punctual the job is at another interval remains to be seen.
    mutating func forgetRuns() { runs = 0 }

    /// The interval is among the longest gaps, because short ones may lie within runs. It is not the longest, which may be an outage.
    private mutating func learnInterval(from gap: Int64) {
        // People try a URL by hand before the first real run.
        let wereTrials =
            learned != nil && gaps.count < Self.maxGaps && gap / 10 > gaps.reduce(0) { $0.addingSaturated($1) }
        if wereTrials {
            (gaps, learned) = ([gap], gap)
            return
        }
        if gaps.count == Self.maxGaps { gaps.removeFirst() }
        gaps.append(max(1, gap))
        var (first, second, third) = (Int64(0), Int64(0), Int64(0))
        for gap in gaps {
            (first, second, third) = (max(first, gap), max(second, min(first, gap)), max(third, min(second, gap)))
        }
        if gaps.count >= Self.enoughGaps {
            learned = gaps.count == Self.maxGaps ? third : second
        } else if second >= first / 5 * 4, second > Self.retryTime || gaps.count >= 4 {
            learned = second
        }
    }

    // MARK: Timeouts

    /// The timeout in intervals, in whole hundredths; nil while there is no interval.
    var timeout: Double? {
        guard let interval else { return nil }
        // A twentieth covers the hour by which a daily job moves with daylight saving time.
        let least = max(0.05, min(Self.withinRun, Double(Self.retryTime) / Double(interval)), 1e9 / Double(interval))
        let margin = max(min(least, Self.maxMargin), likelyMargin)
        let isStated = announced != nil || configured != nil
        return (100 + 100 * min(margin, isStated ? Self.maxMargin : Self.maxLearnedMargin)).rounded(.up) / 100
    }

    /// In intervals: three times the worst lateness so far, and more while few runs show it.
    private var likelyMargin: Double { max(3 * peak, Self.maxMargin * 8 / (8 + Double(runs))) }

    /// What is left of a timeout after a pause: the time until the next run, and the margin. Times are nanoseconds.
    func time(of timeout: Int64, afterPauseIn silence: Int64) -> Int64 {
        guard let interval, timeout > interval else { return timeout }
        return timeout - silence % interval
    }

    /// Whether a run may well have fallen into a time in which no detector listened. Times are nanoseconds.
    func mayHaveRun(from start: Int64, to end: Int64, due: Int64) -> Bool {
        guard let interval, end.subtractingSaturated(start) < interval else { return true }
        // Many jobs are punctual to the second, and so are restarts by cron.
        let near = min(interval / 10, Self.retryTime / 2)
        if start < due.addingSaturated(near), end > due.subtractingSaturated(near) { return true }
        // Otherwise, a restart of seconds in a window of hours must not excuse a run that is missed that day.
        let spread = Int64(saturating: likelyMargin / 3 * Double(interval))
        let (earliest, latest) = (due.subtractingSaturated(spread), due.addingSaturated(spread))
        return min(end, latest).subtractingSaturated(max(start, earliest)) > spread / 50
    }
}

extension Job: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        for time in [announced, configured, learned] { writer.write(time) }
        writer.write(unannounced)
        writer.write(UInt8(gaps.count))
        for gap in gaps { writer.write(gap) }
        writer.write(runs)
        writer.write(peak)
        writer.write(hasFailed)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        func time(_ reader: inout BinaryReader) throws(CorruptData) -> Int64 { try reader.integer(in: 1...Int64.max) }
        (announced, configured, learned) = (
            try reader.optional(time), try reader.optional(time), try reader.optional(time)
        )
        unannounced = try reader.integer(in: 0...UInt8(Self.enoughGaps))
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(Self.maxGaps))) { gaps.append(try time(&reader)) }
        runs = try reader.integer()
        peak = try reader.double(in: 0...1)
        hasFailed = try reader.bool()
    }
}
