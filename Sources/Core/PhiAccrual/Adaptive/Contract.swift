import BinaryCoding

/// The plain rules for a node's timeouts, which no learning overrides.
///
/// A model that adapts can be taught anything. A burst teaches it that the announced interval is too long, and a node that gets
/// slower and slower teaches it that each new pace is normal. So this type knows nothing of the model. It keeps only what the node
/// has announced and what has arrived, and bounds what the model has learned:
///
/// - A node whose heartbeats arrive at its announced interval, or sooner, never times out.
/// - A node *falls short* if it delivers less than a quarter of what it announces, and of what it once delivered. Nothing that was
///   learned then lengthens its timeouts. So its silences are suspected, and the usual rules make an incident of them.
/// - Without an announced interval, the first step of each life has the allowance of a start.
///
/// It applies to the rules that `TimeoutRule.isUnderContract` names. A stated maximum still wins. Times are nanoseconds.
struct Contract: Sendable {
    /// By how many proven intervals the recent gaps have exceeded `slowest`, up to `maxDeficit`. This is a cumulative sum test.
    private var deficit: Float = 0
    /// 0 if the node announces no interval.
    private(set) var announced: Float = 0
    /// The shortest interval that the node has kept for a whole round, but at least the announced one; 0 before the first round.
    private(set) var proven: Float = 0
    private var longestOfRound = ShortFloat.zero
    /// How far the present round has come. It ends at `.max`.
    private var progress: UInt16 = 0
    /// One bit for each of the last gaps, which is set if heartbeats were lost in it.
    private var losses: UInt8 = 0
    private var standing = Standing.running

    private enum Standing: UInt8 {
        // Stored.
        case running = 0
        case starting = 1
        /// A second heartbeat has followed the first one at once, so the first step is still to come.
        case startingAfterReport = 2
        case fallingShort = 3
    }

    /// A node falls short if its mean gap is more than this many proven intervals.
    private static let slowest: Float = 4
    /// The deficit at which a node falls short. One gap adds at most `maxDeficit / slowest`, so a few outages are not enough.
    private static let maxDeficit: Float = 40
    /// A heartbeat that was lost on its way counts as this share of one that arrived. Random losses of two in three then add up to nothing.
    private static let weightOfLost: Float = 0.1
    /// The least number of gaps in a round.
    private static let round: Float = 16

    // MARK: What follows for timeouts

    @inline(__always) var isStarting: Bool { standing == .starting || standing == .startingAfterReport }
    @inline(__always) var fallsShort: Bool { standing == .fallingShort }
    /// Whether heartbeats were lost in several of the last eight gaps.
    var isLossy: Bool { losses.nonzeroBitCount > 1 }

    /// The interval in which the minimum and the maximum timeout are counted.
    @inline(__always) func interval(learned: Float) -> Float {
        let isTooSlow = proven > 0 && learned > Self.slowest * proven
        return fallsShort || isTooSlow ? proven : max(learned, announced)
    }

    /// The timeout that covers a heartbeat at the announced interval, with a little jitter.
    @inline(__always) var shortestTimeout: Float { Family.lastScale * announced }

    // MARK: What the node does

    /// What the node has proven under another announcement no longer binds it.
    mutating func announce(_ interval: Float) {
        let staysStarting = isStarting && interval == 0
        self = Contract()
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
    /// - Parameter isMoment: Whether it was too short to be a step of work.
    @inline(__always) mutating func noteStep(isMoment: Bool) {
        guard isStarting else { return }
        standing = standing == .starting && isMoment ? .startingAfterReport : .running
    }

    /// A gap has ended that may be the node's own doing: it had no pause, restart, or trouble of the detector.
    @inline(__always) mutating func noteDelivery(_ arrival: Arrival) {
        losses = losses << 1 | (arrival.step > 1 && arrival.mayFollowLoss ? 1 : 0)
        guard announced > 0 else { return }
        let gap = Float(arrival.gap)
        if proven > 0, deficit > 0 || gap > Self.slowest * proven { weigh(arrival) }
        if proven != announced, !arrival.isCatchingUp { continueRound(with: gap) }
    }

    @inline(never) private mutating func weigh(_ arrival: Arrival) {
        let intervals = Float(arrival.gap) / proven
        // After a freeze, senders up to version 0.5.0 send the number that they missed, and at once the present one.
        if arrival.step > 1, intervals < 1, !arrival.isSentOnSchedule { return }
        let lost = arrival.mayFollowLoss ? Float(arrival.step - 1) : 0
        let excess = intervals - Self.slowest * (1 + Self.weightOfLost * lost)
        deficit += min(excess, Self.maxDeficit / Self.slowest)
        deficit = min(max(0, deficit), Self.maxDeficit)
        if deficit == Self.maxDeficit { standing = .fallingShort }
        if deficit == 0 { standing = .running }
    }

    /// The longest gap of a round counts, and not the mean, which an irregular sender would undercut by chance.
    @inline(never) private mutating func continueRound(with gap: Float) {
        longestOfRound = ShortFloat(max(gap, longestOfRound.value))
        // Short gaps count only in part, so that a burst or a queue that drains proves nothing.
        let wholeGap = max(announced / PaceTest.tolerance, proven / Self.slowest)
        let share = min(1, gap / wholeGap) / Self.round
        progress = UInt16(clamping: Int(progress) + Int((share * Float(UInt16.max)).rounded(.up)))
        guard progress == .max else { return }
        if longestOfRound.value <= PaceTest.tolerance * announced {
            proven = announced
        } else if proven == 0 || longestOfRound.value < proven {
            proven = longestOfRound.value
        }
        longestOfRound = .zero
        progress = 0
    }
}

extension Contract: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        for number in [deficit, announced, proven] { writer.write(number) }
        writer.write(longestOfRound)
        writer.write(progress)
        for byte in [losses, standing.rawValue] { writer.write(byte) }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        deficit = try reader.float(in: 0...Self.maxDeficit)
        announced = try reader.magnitude()
        proven = try reader.magnitude()
        longestOfRound = try reader.state()
        progress = try reader.integer()
        losses = try reader.integer()
        guard let stored = Standing(rawValue: try reader.integer()) else {
            throw CorruptData("unknown standing of a node")
        }
        standing = stored
    }
}
