/// Reads back what `JSONFieldWriter` has written, many times faster than a general decoder.
///
/// It is no general parser. It expects the keys in the writer's order and without spaces, so it needs no table of keys. For anything
/// else, such as a field of a later version, it gives up, and the caller uses the general decoder.
struct JSONLineReader: JSONFields {
    typealias Failure = Never
    static var isReading: Bool { true }

    private let bytes: UnsafeBufferPointer<UInt8>
    private var position = 0
    private var hasGivenUp = false

    /// Nil if the bytes are not in the writer's form.
    static func read<Object: JSONObject>(_ type: Object.Type, from json: [UInt8]) -> Object? {
        json.withUnsafeBufferPointer { bytes in
            var reader = JSONLineReader(bytes: bytes)
            var object = Object()
            reader.read(&object)
            return reader.position == bytes.count && !reader.hasGivenUp ? object : nil
        }
    }

    // MARK: Fields

    mutating func field<Value: JSONScalar>(_ key: StaticString, _ value: inout Value) {
        guard skip(key: key), let found = Value(reading: &self) else { return giveUp() }
        value = found
    }

    mutating func field<Value: JSONScalar>(_ key: StaticString, _ value: inout Value?) {
        value = nil
        guard skip(key: key), !skip("null") else { return }
        value = Value(reading: &self)
        if value == nil { giveUp() }
    }

    mutating func field(_ key: StaticString, _ object: inout some JSONObject) {
        if skip(key: key) { read(&object) } else { giveUp() }
    }

    mutating func field<Object: JSONObject>(_ key: StaticString, _ object: inout Object?) {
        object = nil
        guard skip(key: key), !skip("null") else { return }
        var found = Object()
        read(&found)
        object = found
    }

    mutating func field<Value: JSONScalar>(_ key: StaticString, _ values: inout [String: Value]) {
        guard skip(key: key), !skip("{}") else { return }
        guard skip("{") else { return giveUp() }
        repeat {
            guard let name = text(), skip(":"), let value = Value(reading: &self),
                values.updateValue(value, forKey: name) == nil
            else { return giveUp() }
        } while skip(",")
        if !skip("}") { giveUp() }
    }

    mutating func constant(_ key: StaticString, _ expected: String) {
        if !skip(key: key) || text() != expected { giveUp() }
    }

    private mutating func read(_ object: inout some JSONObject) {
        guard skip("{") else { return giveUp() }
        object.visit(&self)
        if !skip("}") { giveUp() }
    }

    /// All further steps then fail at once.
    private mutating func giveUp() {
        hasGivenUp = true
        position = bytes.count
    }

    // MARK: Tokens

    /// - Returns: False, and stays in its place, if something else comes next.
    @inline(__always) mutating func skip(_ word: StaticString) -> Bool {
        let count = word.utf8CodeUnitCount
        guard count <= bytes.count - position else { return false }
        for offset in 0..<count where bytes[position + offset] != word.utf8Start[offset] { return false }
        position += count
        return true
    }

    private mutating func skip(key: StaticString) -> Bool {
        let start = position
        let isFirst = bytes[start - 1] == UInt8(ascii: "{")
        if isFirst || skip(","), skip("\""), skip(key), skip("\":") { return true }
        position = start
        return false
    }

    mutating func text() -> String? {
        let start = position
        guard skip("\""), let end = bytes.endOfJSONText(from: position) else { return nil }
        let content = UnsafeBufferPointer(rebasing: bytes[position..<end])
        position = end + 1
        if content.allSatisfy({ (0x20..<0x80).contains($0) && $0 != UInt8(ascii: "\\") }) {
            return String(decoding: content, as: UTF8.self)
        }
        if content.allSatisfy({ $0 >= 0x20 && $0 != UInt8(ascii: "\\") }) {
            return String(validating: content, as: UTF8.self)
        }
        return try? WireJSON.decode(String.self, from: bytes[start...end])
    }

    /// The characters of a number. Source: RFC 8259, section 6.
    mutating func number() -> String? {
        let start = position
        _ = skip("-")
        guard skip("0") || skipDigits() else { return nil }
        if skip("."), !skipDigits() { return nil }
        if skip("e-") || skip("e+"), !skipDigits() { return nil }
        return String(decoding: UnsafeBufferPointer(rebasing: bytes[start..<position]), as: UTF8.self)
    }

    private mutating func skipDigits() -> Bool {
        let start = position
        while position < bytes.count, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(bytes[position]) {
            position += 1
        }
        return position > start
    }
}

extension UnsafeBufferPointer<UInt8> {
    /// The place of the quote that closes a text; nil if there is none.
    /// - Parameter start: The place after the quote that opens it.
    package func endOfJSONText(from start: Int) -> Int? {
        var place = start
        while place < count, self[place] != UInt8(ascii: "\"") { place += self[place] == UInt8(ascii: "\\") ? 2 : 1 }
        return place < count ? place : nil
    }
}

// MARK: Values

extension JSONScalar where Self: FixedWidthInteger {
    init?(reading reader: inout JSONLineReader) { self.init(reader.number() ?? "") }
}

extension JSONScalar where Self: RawRepresentable<String> {
    init?(reading reader: inout JSONLineReader) {
        guard let text = reader.text() else { return nil }
        self.init(rawValue: text)
    }
}

extension Bool {
    init?(reading reader: inout JSONLineReader) {
        self = reader.skip("true")
        guard self || reader.skip("false") else { return nil }
    }
}

extension Double {
    init?(reading reader: inout JSONLineReader) {
        guard let text = reader.number(), let value = Double(text), value.isNormal || text == "0" else { return nil }
        self = value
    }
}

extension String {
    init?(reading reader: inout JSONLineReader) {
        guard let text = reader.text() else { return nil }
        self = text
    }
}

extension Timestamp {
    init?(reading reader: inout JSONLineReader) { self.init(reader.text() ?? "") }
}

extension [String] {
    init?(reading reader: inout JSONLineReader) {
        self = []
        if reader.skip("[]") { return }
        guard reader.skip("[") else { return nil }
        repeat {
            guard let text = reader.text() else { return nil }
            append(text)
        } while reader.skip(",")
        guard reader.skip("]") else { return nil }
    }
}
