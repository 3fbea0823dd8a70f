import PhiBinaryCoding

/// The plain rules for a node's timeouts, which no learning overrides.
///
/// A model that adapts can be taught anything. A burst teaches it that the announced interval is too long, and a node that gets
/// slower and slower teaches it that each new pace is normal. So this type knows nothing of the model. It keeps only what the node
/// has announced and what has arrived, and bounds what the model has learned:
///
/// - A node whose heartbeats arrive at its announced interval, or sooner, never times out.
/// - A freeze beyond the maximum timeout is suspected each time, because the maximum is counted in the interval that the node has proven.
/// - A node *falls short* if it delivers less than a quarter of what it announces, and of what it once delivered. Nothing that was
///   learned then lengthens its timeouts. So its silences are suspected, and the usual rules make an incident of them.
/// - Without an announced interval, the first step of each life has the allowance of a start. A new node keeps that allowance until
///   its heartbeats span ten seconds or five gaps, because its first heartbeats may be trials by hand.
/// - Once a node has kept one pace for 300 heartbeats and for an hour, nothing from before lifts its timeout above the maximum for that pace.
///
/// The last rule holds for every policy, and the others for those that `TimeoutRule.isUnderContract` names. A stated maximum still wins.
struct Contract: Sendable {
    private var period = Period()
    /// By how many proven intervals the recent gaps have exceeded `slowest`, up to `maxDeficit`. This is a cumulative sum test.
    private var deficit: Float = 0
    /// 0 if the node announces no interval.
    private(set) var announced = TimeSpan.zero
    /// The shortest interval that the node has kept for a whole round, but at least the announced one; 0 before the first round.
    private(set) var proven = TimeSpan.zero
    private var longestOfRound = ShortTimeSpan.zero
    /// How far the present round has come. It ends at `.max`. A node without an announcement has only one round, its `trialTime`.
    private var progress: UInt16 = 0
    /// One bit for each of the last gaps, which is set if heartbeats were lost in it.
    private var losses: UInt8 = 0
    private var standing = Standing.running

    /// The gaps of a period that is long both in heartbeats and in time.
    ///
    /// A period is slightly less than half of 300 heartbeats and an hour. So one whole period lies within any such stretch, and its gaps
    /// then limit the model's interval and peak.
    struct Period: Sendable {
        fileprivate var length: Nanoseconds = 0
        fileprivate var gaps: UInt32 = 0
        fileprivate(set) var longestGap = TimeSpan.zero

        private var duration: TimeSpan { TimeSpan(wholeNanoseconds: length) }
        var meanGap: TimeSpan { duration / Float(gaps) }
        fileprivate var isComplete: Bool { gaps >= 144 && duration >= .seconds(29 * 60) }
    }

    private enum Standing: UInt8 {
        // Stored.
        case running = 0
        case starting = 1
        /// A second heartbeat has followed the first one at once, so the first step is still to come.
        case startingAfterReport = 2
        case fallingShort = 3
        /// The first step is over, but the node's heartbeats may still be trials.
        case onTrial = 4
    }

    /// A node falls short if its mean gap is more than this many proven intervals.
    private static let slowest: Float = 4
    /// The deficit at which a node falls short. One gap adds at most `maxDeficit / slowest`, so a few outages are not enough.
    private static let maxDeficit: Float = 40
    /// A heartbeat that was lost on its way counts as this share of one that arrived. Random losses of two in three then add up to nothing.
    private static let weightOfLost: Float = 0.1
    /// The least number of gaps in a round.
    private static let round: Float = 16
    /// The heartbeats of a new node may be trials until they span this time, or this many gaps.
    private static var trialTime: TimeSpan { .seconds(10) }
    static let trialGaps = 5

    // MARK: What follows for timeouts

    /// Whether the node has the allowance of a start.
    @inline(__always) var isStarting: Bool { standing != .running && standing != .fallingShort }
    @inline(__always) var isInFirstStep: Bool { standing == .starting || standing == .startingAfterReport }
    /// Whether the node's heartbeats so far may have been trials, which say nothing about its pace.
    /// - Parameter gaps: The number of gaps that the model has learned from.
    func mayBeTrials(gaps: Int) -> Bool { isStarting && gaps < Self.trialGaps && progress < .max }
    @inline(__always) var fallsShort: Bool { standing == .fallingShort }
    /// Whether heartbeats were lost in several of the last eight gaps.
    var isLossy: Bool { losses.nonzeroBitCount > 1 }

    /// The interval in which the bounds that a policy states are counted.
    @inline(__always) func interval(learned: TimeSpan) -> TimeSpan {
        let isTooSlow = proven > .zero && learned > Self.slowest * proven
        return fallsShort || isTooSlow ? proven : max(learned, announced)
    }

    /// The interval in which a default maximum is counted. Frequent freezes lengthen the learned interval, but not this one.
    @inline(__always) func intervalOfMaximum(learned: TimeSpan) -> TimeSpan {
        proven > .zero ? min(proven, interval(learned: learned)) : interval(learned: learned)
    }

