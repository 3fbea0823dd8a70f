import PhiPlainText

/// Reads the members of a JSON object into columns, without allocation.
///
/// A member of an inner object is the column `outer.inner`. Arrays, null, and what is nested deeper than eight levels have no cell.
struct JSONObject {
    private var text: LineScanner
    private let fields: RecordFields

    private static let maxDepth = 8

    /// - Returns: Whether the text is one object. A comma may follow it.
    static func read(_ text: UnsafeRawBufferPointer, into fields: RecordFields) -> Bool {
        var object = JSONObject(text: LineScanner(text), fields: fields)
        object.skipSpace()
        guard CellText.with({ object.members(under: &$0, depth: 1) }) else { return false }
        return object.text.rest.stripped(of: " \t\r\n,").isEmpty
    }

    private mutating func skipSpace() { text.skip(anyOf: " \t\r\n") }

    private mutating func members(under path: inout CellText, depth: Int) -> Bool {
        guard text.skip("{") else { return false }
        let outer = path.count
        repeat {
            skipSpace()
            if text.skip("}") { return true }  // also after a comma, as people write it
            guard let key = text.parseQuoted() else { return false }
            skipSpace()
            guard text.skip(":") else { return false }
            skipSpace()
            path.count = outer
            if depth > 1 { path.add(".") }
            path.add(unescaped(key))
            guard value(of: &path, depth: depth) else { return false }
            skipSpace()
        } while text.skip(",")
        return text.skip("}")
    }

    private mutating func value(of path: inout CellText, depth: Int) -> Bool {
        guard let first = text.rest.first else { return false }
        if first == UInt8(ascii: "{"), depth < Self.maxDepth { return members(under: &path, depth: depth + 1) }
        if first.isOne(of: "{[") {
            var nesting = JSONNesting()
            guard let end = text.rest.firstIndex(where: { nesting.isClosed(by: $0) }) else { return false }
            text.drop(end + 1)
            return true
        }
        let cell: UnsafeRawBufferPointer
        if first == UInt8(ascii: "\"") {
            guard let string = text.parseQuoted() else { return false }
            cell = unescaped(string).stripped(of: " \t\r\n")
        } else {
            cell = text.parse(upTo: ",} \t\r\n")
            if cell.isEmpty || cell.spells("null") { return !cell.isEmpty }
        }
        if let column = fields.column(named: path.text) { fields[column] = cell }
        return true
    }

    private func unescaped(_ string: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        string.contains(UInt8(ascii: "\\")) ? fields.copy(Unescaped(text: LineScanner(string))) : string
    }

    /// The UTF-8 of a JSON string.
    private struct Unescaped: Sequence, IteratorProtocol {
        var text: LineScanner
        var pending = UTF8.EncodedScalar()

        mutating func next() -> UInt8? {
            if !pending.isEmpty { return pending.removeFirst() }
            let isEscaped = text.skip("\\")
            guard let byte = text.rest.first else { return nil }
            text.drop(1)
            guard isEscaped else { return byte }
            switch Unicode.Scalar(byte) {
            case "b": return 8
            case "t": return 9
            case "n": return 10
            case "f": return 12
            case "r": return 13
            case "u":
                var value = codeUnit()
                if (0xD800..<0xDC00).contains(value), text.skip("\\u") {
                    value = 0x10000 + (value - 0xD800) << 10 + codeUnit() & 0x3FF
                }
                guard let encoded = Unicode.Scalar(value).flatMap(UTF8.encode) else { return TextEncoding.strayByte }
                pending = encoded
                return pending.removeFirst()
            default: return byte
            }
        }

        private mutating func codeUnit() -> UInt32 {
            defer { text.drop(4) }
            return text.rest.prefix(4).reduce(0) { $0 << 4 | UInt32($1.hexadecimalValue ?? 0) }
        }
    }
}

/// Finds the end of a JSON object or array, byte by byte from its first one.
struct JSONNesting {
    private var depth = 0
    private var (isInString, isEscaped) = (false, false)

    @inline(__always) mutating func isClosed(by byte: UInt8) -> Bool {
        if isEscaped {
            isEscaped = false
        } else if byte == UInt8(ascii: "\"") {
            isInString.toggle()
        } else if isInString {
            isEscaped = byte == UInt8(ascii: "\\")
        } else if byte.isOne(of: "{[") {
            depth += 1
        } else if byte.isOne(of: "}]") {
            depth -= 1
        }
        return depth == 0
    }
}
