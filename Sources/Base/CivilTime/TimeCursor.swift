/// A position in the text of a time, and the small parts that all notations share. What returns nil or false has not moved.
struct TimeCursor {
    private let text: UnsafeRawBufferPointer
    private let count: Int
    var index = 0

    init(_ text: UnsafeRawBufferPointer) { (self.text, count) = (text, text.count) }

    var isAtEnd: Bool { index >= count }

    /// 0 beyond the end.
    @inline(__always) func peek(_ ahead: Int = 0) -> UInt8 {
        index &+ ahead < count ? text.baseAddress?.load(fromByteOffset: index &+ ahead, as: UInt8.self) ?? 0 : 0
    }
    @inline(__always) func isDigit(_ ahead: Int = 0) -> Bool { peek(ahead) &- 48 < 10 }
    @inline(__always) var isLetter: Bool { (peek() | 0x20) &- 97 < 26 }
    @inline(__always) func isAt(_ sign: Unicode.Scalar) -> Bool { peek() == UInt8(truncatingIfNeeded: sign.value) }

    /// Whether a word ends here, and does not go on as a name or a path does.
    var isAtBoundary: Bool { !isDigit() && !isLetter && peek() < 0x80 && !isAt("_") && !isAt("/") && !isAt("=") }

    @inline(__always) mutating func skip(_ sign: Unicode.Scalar) -> Bool { skip(byte: UInt8(ascii: sign)) }

    @inline(__always) mutating func skip(byte: UInt8) -> Bool {
        guard peek() == byte, !isAtEnd else { return false }
        index &+= 1
        return true
    }

    /// - Parameter word: In small letters; capitals match, too.
    mutating func skip(word: StaticString) -> Bool {
        let end = index + word.utf8CodeUnitCount
        guard end <= count, isLetter || peek() >= 0x80,
            TimeWords.begins(word, with: UnsafeRawBufferPointer(rebasing: text[index..<end]))
        else { return false }
        index = end
        return true
    }

    /// Also the no-break spaces that Java and browsers write before `PM`.
    @inline(__always) @discardableResult mutating func skipSpaces() -> Bool {
        let start = index
        while skip(" ") || skip("\t") || peek() >= 0xC2 && (skip(word: "\u{A0}") || skip(word: "\u{202F}")) {}
        return index > start
    }

    /// How many digits come next.
    @inline(__always) var digits: Int {
        var count = 0
        while isDigit(count) { count &+= 1 }
        return count
    }

    /// The next digits, which the caller has counted: at most four.
    @inline(__always) mutating func take(_ count: Int) -> Int16 {
        var value: Int16 = 0
        for ahead in 0..<count { value = value &* 10 &+ Int16(peek(ahead) &- 48) }
        index &+= count
        return value
    }

    /// A number of one or two digits that no digit follows.
    @inline(__always) mutating func small() -> Int16? {
        guard isDigit() else { return nil }
        return !isDigit(1) ? take(1) : !isDigit(2) ? take(2) : nil
    }

    /// The digits after a decimal point, in nanoseconds.
    @inline(__always) mutating func decimals() -> Int64 {
        var (nanoseconds, unit): (Int64, Int64) = (0, 100_000_000)
        while isDigit() {
            nanoseconds &+= Int64(take(1)) &* unit
            unit /= 10
        }
        return nanoseconds
    }

    /// What `meaning` makes of the letters that come next. Those beyond ASCII are the accented ones of Latin-1.
    mutating func word<Meaning>(_ meaning: (UnsafeRawBufferPointer) -> Meaning?) -> Meaning? {
        var end = self
        while end.isLetter || end.peek() == 0xC3 { end.index += end.isLetter ? 1 : 2 }
        guard end.index > index, end.index <= count,
            let found = meaning(UnsafeRawBufferPointer(rebasing: text[index..<end.index]))
        else { return nil }
        self = end
        return found
    }

    mutating func month() -> Int16? { word(TimeWords.month) }
    mutating func weekday() -> Bool { word { TimeWords.isWeekday($0) ? () : nil } != nil }

    /// `AM`, `pm`, or `p.m.`: whether it is after noon.
    mutating func meridiem() -> Bool? {
        let letter = peek() | 0x20
        guard letter == UInt8(ascii: "a") || letter == UInt8(ascii: "p") else { return nil }
        var rest = self
        rest.index += 1
        if rest.skip(".") { rest.skipSpaces() }
        guard rest.skip(word: "m") else { return nil }
        _ = rest.skip(".")
        guard rest.isAtBoundary, !rest.isAt("-") else { return nil }
        self = rest
        return letter == UInt8(ascii: "p")
    }

    /// Chinese, Japanese, and Korean name the half of the day before the hour. Returns whether it is the afternoon.
    mutating func leadingMeridiem() -> Bool? {
        guard peek() >= 0x80 else { return nil }
        let isAfternoon = skip(word: "下午") || skip(word: "午後") || skip(word: "오후")
        guard isAfternoon || skip(word: "上午") || skip(word: "午前") || skip(word: "오전") else { return nil }
        skipSpaces()
        return isAfternoon
    }

    /// `Z`, `UTC`, `+01:00`, `+0100`, `-05`, `GMT+1`, or mosquitto's `Z+0100`, in seconds.
    mutating func numericZone() -> Int32? {
        guard isLetter else { return signedOffset() }
        var rest = self
        guard rest.skip(word: "z") || rest.skip(word: "utc") || rest.skip(word: "gmt"), rest.isAtBoundary else {
            return nil
        }
        let offset = rest.signedOffset()
        guard offset != nil || !rest.isAt("-") else { return nil }
        self = rest
        return offset ?? 0
    }

    private mutating func signedOffset() -> Int32? {
        var rest = self
        let isBehind = rest.skip("-")
        guard isBehind || rest.skip("+") else { return nil }
        let count = rest.digits
        guard count == 1 || count == 2 || count == 4 else { return nil }
        let hours = rest.take(min(count, 2))
        if count < 4, rest.isAt(":"), rest.isDigit(1) { rest.index += 1 }
        let minutes = rest.digits == 2 ? rest.take(2) : 0
        guard hours < 24, minutes < 60, !rest.isDigit() else { return nil }
        self = rest
        return (Int32(hours) * 60 + Int32(minutes)) * (isBehind ? -60 : 60)
    }

    mutating func zone() -> WrittenZone? {
        if let offset = numericZone() { return WrittenZone(offset: offset) }
        var rest = self
        guard let zone = rest.word(TimeWords.zone), rest.isAtBoundary, !rest.isAt("-") else { return nil }
        self = rest
        return zone
    }
}

/// The numbers on a clock, not yet checked.
struct ClockFace {
    var hour: Int16 = 0, minute: Int16 = 0, second: Int16 = 0
    var nanosecond: Int64 = 0
    /// Nil on a clock of 24 hours.
    var isAfternoon: Bool?

    /// Since midnight. `13:05 PM` is understood, and `13:05 AM` is not.
    @inline(__always) var nanoseconds: Int64 {
        get throws(InvalidTime) {
            guard hour < (isAfternoon == false ? 13 : 24), minute < 60, second <= 60 else { throw .noSuchTimeOfDay }
            let hours = isAfternoon.map { hour % 12 + ($0 ? 12 : 0) } ?? hour
            return ((Int64(hours) * 60 + Int64(minute)) * 60 + Int64(second)) * 1_000_000_000 + nanosecond
        }
    }
}
