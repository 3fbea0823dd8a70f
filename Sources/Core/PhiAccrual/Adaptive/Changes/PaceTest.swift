import BinaryCoding

/// Decides when a model no longer fits its node, because the node has become slower or faster for good.
///
/// The model counts lateness, and the bounds of its timeouts, in a unit that it freezes early. Its histograms follow a growing
/// spread by themselves, but they cannot follow a node whose gaps are ten units long, or a tenth of one. A unit that always follows
/// the gaps would blur the histograms. Waiting for several equal gaps would miss a sender that is irregular.
///
/// So each gap adds to the evidence that the node is slower, or that it is faster, and gaps that fit the unit take evidence away.
/// The model no longer fits when either sum reaches a threshold. This is a two-sided cumulative sum (CUSUM) test. One gap can add
/// only a limited amount, so that no outage is a new pace, however long it is.
///
/// The two sides differ because their errors do. Each slow gap may be a false suspicion, so a few of them are enough. Quick gaps
/// only delay the detection of a crash, and bursts of them are common, so it takes dozens.
struct PaceTest: Sendable {
    /// What the model takes for granted.
    struct Assumption {
        /// In nanoseconds.
        var unit: Float
        /// The mean difference between a gap and the mean gap, in nanoseconds.
        var deviation: Float
        /// Number of gaps that the model has observed.
        var gaps: UInt32
    }

    private var slower = Streak()
    private var faster = Streak()

    /// Gaps between these two lengths, in units, fit the model.
    private static let shortestFitting: Float = 0.8
    private static let longestFitting: Float = 1.25
    /// The most evidence that one gap adds.
    private static let maxOfSlowGap: Float = 5
    private static let maxOfQuickGap: Float = 0.4
    /// The share of the evidence for a slower pace that a gap takes away if it is not slow. So stalls between punctual heartbeats do
    /// not add up.
    private static let lostByFittingGap: Float = 0.25
    /// The thresholds for a model that has no gaps of its own: three very slow gaps, or ten very quick ones.
    private static let slowerAtFirst: Float = 11
    private static let fasterAtFirst: Float = 3.9
    /// The thresholds for a model that had `experience` gaps before the streak began.
    private static let slowerLater: Float = 19
    private static let fasterLater: Float = 12
    private static let experience: Float = 32
    /// What a deviation of one unit adds to `fasterLater`. An irregular sender has long streaks of quick gaps by chance.
    private static let fasterPerDeviation: Float = 40
    /// The factor on `slowerLater` for a node that announces the interval that the model has. Such a node is more likely in trouble.
    private static let trustInAnnouncement: Float = 2

    /// - Parameter hasWaited: Whether the heartbeat was delivered together with the one before it.
    /// - Returns: The node's new pace, in nanoseconds per step; nil while the model fits.
    @inline(__always) mutating func observe(_ arrival: Arrival, hasWaited: Bool, _ model: Assumption) -> Float? {
        let gap = Float(arrival.gap)
        let due = Float(arrival.step) * model.unit
        if slower.count | faster.count == 0, Self.fits(gap, due) { return nil }
        return weigh(arrival, hasWaited: hasWaited, model)
    }

    @inline(__always) private static func fits(_ gap: Float, _ unit: Float) -> Bool {
        gap >= shortestFitting * unit && gap <= longestFitting * unit
    }

    /// A gap in which many other nodes were silent too. It was probably their network, but workers that wait for each other also
    /// slow down together. So it is half as much evidence of a slower pace.
    mutating func observeShared(_ arrival: Arrival, _ model: Assumption) -> Float? {
        weighSlowness(of: arrival, weight: 0.5, model)
    }

    /// Lost heartbeats are no slower pace, and neither are the delays of a sender whose clock shows that it keeps its interval.
    @inline(__always) private static func gapPerStep(_ arrival: Arrival) -> Float {
        arrival.isSentOnSchedule ? arrival.announcedInterval : Float(arrival.gap) / Float(arrival.step)
    }

