/// Reads a time in whichever notation it has.
///
/// ```text
/// 2025-03-17T13:05:07.123+01:00    2025/3/17 13:05         20250317T130507Z        2025年3月17日 13:05:07
/// 17.03.2025 13:05:07,5 CET        03/17/25 1:05:07 PM     17/Mar/2025:13:05:07    13:05:07 17/03/2025
/// Mon, 17 Mar 2025 13:05:07 GMT    Mar 17 13:05:07         Mon Mar 17 13:05:07 UTC 2025
/// ```
struct TimeScanner {
    /// What the text is known to be.
    enum Extent {
        /// A time and nothing else.
        case whole
        /// The cell of a date or a time of day, which may be mere digits.
        case date, timeOfDay
        /// A line that goes on. What could as well be its next word does not belong to the time.
        case start
    }

    private var text: TimeCursor
    private let extent: Extent
    private var found = WrittenTime()

    private init(_ text: UnsafeRawBufferPointer, _ extent: Extent) {
        (self.text, self.extent) = (TimeCursor(text), extent)
    }

    static func whole(_ bytes: UnsafeRawBufferPointer, _ extent: Extent = .whole) throws(InvalidTime) -> WrittenTime {
        var scanner = TimeScanner(bytes, extent)
        scanner.text.skipSpaces()
        guard try scanner.scan() else { throw .unknownNotation }
        scanner.text.skipSpaces()
        guard scanner.text.isAtEnd else { throw .unknownNotation }
        return scanner.found
    }

    /// The bytes of the time that begins a line. It must have a time of day.
    static func length(atStartOf line: UnsafeRawBufferPointer) -> Int? {
        var scanner = TimeScanner(line, .start)
        guard (try? scanner.scan()) == true, scanner.found.timeOfDay != nil, !scanner.text.isDigit(),
            !scanner.text.isLetter
        else { return nil }
        return scanner.text.index
    }

    private mutating func scan() throws(InvalidTime) -> Bool {
        let start = text
        if try dateAndTime(hasWeekday: false) { return true }
        (text, found) = (start, WrittenTime())
        if skipWeekday() { return try dateAndTime(hasWeekday: true) }
        guard try timeOfDay(mayBeDigits: extent == .timeOfDay) else { return false }
        // The date may come second.
        let end = text
        _ = text.skip(",")
        if text.skipSpaces() {
            _ = skipWeekday()
            found.date = date()
            if let date = found.date, date.hasYear, extent != .start || !date.hasShortYear { return true }
        }
        (text, found.date) = (end, nil)
        return true
    }

    private mutating func skipWeekday() -> Bool {
        guard text.weekday() else { return false }
        _ = text.skip(".")
        _ = text.skip(",")
        text.skipSpaces()
        return true
    }

    private mutating func dateAndTime(hasWeekday: Bool) throws(InvalidTime) -> Bool {
        let isDigits = text.digits > 4
        guard var date = date() else { return false }
        found.date = date
        let end = text
        let isJoined = skipSeparator()
        guard try timeOfDay(mayBeDigits: isDigits || isJoined) else {
            text = end
            return date.hasYear && (!isDigits || extent == .date)
        }
        // `date` and C's `ctime` write the year last.
        if date.first == WrittenDate.noYear, hasWeekday || extent != .start {
            var rest = text
            guard rest.skipSpaces(), rest.digits == 4 else { return true }
            date.first = rest.take(4)
            (text, found.date) = (rest, date)
            if found.zone == nil { zone() }
        }
        return true
    }

    /// Skips what stands between date and time. Returns whether that is no space.
    private mutating func skipSeparator() -> Bool {
        if text.skip("T") || text.skip("t") || text.skip("_") || text.skip(":") || text.skip("-") { return true }
        _ = text.skip(",")
        text.skipSpaces()
        if !text.isDigit(), text.skip("@") || text.skip("-") || text.skip(word: "at") { text.skipSpaces() }
        return false
    }

    // MARK: Dates. These functions move also when they fail.

