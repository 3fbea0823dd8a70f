import PhiPlatform

/// Why a text names no instant.
package enum InvalidTime: Error, Hashable {
    case unknownNotation
    /// It does not have the `TimeFormat` that the user gave.
    case otherFormat
    case noSuchDay, noSuchTimeOfDay
    /// Its nanoseconds since 1970 need more than 64 bits.
    case outOfRange
    /// Day and month cannot be told apart, and it matters.
    case ambiguousDate
    /// The clocks are set forward over it.
    case skipped(on: CivilDay)

    package static func skipping(_ reading: Int64) -> InvalidTime {
        .skipped(on: CivilDay(daysSince1970: reading.dividedRoundingDown(by: 86_400).quotient))
    }

    /// The cause, for a time in a file.
    package var reason: String {
        switch self {
        case .unknownNotation: "write it like 2026-12-19 22:00:30, or describe it with --time-format"
        case .otherFormat: "it does not match --time-format"
        case .noSuchDay: "the calendar has no such day"
        case .noSuchTimeOfDay: "a time of day is from 00:00 to 23:59:59"
        case .outOfRange: "the year must be from 1678 to 2261"
        case .ambiguousDate:
            "the order of day and month is ambiguous: add --time-format day-first, month-first, or year-first"
        case .skipped(let day): "the clocks of --timezone skip it on \(day.text), when they are set forward"
        }
    }
}

/// A format or a zone that cannot be used.
package struct InvalidTimeOption: Error, Hashable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

extension CivilDay {
    /// `2026-12-19`.
    package var text: String { "\(year)-\(month < 10 ? "0" : "")\(month)-\(day < 10 ? "0" : "")\(day)" }
}