    @inline(__always) private mutating func weighSlowness(of arrival: Arrival, weight: Float, _ model: Assumption)
        -> Float?
    {
        let gap = Self.gapPerStep(arrival)
        let slowness = gap / model.unit - Self.longestFitting
        if slower.count == 0 {
            guard slowness > 0 else { return nil }
            let isAnnounced = Self.fits(arrival.announcedInterval, model.unit)
            let later = isAnnounced ? Self.trustInAnnouncement * Self.slowerLater : Self.slowerLater
            slower.threshold = Self.threshold(from: Self.slowerAtFirst, to: later, model)
        }
        var weight = weight
        if slowness <= 0 {
            // A worker may report twice in each slow step. A gap says little if it is only a moment beside the gaps around it.
            if arrival.announcedInterval == 0 { weight *= model.unit / max(model.unit, slower.pace / 2) }
            slower.evidence *= 1 - weight * Self.lostByFittingGap
        }
        slower.add(gap, evidence: weight * min(Self.maxOfSlowGap, slowness))
        return slower.isConclusive ? slower.pace : nil
    }

    @inline(never) private mutating func weigh(_ arrival: Arrival, hasWaited: Bool, _ model: Assumption) -> Float? {
        if let pace = weighSlowness(of: arrival, weight: 1, model) { return pace }
        // A queue that drains is no faster pace.
        if hasWaited || arrival.isCatchingUp { return nil }
        let gap = Self.gapPerStep(arrival)
        let quickness = Self.shortestFitting - gap / model.unit
        if faster.count == 0 {
            guard quickness > 0 else { return nil }
            let later = Self.fasterLater + Self.fasterPerDeviation * min(1, model.deviation / model.unit)
            faster.threshold = Self.threshold(from: Self.fasterAtFirst, to: later, model)
        }
        faster.add(gap, evidence: min(Self.maxOfQuickGap, quickness))
        return faster.isConclusive ? faster.pace : nil
    }

    private static func threshold(from first: Float, to later: Float, _ model: Assumption) -> ShortFloat {
        ShortFloat(first + (later - first) * min(1, Float(model.gaps) / experience))
    }
}

/// The gaps since the evidence on one side was last zero.
private struct Streak: Sendable {
    var evidence: Float = 0
    /// The mean of the gaps, in nanoseconds. Later gaps weigh more, because the first ones may be from before the change.
    private(set) var pace: Float = 0
    /// The longest gap. It may have been an outage, so `pace` leaves it out.
    private var longest = ShortFloat.zero
    /// The evidence that shows a change. It is set when the streak begins, before its gaps affect the model.
    var threshold = ShortFloat.zero
    /// Number of gaps. It saturates.
    private(set) var count: UInt8 = 0

    var isConclusive: Bool { count > 1 && evidence >= threshold.value }

    mutating func add(_ gap: Float, evidence added: Float) {
        evidence += added
        guard evidence > 0 else {
            self = Streak()
            return
        }
        if count < .max { count += 1 }
        if count > 1 { pace += (min(gap, longest.value) - pace) * 2 / Float(count) }
        longest = ShortFloat(max(gap, longest.value))
    }
}

// MARK: Stored state

extension PaceTest: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(slower)
        writer.write(faster)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        guard reader.layout >= StateLayout.paces else {
            // Earlier layouts have two means and three counts of a run of similar gaps.
            for _ in 0..<2 { _ = try reader.magnitude() }
            for _ in 0..<3 { _ = try reader.integer(UInt8.self) }
            return
        }
        slower = try reader.state()
        faster = try reader.state()
    }
}

extension Streak: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(count)
        guard count > 0 else { return }
        writer.write(evidence)
        writer.write(pace)
        writer.write(longest)
        writer.write(threshold)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        count = try reader.integer()
        guard count > 0 else { return }
        evidence = try reader.magnitude()
        pace = try reader.magnitude()
        longest = try reader.state()
        threshold = try reader.state()
    }
}