    private mutating func date() -> WrittenDate? {
        switch text.digits {
        case 0: return dateAfterMonthName()
        case 1, 2: return dateAfterSmallNumber()
        case 4: return dateAfterYear()
        case 8, 14:
            let date = WrittenDate(year: text.take(4), month: text.take(2), day: text.take(2))
            return (1970..<2200).contains(date.first) && !date.validOrders.isEmpty ? date : nil
        default: return nil
        }
    }

    private mutating func dateAfterYear() -> WrittenDate? {
        let year = text.take(4)
        if text.skip(word: "年") {
            guard let month = text.small(), text.skip(word: "月"), let day = text.small(), text.skip(word: "日") else {
                return nil
            }
            return WrittenDate(year: year, month: month, day: day)
        }
        let sign = text.peek()
        guard skipDateSign(sign) || text.skip(" "),
            let month = sign == 0x20 ? text.month() : text.small() ?? text.month(),
            skipDateSign(sign) || text.skip(" ") && sign == 0x20, let day = text.small()
        else { return nil }
        if sign == UInt8(ascii: "."), !text.isDigit(1) { _ = text.skip(".") }
        return WrittenDate(year: year, month: month, day: day)
    }

    /// `-`, `/`, or a point, after which some countries leave a space.
    private mutating func skipDateSign(_ sign: UInt8) -> Bool {
        guard sign == text.peek() else { return false }
        guard text.skip(".") else { return text.skip("-") || text.skip("/") }
        _ = text.skip(" ")
        return true
    }

    private mutating func dateAfterMonthName() -> WrittenDate? {
        guard let month = text.month() else { return nil }
        _ = text.skip(".")
        guard text.skipSpaces() || text.skip("-") || text.skip("/"), let day = text.small() else { return nil }
        skipOrdinal()
        return date(month: month, day: day)
    }

    private mutating func skipOrdinal() {
        _ = text.skip(word: "th") || text.skip(word: "st") || text.skip(word: "nd") || text.skip(word: "rd")
    }

    /// Adds the year, if one follows.
    private mutating func date(month: Int16, day: Int16) -> WrittenDate {
        var rest = text
        let isJoined = rest.skip("-") || rest.skip("/")
        if !isJoined {
            _ = rest.skip(",")
            rest.skipSpaces()
        }
        let count = rest.digits
        let isShortYear = count == 2 && (isJoined || rest.peek(2) == 0x20 && rest.isDigit(3))
        guard count == 4 || isShortYear else { return WrittenDate(year: WrittenDate.noYear, month: month, day: day) }
        text = rest
        return WrittenDate(year: text.take(count), month: month, day: day, hasShortYear: isShortYear)
    }

    private mutating func dateAfterSmallNumber() -> WrittenDate? {
        guard let first = text.small() else { return nil }
        skipOrdinal()
        let sign = text.peek()
        guard skipDateSign(sign) || text.skip(" ") else { return nil }
        if let month = text.month() {
            _ = text.skip(".")
            return date(month: month, day: first)
        }
        guard sign != 0x20, let second = text.small() else { return nil }
        let hasPoints = sign == UInt8(ascii: ".")
        var date = WrittenDate(
            first: first, second: second, third: WrittenDate.noYear, orders: [.dayFirst, .monthFirst],
            usual: hasPoints ? .dayFirst : [.dayFirst, .monthFirst])
        // Without the second point, `17.03` is a number.
        guard skipDateSign(sign) else { return hasPoints ? nil : date }
        let count = text.digits
        guard count == 4 || count == 2 && text.peek(2) != sign && (!hasPoints || text.peek(2) != UInt8(ascii: ":"))
        else {
            return hasPoints && text.peek(count) == UInt8(ascii: ":") ? date : nil
        }
        date.third = text.take(count)
        if count == 2 {
            (date.hasShortYear, date.orders) = (true, .all)
            if sign == UInt8(ascii: "-") { date.usual = .all }
        }
        return date
    }

    // MARK: Times of day

