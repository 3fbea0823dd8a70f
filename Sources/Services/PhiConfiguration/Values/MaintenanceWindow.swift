import Foundation
import HeartbeatProtocol

/// A planned absence of nodes that repeats.
package struct MaintenanceWindow: Hashable, Sendable {
    package let nodes: NodeSelection
    package let schedule: CronSchedule
    package let duration: Duration
    /// The zone of the schedule; nil for that of the machine.
    package let timeZone: TimeZone?

    package init(nodes: NodeSelection, schedule: CronSchedule, duration: Duration, timeZone: TimeZone? = nil) {
        (self.nodes, self.schedule, self.duration, self.timeZone) = (nodes, schedule, duration, timeZone)
    }

    private var zone: TimeZone { timeZone ?? .current }

    /// The end of the window that contains an instant; nil if none does. Both are in Unix nanoseconds.
    package func end(at now: Int64) -> Int64? {
        let earliest = now.subtractingSaturated(duration.nanoseconds)
        let start = schedule.lastStart(
            until: Int(now / 1_000_000_000), notBefore: Int(earliest / 1_000_000_000), in: zone)
        let end = start.map { (Int64($0) * 1_000_000_000).addingSaturated(duration.nanoseconds) }
        return end.flatMap { $0 > now ? $0 : nil }
    }

    /// When the next window begins, in Unix nanoseconds.
    package func nextStart(after now: Int64) -> Int64? {
        schedule.nextStart(after: Int(now / 1_000_000_000), in: zone).map { Int64($0) * 1_000_000_000 }
    }
}
