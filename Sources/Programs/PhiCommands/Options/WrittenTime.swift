import HeartbeatProtocol
import PhiAccrual
import Platform

/// An instant as people write it: `22:00`, `2026-12-19`, `2026-12-19 22:00:30`, `2h` (ago), or RFC 3339 in UTC.
///
/// A date beyond the range of `Timestamp` means the end of that range: no event is earlier, or later.
enum WrittenTime: Hashable, Sendable {
    case instant(Timestamp)
    /// Seconds since midnight, on any day.
    case timeOfDay(Int64)
    case ago(Duration)

    /// - Parameter zone: That of a date. Where its clocks show a time twice, the first one is meant.
    init(_ text: String, in zone: CivilZone) throws(InvalidTime) {
        if let instant = Timestamp(text) {
            self = .instant(instant)
        } else if let time = try Self.timeOfDay(text[...]) {
            self = .timeOfDay(time)
        } else if let duration = try? Duration(parsing: text), duration > .zero {
            self = .ago(duration)
        } else if text.hasSuffix("Z") {
            // RFC 3339 that `Timestamp` refuses is impossible, or so far away that decimals make no difference.
            self = .instant(try Self.date(text.dropLast().prefix { $0 != "." }, in: .utc))
            guard self == .instant(.earliest) || self == .instant(.latest) else { throw .unknownNotation }
        } else {
            self = .instant(try Self.date(text[...], in: zone))
        }
    }

    /// `2026-12-19`, or the same with a time of day.
    private static func date(_ text: Substring, in zone: CivilZone) throws(InvalidTime) -> Timestamp {
        let parts = text.split { $0 == " " || $0 == "T" }
        let date = (parts.first ?? "").split(separator: "-", omittingEmptySubsequences: false)
        let numbers = date.compactMap(number)
        guard (1...2).contains(parts.count), date.count == 3, numbers.count == 3, date[0].count == 4 else {
            throw .unknownNotation
        }
        guard let day = CivilDay(year: numbers[0], month: numbers[1], day: numbers[2]) else { throw .noSuchDay }
        let midnight = day.daysSince1970 * 86_400
        guard parts.count == 2 else { return zone.firstInstant(from: midnight) }
        guard let time = try timeOfDay(parts[1]) else { throw .unknownNotation }
        guard let instant = zone.instants(showing: midnight + time).first else { throw .skipped(on: day) }
        return instant
    }

    /// `22:00` or `22:00:30`, in seconds; nil for another notation.
    private static func timeOfDay(_ text: Substring) throws(InvalidTime) -> Int64? {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        let numbers = parts.compactMap { $0.count == 2 ? number($0) : nil }
        guard (2...3).contains(parts.count), numbers.count == parts.count else { return nil }
        guard numbers[0] < 24, numbers.allSatisfy({ $0 < 60 }) else { throw .noSuchTimeOfDay }
        return numbers[0] * 3600 + numbers[1] * 60 + (numbers.count == 3 ? numbers[2] : 0)
    }

    /// Digits without a sign.
    private static func number(_ text: Substring) -> Int64? {
        text.allSatisfy(\.isNumber) ? Int32(text).map(Int64.init) : nil
    }

    /// The latest such instant that is not after `now`: a time of day to come means yesterday.
    /// - Throws: If the clocks skipped the time of day when it was last due.
    func before(_ now: Timestamp, in zone: CivilZone) throws(InvalidTime) -> Timestamp {
        switch self {
        case .instant(let instant): return instant
        case .ago(let duration):
            return Timestamp(unixNanoseconds: now.unixNanoseconds.subtractingSaturated(duration.nanoseconds))
        case .timeOfDay(let seconds):
            let today = zone.midnight(before: now) + seconds
            let due = zone.firstInstant(from: today) <= now ? today : today - 86_400
            guard let instant = zone.instants(showing: due).last(where: { $0 <= now }) else { throw .skipping(due) }
            return instant
        }
    }

    /// The first such time of day after `start`; other instants as they are.
    /// - Throws: If the clocks skip the time of day when it is next due.
    func after(_ start: Timestamp, at now: Timestamp, in zone: CivilZone) throws(InvalidTime) -> Timestamp {
        guard case .timeOfDay(let seconds) = self else { return try before(now, in: zone) }
        let sameDay = zone.midnight(before: start) + seconds
        if let instant = zone.instants(showing: sameDay).first(where: { $0 > start }) { return instant }
        let due = zone.firstInstant(from: sameDay) > start ? sameDay : sameDay + 86_400
        guard let instant = zone.instants(showing: due).first else { throw .skipping(due) }
        return instant
    }
}

/// Why a text names no instant.
enum InvalidTime: Error, Hashable {
    case unknownNotation, noSuchDay, noSuchTimeOfDay
    /// The clocks are set forward over it.
    case skipped(on: CivilDay)

    fileprivate static func skipping(_ reading: Int64) -> InvalidTime {
        .skipped(on: CivilDay(daysSince1970: reading.dividedRoundingDown(by: 86_400).quotient))
    }

    /// - Parameter examples: Of what the option accepts.
    func sentence(about text: String, of option: String, examples: String) -> String {
        let reason =
            switch self {
            case .unknownNotation: "write, for example, \(examples)"
            case .noSuchDay: "the calendar has no such day"
            case .noSuchTimeOfDay: "a time of day is from 00:00 to 23:59:59"
            case .skipped(let day):
                "local clocks skip it on \(day.year)-\(Self.twoDigits(day.month))-\(Self.twoDigits(day.day)), "
                    + "when they are set forward; write another time, or use --utc"
            }
        return "\(option) \"\(text.escapingControls)\" is not a time: \(reason)"
    }

    private static func twoDigits(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
}