    /// - Parameter mayBeDigits: Whether `130507` is one.
    private mutating func timeOfDay(mayBeDigits: Bool) throws(InvalidTime) -> Bool {
        var face = ClockFace()
        var (hasMinutes, hasSeconds) = (true, true)
        let half = text.leadingMeridiem()
        if let hour = text.small() {
            face.hour = hour
            if text.skip(word: "時") || text.skip(word: "时") { return try namedParts(after: hour, isAfternoon: half) }
            // Points and dashes, as in the names of files, count only after a date, and with seconds.
            let (sign, isColon) = (text.peek(), text.isAt(":"))
            let mayBeOther = (found.date?.hasYear == true || extent == .timeOfDay) && (text.isAt(".") || text.isAt("-"))
            hasMinutes = (isColon || mayBeOther) && text.isDigit(1) && text.skip(byte: sign)
            guard let minute = hasMinutes ? text.small() : 0 else { return false }
            hasSeconds = hasMinutes && text.isDigit(1) && text.skip(byte: sign)
            guard let second = hasSeconds ? text.small() : 0, hasSeconds || isColon || !hasMinutes else { return false }
            (face.minute, face.second) = (minute, second)
        } else {
            guard mayBeDigits, text.digits == 6 else { return false }
            face = ClockFace(hour: text.take(2), minute: text.take(2), second: text.take(2))
        }
        if hasSeconds { face.nanosecond = decimals() }
        // `05:07.1` is what a spreadsheet leaves of a time: minutes and seconds.
        if text.isDigit(1), text.isAt(".") || text.isAt(":") { return false }
        var rest = text
        rest.skipSpaces()
        face.isAfternoon = rest.meridiem()
        if face.isAfternoon != nil { text = rest } else if !hasMinutes { return false }
        face.isAfternoon = face.isAfternoon ?? half
        found.timeOfDay = try face.nanoseconds
        if !text.isAtEnd { zone() }
        return true
    }

    /// The rest of `13時05分07秒`.
    private mutating func namedParts(after hour: Int16, isAfternoon: Bool?) throws(InvalidTime) -> Bool {
        guard let minute = text.small(), text.skip(word: "分") else { return false }
        var face = ClockFace(hour: hour, minute: minute, second: 0)
        if let second = text.small() {
            (face.second, face.nanosecond) = (second, decimals())
            guard text.skip(word: "秒") else { return false }
        }
        face.isAfternoon = isAfternoon
        found.timeOfDay = try face.nanoseconds
        return true
    }

    private mutating func decimals() -> Int64 {
        guard text.isDigit(1) else { return 0 }
        var rest = text
        guard rest.skip(".") || rest.skip(",") || rest.skip(":") && rest.digits == 3 else { return 0 }
        let nanoseconds = rest.decimals()
        // In a line, a comma may also separate values.
        if extent == .start, text.isAt(","), rest.index - text.index < 4 || rest.isAt(",") || rest.isAt(".") {
            return 0
        }
        text = rest
        return nanoseconds
    }

    private mutating func zone() {
        var rest = text
        let isApart = rest.skipSpaces()
        let start = rest
        guard let zone = rest.zone() else { return }
        if extent == .start, isApart, !start.isLetter {
            // A negative value is no offset.
            guard rest.index - start.index >= 5, zone.offset % 900 == 0, abs(zone.offset) <= 14 * 3600 else { return }
        }
        (text, found.zone) = (rest, zone)
        if !text.isAtEnd, start.isAt("+") || start.isAt("-") || rest.index - start.index > 4 || rest.isAt("[") {
            skipNameOfZone()
        }
    }

    /// What repeats an offset: `CET` or `+01` in Go, `[Europe/Berlin]` in Java, `(Central European Time)` in JavaScript.
    private mutating func skipNameOfZone() {
        var rest = text
        let isApart = rest.skipSpaces()
        if isApart ? extent != .start && rest.skip("(") : rest.skip("[") && rest.isLetter {
            while !rest.isAtEnd, !rest.isAt(isApart ? ")" : "]") { rest.index += 1 }
            if rest.skip(isApart ? ")" : "]") { text = rest }
        } else if isApart, let name = rest.zone(), name.offset == found.zone?.offset || name.isAmbiguous {
            text = rest
            // Go adds its monotonic clock.
            guard rest.skipSpaces(), rest.skip("m"), rest.skip("="), rest.skip("+") else { return }
            while rest.isDigit() || rest.isAt(".") { rest.index += 1 }
            text = rest
        }
    }
}
