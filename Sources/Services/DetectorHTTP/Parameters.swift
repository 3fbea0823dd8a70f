import PhiEvents

/// The parameters in a URL. Reading one consumes it, so that a misspelled filter is an error, and does not select everything.
struct Parameters {
    private var values: [String: [String]] = [:]
    private var known: [String] = []

    /// - Parameter isRead: Whether a parameter with this name is looked at. Others may be anything.
    init(of path: String?, only isRead: (Substring) -> Bool = { _ in true }) throws(ControlError) {
        guard let query = path?.drop(while: { $0 != "?" }).dropFirst() else { return }
        for item in query.split(separator: "&") where isRead(item.prefix { $0 != "=" }) {
            let parts = item.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map {
                Self.decoded($0, plus: " ")
            }
            guard parts.count == 2, let name = parts[0], let value = parts[1] else {
                throw ControlError(
                    .malformed, "invalid parameter \"\(String(item).escapingControls)\": write name=value, in UTF-8")
            }
            values[name, default: []].append(value)
            // Each event is compared with each value of each listener.
            guard values[name, default: []].count <= 16 else {
                throw ControlError(
                    .malformed, "the parameter \"\(name.escapingControls)\" has too many values: send at most 16")
            }
        }
    }

    /// Nil unless the text stands for UTF-8, and each % has two hexadecimal digits.
    /// - Parameter plus: What a plus stands for: a space in a query, and itself in a path.
    static func decoded(_ text: Substring, plus: Unicode.Scalar) -> String? {
        let decoded = percentDecoded(text, plus: plus)
        return decoded.hasStrayPercent ? nil : String(validating: decoded.bytes, as: UTF8.self)
    }

    private static func percentDecoded(_ text: Substring, plus: Unicode.Scalar) -> PercentDecoded {
        PercentDecoded(text.utf8.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: plus) : $0 })
    }

    /// Decodes text that must never be refused. A % without two hexadecimal digits stays as it is.
    static func decodedFreely(_ text: Substring) -> String {
        String(decoding: percentDecoded(text, plus: " ").bytes, as: UTF8.self)
    }

    mutating func all(_ name: String) -> [String] {
        known.append(name)
        return values.removeValue(forKey: name) ?? []
    }

    mutating func cases<Value: RawRepresentable<String> & CaseIterable & Hashable>(_ name: String) throws -> Set<Value>
    {
        Set(try all(name).map { try Value($0, as: name) })
    }

    mutating func text(_ name: String) throws(ControlError) -> String? {
        let found = all(name)
        guard found.count < 2 else {
            throw ControlError(.malformed, "the parameter \"\(name)\" is repeated: send it once")
        }
        return found.first
    }

    mutating func number<Value: FixedWidthInteger>(_ name: String) throws(ControlError) -> Value? {
        try value(name, Value.isSigned ? "a whole number" : "a whole number of at least 0") { Value($0) }
    }

    /// False if the parameter is absent.
    mutating func flag(_ name: String) throws(ControlError) -> Bool {
        try value(name, "true or false") { Bool($0) } ?? false
    }

    mutating func time(_ name: String) throws(ControlError) -> Timestamp? {
        // The plus of an offset that is not escaped arrives as a space.
        try value(name, "a time from 1678 to 2261, such as 2026-01-31T23:59:59Z") {
            Timestamp($0.replacing(" ", with: "+"))
        }
    }

    private mutating func value<Value>(_ name: String, _ expected: String, _ parse: (String) -> Value?)
        throws(ControlError) -> Value?
    {
        guard let text = try text(name) else { return nil }
        guard let value = parse(text) else {
            throw ControlError(.malformed, "invalid \(name) \"\(text.escapingControls)\": expected \(expected)")
        }
        return value
    }

    /// - Throws: If a parameter was not read.
    func finish() throws(ControlError) {
        if let name = values.keys.min() { throw ControlError(unknown: "parameter", name, expected: known) }
    }
}
