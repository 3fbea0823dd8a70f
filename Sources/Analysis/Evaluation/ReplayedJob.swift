import PhiAccrual

/// What the pings of a replayed trace state about their jobs. The times of the trace are Unix times.
package struct ReplayedJob: Sendable {
    private var details = PingDetails()
    private let zone: CivilZone
    /// The year for which `details` has the offsets of the zone.
    private var year: Int64?

    /// Earlier times count from the start of a machine or of a recording, and not from 1970.
    private static let earliestYear: Int64 = 20

    package init(schedule: CronSchedule?, zone: CivilZone, grace: Duration?) {
        details.terms.schedule = schedule
        details.terms.grace = grace?.nanoseconds
        self.zone = zone
    }

    /// - Throws: If a schedule cannot be applied to this time.
    mutating func details(at now: Instant) throws -> PingDetails {
        let present = ZoneOffsets.year(of: now.nanoseconds)
        guard details.terms.schedule != nil, present != year else { return details }
        guard present >= Self.earliestYear else { throw TraceWithoutDates() }
        details.terms.zone = ZoneOffsets(zone, around: now.nanoseconds)
        year = present
        return details
    }
}

struct TraceWithoutDates: Error, CustomStringConvertible {
    let description = "--schedule needs a trace with dates or Unix times, but the times of this one lie before 1990"
}
