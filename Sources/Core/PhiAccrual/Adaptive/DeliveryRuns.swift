import BinaryCoding

/// Recognises heartbeats that were stored on their way and delivered together.
///
/// After a blocked path works again, everything that waited arrives in one run. The gaps within a run say nothing about the
/// sender's interval. If the silences before two successive runs are alike, a gateway delivers in batches.
struct DeliveryRuns: Sendable {
    /// How much longer the present run may last, in nanoseconds; 0 without a run.
    private var left = ShortFloat.zero
    /// The silence before the present run, in nanoseconds; 0 if it is not known, or without a run. Between batches, the longest
    /// of them.
    private var silence = ShortFloat.zero
    private var flags = Flags()

    private struct Flags: OptionSet, Sendable {
        let rawValue: UInt8
        /// The present run has more than one heartbeat.
        static var hasMembers: Flags { Flags(rawValue: 1) }
        /// The last two silences before runs were alike.
        static var isBatched: Flags { Flags(rawValue: 2) }
        /// The sender's interval is not known, and the time between batches counts as one.
        static var isIntervalOfBatches: Flags { Flags(rawValue: 4) }
        /// The silence before the present run was learned.
        static var isLearned: Flags { Flags(rawValue: 8) }
        static var all: Flags { [.hasMembers, .isBatched, .isIntervalOfBatches, .isLearned] }
    }

    /// The longest run, in intervals and in nanoseconds, and the longest gap in one, in intervals.
    private static let (longest, longestTime, gap): (Float, Float, Float) = (0.25, 500_000_000, 0.125)
    /// The shortest silence before a run, in intervals.
    private static let shortestSilence: Float = 2.5
    /// Relative difference below which two silences are alike.
    private static let tolerance: Float = 0.25

    /// The time between two batches, in nanoseconds; 0 if heartbeats do not arrive in batches.
    @inline(__always) var period: Float { flags.contains(.isBatched) ? silence.value : 0 }

    /// Whether nothing at all is to be learned from the heartbeats of the present run. After a silence that was learned, they count
    /// as the rest of a late arrival.
    var isIgnored: Bool { !flags.contains(.isLearned) }

    /// The schedule begins anew, and what was stored before may follow.
    mutating func begin(interval: Float) {
        if !flags.contains(.isBatched) { silence = .zero }
        beginRun(interval: interval)
    }

    /// The first interval is known. It is the time between two batches, since several heartbeats arrived together before it.
    mutating func beginBatches(interval: Float) {
        flags.insert(.isIntervalOfBatches)
        begin(interval: interval)
    }

    /// A silence was not learned. It may still be the time between two batches.
    mutating func skip(_ gap: Float, interval: Float) {
        guard !observe(gap, step: 1, interval: interval) else { return }
        if silence == .zero { begin(interval: interval) }
        flags.remove(.isLearned)
    }

    /// Returns whether a heartbeat was delivered together with the one before it.
    ///
    /// - Parameters:
    ///   - gap: In nanoseconds.
    ///   - step: Increase of the sequence number.
    @inline(__always) mutating func observe(_ gap: Float, step: Float, interval: Float) -> Bool {
        if left != .zero, gap <= left.value, gap < Self.gap * step * interval {
            left = ShortFloat(left.value - gap)
            flags.insert(.hasMembers)
            return true
        }
        if gap >= Self.shortestSilence * step * interval || flags.contains(.isIntervalOfBatches) {
            end(after: gap, interval: interval)
        } else if left != .zero || silence != .zero {
            self = DeliveryRuns()
        }
        return false
    }

    /// The run ended with a silence, and another may begin.
    private mutating func end(after gap: Float, interval: Float) {
        if flags.contains(.isIntervalOfBatches) {
            guard flags.contains(.hasMembers), gap >= interval / 2 else { return self = DeliveryRuns() }
            return beginRun(interval: interval)
        }
        let isBatch =
            flags.contains(.hasMembers) && abs(gap - silence.value) < Self.tolerance * silence.value
        silence = ShortFloat(isBatch ? max(gap, silence.value) : gap)
        flags = isBatch ? .isBatched : []
        beginRun(interval: interval)
        flags.insert(.isLearned)
    }

    private mutating func beginRun(interval: Float) {
        left = ShortFloat(min(Self.longest * interval, Self.longestTime))
        flags.subtract([.hasMembers, .isLearned])
    }
}

extension DeliveryRuns: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(left)
        writer.write(silence)
        writer.write(flags.rawValue)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        (left, silence) = (try reader.state(), try reader.state())
        flags = Flags(rawValue: try reader.integer(in: 0...Flags.all.rawValue))
    }
}
