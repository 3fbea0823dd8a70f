import PhiCivilTime
import PhiEvents

/// A planned absence of nodes that repeats.
package struct MaintenanceWindow: Hashable, Sendable {
    package let nodes: NodeSelection
    package let schedule: CronSchedule
    package let duration: Duration
    /// The zone of the schedule; nil for that of the machine.
    package let timeZone: WindowZone?
    /// Whether the nodes are suspected as usual, and only their alerts wait.
    package let isAlertsOnly: Bool

    package init(
        nodes: NodeSelection, schedule: CronSchedule, duration: Duration, timeZone: WindowZone? = nil,
        isAlertsOnly: Bool = false
    ) {
        (self.nodes, self.schedule, self.duration, self.timeZone) = (nodes, schedule, duration, timeZone)
        self.isAlertsOnly = isAlertsOnly
    }

    private var zone: CivilZone { timeZone?.zone ?? .local }

    /// The end of the window that contains an instant; nil if none does. Both are in Unix nanoseconds.
    package func end(at now: Int64) -> Int64? {
        let earliest = now.subtractingSaturated(duration.nanoseconds)
        let start = schedule.lastStart(
            until: now / 1_000_000_000, notBefore: earliest / 1_000_000_000, in: zone)
        let end = start.map { ($0 * 1_000_000_000).addingSaturated(duration.nanoseconds) }
        return end.flatMap { $0 > now ? $0 : nil }
    }

    /// When the next window begins, in Unix nanoseconds.
    package func nextStart(after now: Int64) -> Int64? {
        schedule.nextStart(after: now / 1_000_000_000, in: zone).map { $0 * 1_000_000_000 }
    }
}
