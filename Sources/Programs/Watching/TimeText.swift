import PhiEvents
import PhiPlatform

/// Formats instants for people: `14:02:11 CET`, and with the date unless it is today: `2026-12-19 14:02:11 CET`.
package struct TimeText: Sendable {
    private let isUTC: Bool
    private let today: String

    package init(isUTC: Bool, today: Timestamp) {
        self.isUTC = isUTC
        self.today = Self.format(today, "%Y-%m-%d ", isUTC)
    }

    /// - Parameter decimals: Decimals of the second, at most nine.
    package func format(_ time: Timestamp, decimals: Int = 0) -> String {
        let date = Self.format(time, "%Y-%m-%d ", isUTC)
        let fraction = String(time.description.dropLast().suffix(9).prefix(decimals))
        return (date == today ? "" : date) + Self.format(time, "%H:%M:%S", isUTC)
            + (decimals > 0 ? ".\(fraction)" : "") + Self.format(time, " %Z", isUTC)
    }

    /// Says the date of the end too if the range begins on another day.
    package func range(from start: Timestamp, to end: Timestamp) -> String {
        let startDate = Self.format(start, "%Y-%m-%d ", isUTC)
        let endDate = Self.format(end, "%Y-%m-%d ", isUTC)
        let omittedDate = endDate == today && startDate != today ? endDate : ""
        return "from \(format(start)) to \(omittedDate)\(format(end))"
    }

    private static func format(_ time: Timestamp, _ format: String, _ isUTC: Bool) -> String {
        var seconds = time_t(time.unixNanoseconds / 1_000_000_000)
        var parts = tm()
        if isUTC { gmtime_r(&seconds, &parts) } else { localtime_r(&seconds, &parts) }
        var text = [CChar](repeating: 0, count: 64)
        let count = strftime(&text, text.count, format, &parts)
        let result = String(decoding: text.prefix(count).map(UInt8.init(bitPattern:)), as: UTF8.self)
        return isUTC && format.contains("%Z") ? " UTC" : result
    }
}

extension Timestamp {
    package static var now: Timestamp { Timestamp(unixNanoseconds: SystemClock.wall) }
}
