import ArgumentParser
import PhiCivilTime
import PhiEvents
import PhiWatching

/// Options of all commands that print times.
struct TimeOptions: ParsableArguments {
    @Flag(help: "Print times in UTC, not in the local time zone.")
    var utc = false

    /// That of times that the user writes.
    var zone: CivilZone { utc ? .utc : .local }

    /// - Parameter now: Decides which date is today.
    func text(at now: Timestamp = .now) -> TimeText { TimeText(isUTC: utc, today: now) }
}
