import BinaryCoding

/// Recognises heartbeats that were stored on their way and delivered together.
///
/// After a blocked path works again, everything that waited arrives in one *run*, which lasts until the heartbeats are back on
/// their schedule. The gaps within a run say nothing about the sender's interval. If a run lasts until a silence like the one
/// before it, a gateway delivers in batches. That rule does not need the interval, which the first batch may have spoilt.
///
/// A link that fails again before its queue has drained looks the same. So a node whose heartbeats used to arrive one by one must
/// show the pattern several times in a row.
struct DeliveryRuns: Sendable {
    enum Delivery: Equatable {
        case alone
        /// It waited with the heartbeat before it.
        case together
        /// It ends the silence after a batch.
        case afterBatch(Batch)
    }
    struct Batch: Equatable {
        /// The sender's interval as the batch shows it, in nanoseconds.
        var interval: Float
        var heartbeats: Float
    }

    // Times are in nanoseconds.
    /// Time since the last silence, or since the schedule began.
    private var duration: Float = 0
    /// The silence before the present run; 0 without a run, or if it is not known.
    private var silence = ShortFloat.zero
    /// The longest recent time from one batch to the next; 0 if heartbeats do not arrive in batches.
    private var longest = ShortFloat.zero
    /// Increase of the sequence number in the present run and the silence before it; `.max` if it is not known.
    private var steps: UInt16 = 0
    /// Number of heartbeats that arrived one by one, outside any run. It saturates.
    private var regular: UInt16 = 0
    /// How strongly the last runs suggest batches, up to `requiredEvidence`.
    private var evidence: UInt8 = 0
    private var flags = Flags()

    private struct Flags: OptionSet, Sendable {
        let rawValue: UInt8
        /// The present run has more than one heartbeat.
        static var hasMembers: Flags { Flags(rawValue: 1) }
        /// The schedule has just begun, and what was stored before may follow.
        static var isFirst: Flags { Flags(rawValue: 2) }
        /// What came before the silence may have been a batch, too.
        static var followsShortRun: Flags { Flags(rawValue: 4) }
        /// The silence before the present run was learned.
        static var isLearned: Flags { Flags(rawValue: 8) }
        /// The send times of the run's newest heartbeats show that they had waited.
        static var isConfirmed: Flags { Flags(rawValue: 16) }
        static var all: Flags { [.hasMembers, .isFirst, .followsShortRun, .isLearned, .isConfirmed] }
    }

    /// The longest first run that no send times confirm, in nanoseconds, and the longest gap in one, in intervals. They are short,
    /// because the announced interval may be wrong.
    private static let (firstRunTime, firstGap): (Float, Float) = (2e9, 0.25)
    /// The shortest silence before a run, in intervals.
    private static let shortestSilence: Float = 2.5
    /// The longest run: as a multiple of the silence before it, and in nanoseconds.
    private static let (longestRun, longestTime): (Float, Float) = (4, 3e11)
    /// The longest time that a gateway is assumed to need for each heartbeat, in nanoseconds.
    private static let handover: Float = 200_000_000
    /// Factor within which two silences are alike.
    private static let alike: Float = 3
    /// The shortest gap on the schedule, and the longest gap of heartbeats that waited together, in intervals.
    private static let (regularGap, storedGap): (Float, Float) = (0.9, 0.75)
    /// A run that looks like a batch adds 1 to the evidence, or 2 if the silences before and after it agree within a quarter. So three
    /// silences of 30 s are batches, but silences of 30, 60, and 55 s are not yet.
    private static let requiredEvidence: UInt8 = 4
    /// How many regular heartbeats show a pace roughly, and how many show it exactly.
    private static let fewRegular: UInt16 = 8
    private static let manyRegular: UInt16 = 100

    /// The time between two batches, in nanoseconds; 0 if heartbeats do not arrive in batches.
    @inline(__always) var period: Float { longest.value }

    /// Whether nothing at all is to be learned from the heartbeats of the present run. After a silence that was learned, they count
    /// as the rest of a late arrival.
    var isIgnored: Bool { !flags.contains(.isLearned) }

    /// The schedule begins anew, and what was stored before may follow. A run goes on, but some of its heartbeats were not seen.
    mutating func begin() {
        if silence == .zero {
            (duration, flags) = (0, .isFirst)
        } else {
            (steps, flags) = (.max, flags.union(.hasMembers).subtracting(.isLearned))
        }
    }

    /// What stays true if the sender turns out to have another interval, so that the last long gap was no silence.
    var withoutRun: DeliveryRuns {
        var runs = DeliveryRuns()
        runs.regular = regular
        return runs
    }

