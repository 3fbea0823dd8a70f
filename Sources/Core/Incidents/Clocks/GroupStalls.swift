import PhiAccrual
import PhiAlertTiming

/// When a node of each group last came back from a stall. This is all that the wait for an alert learns.
package struct GroupStalls: Hashable, Sendable {
    /// By the name of the group.
    private(set) var times: [String: Timestamp] = [:]

    /// Beyond so many groups, the one with the oldest stall is forgotten.
    private static let maxGroups = 10_000
    /// A busy fleet has many stalls, and each save is a write to the disk. So a saved time may be this much too old.
    private static let precisionOfSaves = Duration.seconds(3600)

    package init() {}

    /// Nil if no stall of the group is known. A clock that was set back does not make a stall count for ever.
    func timeSinceStall(in group: String, at now: Timestamp) -> Duration? {
        times[group].map { Self.time(between: $0, and: now) }
    }

    /// Whether it has anything that is worth another save.
    package func isNews(after saved: GroupStalls) -> Bool {
        guard self != saved else { return false }
        return times.contains { group, time in
            saved.timeSinceStall(in: group, at: time).map { $0 > Self.precisionOfSaves } ?? true
        }
    }

    mutating func note(stallIn group: String, at time: Timestamp) {
        times[group] = time
        guard times.count > Self.maxGroups, let oldest = times.min(by: { ($0.value, $0.key) < ($1.value, $1.key) })
        else { return }
        times[oldest.key] = nil
    }

    /// Adds what an earlier run or another observer has saved, unless it is too old or a later stall is known.
    mutating func adopt(_ saved: [String: Timestamp], at now: Timestamp) {
        for (group, time) in saved.sorted(by: { $0.key < $1.key }) {
            let age = Self.time(between: time, and: now)
            let isLatest = timeSinceStall(in: group, at: now).map { age < $0 } ?? true
            if isLatest, age <= AlertWaits.stallMemory { note(stallIn: group, at: time) }
        }
    }

    private static func time(between one: Timestamp, and other: Timestamp) -> Duration {
        .nanoseconds(max(one, other).unixNanoseconds.subtractingSaturated(min(one, other).unixNanoseconds))
    }
}
