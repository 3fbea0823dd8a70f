extension Duration {
    /// Reads numbers with their units, the largest first: `250ms`, `1.5s`, `1h30m`, `5 min`, `2 days`. A week has 7 days, and a
    /// year 365.
    /// - Throws: For any other text, for negative numbers, and beyond 292 years.
    package init(parsing text: String) throws(InvalidDuration) {
        var (rest, total, lastUnit) = (text.drop(while: \.isWhitespace), Int64(0), Double.infinity)
        repeat {
            let digits = rest.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
            let name = rest[digits.endIndex...].drop(while: \.isWhitespace).prefix(while: \.isLetter)
            // `M` is a month in some programs, and a minute in others.
            guard let number = Double(digits), name != "M", let unit = Self.units[name.lowercased()], unit < lastUnit
            else { throw InvalidDuration(text: text) }
            let (sum, overflow) = total.addingReportingOverflow(Int64(saturating: number * unit))
            guard number * unit < 0x1p63, !overflow else { throw InvalidDuration(text: text, isTooLong: true) }
            (rest, total, lastUnit) = (rest[name.endIndex...].drop(while: \.isWhitespace), sum, unit)
        } while !rest.isEmpty
        self = .nanoseconds(total)
    }

    /// Nanoseconds by name.
    private static let units: [String: Double] = {
        let names: [(String, Double)] = [
            ("ns nsec nanosecond nanoseconds", 1), ("us \u{B5}s \u{3BC}s usec microsecond microseconds", 1e3),
            ("ms msec millisecond milliseconds", 1e6), ("s sec secs second seconds", 1e9),
            ("m min mins minute minutes", 60e9), ("h hr hrs hour hours", 3600e9), ("d day days", 86_400e9),
            ("w week weeks", 604_800e9), ("y year years", 31_536_000e9),
        ]
        return Dictionary(
            uniqueKeysWithValues: names.flatMap { names, size in names.split(separator: " ").map { (String($0), size) }
            })
    }()
}

/// A text that is not a valid duration.
package struct InvalidDuration: Error, Hashable, Sendable, CustomStringConvertible {
    package let text: String
    var isTooLong = false

    package var description: String {
        isTooLong
            ? "the duration \"\(text.escapingControls)\" is too long: it is more than 292 years"
            : "\"\(text.escapingControls)\" is not a duration: write a number with its unit, such as 250ms, 1s, 2m, 24h, or 7d"
    }
}

// Notation that `init(parsing:)` reads back.

extension Duration {
    /// The notation that `init(parsing:)` reads, in the largest unit that needs no fraction.
    package var notation: String { Self.notation(nanoseconds: Double(nanoseconds)) }

    package static func notation(nanoseconds: Double) -> String {
        let units: [(String, Double)] = [
            ("d", 86_400e9), ("h", 3600e9), ("m", 60e9), ("s", 1e9), ("ms", 1e6), ("us", 1e3),
        ]
        if nanoseconds == 0 { return "0s" }
        for (unit, size) in units where (nanoseconds / size).rounded() == nanoseconds / size {
            return "\((nanoseconds / size).notation)\(unit)"
        }
        // A larger `Double` would be written with an exponent.
        return nanoseconds < 0x1p53 ? "\(nanoseconds.notation)ns" : "\(Int64(saturating: nanoseconds))ns"
    }
}

extension Double {
    /// A whole number without a fraction: 8, not 8.0.
    package var notation: String { self == rounded() && magnitude < 1e15 ? "\(Int64(saturating: self))" : "\(self)" }
}