    /// The timeout that covers a heartbeat at the announced interval, with a little jitter.
    @inline(__always) var shortestTimeout: TimeSpan { 1.05 * announced }

    // MARK: What the node does

    /// What the node has proven under another announcement no longer binds it.
    mutating func announce(_ interval: TimeSpan) {
        let staysStarting = isStarting && interval == .zero
        let presentPeriod = period
        self = Contract()
        period = presentPeriod
        announced = interval
        if staysStarting { standing = .starting }
    }

    /// A restart does not end a shortfall: only heartbeats do.
    mutating func beginLife(hasInterval: Bool) {
        if !hasInterval {
            standing = .starting
        } else if isStarting {
            standing = .running
        }
    }

    /// A gap has ended, with or without a known cause.
    /// - Parameters:
    ///   - isMoment: Whether it was too short to be a step of work.
    ///   - gaps: The number of gaps that the model has learned from.
    @inline(__always) mutating func noteStep(isMoment: Bool, gaps: Int) {
        guard isStarting else { return }
        if standing == .starting, isMoment {
            standing = .startingAfterReport
        } else {
            standing = mayBeTrials(gaps: gaps) ? .onTrial : .running
        }
    }

    /// A gap without a known cause has ended while the node's heartbeats may be trials.
    mutating func continueTrial(with gap: TimeSpan) { advanceRound(by: min(1, gap / Self.trialTime)) }

    /// A gap has ended that may be the node's own doing: it had no pause, restart, or trouble of the detector.
    @inline(__always) mutating func noteDelivery(_ arrival: Arrival) {
        losses = losses << 1 | (arrival.step > 1 && arrival.mayFollowLoss ? 1 : 0)
        guard announced > .zero else { return }
        let gap = arrival.length
        if proven > .zero, deficit > 0 || gap > Self.slowest * proven { weigh(arrival) }
        if proven != announced, !arrival.isCatchingUp { continueRound(with: gap) }
    }

    /// Adds a gap that the model has learned to the present period, and returns the period if that completes it.
    @inline(__always) mutating func continuePeriod(with arrival: Arrival) -> Period? {
        period.length = period.length.addingSaturated(arrival.gap)
        period.longestGap = max(period.longestGap, arrival.length)
        if period.gaps < .max { period.gaps += 1 }
        return period.isComplete ? exchange(&period, with: Period()) : nil
    }

    @inline(never) private mutating func weigh(_ arrival: Arrival) {
        let intervals = arrival.length / proven
        // After a freeze, senders up to version 0.5.0 send the number that they missed, and at once the present one.
        if arrival.step > 1, intervals < 1, !arrival.isSentOnSchedule { return }
        let lost = arrival.mayFollowLoss ? Float(arrival.step - 1) : 0
        let excess = intervals - Self.slowest * (arrival.worth + Self.weightOfLost * lost)
        deficit += min(excess, Self.maxDeficit / Self.slowest)
        deficit = min(max(0, deficit), Self.maxDeficit)
        if deficit == Self.maxDeficit { standing = .fallingShort }
        if deficit == 0 { standing = .running }
    }

    /// The longest gap of a round counts, and not the mean, which an irregular sender would undercut by chance.
    @inline(never) private mutating func continueRound(with gap: TimeSpan) {
        longestOfRound = ShortTimeSpan(max(gap, longestOfRound.value))
        // Short gaps count only in part, so that a burst or a queue that drains proves nothing.
        let wholeGap = max(announced / Pace.tolerance, proven / Self.slowest)
        advanceRound(by: min(1, gap / wholeGap) / Self.round)
        guard progress == .max else { return }
        let longest = longestOfRound.value
        if longest <= Pace.tolerance * announced {
            proven = announced
        } else if proven == .zero || longest < proven {
            proven = min(longest, .longest)
        }
        longestOfRound = .zero
        progress = 0
    }

    /// - Parameter share: Of a whole round, from 0 to 1.
    private mutating func advanceRound(by share: Float) {
        progress = UInt16(clamping: Int(progress) + Int((share * Float(UInt16.max)).rounded(.up)))
    }
}

extension Contract: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(deficit)
        for time in [announced, proven] { writer.write(time) }
        writer.write(longestOfRound)
        writer.write(progress)
        for byte in [losses, standing.rawValue] { writer.write(byte) }
        writer.write(period.length)
        writer.write(period.gaps)
        writer.write(period.longestGap)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        deficit = try reader.float(in: 0...Self.maxDeficit)
        announced = try reader.state()
        proven = try reader.state()
        longestOfRound = try reader.state()
        progress = try reader.integer()
        losses = try reader.integer()
        guard let stored = Standing(rawValue: try reader.integer()) else {
            throw CorruptData("unknown standing of a node")
        }
        standing = stored
        guard reader.layout >= StateLayout.oneHistogram else { return }
        period.length = try reader.integer(in: 0...(.max))
        period.gaps = try reader.integer()
        period.longestGap = try reader.state()
    }
}
