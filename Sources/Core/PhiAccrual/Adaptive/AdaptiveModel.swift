import BinaryCoding

/// The default detector. It learns which of three ways to predict the next heartbeat fits a node, and how late
/// heartbeats come relative to that prediction.
///
/// A `Family` defines the expected arrival, the unit of lateness, and which states of the recent past it distinguishes.
/// Each family has histograms of lateness. A level uses the family and the lateness with the lowest cost. φ always uses
/// one family. `docs/internals/arithmetic.md` derives the formulas.
///
/// When `PaceTest` or `CalmTest` finds that the model no longer fits, it starts anew. Only the node's `Habits` outlast that.
package struct AdaptiveModel: ArrivalModel {
    package static let usesPolicy = true

    // Times are in nanoseconds. The order leaves little padding.
    private(set) var tables = LatenessHistograms()
    private(set) var drift = SequenceDrift()
    /// The interval that was assumed before the first gap, while it counts in the average; 0 if none does.
    private var assumedInterval = ShortFloat.zero
    private(set) var habits = Habits()
    private var paceTest = PaceTest()
    private(set) var heartbeatsSinceChoice: UInt8 = 0
    /// The unit before the node last changed its pace without announcing it; 0 if it never did.
    private(set) var formerUnit = ShortFloat.zero
    /// The interval in which lateness is counted. It is frozen after `unitGaps` gaps: a unit that moves blurs every
    /// bucket.
    private(set) var unit: Float = 0
    private var meanGap: Float = 0
    /// Moving mean of the difference between a gap and the mean gap.
    private var deviation: Float = 0
    /// Moving mean of the time by which gaps exceed the unit. It is large during a burst of lateness.
    private var excess: Float = 0
    private(set) var observed: UInt32 = 0
    private(set) var exceptional = ExceptionalSilence()
    private var calmTest = CalmTest()
    private var runs = DeliveryRuns()
    private(set) var flags = ModelFlags()

    /// Number of gaps after which the unit is frozen. A unit that follows the node all the time makes timeouts much longer.
    private static let unitGaps: UInt32 = 64
    /// Number of observed steps that an assumed interval counts as. More weight gains nothing on recordings, and a wrong
    /// announcement would last longer.
    private static let assumedSteps: UInt16 = 4
    /// Number of heartbeats in a batch that are enough to overrule the unit.
    private static let largeBatch: Float = 10
    private static let outage: Float = 64  // in intervals
    /// Heartbeats that arrive within this time of the first one may have been delivered together, and say nothing about an
    /// interval that is not known.
    private static let shortestHistory: Float = 100_000_000  // ns
    private static let longestInterval: Float = 1e18  // ns
    private static let volatilityRate: Float = 0.05

    package init(_ parameters: Parameters) {}

    // MARK: Learning

    package mutating func begin(announcedInterval: Int64) {
        drift.begin()
        if observed == 0, announcedInterval > 0 { assume(Float(announcedInterval)) }
        runs.begin()
    }

    package mutating func skip(_ arrival: Arrival) {
        drift.begin()
        if exceptional.isRecent, exceptional.pass(gap: Float(arrival.gap)) { flags.needsChoice = true }
        if unit > 0, let batch = runs.skip(arrival, interval: unit), contradictsUnit(batch) { follow(batch) }
    }

    /// The histograms stay as they are, in the new unit.
    package mutating func scaleInterval(by factor: Float) {
        guard observed > 0, unit > 0 else { return }
        let interval = min(Self.longestInterval, max(1, unit * factor))
        let factor = interval / unit
        deviation *= factor
        excess *= factor
        drift.rescale(to: Double(interval))
        unit = interval
        meanGap = interval
        assumedInterval = ShortFloat(assumedInterval.value * factor)
        paceTest = PaceTest()
        formerUnit = .zero
        habits.forgetPhases()
        flags.needsChoice = true
    }

    /// A new node assumes that its gaps vary as much as those of its group. Without an announced interval, it assumes
    /// the one that most nodes of the group have.
    mutating func join(_ group: borrowing GroupHistograms) {
        guard observed == 0 else { return }
        if unit == 0, group.nodeCount > 0, let usual = group.usualInterval.value { assume(usual) }
        deviation = group.deviation * unit
    }

    private mutating func assume(_ interval: Float) {
        assumedInterval = ShortFloat(interval)
        setInterval(Double(interval), weight: Self.assumedSteps)
    }

    private mutating func setInterval(_ interval: Double, weight: UInt16) {
        (unit, meanGap) = (Float(interval), Float(interval))
        drift.setInterval(interval, weight: weight)
    }

    package mutating func observe(_ arrival: Arrival, in group: inout GroupState) {
        let gap = Double(arrival.gap)
        var isTogether = false
        if unit == 0 {
            meanGap += max(1, Float(gap))
            guard meanGap >= Self.shortestHistory else { return }
            setInterval(gap / Double(arrival.step), weight: 0)
            runs.beginRun(afterFirstGap: arrival)
            join(group.tables)
        } else {
            if exceptional.isRecent, exceptional.pass(gap: Float(arrival.gap)) { flags.needsChoice = true }
            if !habits.isEmpty { habits.pass(arrival.gap) }
            let delivery = runs.observe(arrival, interval: unit)
            if runs.period > 0 { return observeInBatches(gap, delivery, in: &group.tables) }
            isTogether = delivery == .together
            if let pace = paceTest.observe(arrival, hasWaited: isTogether, assumption) {
                return follow(pace: pace, announced: arrival.announcedInterval, in: &group.tables)
            }
            if flags.hasLongGap, observed.isMultiple(of: CalmTest.period), followCalm(arrival, in: &group.tables) {
                return
            }
            flags.isWithheld = isTogether && runs.isIgnored
            guard !flags.isWithheld else { return }
            if !isTogether { exceptional.isDraining = false }
            // However long the queue behind an exceptional silence is, it must not prolong the caution.
            let felt = exceptional.isDraining ? meanGap : Float(gap)
            let usualGap = meanGap
            tally(gap, in: &group.tables)
            learnVolatility(felt, keeping: isTogether ? min(meanGap, unit) : 0)
            if exceptional.isDraining { meanGap = usualGap }
        }
        count()
        drift.observe(
            gap: gap, step: arrival.step, count: observed, unit: unit, isAssumed: assumedInterval != .zero,
            isTogether: isTogether)
        if observed <= Self.unitGaps { learnUnit(after: arrival, &group.tables) }
    }

    @inline(__always) private mutating func count() {
        observed = observed == .max ? .max : observed + 1
        if heartbeatsSinceChoice < .max { heartbeatsSinceChoice += 1 }
    }

    /// Between and within batches, no single gap says anything about the interval.
    @inline(never) private mutating func observeInBatches(
        _ gap: Double, _ delivery: DeliveryRuns.Delivery, in group: inout GroupHistograms
    ) {
        if case .afterBatch(let batch) = delivery, contradictsUnit(batch) {
            if !(0.5...2).contains(batch.interval / unit) { forgetCounts(in: &group) }
            follow(batch)
        }
        paceTest = PaceTest()
        flags.isWithheld = runs.isIgnored
        guard !flags.isWithheld else { return }
        tally(gap, in: &group)
        learnVolatility(Float(gap), keeping: 0)
        meanGap = unit
        count()
    }

    /// Whether the unit was learned from the gaps within batches. Few heartbeats can only lengthen that of a new node.
    private func contradictsUnit(_ batch: DeliveryRuns.Batch) -> Bool {
        let (ratio, tolerance) = (batch.interval / unit, 1.1 + 1 / batch.heartbeats)
        let isLarge = batch.heartbeats >= Self.largeBatch
        let isNew = Float(observed) <= Float(Self.unitGaps) + 3 * batch.heartbeats
        return isNew ? ratio > tolerance || isLarge && 1 / ratio > tolerance : isLarge && ratio > 1.25 * tolerance
    }

    private mutating func follow(_ batch: DeliveryRuns.Batch) {
        setInterval(Double(min(Self.longestInterval, max(1, batch.interval))), weight: 16)
        (assumedInterval, flags.needsChoice) = (.zero, true)
    }

    /// What was counted so far was counted in a wrong unit.
    private mutating func forgetCounts(in group: inout GroupHistograms) {
        group.remove(tables)
        tables = LatenessHistograms()
        exceptional = ExceptionalSilence()
        drift = SequenceDrift()
    }

    /// The unit follows the average interval until it is frozen. An assumed interval counts in it until then.
    /// An announced interval that the average bears out is the unit itself.
    private mutating func learnUnit(after arrival: Arrival, _ group: inout GroupHistograms) {
        if observed == Self.unitGaps, assumedInterval != .zero {
            drift.removeInterval(Double(assumedInterval.value), weight: Self.assumedSteps)
            assumedInterval = .zero
        }
        unit = max(1, Float(drift.interval))
        if isAnnouncementRight(arrival) { unit = arrival.announcedInterval }
        if observed == Self.unitGaps { group.noteInterval(unit) }
    }

    /// Whether the announced interval is a better unit than the average. A few retransmissions move the average by a fifth, and the
    /// bounds of all timeouts would move with it. Without long gaps or send times, there is no reason to doubt the average.
    private func isAnnouncementRight(_ arrival: Arrival) -> Bool {
        let ratio = arrival.announcedInterval / unit
        if arrival.isSentOnSchedule { return (0.5...2).contains(ratio) }
        return (0.8...1).contains(ratio) && (flags.hasLongGap || exceptional.buckets != nil)
    }

    // `always` is binding. With `__always`, the compiler kept the call here and in `timeout`, and copied the model for the latter.
    @inline(always) private mutating func tally(_ gap: Double, in group: inout GroupHistograms) {
        let centre = drift.expectedGap
        let scale = scale
        let late = Float(gap - Double(unit))
        // Not a loop over the families: what differs between them is then a constant.
        let states: InlineArray<3, Int> = [state(of: .last), state(of: .schedule), state(of: .bursts)]
        let buckets: InlineArray<3, Int> = [
            Family.last.bucket(of: late / (Family.lastScale * unit), inState: states[0]),
            Family.schedule.bucket(of: Float(gap - centre) / scale, inState: states[1]),
            Family.bursts.bucket(of: late / scale, inState: states[2]),
        ]
        guard late < unit else { return tallyLongGap(Float(gap), buckets, states: states, in: &group) }
        tables.tally(buckets, centre: Float(centre) / unit, scale: scale / unit)
        group.tally(buckets, states: states, deviation: min(8, deviation / unit))
    }

    @inline(never) private mutating func tallyLongGap(
        _ length: Float, _ buckets: InlineArray<3, Int>, states: InlineArray<3, Int>, in group: inout GroupHistograms
    ) {
        let gap = LongGap(
            length: length, unit: unit, buckets: buckets, states: states, centre: Float(drift.expectedGap) / unit,
            scale: scale / unit, deviation: min(8, deviation / unit))
        calmTest.noteLongGap(units: length / unit)
        if gap.tally(in: &tables, &exceptional, &group) {
            flags.hasLongGap = true
        } else {
            flags.isWithheld = true
            flags.needsChoice = true
        }
    }

    /// - Parameter least: The mean gap does not fall below it: heartbeats that waited together are no shorter interval.
    @inline(__always) private mutating func learnVolatility(_ gap: Float, keeping least: Float) {
        let weight = 1 / (Float(observed) + 1)
        // An outage is not volatility: a single outage must not widen the next thousand deadlines.
        if observed >= 20, gap > Self.outage * unit { return }
        let most = 8 * unit
        meanGap += max(0.001, weight) * min(most, gap - meanGap)
        let surprise = min(abs(gap - meanGap), most, observed < 20 ? most : 8 * deviation + 2 * unit)
        deviation += Self.volatilityRate * (surprise - deviation)
        excess += Self.volatilityRate * (min(max(0, gap - unit), most) - excess)
        meanGap = max(meanGap, least)
    }

    // MARK: A node that changes

    @inline(__always) private var assumption: PaceTest.Assumption {
        let pace = assumedInterval == .zero ? unit : assumedInterval.value
        return PaceTest.Assumption(unit: pace, deviation: deviation, gaps: observed)
    }

    package mutating func noteSharedSilence(_ arrival: Arrival, in group: inout GroupState) {
        guard unit > 0, runs.period == 0, arrival.announcedInterval == 0 else { return }
        if let pace = paceTest.observeShared(arrival, assumption) {
            follow(pace: pace, announced: 0, in: &group.tables)
        }
    }

    @inline(never) private mutating func follow(pace: Float, announced: Float, in group: inout GroupHistograms) {
        let former = unit
        startAnew(at: min(Self.longestInterval, max(1, pace)), in: &group)
        habits.notePace(unit, after: former, announced: announced)
        formerUnit = ShortFloat(former)
    }

    /// Returns whether the node has become calmer, so that the model started anew.
    @inline(never) private mutating func followCalm(_ arrival: Arrival, in group: inout GroupHistograms) -> Bool {
        let expectedGap = max(Float(arrival.gap), habits.longest(.stall)?.length ?? 0)
        guard calmTest.check(against: tables, expectedGap: expectedGap / unit) else { return false }
        let next = calmTest.morePatient
        startAnew(at: unit, in: &group)
        calmTest = next
        return true
    }

    /// The model no longer fits. It becomes that of a new node that is assumed to have this pace, and keeps only the habits.
    private mutating func startAnew(at pace: Float, in group: inout GroupHistograms) {
        var fresh = AdaptiveModel(Parameters())
        fresh.habits = habits
        fresh.runs = runs.withoutRun
        fresh.flags.hasStartedAnew = true
        fresh.assume(pace)
        group.remove(tables)
        fresh.join(group)
        fresh.count()
        self = fresh
    }

    /// Whether the levels must start anew too. It is true only once for each new start.
    @inline(__always) mutating func takeNewStart() -> Bool {
        guard flags.hasStartedAnew else { return false }
        flags.hasStartedAnew = false
        return true
    }

    /// Remembers a gap that is longer than the first level's minimum timeout.
    @inline(never) mutating func noteStall(_ gap: Int64, under rules: Span<TimeoutRule>) {
        guard gap > rules[0].minimum(unit: interval, isYoung: true, hasGap: true) else { return }
        habits.noteStall(of: Float(gap))
    }

    // MARK: What levels build on

    var isExpecting: Bool { unit > 0 }
    /// The current mean gap in nanoseconds.
    var expectedInterval: Double { Double(meanGap) }
    /// Scale of lateness in nanoseconds for `schedule` and `bursts`: the geometric mean of interval and deviation.
    @inline(__always) var scale: Float { (max(deviation, 3e-3 * unit) * unit).squareRoot() }

    @inline(__always) private func scale(of family: Family) -> Float {
        family == .last ? Family.lastScale * unit : scale
    }

    /// The next heartbeat that comes while no other waits is followed by a choice.
    mutating func postponeChoice() { flags.needsChoice = true }
    mutating func choiceIsMade() { (heartbeatsSinceChoice, flags.needsChoice) = (0, false) }

    /// The time between batches of heartbeats, in nanoseconds; 0 if they arrive one by one.
    var batchPeriod: Float { runs.period }
    /// The interval in nanoseconds, in which bounds are counted. For a node with phases, it is that of the slow ones.
    @inline(__always) var interval: Float { habits.slowPace.value > unit ? habits.slowPace.value : unit }

    /// The state of a family that applies to the next heartbeat.
    @inline(__always) private func state(of family: Family) -> Int {
        switch family {
        case .last: return 0
        case .schedule:
            let lateness = drift.lateness / max(drift.surprise, .leastNormalMagnitude)
            return family.firstState + 2 - (lateness < -1 ? 1 : 0) - (lateness < 1.5 ? 1 : 0)
        case .bursts:
            // The boundaries are powers of four, from 1/64 to 4.
            let share = excess / unit
            let step = share < 0.0156 ? 0 : share < 0.0625 ? 1 : share < 0.25 ? 2 : share < 1 ? 3 : share < 4 ? 4 : 5
            return family.firstState + step
        }
    }

    /// The timeout of a choice, in nanoseconds after the last arrival.
    @inline(always) func timeout(_ choice: TimeoutChoice) -> Int64 {
        let lateness = choice.lateness(inState: state(of: choice.family))
        let timeout = centre(of: choice.family) + Double(lateness * scale(of: choice.family))
        return Int64(saturatingRoundedUp: max(0, timeout))
    }

    // MARK: Suspicion

    package func phi(after silence: Int64) -> Double? {
        isExpecting ? suspicion.phi(after: Double(max(0, silence))) : nil
    }
    package mutating func isPhiSurelyBelowOne(after silence: Int64) -> Bool {
        guard isExpecting else { return false }
        let (unit, scale) = (Double(unit), Double(scale))
        return SuspicionCurve.isSurelyBelowOne(after: Double(max(0, silence)), &tables, unit: unit, scale: scale)
    }
    var suspicion: SuspicionCurve { SuspicionCurve(tables, unit: Double(unit), scale: Double(scale)) }

    @inline(__always) package var expectedGap: Int64? { isExpecting ? Int64(saturating: expectedInterval) : nil }
    package var samples: Int { Int(observed) }
}