    /// The gap that gave the first interval may have been the silence between two batches.
    mutating func beginRun(afterFirstGap arrival: Arrival) { beginRun(after: Float(arrival.gap), step: arrival.step) }

    /// A silence was not learned. It may still be the time between two batches.
    /// - Returns: The batch that the silence follows, if any.
    mutating func skip(_ arrival: Arrival, interval: Float) -> Batch? {
        let delivery = observe(arrival, interval: interval)
        guard delivery != .together else { return nil }
        flags.remove(.isLearned)
        if silence == .zero { (duration, flags) = (0, .isFirst) }
        return if case .afterBatch(let batch) = delivery { batch } else { nil }
    }

    /// - Parameter interval: What the model takes for the sender's interval, in nanoseconds.
    @inline(__always) mutating func observe(_ arrival: Arrival, interval: Float) -> Delivery {
        let (gap, due) = (Float(arrival.gap), Float(arrival.step) * interval)
        guard silence == .zero, !flags.contains(.isFirst), gap < Self.shortestSilence * due else {
            return observeNearSilence(arrival, interval: interval)
        }
        duration += gap
        countIfRegular(arrival)
        return .alone
    }

    @inline(__always) private mutating func countIfRegular(_ arrival: Arrival) {
        guard regular < .max, !arrival.isCatchingUp else { return }
        if Float(arrival.gap) >= Self.storedGap * arrival.announcedInterval { regular += 1 }
    }

    @inline(never) private mutating func observeNearSilence(_ arrival: Arrival, interval: Float) -> Delivery {
        let (gap, due) = (Float(arrival.gap), Float(arrival.step) * interval)
        let isLong = gap >= Self.shortestSilence * due
        guard silence != .zero else {
            if isLong { beginRun(after: gap, step: arrival.step) } else { duration += gap }
            if flags.contains(.isFirst), continuesFirstRun(arrival, interval: interval) { return .together }
            flags.remove(.isFirst)
            if !isLong { countIfRegular(arrival) }
            return .alone
        }
        let isOnSchedule = steps == .max || silence.value + duration < (Float(steps) + 1) * interval
        let shortest = longest == .zero ? silence.value : min(silence.value, period)
        if gap >= shortest / Self.alike || isLong && (isOnSchedule || gap >= shortest / (2 * Self.longestRun)) {
            return endRun(with: arrival, isLong: isLong, interval: interval)
        }
        duration += gap
        let hasCaughtUp = isOnSchedule && gap >= Self.regularGap * due
        if hasCaughtUp || !isShort(beside: max(silence.value, period)) || isFarAhead(of: interval) {
            (silence, longest) = (.zero, .zero)
            evidence = 0
            return .alone
        }
        steps = UInt16(clamping: Int64(steps).addingSaturated(arrival.step))
        flags = flags.subtracting(.isConfirmed).union(arrival.isCatchingUp ? [.hasMembers, .isConfirmed] : .hasMembers)
        return gap < Self.storedGap * due ? .together : .alone
    }

    /// Whether the run has far more heartbeats than can have waited, so that the sender itself has become faster.
    private func isFarAhead(of interval: Float) -> Bool {
        guard regular >= Self.fewRegular, steps < .max else { return false }
        return Float(steps) * interval > Self.alike * (max(silence.value, period) + duration)
    }

    private func isShort(beside silence: Float) -> Bool { duration <= min(Self.longestRun * silence, Self.longestTime) }

    private func continuesFirstRun(_ arrival: Arrival, interval: Float) -> Bool {
        let share = Float(arrival.gap) / (Float(arrival.step) * interval)
        return share < Self.firstGap && Float(arrival.gap) <= Self.handover && duration <= Self.firstRunTime
            || arrival.isCatchingUp && share < Self.storedGap && duration <= Self.longestTime
    }

    /// The run ended with a gap that may be the next silence.
    private mutating func endRun(with arrival: Arrival, isLong: Bool, interval: Float) -> Delivery {
        let gap = Float(arrival.gap)
        var batch = batch(before: arrival, interval: interval)
        if batch == nil {
            evidence = 0
        } else if longest == .zero, usedToBeRegular(before: arrival, interval: interval) {
            // The silence before the first batch also has the time that a handover takes.
            let deviation = min(abs(gap - silence.value), abs(duration + gap - silence.value))
            let isPeriodic = deviation < silence.value / 4
            evidence = min(Self.requiredEvidence, evidence + (isPeriodic ? 2 : 1))
            if evidence < Self.requiredEvidence { batch = nil }
        }
        if !flags.contains(.hasMembers) {
            longest = .zero
        } else if batch != nil {
            // A single long silence fades within a few hundred batches.
            let recent = max(silence.value, duration + gap)
            longest = ShortFloat(max(recent, min(0.999 * period, 2 * Self.alike * recent)))
        }
        guard isLong || longest != .zero else {
            (silence, duration) = (.zero, duration + gap)
            return .alone
        }
        beginRun(after: gap, step: arrival.step)
        return batch.map { .afterBatch($0) } ?? .alone
    }

