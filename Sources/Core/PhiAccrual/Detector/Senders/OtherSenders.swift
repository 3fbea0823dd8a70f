import PhiBinaryCoding

/// Heartbeats of a node that were discarded since its newest accepted one.
package struct DiscardedHeartbeats: Hashable, Sendable {
    package internal(set) var count: UInt32
    /// Why the last of them was discarded.
    package internal(set) var outcome: HeartbeatOutcome

    /// - Parameter count: Above 0.
    package init(count: UInt32, outcome: HeartbeatOutcome) { (self.count, self.outcome) = (count, outcome) }

    /// These heartbeats together with earlier ones.
    package func following(_ earlier: DiscardedHeartbeats?) -> DiscardedHeartbeats {
        DiscardedHeartbeats(count: UInt32(clamping: Int64(count) + Int64(earlier?.count ?? 0)), outcome: outcome)
    }
}

extension DiscardedHeartbeats: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(count)
        writer.write(UInt8(outcome.rawValue))
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        count = try reader.integer(in: 1...(.max))
        guard let outcome = HeartbeatOutcome(rawValue: Int(try reader.integer(UInt8.self))) else {
            throw CorruptData("the reason for discarding a heartbeat is invalid")
        }
        self.outcome = outcome
    }
}

/// What the discarded heartbeats of a node say about their senders.
struct OtherSenders: Hashable, Sendable {
    /// A sender that continues its own numbering, and may be the live one.
    var contender: ContendingSender?
    /// Nil if there are none since the newest accepted heartbeat.
    private(set) var discarded: DiscardedHeartbeats?
    // In the present window: accepted heartbeats, and discarded ones that are no copies of accepted ones.
    private var accepted: UInt8 = 0
    private var foreign: UInt8 = 0

    /// Number of accepted heartbeats in a window.
    private static let window: UInt8 = 10

    mutating func observeAccepted() {
        contender?.observeAccepted()
        discarded = nil
        accepted = accepted == .max ? .max : accepted + 1
    }

    mutating func add(_ heartbeats: DiscardedHeartbeats) { discarded = heartbeats.following(discarded) }

    /// Returns the senders if there are several live ones: then about as many heartbeats are discarded as accepted, or more.
    ///
    /// - Parameter isCopy: Whether the heartbeat is one that was accepted, and arrived again.
    mutating func observeDiscarded(_ outcome: HeartbeatOutcome, isCopy: Bool) -> SharedName? {
        add(DiscardedHeartbeats(count: 1, outcome: outcome))
        // Delayed heartbeats of an earlier start arrive all at once, and not beside accepted ones.
        if !isCopy, Int(foreign) < 4 * (Int(accepted) + 1) { foreign = foreign == .max ? .max : foreign + 1 }
        guard accepted >= Self.window else { return nil }
        defer { (accepted, foreign) = (0, isCopy ? 0 : 1) }
        return foreign >= accepted ? sharedName : nil
    }

    /// An estimate from the present window. A window begins with a discarded heartbeat, so its first accepted one is missing.
    var sharedName: SharedName {
        let (accepted, foreign) = (Double(accepted) + 1, Double(foreign))
        return SharedName(
            senders: max(2, Int((1 + foreign / accepted).rounded())), discardedShare: foreign / (accepted + foreign))
    }

    init() {}
}

/// Several live senders that use one name.
package struct SharedName: Hashable, Sendable {
    /// At least 2.
    package var senders: Int
    /// Share of the name's heartbeats that are discarded.
    package var discardedShare: Double
}

extension OtherSenders: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(contender) { $0.write($1) }
        writer.write(discarded) { $0.write($1) }
        writer.write(accepted)
        writer.write(foreign)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        contender = try reader.optional { reader throws(CorruptData) in try reader.state() }
        guard reader.layout >= StateLayout.lives else { return }
        discarded = try reader.optional { reader throws(CorruptData) in try reader.state() }
        (accepted, foreign) = (try reader.integer(), try reader.integer())
    }
}

/// A sender whose heartbeats are discarded, observed because it may be the live one.
///
/// A node whose clock was set back, or that restarted twice within a second, must not stay suspected for ever. Clocks are not
/// trusted: what counts is that the sender continues its own numbering.
struct ContendingSender: Hashable, Sendable {
    private(set) var incarnation: UInt32
    private(set) var sequence: UInt32
    private var sent: Int64?  // ns of its clock
    /// Heartbeats in order since the accepted sender was last heard.
    private(set) var inOrder: UInt8 = 1
    /// How often the two senders alternated.
    private(set) var turns: UInt8 = 0
    private var acceptedSinceLast = false
    /// Whether one of its heartbeats was sent when the accepted sender sent that number: it may be a recorded one.
    var isReplay = false
    /// How often contenders postponed the suspicion since the accepted sender was last heard.
    private(set) var postponements: UInt8 = 0

