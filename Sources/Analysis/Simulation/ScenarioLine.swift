import PhiAccrual

/// One line of a scenario: words, then options such as `every=1s`.
///
/// Each option is removed when it is read, so that what is left at the end is unknown.
struct ScenarioLine {
    private var words: ArraySlice<Substring>
    private var options: [String: Substring] = [:]
    /// Names of the options that were asked for, for the message about an unknown one.
    private var known: [String] = []

    /// - Throws: If an option is stated twice, or a word follows an option.
    init(_ text: Substring) throws(InvalidLine) {
        let parts = text.split(whereSeparator: \.isWhitespace)
        let first = parts.firstIndex { $0.contains("=") } ?? parts.endIndex
        words = parts[..<first]
        for part in parts[first...] {
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard pair.count == 2 else {
                throw InvalidLine("\"\(part)\" must stand before the options, or have the form KEY=VALUE")
            }
            guard options.updateValue(pair[1], forKey: String(pair[0])) == nil else {
                throw InvalidLine("\"\(pair[0])\" is stated twice")
            }
        }
    }

    mutating func word(_ expected: String) throws(InvalidLine) -> String {
        guard let word = words.popFirst() else { throw InvalidLine("\(expected) is missing") }
        return String(word)
    }
    mutating func wordIfPresent() -> String? { words.popFirst().map(String.init) }

    mutating func text(_ key: String) -> String? {
        known.append(key)
        return options.removeValue(forKey: key).map(String.init)
    }

    /// The time between two nodes, at most an hour.
    mutating func spacing(_ key: String) throws(InvalidLine) -> Int64 {
        let spacing = try duration(key, or: 0)
        guard spacing <= 3_600_000_000_000 else { throw InvalidLine("\(key) must be at most 1h") }
        return spacing
    }
    /// - Parameter isZeroValid: Whether the duration may be 0.
    mutating func duration(_ key: String, isZeroValid: Bool = false) throws(InvalidLine) -> Int64? {
        guard let text = text(key) else { return nil }
        return try Self.duration(text, of: key, isZeroValid: isZeroValid)
    }
    mutating func duration(_ key: String, or standard: Int64) throws(InvalidLine) -> Int64 {
        try duration(key, isZeroValid: true) ?? standard
    }
    static func duration(_ text: String, of key: String, isZeroValid: Bool = false) throws(InvalidLine) -> Int64 {
        let duration: Duration
        do { duration = try Duration(parsing: text) } catch { throw InvalidLine("\(key): \(error)") }
        guard isZeroValid || duration > .zero else { throw InvalidLine("\(key) must be above 0, found \(text)") }
        guard duration <= .seconds(366 * 86_400) else {
            throw InvalidLine("\(key) must be at most 366d, found \(text)")
        }
        return duration.nanoseconds
    }

    /// A share, such as `30%`; 0 if it is not stated.
    mutating func share(_ key: String) throws(InvalidLine) -> Double {
        guard let text = text(key) else { return 0 }
        guard let share = Self.share(text), share <= 0.95 else {
            throw InvalidLine("\(key) must be a percentage from 0% to 95%, found \"\(text)\"")
        }
        return share
    }
    static func share(_ text: String) -> Double? {
        guard text.hasSuffix("%"), let percent = Double(text.dropLast()), (0...100).contains(percent) else {
            return nil
        }
        return percent / 100
    }

    /// A rate, such as `30/s`.
    mutating func rate(_ key: String) throws(InvalidLine) -> Double {
        guard let text = text(key) else { throw InvalidLine("'\(key)' is missing: write, for example, \(key)=30/s") }
        guard text.hasSuffix("/s"), let rate = Double(text.dropLast(2)), (1e-3...1e6).contains(rate) else {
            throw InvalidLine(
                "\(key) must be a number per second from 0.001/s to 1000000/s, found \"\(text)\"")
        }
        return rate
    }

    mutating func choice<Choice: RawRepresentable & CaseIterable>(_ key: String, or standard: Choice)
        throws(InvalidLine) -> Choice where Choice.RawValue == String
    {
        guard let text = text(key) else { return standard }
        guard let choice = Choice(rawValue: text) else {
            let names = Choice.allCases.map(\.rawValue).joined(separator: ", ")
            throw InvalidLine("\(key) must be one of \(names), found \"\(text)\"")
        }
        return choice
    }

    /// - Throws: If something was not read.
    func finish() throws(InvalidLine) {
        if let word = words.first {
            throw InvalidLine(
                known.isEmpty
                    ? "unexpected \"\(word)\": nothing more is valid here"
                    : "unexpected \"\(word)\": expected only KEY=VALUE here, with \(known.joined(separator: ", "))")
        }
        guard let unknown = options.keys.min() else { return }
        throw InvalidLine(
            known.isEmpty
                ? "unknown key \"\(unknown)\": none is valid here"
                : "unknown key \"\(unknown)\": expected \(known.joined(separator: ", "))")
    }
}

/// Why a line of a scenario is invalid.
struct InvalidLine: Error {
    let reason: String
    init(_ reason: String) { self.reason = reason }
}
