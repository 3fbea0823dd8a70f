import PhiBinaryCoding

/// How far apart a node's heartbeats are at present: its interval, and its longest recent gap, which is called the peak.
///
/// Both must follow a node that changes, but neither may follow one outage or one burst. A test that tells these cases apart can be
/// wrong, and then stays wrong. So both estimates move with every gap, and two limits take the place of such a test:
///
/// - **Rising takes repetition.** One gap raises an estimate only by a bounded factor, however long the gap is.
/// - **Falling takes time.** A thousand heartbeats that arrive in one moment lower an estimate no further than one heartbeat would.
struct Pace: Sendable {
    /// The moving mean of the time per sequence number. It is zero until the pace is known.
    private(set) var mean = TimeSpan.zero
    /// The announced interval if the mean confirms it, and otherwise the mean.
    private(set) var interval = TimeSpan.zero
    /// The longest recent gap. It decays towards the gaps that follow it, and is never below the mean.
    private(set) var peak = TimeSpan.zero
    /// The timeout that covers the long gaps that keep coming, such as those between batches. It is zero if those gaps were outages.
    private(set) var timeoutCoveringPeak = TimeSpan.zero
    /// The moving mean of `stretch`.
    private(set) var meanStretch: Float = 1
    /// How much later than its place in the sender's schedule the last heartbeat arrived.
    private(set) var delay = TimeSpan.zero
    private var batches = BatchEvidence()
    /// The number of gaps in the means. It saturates.
    private var weight: UInt16 = 0
    /// How many gaps in a row were clearly longer than the mean. It is negative for shorter gaps.
    private var streak: Int8 = 0
    private(set) var wasLastGapLong = false

    /// Two intervals count as the same if they differ by at most this factor.
    static let tolerance: Float = 1.25
    /// A gap is long if it exceeds this many intervals, which is the default minimum timeout.
    static let longGap: Float = 3.2
    /// A gap is an outage if it exceeds this many intervals, which is the default maximum timeout.
    static let outage: Float = 15
    /// Heartbeats that arrive within this time may have been delivered together, so their gaps are no steps of work.
    static var moment: TimeSpan { .seconds(0.1) }

    /// One gap counts as at most this multiple of the mean or of the peak.
    private static let maxSurprise: Float = 4
    /// A single long gap raises the peak of a punctual node to at most this many intervals. A higher peak widens the scale no further.
    private static let singlePeak: Float = 8
    /// An estimate falls by at most this share of the time that passes.
    private static let maxFall: Float = 1 / 7
    /// A very high peak may fall faster, by a factor of e in this time. Otherwise a night's sleep would be remembered for days.
    private static var peakMemory: TimeSpan { .seconds(300) }
    /// At this rate, the peak's distance from the present gaps halves in 24 heartbeats.
    private static let peakRate: Float = 0.0285
    private static let usualRate: Float = 1 / 96
    /// The mean moves faster while gaps keep missing it on the same side, up to this rate.
    private static let quickRate: Float = 1 / 8
    private static let longestStreak: Int8 = 4
    private static let stretchRate: Float = 1 / 1024
    /// An interval that was stated, and not observed, counts as this many gaps.
    private static let statedWeight: UInt16 = 4
    /// A timeout covers the peak if it is this many times as long.
    private static let peakMargin: Float = 1.5
    /// A delay that stays is soon part of the sender's schedule, so each heartbeat keeps only this share of it.
    private static let delayKept: Float = 0.8
    private static var shortestInterval: TimeSpan { .seconds(1e-6) }

    // MARK: What follows from it

    var isKnown: Bool { mean > .zero }

    /// The unit in which lateness is counted: the geometric mean of the interval and the peak. A link that has just failed often
    /// fails again, so the whole distribution is wider for a while after a long gap.
    var scale: TimeSpan { stretch * interval }
    /// The scale in intervals.
    private var stretch: Float { min(max(1, peak / interval), Self.singlePeak).squareRoot() }

