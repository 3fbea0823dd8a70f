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
/// only delay the detection of a crash, and bursts of them are common. So it takes dozens, and they must outlast several former steps.
struct PaceTest: Sendable {
    private var slower = Streak()
    private var faster = Streak()
    /// Whether any gap has fitted the unit. Until then, half of the evidence is enough.
    private(set) var isUnitConfirmed = false
    /// For how many more nanoseconds quick gaps are only a burst.
    private var burstTimeLeft: Float = 0

    /// A gap fits the unit within this factor.
    static let tolerance: Float = 1.25
    /// The evidence that shows a change: four very slow gaps, or fifty very quick ones.
    private static let threshold: Float = 20
    /// The most evidence that one gap adds.
    private static let maxOfSlowGap: Float = 5
    private static let maxOfQuickGap: Float = 0.4
    /// Number of former steps that a faster pace must outlast.
    private static let longestBurst: Float = 5

    private var requiredEvidence: Float { isUnitConfirmed ? Self.threshold : Self.threshold / 2 }

    /// - Parameters:
    ///   - hasWaited: Whether the heartbeat was delivered together with the one before it.
    ///   - unit: The model's interval, in nanoseconds.
    /// - Returns: The node's new pace, in nanoseconds per step; nil while the model fits.
    @inline(__always) mutating func observe(_ arrival: Arrival, hasWaited: Bool, unit: Float) -> Float? {
        let fits = Float(arrival.gap).isWithin(factor: Self.tolerance, of: Float(arrival.step) * unit)
        if fits { isUnitConfirmed = true }
        guard fits, slower.count | faster.count == 0 else { return weigh(arrival, hasWaited: hasWaited, unit: unit) }
        allowBurst(after: arrival, step: unit)
        return nil
    }

    /// A gap in which many other nodes were silent too. It was probably their network, but workers that wait for each other also
    /// slow down together. So it is half as much evidence of a slower pace.
    mutating func observeShared(_ arrival: Arrival, unit: Float) -> Float? {
        weighSlowness(of: arrival, weight: 0.5, unit: unit)
    }

    /// Whether the gap that was observed last is one of several very quick ones, which are no new pace yet.
    @inline(__always) func isBurst(_ gap: Float, unit: Float) -> Bool {
        faster.evidence > 1 && burstTimeLeft > 0 && Self.longestBurst * gap < unit
    }

    /// The node has taken a step of so many nanoseconds. A node that returns to its announced interval need not outlast its slow steps.
    @inline(__always) mutating func allowBurst(after arrival: Arrival, step: Float) {
        burstTimeLeft =
            Self.longestBurst * (arrival.announcedInterval > 0 ? min(step, arrival.announcedInterval) : step)
    }

    @inline(never) private mutating func weigh(_ arrival: Arrival, hasWaited: Bool, unit: Float) -> Float? {
        if let pace = weighSlowness(of: arrival, weight: 1, unit: unit) { return pace }
        // A queue that drains is no faster pace.
        return hasWaited || arrival.isCatchingUp ? nil : weighQuickness(of: arrival, unit: unit)
    }

    /// Lost heartbeats are no slower pace, and neither are the delays of a sender whose clock shows that it keeps its interval.
    private static func gapPerStep(_ arrival: Arrival) -> Float {
        arrival.isSentOnSchedule ? arrival.announcedInterval : Float(arrival.gap) / Float(arrival.step)
    }

    private mutating func weighSlowness(of arrival: Arrival, weight: Float, unit: Float) -> Float? {
        let gap = Self.gapPerStep(arrival)
        let slowness = gap / unit - Self.tolerance
        var evidence = weight * min(Self.maxOfSlowGap, slowness)
        if slowness <= 0 {
            // A worker may report twice in each slow step. A gap says little if it is only a moment beside the gaps around it.
            let isReport = arrival.announcedInterval == 0 && arrival.step == 1
            let share = isReport ? unit / max(unit, slower.pace / 2) : Float(arrival.step)
            // The gap also takes a part of the evidence away, so that stalls between punctual heartbeats do not add up.
            evidence = share * (evidence - weight * slower.evidence * Self.maxOfSlowGap / Self.threshold)
        }
        slower.add(gap, evidence: evidence)
        return slower.count > 2 && slower.evidence >= requiredEvidence ? slower.pace : nil
    }

    private mutating func weighQuickness(of arrival: Arrival, unit: Float) -> Float? {
        let gap = Self.gapPerStep(arrival)
        let quickness = 1 / Self.tolerance - gap / unit
        if quickness > 0 {
            // A few ordinary steps that are a little short must not use up the time of the burst that follows them.
            let isOrdinary = quickness < Self.maxOfQuickGap && faster.evidence < 1
            if !isOrdinary { burstTimeLeft = max(0, burstTimeLeft - Float(arrival.gap)) }
        } else {
            allowBurst(after: arrival, step: unit)
            // The evidence was complete, and yet the former pace is back.
            if faster.evidence >= requiredEvidence { faster = Streak() }
        }
        faster.add(gap, evidence: min(Self.maxOfQuickGap, quickness))
        return burstTimeLeft == 0 && faster.evidence >= requiredEvidence ? faster.pace : nil
    }
}

/// The gaps since the evidence on one side was last zero.
private struct Streak: Sendable {
    private(set) var evidence: Float = 0
    /// The mean of the gaps, in nanoseconds. Later gaps weigh more, because the first ones may be from before the change.
    private(set) var pace: Float = 0
    /// The longest gap. It may have been an outage, so `pace` leaves it out.
    private var longest = ShortFloat.zero
    /// Number of gaps. It saturates.
    private(set) var count: UInt8 = 0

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
        writer.write(burstTimeLeft)
        writer.write(isUnitConfirmed)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        isUnitConfirmed = true
        guard reader.layout >= StateLayout.paces else {
            // Earlier layouts have two means and three counts of a run of similar gaps.
            for _ in 0..<2 { _ = try reader.magnitude() }
            for _ in 0..<3 { _ = try reader.integer(UInt8.self) }
            return
        }
        slower = try reader.state()
        faster = try reader.state()
        guard reader.layout >= StateLayout.contract else { return }
        burstTimeLeft = try reader.magnitude()
        isUnitConfirmed = try reader.bool()
    }
}

extension Streak: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(count)
        guard count > 0 else { return }
        writer.write(evidence)
        writer.write(pace)
        writer.write(longest)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        count = try reader.integer()
        guard count > 0 else { return }
        evidence = try reader.magnitude()
        pace = try reader.magnitude()
        longest = try reader.state()
        // In earlier layouts, each streak has its own threshold.
        if reader.layout < StateLayout.contract { _ = try ShortFloat(from: &reader) }
    }
}