// MARK: Stored state

extension AdaptiveModel {
    /// Changes also when families or buckets change.
    package static let stateVersion = "adaptive/2"

    package func write(to writer: inout BinaryWriter) {
        writer.write(tables)
        writer.write(drift)
        writer.write(paceTest)
        for number in [unit, meanGap, deviation, excess] { writer.write(number) }
        writer.write(observed)
        writer.write(heartbeatsSinceChoice)
        writer.write(flags.needsChoice)
        writer.write(flags.isWithheld)
        writer.write(assumedInterval.value)
        writer.write(flags.hasLongGap)
        runs.write(to: &writer)
        writer.write(exceptional)
        writer.write(calmTest)
        writer.write(formerUnit)
        writer.write(habits)
    }
    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        tables = try reader.state()
        drift = try reader.state()
        paceTest = try reader.state()
        unit = try reader.magnitude()
        meanGap = try reader.magnitude()
        deviation = try reader.magnitude()
        excess = try reader.magnitude()
        // Earlier layouts also have older values of these two.
        if reader.layout < StateLayout.paces { for _ in 0..<2 { _ = try reader.magnitude() } }
        observed = try reader.integer()
        heartbeatsSinceChoice = try reader.integer()
        flags.needsChoice = try reader.bool()
        flags.isWithheld = try reader.bool()
        // Layouts 1 and 2 have no assumed interval.
        guard reader.layout >= StateLayout.initialBudgets else {
            flags.hasLongGap = true
            return
        }
        assumedInterval = ShortFloat(try reader.magnitude())
        flags.hasLongGap = try reader.bool()
        if reader.layout >= StateLayout.lives {
            runs = try DeliveryRuns(from: &reader, interval: unit, heartbeats: observed)
        }
        if reader.layout >= StateLayout.outages { exceptional = try reader.state() }
        guard reader.layout >= StateLayout.paces else { return }
        calmTest = try reader.state()
        formerUnit = try reader.state()
        habits = try reader.state()
    }
}
