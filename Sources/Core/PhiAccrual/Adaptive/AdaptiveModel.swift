import PhiBinaryCoding

/// The default detector. It fits one distribution to a node's gaps, computes φ from it, and suspects the node when φ reaches a threshold.
///
/// A model must follow a node that changes, and must not learn from its outages. It could classify each gap, and start anew when
/// the node has changed. But any such decision can be wrong, and a wrong one can last for ever. So this model freezes nothing, and
/// never starts anew. It has three parts, which learn a little from every gap, and forget by themselves:
///
/// 1. `Pace` has the interval and the longest recent gap. They say when the next heartbeat is due, and in which unit it is late.
/// 2. `LatenessHistogram` counts how late the heartbeats were in that unit. `GapDistribution` is fitted to it, and gives φ.
/// 3. `RegularStalls` has the long gaps that are too rare for the histogram, but have come so often that they are expected.
///
/// `AdaptiveLevel` chooses a threshold on the distribution, and `TimeoutBounds` keeps the timeout within the policy and the `Contract`.
/// `docs/internals/arithmetic.md` has the main formulas, and `tools/reference/adaptive.py` is a short second implementation.
package struct AdaptiveModel: ArrivalModel {
    package typealias LevelRule = TimeoutRule
    package typealias LevelState = AdaptiveLevel
    package typealias GroupState = GroupLateness

    /// The number of gaps that the model has learned from.
    package private(set) var samples = 0
    private(set) var stalls = RegularStalls()
    private(set) var contract = Contract()
    private(set) var pace = Pace()
    /// The serial number that the node's group gave to its last long gap.
    private var lastLongGap: UInt16 = 0
    /// How many silences the node has shared with others since its last ordinary gap.
    private var sharedSilences: UInt8 = 0
    private(set) var histogram = LatenessHistogram()

    /// A threshold changes slowly. So it is chosen only when the number of gaps has doubled or has grown by this many, and after each
    /// late heartbeat.
    private static let gapsPerChoice = 32
    /// This many shared silences in a row are taken for failures of the network, and further ones for the pace of the whole group.
    private static let maxSharedSilences: UInt8 = 2

    package init(_ parameters: Parameters) {}

    // MARK: Learning

    package mutating func observe(_ arrival: Arrival, in group: inout GroupLateness) {
        guard pace.isKnown, !contract.isStarting else { return observeAtStart(arrival, in: &group) }
        observeStep(arrival, in: &group)
    }

    @inline(never) private mutating func observeAtStart(_ arrival: Arrival, in group: inout GroupLateness) {
        let mayBeTrials = contract.mayBeTrials(gaps: samples)
        let beginsWork = mayBeTrials && pace.isFarTooQuick(for: arrival)
        if mayBeTrials { contract.continueTrial(with: arrival.length) }
        // The first step of a life includes the time to load. It gives an interval to a node that has none, and is no lateness.
        if !pace.isKnown {
            pace.observe(arrival, announced: contract.announced, isForeseen: false)
            if pace.isKnown { samples += 1 }
        } else if contract.isInFirstStep {
            pace.restartSchedule()
        } else {
            observeStep(arrival, in: &group)
        }
        // The pace of trials says nothing about the work that follows them.
        if beginsWork { pace = Pace(firstStep: arrival) }
        contract.noteStep(isMoment: arrival.length < Pace.moment, gaps: samples)
    }

    @inline(always) private mutating func observeStep(_ arrival: Arrival, in group: inout GroupLateness) {
        contract.noteDelivery(arrival)
        let isPartOfBatch = arrival.length < pace.interval / 2
        if !isPartOfBatch { sharedSilences = 0 }
        learn(arrival, in: &group)
    }

    private mutating func learn(_ arrival: Arrival, in group: inout GroupLateness) {
        let isLong = pace.isLong(arrival.length)
        // Long gaps in a row count once. They are one event, such as a change of pace.
        let beginsLongGaps = isLong && !pace.wasLastGapLong
        let bucket = LatenessHistogram.bucket(of: pace.lateness(of: arrival.length))
        if !isLong {
            histogram.countGap(inBucket: bucket)
            group.countGap(inBucket: bucket)
        } else if beginsLongGaps {
            histogram.countGap(inBucket: bucket)
            group.countLongGap(inBucket: bucket, lastOfNode: &lastLongGap)
        }
        stalls.observe(arrival, isStall: beginsLongGaps && !contract.fallsShort)
        pace.observe(arrival, announced: contract.announced, isForeseen: stalls.wasLastGapForeseen)
        if let period = contract.continuePeriod(with: arrival) { pace.limit(to: period, announced: contract.announced) }
        samples += 1
    }

    package mutating func skip(_ arrival: Arrival) {
        contract.noteStep(isMoment: arrival.length < Pace.moment, gaps: samples)
        pace.restartSchedule()
    }

    package mutating func noteSharedSilence(_ arrival: Arrival, in group: inout GroupLateness) {
        // A network that fails does not make a sender miss its own times.
        if !arrival.isSentOnSchedule { contract.noteDelivery(arrival) }
        guard pace.isKnown, !contract.isInFirstStep else { return }
        if sharedSilences == Self.maxSharedSilences {
            learn(arrival, in: &group)
        } else {
            sharedSilences += 1
        }
    }

    package mutating func beginLife(interval: Nanoseconds) {
        contract.beginLife(hasInterval: interval > 0)
        begin(announcedInterval: interval)
    }

    package mutating func begin(announcedInterval: Nanoseconds) {
        pace.restartSchedule()
        if samples == 0, announcedInterval > 0 { pace = Pace(interval: TimeSpan(wholeNanoseconds: announcedInterval)) }
    }

    package mutating func announce(_ interval: Nanoseconds) {
        let former = contract.announced
        contract.announce(TimeSpan(wholeNanoseconds: interval))
        pace.follow(announcement: contract.announced, after: former)
    }

    /// Turns a copy of the model into a forecast, for a node that stays as it is.
    mutating func age(byGaps gaps: Int) {
        histogram = histogram.continued(byGaps: gaps, age: samples)
        samples += gaps
        pace.assumeUsualScale()
        if gaps > 0, !contract.isInFirstStep { contract.noteStep(isMoment: false, gaps: samples) }
    }

    // MARK: φ

    @inline(always) var distribution: GapDistribution { GapDistribution(histogram, pace: pace, age: samples) }

    package func phi(after silence: Nanoseconds) -> Double? { pace.isKnown ? distribution.phi(after: silence) : nil }

    @inline(always) package var expectedGap: Nanoseconds? { pace.isKnown ? pace.mean.wholeNanoseconds : nil }
    package var latenessOfLast: Nanoseconds { pace.delay.wholeNanoseconds }

    // MARK: Timeouts

    @inline(always) var bounds: TimeoutBounds {
        TimeoutBounds(pace: pace, stalls: stalls, contract: contract, hasGap: samples > 0)
    }

    package mutating func updateLevels(
        _ rules: Span<TimeoutRule>, _ levels: inout MutableSpan<AdaptiveLevel>, after arrival: Arrival?,
        timestampUncertainty: Nanoseconds, in group: inout GroupLateness
    ) {
        if samples == 0 { histogram = group.histogramForNewNode }
        var bounds = bounds
        guard pace.isKnown else {
            for level in rules.indices {
                levels[level].wait(for: bounds.timeoutWithoutInterval(atLevel: level, under: rules), because: .rule)
            }
            return
        }
        // The distribution is fitted only if a level needs it, and then serves all levels.
        var fitted: GapDistribution?
        // The levels go from the least certain one to the most certain one.
        for level in rules.indices {
            let rule = rules[level]
            bounds.enterLevel(under: rule)
            let maximum = TimeSpan(wholeNanoseconds: bounds.maximum)
            if rule.isBudget, let arrival {
                levels[level].account(
                    for: arrival, under: rule, pace: pace, age: samples, maximum: maximum, isOnlyLevel: rules.count == 1
                )
            }
            if rule.needsChoice, levels[level].latenessAtThreshold == nil || isChoiceDue(after: arrival) {
                chooseThreshold(of: &levels[level], on: &fitted, under: rule, maximum: maximum)
            }
            let timeout = bounds.timeout(
                learned: silenceAtThreshold(of: levels[level], under: rule), under: rule,
                isYoung: levels[rule.isOrdered ? 0 : level].isYoung, timestampUncertainty: timestampUncertainty)
            levels[level].wait(for: timeout.time, because: timeout.basis)
        }
    }

    // The next functions change nothing in the model. They are `mutating`, because each call would otherwise copy the histogram.

    @inline(always) private mutating func isChoiceDue(after arrival: Arrival?) -> Bool {
        guard let arrival else { return false }
        let hasDoubled = samples.nonzeroBitCount <= 1
        if hasDoubled { return true }
        if samples.isMultiple(of: Self.gapsPerChoice) { return true }
        return arrival.length > 2 * pace.interval
    }

    @inline(never) private mutating func chooseThreshold(
        of level: inout AdaptiveLevel, on fitted: inout GapDistribution?, under rule: TimeoutRule, maximum: TimeSpan
    ) {
        let gaps = fitted ?? distribution
        fitted = gaps
        level.chooseThreshold(on: gaps, under: rule, pace: pace, age: samples, maximum: maximum)
    }

    /// The silence at which φ reaches a level's threshold.
    @inline(always) private mutating func silenceAtThreshold(of level: AdaptiveLevel, under rule: TimeoutRule)
        -> Nanoseconds
    {
        switch rule.rule {
        case .phi(let fixed), .threshold(let fixed): silence(untilPhi: fixed)
        case .price, .mistakes, .timeout: pace.silence(until: Double(level.latenessAtThreshold ?? 0))
        }
    }

    @inline(never) private mutating func silence(untilPhi threshold: Double) -> Nanoseconds {
        distribution.silence(untilPhi: threshold)
    }

    /// True if more than a tenth of the counted gaps end in later buckets than the silence. That needs no fit.
    package mutating func isPhiSurelyBelowOne(after silence: Nanoseconds) -> Bool {
        guard pace.isKnown else { return false }
        let lateness = (TimeSpan(wholeNanoseconds: silence) - pace.interval) / pace.scale
        let later = histogram.count(fromBucket: LatenessHistogram.bucket(of: lateness) + 1)
        let counted = later - 2 * GapDistribution.gapsInTail
        return counted > (histogram.total + GapDistribution.punctualPriorGaps) / 10
    }
}

// MARK: Stored state

extension AdaptiveModel {
    /// `StateLayout` says which layout the model has.
    package static let stateVersion = "adaptive/2"

    package func write(to writer: inout BinaryWriter) {
        writer.write(samples)
        writer.write(pace)
        writer.write(histogram)
        writer.write(stalls)
        writer.write(contract)
        writer.write(lastLongGap)
        writer.write(sharedSilences)
    }

    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        guard reader.layout >= StateLayout.oneHistogram else {
            let former = try FormerModel(from: &reader)
            samples = former.samples
            pace = former.pace
            histogram = former.histogram
            stalls = former.stalls
            contract = former.contract
            return
        }
        samples = try reader.tally()
        pace = try reader.state()
        histogram = try reader.state()
        stalls = try reader.state()
        contract = try reader.state()
        lastLongGap = try reader.integer()
        sharedSilences = try reader.integer(in: 0...Self.maxSharedSilences)
    }
}