    /// How far its numbers may rise from one heartbeat to the next.
    private static let steps: ClosedRange<Int64> = 1...10

    init(_ heartbeat: Heartbeat) {
        (incarnation, sequence, sent) = (heartbeat.incarnation, heartbeat.sequence, heartbeat.sent)
    }

    /// The sender's interval, from the times of its last heartbeat and the next one; nil if they state none.
    func interval(until next: Heartbeat) -> Int64? {
        let step = sequence.distance(toNewer: next.sequence)
        guard next.incarnation == incarnation, step > 0, let sent, let later = next.sent, later > sent else {
            return nil
        }
        return later.subtractingSaturated(sent) / step
    }

    /// Applies one more discarded heartbeat. A heartbeat that does not continue this contender's sequence starts a new
    /// contender.
    ///
    /// - Parameter isForeign: Whether the accepted sender cannot have sent it, so that it was not merely overtaken.
    mutating func observe(_ heartbeat: Heartbeat, isForeign: Bool) {
        guard heartbeat.incarnation == incarnation,
            Self.steps.contains(sequence.distance(toNewer: heartbeat.sequence)), isLater(heartbeat)
        else {
            // A repeated number proves nothing, and resets nothing.
            if heartbeat.incarnation != incarnation || heartbeat.sequence != sequence {
                let postponements = postponements
                self = ContendingSender(heartbeat)
                self.postponements = postponements
            }
            return
        }
        (sequence, sent) = (heartbeat.sequence, heartbeat.sent)
        inOrder = inOrder == .max ? .max : inOrder + 1
        if acceptedSinceLast, isForeign { turns = turns == .max ? .max : turns + 1 }
        acceptedSinceLast = false
    }
    private func isLater(_ heartbeat: Heartbeat) -> Bool {
        guard let sent, let next = heartbeat.sent else { return true }
        return next > sent
    }
    mutating func observeAccepted() {
        (inOrder, postponements) = (0, 0)
        acceptedSinceLast = true
    }
    /// Returns whether a suspicion may be postponed once more.
    mutating func postpone() -> Bool {
        guard postponements < 3 else { return false }
        postponements += 1
        return true
    }
}

extension ContendingSender: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(incarnation)
        writer.write(sequence)
        writer.write(inOrder)
        writer.write(turns)
        writer.write(acceptedSinceLast)
        writer.write(sent)
        writer.write(postponements)
        writer.write(isReplay)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        incarnation = try reader.integer()
        sequence = try reader.integer()
        inOrder = try reader.integer()
        turns = try reader.integer()
        acceptedSinceLast = try reader.bool()
        guard reader.layout >= StateLayout.initialBudgets else { return }
        sent = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        postponements = try reader.integer()
        isReplay = try reader.bool()
    }
}

/// The newest heartbeat that was accepted from an incarnation.
struct AcceptedNumber: Hashable, Sendable {
    var incarnation: UInt32
    var sequence: UInt32
    var sent: Int64?  // ns of the sender's clock

    /// Whether a heartbeat repeats a number that was accepted before.
    func covers(_ heartbeat: Heartbeat) -> Bool {
        heartbeat.incarnation == incarnation && sequence.distance(toNewer: heartbeat.sequence) <= 0
    }

    /// Whether a heartbeat is one that was accepted, and arrived again: it has an accepted number, and was sent when that one must
    /// have been sent. A program that was started again sends its numbers at other times, even if its clock began anew.
    func isRepeated(by heartbeat: Heartbeat, interval: Int64) -> Bool {
        guard covers(heartbeat), let deviation = deviation(of: heartbeat, interval: interval) else { return false }
        return heartbeat.sequence == sequence ? deviation == 0 : deviation <= max(interval / 50, 1_000_000)
    }

    /// Whether the sender of this number cannot have sent the heartbeat: it has another incarnation, or another clock.
    func isForeign(_ heartbeat: Heartbeat, interval: Int64) -> Bool {
        guard heartbeat.incarnation == incarnation else { return true }
        return deviation(of: heartbeat, interval: interval).map { $0 > interval.addingSaturated(interval) } ?? false
    }

    /// How far from the schedule of this number a heartbeat was sent, in nanoseconds; nil if either states no time.
    private func deviation(of heartbeat: Heartbeat, interval: Int64) -> Int64? {
        guard let sent, let other = heartbeat.sent else { return nil }
        let (due, overflow) = interval.multipliedReportingOverflow(by: sequence.distance(toNewer: heartbeat.sequence))
        let difference = other.subtractingSaturated(sent).subtractingSaturated(due)
        return overflow || difference == .min ? .max : abs(difference)
    }
}

extension AcceptedNumber: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(incarnation)
        writer.write(sequence)
        writer.write(sent)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        (incarnation, sequence) = (try reader.integer(), try reader.integer())
        sent = try reader.optional { reader throws(CorruptData) in try reader.integer() }
    }
}
