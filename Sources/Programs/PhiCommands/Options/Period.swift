import ArgumentParser
import PhiCivilTime
import PhiCommandSupport
import PhiEvents

/// The time between the options `--since` and `--until`.
struct Period {
    let from: Timestamp
    let to: Timestamp

    /// Without an option, that end of the period is open.
    init(since: String?, until: String?, at now: Timestamp, in zone: CivilZone) throws {
        func time(_ text: String, of option: String, resolve: (TimeArgument) throws(InvalidTime) -> Timestamp) throws
            -> Timestamp
        {
            do throws(InvalidTime) { return try resolve(TimeArgument(text, at: now, in: zone)) } catch {
                throw ValidationError(
                    error.sentence(about: text, of: option, examples: "22:00, '2026-12-19 22:00', or 2h (ago)"))
            }
        }
        let start = try since.map {
            try time($0, of: "--since") { time throws(InvalidTime) in try time.before(now, in: zone) }
        }
        let end = try until.map {
            try time($0, of: "--until") { time throws(InvalidTime) in
                guard let start else { return try time.before(now, in: zone) }
                return try time.after(start, at: now, in: zone)
            }
        }
        // Two dates beyond the range of timestamps are equal.
        if let start, let end, end < start || end == start && end != .earliest && end != .latest {
            throw ValidationError("--until \(until ?? "") is not after --since \(since ?? "")")
        }
        from = start ?? .earliest
        to = end ?? .latest
    }
}
