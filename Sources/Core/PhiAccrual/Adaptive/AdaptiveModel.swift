import BinaryCoding

/// The default detector. It learns which of three ways to predict the next heartbeat fits a node, and how late
/// heartbeats come relative to that prediction.
///
/// A `Family` defines the expected arrival, the unit of lateness, and which states of the recent past it distinguishes.
/// Each family has histograms of lateness. A level uses the family and the lateness with the lowest cost. φ always uses
/// one family. `docs/internals/arithmetic.md` derives the formulas.
///
/// `GapClassifier` says what each gap is. If it finds a new pace, the model starts anew, and only the node's `Habits` and its
/// `Contract` outlast that.
package struct AdaptiveModel: ArrivalModel {
    package static let usesPolicy = true

    // Times are in nanoseconds. The order leaves little padding.
    private(set) var tables = LatenessHistograms()
    private(set) var drift = SequenceDrift()
    private(set) var flags = ModelFlags()
    private(set) var observed: UInt32 = 0
    private(set) var habits = Habits()
    /// The interval in which lateness is counted. It is frozen after `unitGaps` gaps: a unit that moves blurs every
    /// bucket.
    private(set) var unit: Float = 0
    private var meanGap: Float = 0
    /// Moving mean of the difference between a gap and the mean gap.
    private var deviation: Float = 0
    /// Moving mean of the time by which gaps exceed the unit. It is large during a burst of lateness.
    private var excess: Float = 0
    private(set) var peaks = RecentPeaks()
    private var classifier = GapClassifier()
    /// The unit before the node last changed its pace without announcing it; 0 if it never did.
    private(set) var formerUnit = ShortFloat.zero
    private(set) var contract = Contract()
    private(set) var heartbeatsSinceChoice: UInt8 = 0

    /// Number of gaps after which the unit is frozen. A unit that follows the node all the time makes timeouts much longer.
    private static let unitGaps: UInt32 = 64
    /// Number of observed steps that an assumed interval counts as. More weight gains nothing on recordings, and a wrong
    /// announcement would last longer.
    private static let assumedSteps: UInt16 = 4
    /// Heartbeats that arrive within this time of the first one may have been delivered together, and say nothing about an
    /// interval that is not known.
    private static let shortestHistory: Float = 100_000_000  // ns
    private static let longestInterval: Float = 1e18  // ns
    private static let volatilityRate: Float = 0.05
    /// The most that one gap counts for in a moving mean, in intervals. So no outage shows for more than a hundred heartbeats.
    static let maxSurprise: Float = 8

    package init(_ parameters: Parameters) {}

    // MARK: Learning

    package mutating func beginLife(interval: Int64) {
        contract.beginLife(hasInterval: interval > 0)
        classifier.beginLife()
        begin(announcedInterval: interval)
    }

    package mutating func begin(announcedInterval: Int64) {
        drift.begin()
        if observed == 0, announcedInterval > 0 { assume(Float(announcedInterval)) }
        classifier.beginSchedule()
    }

    package mutating func skip(_ arrival: Arrival) {
        contract.noteStep(isMoment: Float(arrival.gap) < Self.shortestHistory)
        drift.begin()
        peaks.note(1)
        if unit > 0, let batch = classifier.skip(arrival, unit: unit), contradictsUnit(batch) { follow(batch) }
    }

    /// The unit changes in proportion, unless the announcement was only corrected to the pace that the node already has. The
    /// histograms stay as they are.
    package mutating func announce(_ interval: Int64) {
        let former = contract.announced
        contract.announce(Float(interval))
        let announced = contract.announced
        guard observed > 0, unit > 0, former > 0, announced > 0 else { return }
        if unit.isWithin(factor: max(unit / former, former / unit), of: announced) { return }
        let scaled = min(Self.longestInterval, max(1, unit * (announced / former)))
        deviation *= scaled / unit
        excess *= scaled / unit
        drift.rescale(to: Double(scaled))
        unit = scaled
        meanGap = scaled
        classifier.forgetPace()
        formerUnit = .zero
        habits.forgetPhases()
        flags.needsChoice = true
    }

    /// A new node assumes that its gaps vary as much as those of its group.
    mutating func join(_ group: borrowing GroupHistograms) {
        if observed == 0 { deviation = group.deviation * unit }
    }

    private mutating func assume(_ interval: Float) {
        setInterval(Double(interval), weight: Self.assumedSteps)
    }

    private mutating func setInterval(_ interval: Double, weight: UInt16) {
        (unit, meanGap) = (Float(interval), Float(interval))
        drift.setInterval(interval, weight: weight)
    }

    package mutating func observe(_ arrival: Arrival, in group: inout GroupState) {
        guard unit > 0, !contract.isStarting else { return observeFirstStep(arrival, in: &group.tables) }
        let gap = Float(arrival.gap)
        contract.noteDelivery(arrival)
        if !habits.isEmpty { habits.pass(arrival.gap) }
        let kind = classifier.classify(arrival, unit: unit, &tables)
        peaks.note(isForeseen(gap) ? 1 : gap / unit)
        flags.wasFirstStep = false
        flags.isWithheld = false
        switch kind {
        case .ordinary: learn(arrival, isHurried: false, in: &group.tables)
        case .hurried: learn(arrival, isHurried: true, in: &group.tables)
        case .ofBatches(let ended): learnBatches(arrival, after: ended, in: &group.tables)
        case .newPace(let pace): startAnew(at: pace, after: arrival, in: &group.tables)
        case .outage:
            group.tables.noteUnconfirmed(gap: gap / unit)
            drift.begin()
            flags.isWithheld = true
        case .behindOutage: flags.isWithheld = true
        }
    }

    /// The first step of a life has the time to load. It gives an interval to a node that has none, and is no lateness otherwise.
    @inline(never) private mutating func observeFirstStep(_ arrival: Arrival, in group: inout GroupHistograms) {
        skip(arrival)
        flags.wasFirstStep = true
        flags.isWithheld = unit > 0
        guard unit == 0 else { return }
        meanGap += max(1, Float(arrival.gap))
        guard meanGap >= Self.shortestHistory else { return }
        setInterval(Double(arrival.gap) / Double(arrival.step), weight: 0)
        classifier.noteFirstGap(arrival)
        join(group)
        learnInterval(arrival)
    }

    /// Whether a long gap recurs regularly, and so does not mean that another one is near.
    @inline(always) private func isForeseen(_ gap: Float) -> Bool {
        guard gap >= 2 * unit else { return false }
        return gap <= Habits.margin * batchPeriod ? true : habits.foresee(gap)
    }

    /// Whether hurried gaps are exceptions. An irregular sender has many, and its interval would come out too long without them.
    private var isRegular: Bool { contract.announced > 0 || deviation < unit / 2 && classifier.isUnitConfirmed }

    private mutating func learn(_ arrival: Arrival, isHurried: Bool, in group: inout GroupHistograms) {
        tally(Double(arrival.gap), in: &group)
        if isHurried, observed < Self.unitGaps, isRegular {
            drift.begin()
            return count()
        }
        let gap = Float(arrival.gap)
        // Heartbeats that have waited make up for a late one, and are no shorter interval.
        let shortestMean = isHurried ? min(meanGap, unit) : 0
        meanGap += max(0.001, 1 / (Float(observed) + 1)) * min(Self.maxSurprise * unit, gap - meanGap)
        meanGap = max(meanGap, shortestMean)
        learnVolatility(gap)
        learnInterval(arrival)
    }

    @inline(__always) private mutating func count() {
        observed = observed == .max ? .max : observed + 1
        if heartbeatsSinceChoice < .max { heartbeatsSinceChoice += 1 }
    }

    /// Between and within batches, no single gap says anything about the interval.
    @inline(never) private mutating func learnBatches(
        _ arrival: Arrival, after batch: DeliveryRuns.Batch?, in group: inout GroupHistograms
    ) {
        if let batch, contradictsUnit(batch) {
            if !batch.interval.isWithin(factor: 2, of: unit) { forgetCounts(in: &group) }
            follow(batch)
        }
        tally(Double(arrival.gap), in: &group)
        learnVolatility(Float(arrival.gap))
        meanGap = unit
        count()
    }

    /// Whether the unit of a new node was learned from the gaps within batches, or a batch shows a much slower pace.
    private func contradictsUnit(_ batch: DeliveryRuns.Batch) -> Bool {
        let isNew = Float(observed) <= Float(Self.unitGaps) + 3 * batch.heartbeats
        guard isNew else { return batch.interval > 2 * unit }
        return !batch.interval.isWithin(factor: PaceTest.tolerance, of: unit)
    }

    private mutating func follow(_ batch: DeliveryRuns.Batch) {
        assume(min(Self.longestInterval, max(1, batch.interval)))
        flags.needsChoice = true
    }

    /// What was counted so far was counted in a wrong unit.
    private mutating func forgetCounts(in group: inout GroupHistograms) {
        group.remove(tables)
        tables = LatenessHistograms()
        peaks = RecentPeaks()
        drift = SequenceDrift()
    }

    /// The unit follows the average interval until it is frozen. An announced interval that the average bears out is the unit itself.
    @inline(__always) private mutating func learnInterval(_ arrival: Arrival) {
        count()
        let isFrozen = observed > Self.unitGaps
        drift.observe(
            gap: Double(arrival.gap), step: arrival.step, count: observed, unit: unit,
            givesUnit: !isFrozen)
        guard !isFrozen else { return }
        unit = max(1, Float(drift.interval))
        if isAnnouncementRight(arrival) { unit = arrival.announcedInterval }
    }

    /// Whether the announced interval is a better unit than the average. A few retransmissions move the average by a fifth, and the
    /// bounds of all timeouts would move with it. Without long gaps or send times, there is no reason to doubt the average.
    private func isAnnouncementRight(_ arrival: Arrival) -> Bool {
        if arrival.isSentOnSchedule { return unit.isWithin(factor: 2, of: arrival.announcedInterval) }
        return unit.isWithin(factor: PaceTest.tolerance, of: arrival.announcedInterval) ? flags.hasLongGap : false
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
        if late >= unit { flags.hasLongGap = true }
        if late < unit ? true : group.admit(longGap: Float(gap) / unit, ofNodeWith: &tables) {
            group.tally(buckets, states: states, deviation: min(Self.maxSurprise, deviation / unit))
        }
        tables.tally(buckets, centre: Float(centre) / unit, scale: scale / unit)
    }

    @inline(__always) private mutating func learnVolatility(_ gap: Float) {
        let limit = Self.maxSurprise * unit
        deviation += Self.volatilityRate * (min(abs(gap - meanGap), limit) - deviation)
        excess += Self.volatilityRate * (min(max(0, gap - unit), limit) - excess)
    }

    // MARK: A node that changes

    package mutating func noteSharedSilence(_ arrival: Arrival, in group: inout GroupState) {
        // A network that fails does not make a sender miss its own times.
        if !arrival.isSentOnSchedule { contract.noteDelivery(arrival) }
        guard unit > 0, !contract.isStarting, arrival.announcedInterval == 0 else { return }
        if let pace = classifier.noteShared(arrival, unit: unit) {
            startAnew(at: pace, after: arrival, in: &group.tables)
        }
    }

    /// The model no longer fits. It becomes that of a new node that is assumed to have this pace.
    @inline(never) private mutating func startAnew(
        at pace: Float, after arrival: Arrival, in group: inout GroupHistograms
    ) {
        var fresh = AdaptiveModel(Parameters())
        fresh.assume(min(Self.longestInterval, max(1, pace)))
        fresh.formerUnit = ShortFloat(unit)
        fresh.contract = contract
        fresh.habits = habits
        fresh.habits.notePace(fresh.unit, after: unit, announced: arrival.announcedInterval)
        fresh.classifier = classifier
        fresh.classifier.forgetPace()
        fresh.classifier.noteStep(arrival)
        fresh.flags.hasStartedAnew = true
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
        let minimum = rules[0].minimum(unit: interval(under: rules[0]), isYoung: true, hasGap: true)
        guard gap > minimum, !flags.wasFirstStep, !contract.fallsShort else { return }
        let price = Float(rules[0].price ?? TimeoutRule.defaultPrice)
        habits.noteStall(of: Float(gap), minimum: Float(minimum), unit: unit, price: price)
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
    var batchPeriod: Float { classifier.batchPeriod }
    /// The learned interval in nanoseconds. For a node with phases, it is that of the slow ones.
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
        writer.write(classifier)
        for number in [unit, meanGap, deviation, excess] { writer.write(number) }
        writer.write(observed)
        writer.write(heartbeatsSinceChoice)
        for flag in [flags.needsChoice, flags.hasLongGap] { writer.write(flag) }
        writer.write(formerUnit)
        writer.write(habits)
        writer.write(peaks)
        writer.write(contract)
    }

    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        tables = try reader.state()
        drift = try reader.state()
        guard reader.layout >= StateLayout.contract else {
            try readRest(ofEarlierLayout: &reader)
            return
        }
        classifier = try reader.state()
        try readAverages(from: &reader)
        flags.hasLongGap = try reader.bool()
        formerUnit = try reader.state()
        habits = try reader.state()
        peaks = try reader.state()
        contract = try reader.state()
    }

    private mutating func readAverages(from reader: inout BinaryReader) throws(CorruptData) {
        unit = try reader.magnitude()
        meanGap = try reader.magnitude()
        deviation = try reader.magnitude()
        excess = try reader.magnitude()
        // Earlier layouts also have older values of these two.
        if reader.layout < StateLayout.paces { for _ in 0..<2 { _ = try reader.magnitude() } }
        observed = try reader.integer()
        heartbeatsSinceChoice = try reader.integer()
        flags.needsChoice = try reader.bool()
    }

    private mutating func readRest(ofEarlierLayout reader: inout BinaryReader) throws(CorruptData) {
        let paceTest = try PaceTest(from: &reader)
        try readAverages(from: &reader)
        let former = try FormerModel(from: &reader, unit: unit, observed: observed)
        classifier = GapClassifier(former.runs, paceTest, lastOutage: former.lastOutage)
        flags.hasLongGap = former.hasLongGap
        formerUnit = former.formerUnit
        habits = former.habits
        peaks = .unknown
    }
}
