import PhiAccrual

/// How far a subscriber is behind its detector.
public struct FeedLag: Hashable, Sendable, CustomStringConvertible {
    package static let reportedFrom: Duration = .seconds(2)
    package static let reportInterval: Duration = .seconds(10)

    /// The next event has waited at least this long. Zero once the subscriber has caught up.
    public let time: Duration
    /// How many later events the detector has, including those that the subscriber does not want. Nil for a cluster.
    public package(set) var events: UInt64?

    public var description: String {
        guard time > .zero else { return "this subscriber has caught up" }
        let count = events.map { ", and the detector has \(counted(Int(clamping: $0), "later event"))" } ?? ""
        return "this subscriber is at least \(time.components.seconds) s behind\(count)"
    }
}

/// Notices that a subscriber is behind. Pure.
///
/// The times in events are of no use for that, because the clocks of two machines may differ. Beacons are of no use either, because
/// they wait in the same queue as the events. So a subscriber asks where the log ends, once a second while events arrive.
/// An event before that end has
/// waited at least since the answer came.
package struct LagMeter: Sendable {
    private static let questionInterval: Duration = .seconds(1)
    private static let maxEnds = 1000

    /// Where the log ended at earlier times, oldest first.
    private var ends: [(sequence: UInt64, at: Instant)] = []
    /// Nil before the first event.
    private var nextQuestion: Instant?
    /// Nil unless the last report said that the subscriber is behind.
    private var lastReport: Instant?

    package init() {}

    /// Whether a subscriber that has work should ask now where the log ends.
    mutating func isQuestionDue(at now: Instant) -> Bool {
        if let nextQuestion, now < nextQuestion { return false }
        defer { nextQuestion = now + Self.questionInterval }
        return nextQuestion != nil
    }

    package mutating func noteEnd(_ sequence: UInt64, at now: Instant) {
        guard sequence > ends.last?.sequence ?? 0 else { return }
        if ends.count == Self.maxEnds { ends = stride(from: 0, to: ends.count, by: 2).map { ends[$0] } }
        ends.append((sequence, now))
    }

    /// The sequences that follow may have been used before.
    mutating func forgetEnds() { ends = [] }

    /// What to report before this event is delivered, if anything.
    package mutating func report(before sequence: UInt64, at now: Instant) -> FeedLag? {
        while let oldest = ends.first, oldest.sequence < sequence { ends.removeFirst() }
        guard let oldest = ends.first, let newest = ends.last, now - oldest.at >= FeedLag.reportedFrom else {
            return nil
        }
        if let lastReport, now - lastReport < FeedLag.reportInterval { return nil }
        lastReport = now
        return FeedLag(time: now - oldest.at, events: newest.sequence - sequence)
    }

    /// What to report when no event is waiting, if anything.
    package mutating func reportWhenIdle(after sequence: UInt64) -> FeedLag? {
        // Events may still be on their way over a slow link.
        guard sequence >= ends.last?.sequence ?? 0 else { return nil }
        ends = []
        return lastReport.take() == nil ? nil : FeedLag(time: .zero, events: 0)
    }
}
