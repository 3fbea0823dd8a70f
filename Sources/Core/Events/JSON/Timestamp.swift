import PhiPlatform

/// An instant of wall-clock time, to the nanosecond.
public struct Timestamp: Hashable, Comparable, Sendable {
    /// Nanoseconds since 1970-01-01T00:00:00Z, without leap seconds.
    public var unixNanoseconds: Int64

    /// - Parameter unixNanoseconds: Nanoseconds since 1970-01-01T00:00:00Z, without leap seconds.
    public init(unixNanoseconds: Int64) { self.unixNanoseconds = unixNanoseconds }

    public static func < (a: Timestamp, b: Timestamp) -> Bool { a.unixNanoseconds < b.unixNanoseconds }
}

extension Timestamp: LosslessStringConvertible, Codable {
    /// RFC 3339 in UTC with nine decimals, such as `2026-01-31T23:59:59.000000001Z`.
    public var description: String {
        let (days, inDay) = unixNanoseconds.dividedRoundingDown(by: 86_400_000_000_000)
        let date = CivilDay(daysSince1970: days)
        let seconds = inDay / 1_000_000_000
        return String(unsafeUninitializedCapacity: 30) { text in
            var end = 0
            func write(_ number: Int64, digits: Int, _ sign: Unicode.Scalar) {
                var rest = number
                for place in (end..<end + digits).reversed() {
                    text[place] = UInt8(ascii: "0") + UInt8(rest % 10)
                    rest /= 10
                }
                text[end + digits] = UInt8(ascii: sign)
                end += digits + 1
            }
            write(date.year, digits: 4, "-")  // 1677 ... 2262
            write(date.month, digits: 2, "-")
            write(date.day, digits: 2, "T")
            write(seconds / 3600, digits: 2, ":")
            write(seconds / 60 % 60, digits: 2, ":")
            write(seconds % 60, digits: 2, ".")
            write(inDay % 1_000_000_000, digits: 9, "Z")
            return end
        }
    }

    /// Parses what `description` writes, with up to nine decimals or none, and with `Z` or an offset such as `+01:00`; nil for
    /// anything else. A leap second counts as the second after it.
    public init?(_ text: String) {
        var bytes = Array(text.utf8)  // yyyy-mm-ddThh:mm:ss, decimals, offset
        guard let offset = Self.removeOffset(from: &bytes), bytes.count >= 19,
            zip([4, 7, 10, 13, 16], "--T::".utf8).allSatisfy({ bytes[$0] == $1 }),
            let year = Self.number(bytes[0..<4]), let month = Self.number(bytes[5..<7]),
            let day = Self.number(bytes[8..<10]), let hour = Self.number(bytes[11..<13]),
            let minute = Self.number(bytes[14..<16]), let second = Self.number(bytes[17..<19]),
            let nanosecond = Self.nanoseconds(decimals: bytes[19...])
        else { return nil }
        guard hour < 24, minute < 60, second <= 60, let date = CivilDay(year: year, month: month, day: day)
        else { return nil }
        let seconds = ((date.daysSince1970 * 24 + hour) * 60 + minute - offset) * 60 + second
        guard let nanoseconds = Int64(exactly: Int128(seconds) * 1_000_000_000 + Int128(nanosecond)) else { return nil }
        unixNanoseconds = nanoseconds
    }
    /// - Returns: Minutes ahead of UTC.
    private static func removeOffset(from bytes: inout [UInt8]) -> Int64? {
        if bytes.last == UInt8(ascii: "Z") {
            bytes.removeLast()
            return 0
        }
        let end = Array(bytes.suffix(6))
        guard end.count == 6, "+-".utf8.contains(end[0]), end[3] == UInt8(ascii: ":"), let hours = number(end[1..<3]),
            let minutes = number(end[4...]), hours < 24, minutes < 60
        else { return nil }
        bytes.removeLast(6)
        return (hours * 60 + minutes) * (end[0] == UInt8(ascii: "-") ? -1 : 1)
    }
    private static func number(_ digits: ArraySlice<UInt8>) -> Int64? {
        guard digits.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }) else { return nil }
        return digits.reduce(0) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
    }
    private static func nanoseconds(decimals: ArraySlice<UInt8>) -> Int64? {
        guard let point = decimals.first else { return 0 }
        guard point == UInt8(ascii: "."), (2...10).contains(decimals.count) else { return nil }
        let zeros = ArraySlice(repeating: UInt8(ascii: "0"), count: 10 - decimals.count)
        return number(decimals.dropFirst() + zeros)
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let value = Timestamp(text) else {
            throw DecodingError.dataCorruptedError(
                in: container, debugDescription: "invalid RFC 3339 time: \(text)")
        }
        self = value
    }
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

extension Timestamp {
    /// Such as `2026-01-31 23:59:59 UTC`.
    package var forPeople: String { String(description.prefix(19)).replacing("T", with: " ") + " UTC" }
}