    /// Whether the heartbeats before the first silence came at the sender's own pace. Without an announced interval and without send
    /// times, they may also have been a first batch that was handed over slowly. The present run then has a similar pace and size.
    private func usedToBeRegular(before arrival: Arrival, interval: Float) -> Bool {
        guard regular >= Self.fewRegular else { return false }
        let isPaceKnown = arrival.announcedInterval > 0 || flags.contains(.isConfirmed)
        let isFaster = duration < Float(steps) * interval * (regular < Self.manyRegular ? 0.5 : 0.8)
        let isSmaller = Self.alike * Float(steps) < Float(regular)
        return isPaceKnown || isFaster || isSmaller
    }

    /// Nil if the run was no batch.
    private func batch(before arrival: Arrival, interval: Float) -> Batch? {
        let (gap, silence) = (Float(arrival.gap), silence.value)
        // The silence before the first batch also has the time that a handover takes.
        guard flags.contains(.hasMembers), gap <= Self.alike * silence, silence <= Self.alike * (duration + gap)
        else { return nil }
        let stated = arrival.announcedInterval > 0 ? arrival.announcedInterval : interval
        guard steps < .max else {
            return duration < silence / Self.longestRun ? Batch(interval: stated, heartbeats: gap / stated) : nil
        }
        let batch = Batch(interval: ((silence + gap) / 2 + duration) / Float(steps), heartbeats: Float(steps))
        guard gap >= Self.shortestSilence * Float(arrival.step) * batch.interval else { return nil }
        // A batch makes up for more of the silence than lost heartbeats can. A sender that hangs again and again sends fewer
        // heartbeats than it should.
        // A long run must also gain time in proportion to its length, or a slightly wrong interval would make it a batch.
        let madeUp = max(1.1 * silence / Self.shortestSilence, duration / (Self.longestRun + 1))
        if madeUp + duration <= Float(steps) * stated { return batch }
        // How many that is, is not known of one that announces nothing and never was regular.
        guard arrival.announcedInterval == 0, flags.contains(.followsShortRun) else { return nil }
        return flags.contains(.isConfirmed) || duration <= Float(steps) * Self.handover ? batch : nil
    }

    private mutating func beginRun(after gap: Float, step: Int64) {
        flags = isShort(beside: gap) ? [.isLearned, .followsShortRun] : .isLearned
        (silence, duration, steps) = (ShortFloat(gap), 0, UInt16(clamping: step))
    }
}

// MARK: Stored state

extension DeliveryRuns {
    func write(to writer: inout BinaryWriter) {
        writer.write(duration)
        for time in [silence, longest] { writer.write(time) }
        writer.write(steps)
        writer.write(flags.rawValue)
        writer.write(regular)
        writer.write(evidence)
    }

    /// - Parameters:
    ///   - interval: The model's interval, in nanoseconds.
    ///   - heartbeats: How many the model has observed. Earlier layouts do not say how many were regular.
    init(from reader: inout BinaryReader, interval: Float, heartbeats: UInt32) throws(CorruptData) {
        regular = UInt16(clamping: heartbeats)
        guard reader.layout >= StateLayout.countdowns else {
            // The time left of a run, the silence before it, and flags: 2 for batches, 4 if the time between them is the interval.
            let (_, last): (ShortFloat, ShortFloat) = (try reader.state(), try reader.state())
            let kind = try reader.integer(UInt8.self, in: 0...15)
            guard kind & 6 != 0 else { return }
            longest = kind & 2 != 0 ? last : ShortFloat(interval)
            (silence, steps, flags) = (longest, .max, [.hasMembers, .followsShortRun])
            return
        }
        duration = try reader.magnitude()
        (silence, longest) = (try reader.state(), try reader.state())
        steps = try reader.integer()
        flags = Flags(rawValue: try reader.integer(in: 0...Flags.all.rawValue))
        guard reader.layout >= StateLayout.outages else { return }
        regular = try reader.integer()
        evidence = try reader.integer(in: 0...Self.requiredEvidence)
    }
}
