import PhiPlatform

/// The notation of times, as the user describes it: a pattern of `strftime` (`%d/%m/%Y %H:%M:%S`), one of Java and spreadsheets
/// (`dd/MM/yyyy HH:mm:ss`), or only the order of a date (`day-first`).
///
/// Seconds may have decimals, also if the pattern names none. A space stands for any number of spaces.
package struct TimeFormat: Sendable, CustomStringConvertible {
    private enum Part: Equatable {
        case byte(UInt8)
        case spaces, year, shortYear, month, monthName, day, dayOfYear, weekday
        case hour, minute, second, decimals, meridiem, zone, unixSeconds
    }

    package let description: String
    /// Nil if there is a pattern.
    let order: DayOrder?
    private let parts: [Part]

    package init(parsing text: String) throws(InvalidTimeOption) {
        description = text
        order = [DayOrder.dayFirst, .monthFirst, .yearFirst].first { $0.name == text }
        let parts =
            order != nil ? [] : text.contains("%") ? try Self.parts(ofPercents: text) : Self.parts(ofLetters: text)
        self.parts = parts
        let (hasMonth, hasDay) = (parts.contains(.month) || parts.contains(.monthName), parts.contains(.day))
        let hasYear = parts.contains(.year) || parts.contains(.shortYear)
        let hasDate = hasMonth && hasDay || hasYear && parts.contains(.dayOfYear) || parts.contains(.unixSeconds)
        let isTimeOfDay = parts.contains(.hour) && !hasMonth && !hasDay && !hasYear && !parts.contains(.dayOfYear)
        guard order != nil || hasDate || isTimeOfDay else {
            throw InvalidTimeOption(
                "the format \(text.debugDescription) describes no date or time of day: \(Self.advice)")
        }
        let fields: [Part] = [.year, .month, .day, .hour, .minute, .second]
        guard fields.allSatisfy({ parts.firstIndex(of: $0) == parts.lastIndex(of: $0) }) else {
            throw InvalidTimeOption("the format \(text.debugDescription) has a part twice: \(Self.advice)")
        }
    }

    private static let advice = "write, for example, '%d/%m/%Y %H:%M:%S', day-first, or month-first"

    private static func parts(ofPercents text: String) throws(InvalidTimeOption) -> [Part] {
        let single: [Character: Part] = [
            "Y": .year, "y": .shortYear, "m": .month, "b": .monthName, "B": .monthName, "h": .monthName, "d": .day,
            "e": .day, "j": .dayOfYear, "a": .weekday, "A": .weekday, "H": .hour, "I": .hour, "k": .hour, "l": .hour,
            "M": .minute, "S": .second, "f": .decimals, "N": .decimals, "L": .decimals, "p": .meridiem, "P": .meridiem,
            "z": .zone, "Z": .zone, "s": .unixSeconds, "t": .spaces, "%": .byte(UInt8(ascii: "%")),
        ]
        let short: [Character: String] = [
            "F": "%Y-%m-%d", "T": "%H:%M:%S", "D": "%m/%d/%y", "R": "%H:%M", "r": "%I:%M:%S %p",
        ]
        var (rest, parts) = (text[...], [Part]())
        while let sign = rest.popFirst() {
            guard sign == "%" else {
                parts += literal(sign)
                continue
            }
            // Padding, widths, and the point of `%.S` change nothing for a reader.
            let flags = rest.prefix { "-_:.0123456789".contains($0) }
            rest = rest.dropFirst(flags.count)
            let letter = rest.popFirst() ?? " "
            if let part = single[letter] {
                parts += part == .decimals && flags.contains(".") ? literal(".") + [part] : [part]
            } else if let pattern = short[letter] {
                parts += try Self.parts(ofPercents: pattern)
            } else {
                throw InvalidTimeOption(
                    "the format \(text.debugDescription) has the unknown part \("%\(letter)".debugDescription): \(advice)"
                )
            }
        }
        return parts
    }

    /// `mm` is the minute after an hour, and otherwise the month, as in spreadsheets.
    private static func parts(ofLetters text: String) -> [Part] {
        var (rest, parts, isQuoted) = (text[...], [Part](), false)
        while let sign = rest.first {
            let count = rest.prefix { $0 == sign }.count
            let isAfterHour = parts.contains(.hour) && !parts.contains(.minute)
            let part: Part? =
                switch sign {
                case _ where isQuoted: nil
                case "y", "Y": count == 2 ? .shortYear : .year
                case "M", "m": isAfterHour ? .minute : count > 2 ? .monthName : .month
                case "d", "D": count > 2 ? .weekday : .day
                case "E": .weekday
                case "H", "h": .hour
                case "s", "S", "f": parts.contains(.second) ? .decimals : .second
                case "a", "A", "t": .meridiem
                case "Z", "z", "X", "x": .zone
                default: nil
                }
            if sign == "'" { isQuoted.toggle() } else { parts += part.map { [$0] } ?? literal(sign) }
            rest = rest.dropFirst(part == nil ? 1 : count)
        }
        return parts
    }

    private static func literal(_ sign: Character) -> [Part] { sign == " " ? [.spaces] : sign.utf8.map(Part.byte) }

    /// Reads the time at the cursor.
    func scan(_ text: inout TimeCursor) throws(InvalidTime) -> WrittenTime {
        var fields = Fields()
        for index in parts.indices {
            guard fields.read(parts[index], &text) else { throw .otherFormat }
            if parts[index] == .second, text.isDigit(1), text.isAt(".") || text.isAt(","),
                index + 1 == parts.count || parts[index + 1] != .byte(text.peek())
            {
                text.index += 1
                fields.face.nanosecond = text.decimals()
            }
        }
        return try fields.time
    }

    private struct Fields {
        var face = ClockFace()
        private var date = WrittenDate(year: WrittenDate.noYear, month: 1, day: 1)
        private var (hasDate, hasTime) = (false, false)
        private var dayOfYear: Int16?
        private var zone: WrittenZone?

        mutating func read(_ part: Part, _ text: inout TimeCursor) -> Bool {
            func number(_ width: Int, into field: inout Int16) -> Bool {
                text.skipSpaces()
                let count = min(text.digits, width)
                field = text.take(count)
                return count > 0
            }
            switch part {
            case .byte(let byte): return text.skip(byte: byte)
            case .spaces: text.skipSpaces()
            case .year: return text.digits >= 4 && number(4, into: &date.first)
            case .shortYear:
                date.hasShortYear = true
                return number(2, into: &date.first)
            case .month: return number(2, into: &date.second)
            case .monthName:
                guard let month = text.month() else { return false }
                date.second = month
            case .day:
                hasDate = true
                return number(2, into: &date.third)
            case .dayOfYear:
                var day: Int16 = 0
                defer { dayOfYear = day }
                return number(3, into: &day)
            case .weekday: return text.word { _ in () } != nil
            case .hour:
                hasTime = true
                return number(2, into: &face.hour)
            case .minute: return number(2, into: &face.minute)
            case .second: return number(2, into: &face.second)
            case .decimals:
                guard text.isDigit() else { return false }
                face.nanosecond = text.decimals()
            case .meridiem:
                face.isAfternoon = text.meridiem()
                return face.isAfternoon != nil
            case .zone:
                let found = text.zone()
                zone = zone ?? found
                return found != nil
            case .unixSeconds: return readUnixSeconds(&text)
            }
            return true
        }

        private mutating func readUnixSeconds(_ text: inout TimeCursor) -> Bool {
            guard (1...10).contains(text.digits) else { return false }
            var seconds: Int64 = 0
            while text.isDigit() { seconds = seconds * 10 + Int64(text.take(1)) }
            let (day, rest) = (CivilDay(daysSince1970: seconds / 86_400), seconds % 86_400)
            date = WrittenDate(year: Int16(day.year), month: Int16(day.month), day: Int16(day.day))
            face = ClockFace(hour: Int16(rest / 3600), minute: Int16(rest / 60 % 60), second: Int16(rest % 60))
            if text.isDigit(1), text.skip(".") { face.nanosecond = text.decimals() }
            (hasDate, hasTime, zone) = (true, true, WrittenZone(offset: 0))
            return true
        }

        var time: WrittenTime {
            get throws(InvalidTime) {
                var time = WrittenTime(date: hasDate ? date : nil)
                if let dayOfYear, !hasDate, let newYear = date.day(.yearFirst) {
                    let day = CivilDay(daysSince1970: newYear.daysSince1970 + Int64(dayOfYear) - 1)
                    guard day.year == newYear.year else { throw .noSuchDay }
                    time.date = WrittenDate(year: Int16(day.year), month: Int16(day.month), day: Int16(day.day))
                }
                (time.timeOfDay, time.zone) = (hasTime ? try face.nanoseconds : nil, zone)
                return time
            }
        }
    }
}
