import Foundation
import PhiAccrual
import Platform

/// Minutes at which something begins, written as in a crontab: minute, hour, day of the month, month, and weekday, where 0 and
/// 7 are Sunday. If day and weekday are both restricted, either is enough.
///
/// Source: crontab in POSIX.1-2017, with the steps (`*/15`) that cron programs add.
package struct CronSchedule: Hashable, Sendable, CustomStringConvertible {
    package let description: String
    /// The numbers that each field allows, as bits.
    private let minutes, hours, days, months, weekdays: UInt64
    private let needsDay, needsWeekday: Bool

    /// - Throws: `InvalidSchedule` if the text has not five fields, or numbers that cannot be.
    package init(parsing text: String) throws(InvalidSchedule) {
        let fields = text.split(whereSeparator: \.isWhitespace).map(String.init)
        guard fields.count == 5 else {
            throw InvalidSchedule(text: text, reason: "it has \(counted(fields.count, "field"))")
        }
        func bits(_ index: Int, _ range: ClosedRange<Int>) throws(InvalidSchedule) -> UInt64 {
            guard let bits = Self.bits(of: fields[index], in: range) else {
                throw InvalidSchedule(
                    text: text,
                    reason:
                        "\"\(fields[index].escapingControls)\" allows no number from \(range.lowerBound) to \(range.upperBound)"
                )
            }
            return bits
        }
        (minutes, hours) = (try bits(0, 0...59), try bits(1, 0...23))
        (days, months) = (try bits(2, 1...31), try bits(3, 1...12))
        let weekdays = try bits(4, 0...7)
        self.weekdays = weekdays | weekdays >> 7 & 1
        (needsDay, needsWeekday) = (!fields[2].hasPrefix("*"), !fields[4].hasPrefix("*"))
        description = fields.joined(separator: " ")
        // Two leap years are at most eight years apart.
        guard (0...8 * 366).contains(where: { matches(day: $0) }) else {
            throw InvalidSchedule(text: text, reason: "no year has this day")
        }
    }

    /// Nil if the field is invalid: `*`, or numbers and ranges with commas, each with a step if it is no single number.
    private static func bits(of field: String, in range: ClosedRange<Int>) -> UInt64? {
        var bits: UInt64 = 0
        for item in field.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = item.split(separator: "/", omittingEmptySubsequences: false)
            let numbers = parts[0].split(separator: "-", omittingEmptySubsequences: false)
            let ends = parts[0] == "*" ? [range.lowerBound, range.upperBound] : numbers.compactMap { Int($0) }
            let isNumber = parts[0] != "*" && !parts[0].contains("-")
            guard parts.count <= 2, ends.count == (isNumber ? 1 : 2), let first = ends.first, let last = ends.last,
                first <= last, range.contains(first), range.contains(last),
                let step = parts.count == 1 ? 1 : isNumber ? nil : Int(parts[1]), step > 0
            else { return nil }
            for number in stride(from: first, through: last, by: step) { bits |= 1 << UInt64(number) }
        }
        return bits
    }

    // MARK: Starts

    private static let secondsPerDay = 86_400

    /// - Parameter day: In days since 1970-01-01.
    private func matches(day: Int) -> Bool {
        let date = CivilDay(daysSince1970: Int64(day))
        let weekday = (Int64(day) + 4).dividedRoundingDown(by: 7).remainder  // 1970-01-01 was a Thursday
        guard months >> UInt64(date.month) & 1 == 1 else { return false }
        let (isDay, isWeekday) = (days >> UInt64(date.day) & 1 == 1, weekdays >> UInt64(weekday) & 1 == 1)
        return needsDay && needsWeekday ? isDay || isWeekday : isDay && isWeekday
    }

    /// The last start at or before an instant, and not before `earliest`.
    /// - Parameters: In seconds since 1970.
    func lastStart(until now: Int, notBefore earliest: Int, in zone: TimeZone) -> Int? {
        for day in stride(from: Self.day(of: now, in: zone), through: Self.day(of: earliest, in: zone), by: -1)
        where matches(day: day) {
            if let start = starts(on: day, in: zone).last(where: { $0 <= now }) {
                return start >= earliest ? start : nil
            }
        }
        return nil
    }

    /// The first start after an instant, in seconds since 1970.
    func nextStart(after now: Int, in zone: TimeZone) -> Int? {
        let today = Self.day(of: now, in: zone)
        for day in today...today + 8 * 366 where matches(day: day) {
            if let start = starts(on: day, in: zone).first(where: { $0 > now }) { return start }
        }
        return nil
    }

    private static func day(of instant: Int, in zone: TimeZone) -> Int {
        let local = instant + zone.offset(at: instant)
        return Int((Double(local) / Double(secondsPerDay)).rounded(.down))
    }

    private func starts(on day: Int, in zone: TimeZone) -> [Int] {
        var starts: [Int] = []
        // Only near a change of the zone's offset is each time looked up.
        let midnight = day * Self.secondsPerDay
        let offset = zone.offset(at: midnight - Self.secondsPerDay)
        let isConstant = offset == zone.offset(at: midnight + 2 * Self.secondsPerDay)
        for hour in 0..<24 where hours >> UInt64(hour) & 1 == 1 {
            for minute in 0..<60 where minutes >> UInt64(minute) & 1 == 1 {
                let local = midnight + hour * 3600 + minute * 60
                starts.append(isConstant ? local - offset : zone.instant(of: local))
            }
        }
        return starts
    }
}

extension TimeZone {
    /// Seconds from UTC.
    fileprivate func offset(at instant: Int) -> Int {
        secondsFromGMT(for: Date(timeIntervalSince1970: Double(instant)))
    }

    /// The instant of a civil time. Of two, where clocks are set back, the first; if they skip the time, the next minute that exists.
    /// - Parameter local: What the instant would be if the zone were UTC.
    fileprivate func instant(of local: Int) -> Int {
        let (before, after) = (offset(at: local - 86_400), offset(at: local + 86_400))
        let candidates = [local - before, local - after].sorted()
        if let instant = candidates.first(where: { $0 + offset(at: $0) == local }) { return instant }
        var instant = candidates[0]
        while instant < candidates[1], offset(at: instant) == before { instant += 60 }
        return instant
    }
}

/// A schedule that cannot be parsed, or that never occurs.
package struct InvalidSchedule: Error, CustomStringConvertible {
    let text: String
    let reason: String
    package var description: String {
        "invalid schedule \"\(text.escapingControls)\": \(reason); write minute, hour, day, month, and weekday, such as '0 3 * * 0'"
    }
}
