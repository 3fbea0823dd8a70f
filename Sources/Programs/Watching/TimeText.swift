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
        let nanoseconds = (time.unixNanoseconds % 1_000_000_000 + 1_000_000_000) % 1_000_000_000
        let digits = String(1_000_000_000 + nanoseconds).utf8.dropFirst().prefix(decimals)
        let fraction = decimals > 0 ? "." + String(Substring(digits)) : ""
        let text = Self.format(time, "%F %T" + fraction + (isUTC ? " UTC" : " %Z"), isUTC)
        return text.hasPrefix(today) ? String(Substring(text.utf8.dropFirst(today.utf8.count))) : text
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
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 128) { text in
            guard let start = text.baseAddress else { return "" }
            let count = strftime(start, text.count, format, &parts)
            return String(decoding: UnsafeRawBufferPointer(start: start, count: count), as: UTF8.self)
        }
    }
}

extension Timestamp {
    package static var now: Timestamp { Timestamp(unixNanoseconds: SystemClock.wall) }
}
