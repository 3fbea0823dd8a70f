import BinaryCoding

/// Recognises heartbeats that were stored on their way and delivered together.
///
/// After a blocked path works again, everything that waited arrives in one *run*, which lasts until the heartbeats are back on
/// their schedule. The gaps within a run say nothing about the sender's interval. If a run brings the missing heartbeats, and lasts
/// until a silence like the one before it, a gateway delivers in batches. Only heartbeats that arrive count, and not sequence
/// numbers, because a frozen sender skips the numbers that it has missed.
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

        var endedBatch: Batch? { if case .afterBatch(let batch) = self { batch } else { nil } }
    }
    struct Batch: Equatable {
        /// The sender's interval as the batch shows it, in nanoseconds.
        var interval: Float
        var heartbeats: Float
    }

    // Times are in nanoseconds.
    /// The time since the present run began.
    private var duration: Float = 0
    /// The silence before the present run; 0 without a run, or if it is not known.
    private var silence = ShortFloat.zero
    /// The longest recent time from one batch to the next; 0 if heartbeats do not arrive in batches.
    private var longest = ShortFloat.zero
    /// Number of heartbeats in the present run; `.max` if it is not known.
    private var heartbeats: UInt16 = 0
    /// Increase of the sequence number in the present run and the silence before it.
    private var steps: UInt16 = 0
    /// Number of heartbeats that arrived one by one, outside any run. It saturates.
    private var regular: UInt16 = 0
    /// How strongly the last runs suggest batches, up to `requiredEvidence`.
    private var evidence: UInt8 = 0
    private var flags = Flags()

    private struct Flags: OptionSet, Sendable {
        let rawValue: UInt8
        /// The schedule has just begun, and what was stored before may follow.
        static var isFirst: Flags { Flags(rawValue: 2) }
        /// The silence before the present run was learned.
        static var isLearned: Flags { Flags(rawValue: 8) }
        /// The send times of the run's newest heartbeats show that they had waited.
        static var isConfirmed: Flags { Flags(rawValue: 16) }
        static var all: Flags { [.isFirst, .isLearned, .isConfirmed] }
    }

    /// The longest first run that no send times confirm, in nanoseconds. It is short, because the announced interval may be wrong.
    private static let firstRunTime: Float = 2e9
    /// The longest time that a gateway is assumed to need for each heartbeat, in nanoseconds.
    private static let handover: Float = 200_000_000
    /// The shortest silence before a run, in intervals.
    private static let shortestSilence: Float = 2.5
    /// The factor within which two silences, or the sizes of two runs, are alike. It also limits a run by the silence before it.
    private static let alike: Float = 3
    /// A run that looks like a batch adds 1 to the evidence, or 2 if the silences before and after it agree within a quarter. So three
    /// silences of 30 s are batches, but silences of 30, 60, and 55 s are not yet. A run that lacks its heartbeats takes 2 away.
    private static let requiredEvidence: UInt8 = 4

    /// The time between two batches, in nanoseconds; 0 if heartbeats do not arrive in batches.
    @inline(__always) var period: Float { longest.value }

    /// Whether nothing at all is to be learned from the heartbeats of the present run. After a silence that was learned, they count
    /// as the rest of a late arrival.
    var isIgnored: Bool { !flags.contains(.isLearned) }
    mutating func ignoreRun() { flags.remove(.isLearned) }

    /// The schedule begins anew, and what was stored before may follow. A run goes on, but some of its heartbeats were not seen.
    mutating func begin() {
        if silence == .zero {
            duration = 0
            flags = .isFirst
        } else {
            heartbeats = .max
            ignoreRun()
        }
    }

    /// What stays true if the last long gap turns out to be no silence, or its heartbeats can no longer come.
    var withoutRun: DeliveryRuns {
        var runs = DeliveryRuns()
        runs.regular = regular
        return runs
    }

    mutating func beginRun(after arrival: Arrival) {
        flags = .isLearned
        silence = ShortFloat(Float(arrival.gap))
        duration = 0
        heartbeats = 1
        steps = UInt16(clamping: arrival.step)
    }

    /// A silence was not learned. It may still be the time between two batches.
    /// - Returns: The batch that the silence follows, if any.
    mutating func skip(_ arrival: Arrival, interval: Float) -> Batch? {
        let delivery = observe(arrival, interval: interval)
        guard delivery != .together else { return nil }
        if silence == .zero { begin() } else { ignoreRun() }
        return delivery.endedBatch
    }

    /// - Parameter interval: What the model takes for the sender's interval, in nanoseconds.
    @inline(__always) mutating func observe(_ arrival: Arrival, interval: Float) -> Delivery {
        let gap = Float(arrival.gap)
        let due = Float(arrival.step) * interval
        if silence != .zero { return observeInRun(arrival, interval: interval) }
        if flags.contains(.isFirst), continuesFirstRun(arrival, due: due) { return .together }
        if gap >= Self.shortestSilence * due {
            beginRun(after: arrival)
        } else if regular < .max, !arrival.isCatchingUp, PaceTest.tolerance * gap >= arrival.announcedInterval {
            regular += 1
        }
        return .alone
    }

    @inline(never) private mutating func continuesFirstRun(_ arrival: Arrival, due: Float) -> Bool {
        let gap = Float(arrival.gap)
        duration += gap
        if arrival.isCatchingUp, PaceTest.tolerance * gap < due { return true }
        if Self.alike * gap < due, duration < Self.firstRunTime { return true }
        flags.remove(.isFirst)
        return false
    }

    @inline(never) private mutating func observeInRun(_ arrival: Arrival, interval: Float) -> Delivery {
        let gap = Float(arrival.gap)
        let due = Float(arrival.step) * interval
        let isSilence = gap >= Self.shortestSilence * due
        let hasCaughtUp = heartbeats == .max || silence.value + duration < (Float(steps) + 1) * interval
        // While a queue drains, a silence that is far shorter than the first one is part of the run.
        let endsRun = isSilence && (hasCaughtUp || Self.alike * Self.alike * gap >= usualSilence)
        if endsRun || Self.alike * gap >= usualSilence {
            return endRun(with: arrival, isSilence: isSilence, interval: interval)
        }

        duration += gap
        let hasWaited = PaceTest.tolerance * gap < due
        let waitingTime = max(silence.value, period)
        // More heartbeats than can have waited show that the sender itself has become faster.
        let isFarAhead =
            regular > 1 && heartbeats < .max && Float(heartbeats) * interval > Self.alike * (waitingTime + duration)
        // A worker's first gap is its time to load, and the steps that follow are too slow for a gateway.
        let hasNoPace = regular == 0 && longest == .zero && arrival.announcedInterval == 0
        let isWorking = hasNoPace && gap > Self.handover && !arrival.isCatchingUp
        if hasCaughtUp && !hasWaited || isWorking || duration > Self.alike * waitingTime || isFarAhead {
            self = withoutRun
            return .alone
        }
        if heartbeats < .max { heartbeats += 1 }
        steps = UInt16(clamping: Int64(steps).addingSaturated(arrival.step))
        flags = arrival.isCatchingUp ? flags.union(.isConfirmed) : flags.subtracting(.isConfirmed)
        return hasWaited ? .together : .alone
    }

    /// The silence before the present run, without the part by which an outage of the gateway has prolonged it.
    private var usualSilence: Float { longest == .zero ? silence.value : min(silence.value, period) }

    /// The run ends with a gap that may be the next silence.
    private mutating func endRun(with arrival: Arrival, isSilence: Bool, interval: Float) -> Delivery {
        let gap = Float(arrival.gap)
        let isComplete = hasBroughtMissingHeartbeats(before: arrival, interval: interval)
        let batch = isComplete ? batch(before: arrival, interval: interval) : nil
        if batch != nil {
            // The silence before the first batch also has the time that a handover takes.
            let isPeriodic =
                gap.isWithin(factor: PaceTest.tolerance, of: silence.value)
                || silence.value.isWithin(factor: PaceTest.tolerance, of: duration + gap)
            evidence = min(Self.requiredEvidence, evidence + (isPeriodic ? 2 : 1))
            if longest != .zero || !usedToBeRegular(before: arrival, interval: interval) {
                evidence = Self.requiredEvidence
            }
        } else if longest == .zero || heartbeats == 1 {
            evidence = 0
        } else if !isComplete {
            evidence -= min(evidence, 2)
        }
        let accepted = evidence == Self.requiredEvidence ? batch : nil
        if accepted != nil {
            // A single long silence fades within a few hundred batches.
            let recent = max(silence.value, duration + gap)
            longest = ShortFloat(max(recent, min(period.nextDown, 2 * Self.alike * recent)))
        }
        if evidence == 0 { longest = .zero }
        guard isSilence || longest != .zero else {
            silence = .zero
            return .alone
        }
        beginRun(after: arrival)
        return accepted.map { .afterBatch($0) } ?? .alone
    }

    /// Whether the heartbeats before the first silence came at the sender's own pace. Without an announced interval and without send
    /// times, they may also have been a first batch. The present run then has a similar pace and size.
    private func usedToBeRegular(before arrival: Arrival, interval: Float) -> Bool {
        guard Float(regular) > Self.alike else { return false }
        if arrival.announcedInterval > 0 || flags.contains(.isConfirmed) { return true }
        let isFaster = PaceTest.tolerance * duration < Float(heartbeats - 1) * interval
        return isFaster || Self.alike * Float(heartbeats) < Float(regular)
    }

    /// Whether the run has made up for at least half of the silence before it. That tells a gateway from a process that freezes.
    private func hasBroughtMissingHeartbeats(before arrival: Arrival, interval: Float) -> Bool {
        guard heartbeats > 1 else { return false }
        guard heartbeats < .max else { return Self.alike * duration < silence.value }
        let pace = arrival.announcedInterval > 0 ? arrival.announcedInterval : interval
        // If send times show that the heartbeats have waited, the gateway may have lost more of them.
        let required = usualSilence / (flags.contains(.isConfirmed) ? Self.alike : 2)
        if required + duration <= Float(heartbeats) * pace { return true }
        // How many are missing is not known of a node that announces nothing, and whose pace was never seen.
        guard arrival.announcedInterval == 0, !usedToBeRegular(before: arrival, interval: interval) else {
            return false
        }
        return flags.contains(.isConfirmed) || duration <= Float(heartbeats - 1) * Self.handover
    }

    /// Nil unless the silences before and after the run are alike, and long beside the sender's interval.
    private func batch(before arrival: Arrival, interval: Float) -> Batch? {
        let gap = Float(arrival.gap)
        guard gap <= Self.alike * silence.value, silence.value <= Self.alike * (duration + gap) else { return nil }
        guard heartbeats < .max else {
            let pace = arrival.announcedInterval > 0 ? arrival.announcedInterval : interval
            return Batch(interval: pace, heartbeats: gap / pace)
        }
        let cycle = (silence.value + gap) / 2 + duration
        let pace = arrival.isSentOnSchedule ? arrival.announcedInterval : cycle / Float(steps)
        guard gap >= Self.shortestSilence * Float(arrival.step) * pace else { return nil }
        return Batch(interval: pace, heartbeats: Float(heartbeats))
    }
}