    func isLong(_ gap: TimeSpan) -> Bool { gap > Self.longGap * interval }

    /// Whether a step of work is so much longer than the mean that the mean would follow it only in part.
    func isFarTooQuick(for arrival: Arrival) -> Bool {
        isKnown && arrival.length >= Self.moment && arrival.lengthPerStep > Self.maxSurprise * mean
    }

    /// How many scales after the interval a gap ended.
    ///
    /// An outage is counted in intervals. In a wide scale, it would look like a delay that is worth waiting for.
    @inline(always) func lateness(of gap: TimeSpan) -> Lateness {
        let shortestMaximum = TimeSpan(wholeNanoseconds: TimeoutRule.shortestDefaultMaximum)
        let isOutage = gap > max(max(Self.outage * interval, shortestMaximum), timeoutCoveringPeak)
        return (gap - interval) / (isOutage ? interval : scale)
    }

    /// The silence after which the next heartbeat has this lateness.
    @inline(always) func silence(until lateness: Double) -> Nanoseconds {
        let silence = Double(interval.nanoseconds) + lateness * Double(scale.nanoseconds)
        return Nanoseconds(saturatingRoundedUp: max(0, silence))
    }

    // MARK: Learning

    init() {}

    /// - Parameter weight: The number of gaps that the interval counts as.
    init(interval: TimeSpan, peak: TimeSpan = .zero, weight: UInt16 = Self.statedWeight) {
        self.peak = peak
        self.weight = weight
        setMean(interval, announced: .zero)
    }

    init(firstStep arrival: Arrival) { self.init(interval: arrival.lengthPerStep, peak: arrival.length, weight: 1) }

    /// A pace that was learned before. The mean is used only if it confirms the interval.
    init(interval: TimeSpan, mean: TimeSpan, peak: TimeSpan, hasBatches: Bool, weight: UInt16) {
        self.init(interval: interval, peak: peak, weight: weight)
        if hasBatches { batches = BatchEvidence(period: peak) }
        setMean(mean.isWithin(factor: Self.tolerance, of: interval) ? mean : interval, announced: self.interval)
    }

    /// - Parameters:
    ///   - announced: The interval that the node announces, or zero.
    ///   - isForeseen: Whether the node regularly spends most of its time in gaps like this one.
    @inline(always) mutating func observe(_ arrival: Arrival, announced: TimeSpan, isForeseen: Bool) {
        guard isKnown else { return observeFirst(arrival) }
        // A worker's first step includes the time to load, so a much shorter second step replaces it.
        if weight == 1, arrival.length >= Self.moment, arrival.length < mean / Self.maxSurprise {
            self = Pace(interval: arrival.lengthPerStep, weight: 2)
            return
        }
        let isLongGap = isLong(arrival.length)
        if weight < .max { weight += 1 }
        meanStretch += max(Self.stretchRate, 1 / Float(weight)) * (stretch - meanStretch)
        movePeak(towards: arrival.length, isForeseen: isForeseen)
        batches.observe(arrival, interval: interval, peak: peak, announced: announced)
        let addedDelay = arrival.length - Float(arrival.step) * interval
        delay = min(max(.zero, Self.delayKept * delay + addedDelay), peak)
        moveMean(towards: arrival, announced: announced)
        wasLastGapLong = isLongGap
    }

    /// The pace is known once more than a moment has passed since the first heartbeat.
    private mutating func observeFirst(_ arrival: Arrival) {
        peak += arrival.length
        guard peak >= Self.moment else { return }
        self = Pace(firstStep: arrival)
    }

    @inline(always) private mutating func movePeak(towards gap: TimeSpan, isForeseen: Bool) {
        if gap > peak {
            // The peak decays while a long batch arrives, so the silence before that batch counts too.
            let known = max(peak, batches.repeatedSilence)
            let highest = max(Self.maxSurprise * known, Self.singlePeak * interval)
            peak = isForeseen ? gap : min(gap, highest)
        } else {
            let furthestFall = max(Self.maxFall, peak / Self.peakMemory) * gap
            peak -= min(Self.peakRate * (peak - gap), furthestFall)
        }
    }

