/// Minutes at which something begins, written as in a crontab: minute, hour, day of the month, month, and weekday, where 0 and
/// 7 are Sunday. If day and weekday are both restricted, either is enough. All times are seconds since 1970.
///
/// Source: crontab(5) and cron(8) of Debian's cron 3.0pl1, which also say what happens when clocks change. The forms `20/15` and `?`
/// are from Kubernetes.
package struct CronSchedule: Hashable, Sendable, CustomStringConvertible {
    package let description: String
    /// The numbers that each field allows, as bits.
    private let minutes, hours, days, months, weekdays: UInt64
    private let needsDay, needsWeekday: Bool
    /// Whether neither minute nor hour begins with `*`. Such a schedule begins once even if clocks skip or repeat its time.
    private let hasFixedTimes: Bool

    package static let maxBytes = 256
    private static let secondsPerDay: Int64 = 86_400
    /// Every date recurs on every weekday within 40 years.
    private static let maxDaysBetweenStarts: Int64 = 40 * 366
    private static let monthNames = [
        "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
    ]
    private static let weekdayNames = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"]
    private static let shorthands = [
        "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
        "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
    ]

    /// - Throws: If the text has not five fields, or numbers that cannot be.
    package init(parsing text: String) throws(InvalidSchedule) {
        guard text.utf8.count <= Self.maxBytes else {
            throw InvalidSchedule(text: text.prefix(20) + "…", reason: "it has more than \(Self.maxBytes) bytes")
        }
        description = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        let written = description.lowercased()
        let fields = (Self.shorthands[written] ?? written).split(separator: " ").map { $0 == "?" ? "*" : $0 }
        guard fields.count == 5 else {
            let reason =
                written.hasPrefix("@") ? "it names no regular time" : "it has \(counted(fields.count, "field"))"
            throw InvalidSchedule(text: text, reason: reason)
        }
        func bits(_ index: Int, _ range: ClosedRange<Int>, names: [String] = []) throws(InvalidSchedule) -> UInt64 {
            if let bits = Self.bits(of: fields[index], in: range, names: names) { return bits }
            let field = String(fields[index]).escapingControls
            let choices =
                "a number from \(range.lowerBound) to \(range.upperBound), an ascending range, or a step like */2"
            throw InvalidSchedule(text: text, reason: "\"\(field)\" is not \(choices)")
        }
        minutes = try bits(0, 0...59)
        hours = try bits(1, 0...23)
        days = try bits(2, 1...31)
        months = try bits(3, 1...12, names: Self.monthNames)
        let weekdays = try bits(4, 0...7, names: Self.weekdayNames)
        self.weekdays = weekdays | weekdays >> 7 & 1
        needsDay = !fields[2].hasPrefix("*")
        needsWeekday = !fields[4].hasPrefix("*")
        hasFixedTimes = !fields[0].hasPrefix("*") && !fields[1].hasPrefix("*")
        guard (0...Self.maxDaysBetweenStarts).contains(where: matches(day:)) else {
            throw InvalidSchedule(text: text, reason: "no year has this day")
        }
    }

    /// Nil if the field is invalid: `*`, or numbers and ranges with commas, each perhaps with a step.
    /// - Parameter names: What may stand for the numbers of the range, in their order.
    private static func bits(of field: Substring, in range: ClosedRange<Int>, names: [String]) -> UInt64? {
        func number(_ text: Substring) -> Int? {
            names.firstIndex(of: String(text)).map { range.lowerBound + $0 } ?? Int(text)
        }
        var bits: UInt64 = 0
        for item in field.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = item.split(separator: "/", omittingEmptySubsequences: false)
            let numbers = parts[0].split(separator: "-", omittingEmptySubsequences: false).map(number)
            var ends = parts[0] == "*" ? [range.lowerBound, range.upperBound] : numbers
            if ends.count == 1, parts.count == 2 {
                // `20/15` goes on to the end of the field. A week ends on Saturday, although 7 is valid too.
                ends.append(names == weekdayNames ? max(6, ends[0] ?? 0) : range.upperBound)
            }
            guard parts.count <= 2, ends.count <= 2, let first = ends[0], let last = ends[ends.count - 1],
                first <= last, range.contains(first), range.contains(last),
                let step = parts.count == 1 ? 1 : Int(parts[1]), step > 0
            else { return nil }
            for number in stride(from: first, through: last, by: step) { bits |= 1 << UInt64(number) }
        }
        return bits
    }

    // MARK: Starts

    /// The last start at or before a time, and not before `earliest`.
    package func lastStart(until now: Int64, notBefore earliest: Int64, in zone: CivilZone) -> Int64? {
        for day in stride(from: Self.day(of: now, in: zone), through: Self.day(of: earliest, in: zone), by: -1)
        where matches(day: day) {
            if let start = starts(on: day, in: zone).last(where: { $0 <= now }) {
                return start >= earliest ? start : nil
            }
        }
        return nil
    }

    /// The first start after a time; nil if the clocks of the zone skip all of them.
    package func nextStart(after now: Int64, in zone: CivilZone) -> Int64? {
        let today = Self.day(of: now, in: zone)
        for day in today...today + Self.maxDaysBetweenStarts where matches(day: day) {
            if let start = starts(on: day, in: zone).first(where: { $0 > now }) { return start }
        }
        return nil
    }

    /// The longest time between two starts in eight years without summer time, such as three days for a schedule of weekdays.
    package var longestGap: Int64 {
        let times = timesOfDay
        let withinDay = zip(times.dropFirst(), times).map(-).max() ?? 0
        let days = (0...8 * 366).filter(matches(day:))
        let daysApart = zip(days.dropFirst(), days).map(-).max() ?? Self.maxDaysBetweenStarts
        return max(withinDay, daysApart * Self.secondsPerDay + times[0] - times[times.count - 1])
    }

    /// - Parameter day: In days since 1970-01-01.
    private func matches(day: Int64) -> Bool {
        let date = CivilDay(daysSince1970: day)
        let weekday = (day + 4).dividedRoundingDown(by: 7).remainder  // 1970-01-01 was a Thursday
        guard months >> UInt64(date.month) & 1 == 1 else { return false }
        let isDay = days >> UInt64(date.day) & 1 == 1
        let isWeekday = weekdays >> UInt64(weekday) & 1 == 1
        return needsDay && needsWeekday ? isDay || isWeekday : isDay && isWeekday
    }

    private static func day(of time: Int64, in zone: CivilZone) -> Int64 { zone.midnight(before: time) / secondsPerDay }

    /// In seconds after midnight, in ascending order. There is at least one.
    private var timesOfDay: [Int64] {
        var times: [Int64] = []
        for hour in 0..<24 as Range<Int64> where hours >> hour & 1 == 1 {
            for minute in 0..<60 as Range<Int64> where minutes >> minute & 1 == 1 {
                times.append(hour * 3600 + minute * 60)
            }
        }
        return times
    }

    /// In ascending order.
    private func starts(on day: Int64, in zone: CivilZone) -> [Int64] {
        let readings = timesOfDay.map { day * Self.secondsPerDay + $0 }
        if let offset = zone.steadyOffset(onDay: day) { return readings.map { $0 - offset } }
        if hasFixedTimes { return readings.map(zone.firstInstant(from:)) }
        return readings.compactMap(zone.instants(showing:)).flatMap { [$0.first, $0.last] }.sorted()
    }
}