// MARK: Stored state

extension DeliveryRuns: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(duration)
        for time in [silence, longest] { writer.write(time) }
        writer.write(steps)
        writer.write(heartbeats)
        writer.write(flags.rawValue)
        writer.write(regular)
        writer.write(evidence)
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        duration = try reader.magnitude()
        silence = try reader.state()
        longest = try reader.state()
        steps = try reader.integer()
        heartbeats = try reader.layout >= StateLayout.contract ? reader.integer() : steps
        flags = Flags(rawValue: try reader.integer()).intersection(.all)
        guard reader.layout >= StateLayout.outages else { return }
        regular = try reader.integer()
        evidence = try reader.integer(in: 0...Self.requiredEvidence)
    }

    /// - Parameters:
    ///   - interval: The model's interval, in nanoseconds.
    ///   - observed: How many heartbeats the model has observed. Early layouts do not say how many were regular.
    init(formerFrom reader: inout BinaryReader, interval: Float, observed: UInt32) throws(CorruptData) {
        if reader.layout >= StateLayout.countdowns {
            self = try reader.state()
        } else {
            self.init()
            // The time left of a run, the silence before it, and flags: 2 for batches, 4 if the time between them is the interval.
            _ = try ShortFloat(from: &reader)
            let last = try ShortFloat(from: &reader)
            let kind = try reader.integer(UInt8.self, in: 0...15)
            if kind & 6 != 0 { longest = kind & 2 != 0 ? last : ShortFloat(interval) }
            silence = longest
            heartbeats = .max
        }
        if reader.layout < StateLayout.outages { regular = UInt16(clamping: observed) }
        // These layouts may have taken freezes for batches. So the first run that lacks its heartbeats ends them.
        evidence = longest == .zero ? 0 : 1
    }
}
