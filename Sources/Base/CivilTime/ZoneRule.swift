/// The rule at the end of a zone's file, which covers all years after its table. An example is `CET-1CEST,M3.5.0,M10.5.0/3`.
///
/// Source: POSIX, “Other Environment Variables”, `TZ`, with the extensions of RFC 9636, section 3.3.
struct ZoneRule: Sendable {
    /// When clocks are changed in each year.
    fileprivate struct Change {
        enum Day {
            /// `M3.5.0`. Week 5 is the last one of the month, and weekday 0 is Sunday.
            case weekday(Int64, week: Int64, month: Int64)
            /// `J60`. It counts from 1, and leaves out February 29.
            case ofCommonYear(Int64)
            /// `59`. It counts from 0.
            case ofYear(Int64)
        }
        var day: Day
        /// Seconds from the start of that day, by the clocks before the change. It may be negative, or more than a day.
        var time: Int64
    }
    private struct Summer {
        var offset: Int64
        var start: Change
        var end: Change
    }

    /// Seconds ahead of UTC.
    private let standardOffset: Int64
    private var summer: Summer?

    /// The calendar repeats after 400 years.
    private static let cycle: Int64 = 146_097 * 86_400  // s

    init?(_ text: ArraySlice<UInt8>) {
        var text = text
        // The notation counts hours to the west.
        guard text.skipName(), let behind = text.takeTime() else { return nil }
        standardOffset = -behind
        if text.isEmpty { return }
        guard text.skipName() else { return nil }
        let summerOffset = -(text.takeTime() ?? behind - 3600)
        guard let start = text.takeChange(), let end = text.takeChange(), text.isEmpty else { return nil }
        summer = Summer(offset: summerOffset, start: start, end: end)
    }

    /// Whether its clocks are less than a day from UTC, as those of all real zones are.
    var isWithinDay: Bool { abs(standardOffset) < 86_400 && abs(summer?.offset ?? 0) < 86_400 }

    /// Such as `+09:00`; nil if it has a summer time.
    var fixedOffset: String? { summer == nil ? CivilZone.name(ofOffset: standardOffset) : nil }

    /// Seconds ahead of UTC at a Unix time in seconds.
    func offset(at time: Int64) -> Int64 {
        guard let summer else { return standardOffset }
        let time = time.dividedRoundingDown(by: Self.cycle).remainder
        let year = CivilDay(daysSince1970: (time + standardOffset).dividedRoundingDown(by: 86_400).quotient).year
        let start = summer.start.reading(in: year) - standardOffset
        let end = summer.end.reading(in: year) - summer.offset
        // In the southern hemisphere, summer includes the turn of the year.
        let isSummer = start <= end ? start <= time && time < end : start <= time || time < end
        return isSummer ? summer.offset : standardOffset
    }
}

extension ZoneRule.Change {
    /// What clocks show at the change, in seconds since they showed 1970-01-01 00:00.
    fileprivate func reading(in year: Int64) -> Int64 { days(in: year) * 86_400 + time }

    private func days(in year: Int64) -> Int64 {
        func firstDay(of month: Int64) -> Int64 {
            var first = CivilDay(daysSince1970: 0)
            first.year = year + month / 13
            first.month = (month - 1) % 12 + 1
            return first.daysSince1970
        }
        switch day {
        case .ofYear(let number): return firstDay(of: 1) + number
        case .ofCommonYear(let number):
            return number < 60 ? firstDay(of: 1) + number - 1 : firstDay(of: 3) + number - 60
        case .weekday(let weekday, let week, let month):
            let first = firstDay(of: month)
            let thursday: Int64 = 4  // 1970-01-01
            let days = first + (weekday - thursday - first).dividedRoundingDown(by: 7).remainder + 7 * (week - 1)
            return days < firstDay(of: month + 1) ? days : days - 7
        }
    }
}

extension ArraySlice<UInt8> {
    private mutating func skip(_ character: Unicode.Scalar) -> Bool {
        guard first == UInt8(ascii: character) else { return false }
        removeFirst()
        return true
    }

    /// `CET` or `<+03>`.
    fileprivate mutating func skipName() -> Bool {
        if skip("<") {
            self = drop { $0 != UInt8(ascii: ">") }
            return skip(">")
        }
        let before = count
        self = drop { Unicode.Scalar($0).properties.isAlphabetic }
        return count < before
    }

    private mutating func takeNumber(in range: ClosedRange<Int64>) -> Int64? {
        let digits = prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        guard let number = Int64(String(decoding: digits, as: UTF8.self)), range.contains(number) else { return nil }
        removeFirst(digits.count)
        return number
    }

    /// `-1` or `2:45`, in seconds.
    fileprivate mutating func takeTime() -> Int64? {
        let isNegative = !skip("+") && skip("-")
        guard let hours = takeNumber(in: 0...167) else { return nil }
        var seconds = hours * 3600
        for unit: Int64 in [60, 1] where skip(":") {
            guard let number = takeNumber(in: 0...59) else { return nil }
            seconds += number * unit
        }
        return isNegative ? -seconds : seconds
    }

    /// `,M10.5.0/3`.
    fileprivate mutating func takeChange() -> ZoneRule.Change? {
        guard skip(","), let day = takeDay(), let time = skip("/") ? takeTime() : 2 * 3600 else { return nil }
        return ZoneRule.Change(day: day, time: time)
    }

    private mutating func takeDay() -> ZoneRule.Change.Day? {
        if skip("J") { return takeNumber(in: 1...365).map { .ofCommonYear($0) } }
        guard skip("M") else { return takeNumber(in: 0...365).map { .ofYear($0) } }
        guard let month = takeNumber(in: 1...12), skip("."), let week = takeNumber(in: 1...5), skip("."),
            let weekday = takeNumber(in: 0...6)
        else { return nil }
        return .weekday(weekday, week: week, month: month)
    }
}
