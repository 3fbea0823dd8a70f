/// A JSON object that is built key by key, many times faster than by a general encoder.
package struct JSONLine {
    private var bytes: [UInt8] = []

    package init() {
        bytes.reserveCapacity(1024)
        open()
    }

    /// - Returns: The complete object.
    package consuming func end() -> [UInt8] {
        close()
        return bytes
    }

    /// Begins an object, which is the value of the last key.
    package mutating func open() { bytes.append(UInt8(ascii: "{")) }
    package mutating func close() { bytes.append(UInt8(ascii: "}")) }

    // Creating a string from each key would take as long as everything else.
    package mutating func begin(_ key: StaticString) { key.withUTF8Buffer { begin($0) } }
    /// A key that may need escapes, such as the name of a label.
    mutating func begin(_ key: String) {
        separate()
        add(key)
        bytes.append(UInt8(ascii: ":"))
    }
    private mutating func begin(_ key: UnsafeBufferPointer<UInt8>) {
        separate()
        addQuoted(key)
        bytes.append(UInt8(ascii: ":"))
    }

    private mutating func addQuoted(_ text: UnsafeBufferPointer<UInt8>) {
        bytes.append(addingCapacity: text.count + 2) { room in
            room.append(UInt8(ascii: "\""))
            for byte in text { room.append(byte) }
            room.append(UInt8(ascii: "\""))
        }
    }

    /// The `utf8` of a string is appended much more slowly than a buffer.
    private mutating func addPlain(_ text: String) {
        var text = text
        text.withUTF8 { bytes += $0 }
    }

    private mutating func separate() {
        if bytes.last != UInt8(ascii: "{") { bytes.append(UInt8(ascii: ",")) }  // no value ends with it
    }

    /// An object with these values, in the order of their keys.
    package mutating func add<Value>(_ values: [String: Value], _ write: (Value, inout JSONLine) -> Void) {
        open()
        for (name, value) in values.sorted(by: { $0.key < $1.key }) {
            begin(name)
            write(value, &self)
        }
        close()
    }
    /// An array of objects, whose fields `write` adds.
    package mutating func add<Object>(_ objects: [Object], _ write: (Object, inout JSONLine) -> Void) {
        bytes.append(UInt8(ascii: "["))
        for (index, object) in objects.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            open()
            write(object, &self)
            close()
        }
        bytes.append(UInt8(ascii: "]"))
    }

    mutating func add(_ texts: [String]) {
        bytes.append(UInt8(ascii: "["))
        for (index, text) in texts.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            add(text)
        }
        bytes.append(UInt8(ascii: "]"))
    }

    /// A value that is JSON already.
    package mutating func add(encoded json: [UInt8]) { bytes += json }

    /// An array of values that are JSON already.
    package mutating func add(encoded values: some Sequence<[UInt8]>) {
        bytes.append(UInt8(ascii: "["))
        for (index, json) in values.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            bytes += json
        }
        bytes.append(UInt8(ascii: "]"))
    }

    /// Adds a key with its value, or nothing.
    package mutating func add(_ key: StaticString, ifPresent value: (some JSONWritable)?) {
        guard let value else { return }
        begin(key)
        value.write(to: &self)
    }

    mutating func addNull() { addPlain("null") }
    mutating func add(_ value: some FixedWidthInteger) { addPlain(value.description) }
    mutating func add(_ value: Bool) { addPlain(value ? "true" : "false") }
    mutating func add(_ value: Double) {
        // Like the general encoder, this writes whole numbers without a fraction. All values are finite.
        guard value.isFinite else { return addNull() }
        addPlain(value.description)
        if bytes.last == UInt8(ascii: "0"), bytes[bytes.count - 2] == UInt8(ascii: ".") { bytes.removeLast(2) }
    }
    mutating func add(_ value: String) {
        var value = value
        value.withUTF8 { text in
            let isPlain = text.allSatisfy { $0 >= 32 && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") }
            if isPlain { addQuoted(text) } else { addEscaped(text) }
        }
    }

    private mutating func addEscaped(_ text: UnsafeBufferPointer<UInt8>) {
        bytes.append(UInt8(ascii: "\""))
        for byte in text {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"): bytes += [UInt8(ascii: "\\"), byte]
            case 8: bytes += "\\b".utf8
            case 9: bytes += "\\t".utf8
            case 10: bytes += "\\n".utf8
            case 12: bytes += "\\f".utf8
            case 13: bytes += "\\r".utf8
            case ..<32: bytes += "\\u00\(byte < 16 ? "0" : "")\(String(byte, radix: 16))".utf8
            default: bytes.append(byte)
            }
        }
        bytes.append(UInt8(ascii: "\""))
    }
}
