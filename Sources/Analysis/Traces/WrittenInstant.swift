import Platform

/// An instant as programs write it: `2024-11-21T12:35:12.123Z`, `2024-11-21 12:35:12,5+01:00`, or without a zone, which
/// counts as UTC. Differences between the instants of a trace are right in any zone.
enum WrittenInstant {
    /// - Returns: Nanoseconds since 1970; nil if the text is no such instant, or beyond what 64 bits hold.
    static func nanoseconds(_ text: UnsafeRawBufferPointer) -> Int64? {
        var text = LineScanner(text)
        guard let day = day(&text), text.skip("T") || text.skip(" "), let time = timeOfDay(&text) else { return nil }
        guard let offset = offset(&text), text.rest.isEmpty else { return nil }
        return Int64(exactly: Int128(day) * 86_400_000_000_000 + Int128(time) - Int128(offset))
    }

    /// `12:35:12.123456`, in nanoseconds since midnight.
    static func timeOfDay(_ text: inout LineScanner) -> Int64? {
        guard let hour = number(&text, digits: 2), hour < 24, text.skip(":"), let minute = number(&text, digits: 2),
            minute < 60, text.skip(":"), let second = number(&text, digits: 2), second <= 60
        else { return nil }
        var nanoseconds = ((hour * 60 + minute) * 60 + second) * 1_000_000_000
        if text.skip(".") || text.skip(",") {
            var unit: Int64 = 100_000_000
            for digit in text.parseDigits() {
                nanoseconds += Int64(digit &- UInt8(ascii: "0")) * unit
                unit /= 10
            }
        }
        return nanoseconds
    }

    /// `2024-11-21`, in days since 1970-01-01.
    static func day(_ text: inout LineScanner) -> Int64? {
        guard let year = number(&text, digits: 4), text.skip("-"), let month = number(&text, digits: 2), text.skip("-"),
            let day = number(&text, digits: 2)
        else { return nil }
        return CivilDay(year: year, month: month, day: day)?.daysSince1970
    }

    /// `Z`, `+01:00`, `+0100`, `-05`, or nothing, in nanoseconds.
    private static func offset(_ text: inout LineScanner) -> Int64? {
        if text.skip("Z") || text.rest.isEmpty { return 0 }
        let isNegative = text.skip("-")
        guard isNegative || text.skip("+"), let hours = number(&text, digits: 2) else { return nil }
        _ = text.skip(":")
        let minutes = text.rest.isEmpty ? 0 : number(&text, digits: 2)
        guard let minutes else { return nil }
        return (hours * 60 + minutes) * 60_000_000_000 * (isNegative ? -1 : 1)
    }

    private static func number(_ text: inout LineScanner, digits: Int) -> Int64? {
        let found = UnsafeRawBufferPointer(rebasing: text.rest.prefix(digits))
        guard found.count == digits, found.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 }), let value = wholeNumber(found)
        else { return nil }
        text.drop(digits)
        return value
    }
}
