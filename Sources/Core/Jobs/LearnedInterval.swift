import PhiBasics
import PhiBinaryCoding

/// The interval of a job, as the gaps between its pings show it. Times are nanoseconds.
///
/// The interval is the median of the usual gaps. Two other kinds of gap must not change it:
///
/// - A short gap lies within one run: before a retry, between two reports of progress, or before a run by hand.
/// - A long gap has a missed run. If it were learned, a job that gets worse would silence its own alarm.
///
/// Only an unbroken series of such gaps shows that the job has another interval now. Long ones must also agree with each other.
struct LearnedInterval: Hashable, Sendable {
    /// Nil until enough gaps agree.
    private(set) var interval: Int64?
    /// The last usual gaps, the oldest first. While there is no interval, it has all gaps.
    private var usual: [Int64] = []
    /// The last long gaps between which the job had single runs.
    private var long: [Int64] = []
    /// The longest of the short gaps since the last gap of another kind, and the sum of all of them.
    private var short: [Int64] = []
    private var sumOfShort: Int64 = 0
    /// For how long pings have come without a long gap.
    private var activeTime: Int64 = 0
    private var hasHadLongGap = false
    /// The interval before the job slowed down, until the new one has proved itself.
    private var former: Int64?
    /// Rises by two with each gap of half the interval, and falls by one with each usual gap.
    private var evidenceOfHalf: UInt8 = 0

    /// The usual gaps, in intervals. The longest margin ends where they do.
    static let usualGaps = 0.75...1.75
    private static let maxUsual = 32
    /// So many gaps give an interval whatever they are like. As many short gaps in a row give a shorter one.
    private static let enoughGaps = 8
    /// So many long gaps in a row that agree give a longer interval.
    static let gapsOfSlowdown = 5
    /// Pings are one run if the rest after them is so many times as long as they took. A night after business hours is a little less.
    private static let restOfOneRun = 2.2
    /// With so much evidence, the interval was learned from gaps in which every second run was missed.
    private static let enoughEvidenceOfHalf: UInt8 = 12
    /// About as long as curl's five retries take.
    private static let retryTime: Int64 = 120_000_000_000

    /// - Returns: Whether a series of gaps has replaced an interval that had proved itself.
    @discardableResult
    mutating func observe(_ gap: Int64) -> Bool {
        let gap = max(1, gap)
        guard let interval else {
            observeAtFirst(gap)
            return false
        }
        let ratio = Double(gap) / Double(interval)
        if ratio > Self.usualGaps.upperBound { return observe(long: gap, interval: interval) }
        activeTime = activeTime.addingSaturated(gap)
        if ratio < Self.usualGaps.lowerBound { return observe(short: gap, interval: interval) }
        usual = (usual + [gap]).suffix(Self.maxUsual)
        if usual.count == Self.maxUsual { former = nil }
        self.interval = usual.median
        evidenceOfHalf -= min(1, evidenceOfHalf)
        long = []
        forgetShortGaps()
        return false
    }

    /// The first interval is among the longest gaps, because short ones may lie within runs.
    private mutating func observeAtFirst(_ gap: Int64) {
        usual.append(gap)
        activeTime = activeTime.addingSaturated(gap)
        let longest = usual.sorted(by: >)
        guard longest.count >= 2 else { return }
        let doAgree = longest[1] >= longest[0] / 5 * 4 && (longest[1] > Self.retryTime || usual.count >= 4)
        if doAgree || usual.count >= Self.enoughGaps { adopt(longest[1], from: usual) }
    }

    private mutating func observe(long gap: Int64, interval: Int64) -> Bool {
        let followsOneRun = activeTime < Self.longestRun(beforeRest: gap)
        let followsOnePing = activeTime < Self.longestRun(beforeRest: interval)
        // People try a URL by hand before the first real run, and the pings of a first run look like a short interval.
        let isFirstRest = !hasHadLongGap && followsOneRun || isTentative
        activeTime = 0
        hasHadLongGap = true
        forgetShortGaps()
        if isFirstRest {
            adopt(gap, from: [gap])
            return false
        }
        long = ((followsOneRun ? long : []) + [gap]).suffix(Self.gapsOfSlowdown)
        guard long.count == Self.gapsOfSlowdown, let median = long.median,
            long.allSatisfy({ Self.agrees($0, with: median) })
        else {
            return false
        }
        adopt(median, from: long)
        if followsOnePing { former = interval }
        return true
    }

    private mutating func observe(short gap: Int64, interval: Int64) -> Bool {
        // What looked like a slowdown was a series of missed runs.
        if let former, Self.agrees(gap, with: former) {
            adopt(former, from: [former, gap])
            return true
        }
        if Self.agrees(gap, with: interval / 2) { evidenceOfHalf += 2 }
        if evidenceOfHalf >= Self.enoughEvidenceOfHalf {
            adopt(gap, from: short + [gap, gap])
            return true
        }
        short = (short + [gap]).sorted().suffix(Self.enoughGaps)
        sumOfShort = sumOfShort.addingSaturated(gap)
        let wasTentative = isTentative
        let longestRun = wasTentative ? Self.longestRun(beforeRest: interval) : interval.addingSaturated(interval / 2)
        guard short.count == Self.enoughGaps, sumOfShort > longestRun else { return false }
        // Most of the short gaps may lie within runs, but not the second longest.
        adopt(short[short.count - 2], from: short)
        return !wasTentative
    }

    /// Whether the interval rests on a single gap.
    private var isTentative: Bool { usual.count == 1 }

    private mutating func adopt(_ interval: Int64, from gaps: [Int64]) {
        self.interval = interval
        usual = gaps.filter { Self.usualGaps.contains(Double($0) / Double(interval)) }
        long = []
        former = nil
        evidenceOfHalf = 0
        forgetShortGaps()
    }

    private mutating func forgetShortGaps() {
        short = []
        sumOfShort = 0
    }

    private static func longestRun(beforeRest rest: Int64) -> Int64 { Int64(Double(rest) / restOfOneRun) }

    static func agrees(_ gap: Int64, with other: Int64) -> Bool { abs(Double(gap) / Double(other) - 1) <= 0.15 }
}

extension LearnedInterval: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(interval)
        for gaps in [usual, long, short] { writer.write(times: gaps) }
        writer.write(sumOfShort)
        writer.write(activeTime)
        writer.write(hasHadLongGap)
        writer.write(former)
        writer.write(evidenceOfHalf)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        interval = try reader.optionalTime()
        usual = try reader.times(atMost: Self.maxUsual, in: 1...(.max))
        long = try reader.times(atMost: Self.gapsOfSlowdown, in: 1...(.max))
        short = try reader.times(atMost: Self.enoughGaps, in: 1...(.max))
        sumOfShort = try reader.integer(in: 0...(.max))
        activeTime = try reader.integer(in: 0...(.max))
        hasHadLongGap = try reader.bool()
        former = try reader.optionalTime()
        evidenceOfHalf = try reader.integer(in: 0...Self.enoughEvidenceOfHalf)
    }
}
