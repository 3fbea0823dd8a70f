// Numbers for people: about three digits, no trailing zeros.

extension Int {
    /// The number as a word if it is at most twelve, as in running text.
    package var spelledOut: String {
        let words = [
            "zero", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven", "twelve",
        ]
        return words.indices.contains(self) ? words[self] : "\(self)"
    }
}

extension Double {
    /// The unit in which people read so many seconds. It changes where rounding to three digits would reach the next unit.
    /// `count` of these units make up `seconds`. Both are whole numbers, because 0.001 has no exact binary form.
    private var unitOfDuration: (name: String, count: Double, seconds: Double) {
        switch abs(self) {
        case ..<0.0009995: ("µs", 1e6, 1)
        case ..<0.9995: ("ms", 1e3, 1)
        case ..<599.5: ("s", 1, 1)
        case ..<35_970: ("min", 1, 60)
        case ..<862_200: ("h", 1, 3600)
        default: ("days", 1, 86_400)
        }
    }

    /// Formats seconds with a suitable unit: `1.56 s`, `250 ms`, `36 h`.
    package var formattedDuration: String {
        let unit = unitOfDuration
        return "\((self * unit.count / unit.seconds).formattedToThreeDigits) \(unit.name)"
    }

    /// As `formattedDuration`, but never less. A timeout that is rounded down may be shorter than the gaps that it has covered.
    package var formattedDurationRoundedUp: String {
        let unit = unitOfDuration.seconds / unitOfDuration.count
        let step = unit * (self < 9.995 * unit ? 0.01 : self < 99.95 * unit ? 0.1 : 1)
        // A mean of equal timeouts may be a little above them.
        return ((self / step - 1e-4).rounded(.up) * step).formattedDuration
    }

    package var formattedToThreeDigits: String {
        guard isFinite, abs(self) < 1e15 else { return "\(self)" }
        let scale: Double = abs(self) < 9.995 ? 100 : abs(self) < 99.95 ? 10 : 1
        let rounded = (self * scale).rounded() / scale
        return rounded == rounded.rounded() ? "\(Int64(saturating: rounded))" : "\(rounded)"
    }

    /// Exactly `count` decimals, for tables.
    package func decimals(_ count: Int) -> String {
        let scale = (0..<count).reduce(1.0) { scale, _ in scale * 10 }
        let scaled = (abs(self) * scale).rounded()
        guard scaled < 1e18 else { return "\(self)" }  // also for NaN
        let digits = String(Int64(scaled))
        let sign = self < 0 && scaled > 0 ? "-" : ""
        guard count > 0 else { return sign + digits }
        let padded = digits.count > count ? digits : String(repeating: "0", count: count + 1 - digits.count) + digits
        return "\(sign)\(padded.dropLast(count)).\(padded.suffix(count))"
    }
}