    @inline(always) private mutating func moveMean(towards arrival: Arrival, announced: TimeSpan) {
        let step = arrival.lengthPerStep
        if step > Self.tolerance * mean {
            streak = min(max(streak, 0) + 1, Self.longestStreak)
        } else if step < mean / Self.tolerance {
            streak = max(min(streak, 0) - 1, -Self.longestStreak)
        } else {
            streak = 0
        }
        let rate = min(Self.usualRate * Float(max(1, streak * streak)), Self.quickRate)
        let target = min(step, Self.maxSurprise * mean)
        let moved = mean + max(rate, 1 / Float(weight)) * (target - mean)

        // The heartbeats of a batch take no time, but each of them shows that the sender has kept its announced interval once more.
        let elapsed = mean > announced ? max(arrival.length, arrival.worth * announced) : arrival.length
        // A node is faster than it announces only if even its longest recent gap is shorter.
        let lowest = max(mean - Self.maxFall * elapsed, min(mean, min(announced, peak)))
        setMean(max(moved, lowest), announced: announced)
    }

    /// Sets the mean, and all that depends on it.
    @inline(always) private mutating func setMean(_ time: TimeSpan, announced: TimeSpan) {
        mean = min(max(time, Self.shortestInterval), .longest)
        peak = min(max(peak, mean), .longest)
        interval = mean.isWithin(factor: Self.tolerance, of: announced) ? announced : mean
        let isPeakNormal = batches.excuses(peak: peak, isAnnounced: announced > .zero)
        timeoutCoveringPeak = isPeakNormal ? min(Self.peakMargin * peak, .longest) : .zero
        assert(interval > .zero && peak >= mean, "the scale divides by the interval, and no peak is below the mean")
    }

    // MARK: What the model learns from elsewhere

    /// The sender's schedule starts anew at its last heartbeat.
    mutating func restartSchedule() { delay = .zero }

    /// Sets the peak so that the scale has its mean width.
    mutating func assumeUsualScale() { peak = max(mean, meanStretch * meanStretch * interval) }

    /// The pace changes in proportion to the announcement, unless the announcement was only corrected to the node's real pace.
    mutating func follow(announcement announced: TimeSpan, after former: TimeSpan) {
        guard isKnown, former > .zero, announced > .zero else { return }
        let formerError = max(mean / former, former / mean)
        let factor = mean.isWithin(factor: formerError, of: announced) ? 1 : announced / former
        peak = factor * peak
        batches = BatchEvidence()
        setMean(factor * mean, announced: announced)
    }

    /// Forgets any estimate that is longer than all gaps of a long period.
    mutating func limit(to period: Contract.Period, announced: TimeSpan) {
        peak = min(peak, period.longestGap)
        setMean(mean > period.longestGap ? period.meanGap : mean, announced: announced)
    }
}

extension Pace: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        for time in [mean, interval, peak, delay, timeoutCoveringPeak] { writer.write(time) }
        writer.write(meanStretch)
        writer.write(batches)
        writer.write(weight)
        writer.write(streak)
        writer.write(wasLastGapLong)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        mean = try reader.state()
        interval = try reader.state()
        peak = try reader.state()
        delay = try reader.state()
        timeoutCoveringPeak = try reader.state()
        meanStretch = try reader.float(in: 0...Self.singlePeak)
        batches = try reader.state()
        weight = try reader.integer()
        streak = try reader.integer(in: -Self.longestStreak...Self.longestStreak)
        wasLastGapLong = try reader.bool()
        guard interval.isWithin(factor: Self.tolerance, of: mean), !isKnown || mean >= Self.shortestInterval else {
            throw CorruptData("the interval of a node contradicts its mean gap")
        }
    }
}
