import HeartbeatProtocol
import PhiAccrual
import Platform

/// An instant as people write it: `22:00`, `2026-12-19`, `2026-12-19 22:00:30`, `2h` (ago), or RFC 3339 in UTC.
enum WrittenTime: Hashable, Sendable {
    case instant(Timestamp)
    /// Seconds since midnight, on any day.
    case timeOfDay(Int)
    case ago(Duration)

    /// - Parameter isUTC: Whether a date is in UTC, and not in the local time zone.
    init?(_ text: String, isUTC: Bool) {
        if let instant = Timestamp(text) {
            self = .instant(instant)
        } else if let time = Self.timeOfDay(text) {
            self = .timeOfDay(time)
        } else if let duration = try? Duration(parsing: text), duration > .zero {
            self = .ago(duration)
        } else {
            let parts = text.split(whereSeparator: { $0 == " " || $0 == "T" }).map(String.init)
            let date = (parts.first ?? "").split(separator: "-").map { Int32($0) }
            guard (1...2).contains(parts.count), date.count == 3, let year = date[0], let month = date[1],
                let day = date[2],
                (1970...9999).contains(year), (1...12).contains(month), (1...31).contains(day),
                let time = parts.count == 1 ? 0 : Self.timeOfDay(parts[1])
            else { return nil }
            self = .instant(Self.instant(year: year, month: month, day: day, seconds: time, isUTC: isUTC))
        }
    }

    /// `22:00` or `22:00:30`, in seconds.
    private static func timeOfDay(_ text: String) -> Int? {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        let numbers = parts.compactMap { $0.count == 2 ? Int($0) : nil }
        guard (2...3).contains(parts.count), numbers.count == parts.count, (0..<24).contains(numbers[0]),
            numbers.dropFirst().allSatisfy({ (0..<60).contains($0) })
        else { return nil }
        return numbers[0] * 3600 + numbers[1] * 60 + (numbers.count == 3 ? numbers[2] : 0)
    }

    /// The latest such instant that is not after `now`: a time of day to come means yesterday.
    func before(_ now: Timestamp, isUTC: Bool) -> Timestamp {
        switch self {
        case .instant(let instant): return instant
        case .ago(let duration):
            return Timestamp(unixNanoseconds: now.unixNanoseconds.subtractingSaturated(duration.nanoseconds))
        case .timeOfDay(let seconds):
            let today = Self.on(now, days: 0, seconds: seconds, isUTC: isUTC)
            return today <= now ? today : Self.on(now, days: -1, seconds: seconds, isUTC: isUTC)
        }
    }

    /// The first such time of day after `start`; other instants as they are.
    func after(_ start: Timestamp, at now: Timestamp, isUTC: Bool) -> Timestamp {
        guard case .timeOfDay(let seconds) = self else { return before(now, isUTC: isUTC) }
        let sameDay = Self.on(start, days: 0, seconds: seconds, isUTC: isUTC)
        return sameDay > start ? sameDay : Self.on(start, days: 1, seconds: seconds, isUTC: isUTC)
    }

    private static func on(_ date: Timestamp, days: Int32, seconds: Int, isUTC: Bool) -> Timestamp {
        var (unix, parts) = (time_t(date.unixNanoseconds / 1_000_000_000), tm())
        if isUTC { gmtime_r(&unix, &parts) } else { localtime_r(&unix, &parts) }
        return instant(
            year: parts.tm_year + 1900, month: parts.tm_mon + 1, day: parts.tm_mday + days, seconds: seconds,
            isUTC: isUTC)
    }

    private static func instant(year: Int32, month: Int32, day: Int32, seconds: Int, isUTC: Bool) -> Timestamp {
        var parts = tm()
        (parts.tm_year, parts.tm_mon, parts.tm_mday, parts.tm_isdst) = (year - 1900, month - 1, day, -1)
        (parts.tm_hour, parts.tm_min, parts.tm_sec) = (
            Int32(seconds / 3600), Int32(seconds / 60 % 60), Int32(seconds % 60)
        )
        let unix = isUTC ? timegm(&parts) : mktime(&parts)
        return Timestamp(unixNanoseconds: Int64(unix) * 1_000_000_000)
    }
}
