/// Parses a line of text from left to right.
struct LineScanner {
    private(set) var rest: UnsafeRawBufferPointer

    init(_ line: UnsafeRawBufferPointer) { rest = line }

    /// - Returns: Whether the text comes next. If so, it is skipped.
    mutating func skip(_ text: StaticString) -> Bool {
        guard rest.starts(with: text) else { return false }
        drop(text.utf8CodeUnitCount)
        return true
    }

    mutating func drop(_ count: Int) { rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(count)) }

    /// - Returns: Everything before the next occurrence of the text, which is skipped with it; nil without one.
    mutating func parse(until text: StaticString) -> UnsafeRawBufferPointer? {
        guard let start = rest.firstIndex(of: text) else { return nil }
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[(start + text.utf8CodeUnitCount)...]) }
        return UnsafeRawBufferPointer(rebasing: rest[..<start])
    }

    /// - Returns: The digits that come next; possibly none.
    mutating func parseDigits() -> UnsafeRawBufferPointer {
        let end = rest.firstIndex { $0 &- UInt8(ascii: "0") >= 10 } ?? rest.endIndex
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[end...]) }
        return UnsafeRawBufferPointer(rebasing: rest[..<end])
    }

    @inline(__always) mutating func skip(anyOf signs: StaticString) {
        drop(rest.firstIndex { !$0.isOne(of: signs) } ?? rest.count)
    }

    /// Everything up to one of the signs, or to the end.
    @inline(__always) mutating func parse(upTo signs: StaticString) -> UnsafeRawBufferPointer {
        let found = rest.part(..<(rest.firstIndex { $0.isOne(of: signs) } ?? rest.count))
        drop(found.count)
        return found
    }

    /// - Returns: What stands between the next blanks; nil at the end.
    mutating func parseWord() -> UnsafeRawBufferPointer? {
        skip(anyOf: " \t")
        return rest.isEmpty ? nil : parse(upTo: " \t")
    }

    /// - Returns: What stands in double quotes next, with its backslashes; nil if there is nothing such.
    mutating func parseQuoted() -> UnsafeRawBufferPointer? {
        guard rest.first == UInt8(ascii: "\"") else { return nil }
        var end = 1
        while end < rest.count, rest[end] != UInt8(ascii: "\"") { end += rest[end] == UInt8(ascii: "\\") ? 2 : 1 }
        guard end < rest.count else { return nil }
        defer { drop(end + 1) }
        return rest.part(1..<end)
    }

    /// `key=value` or `key="a value"`; nil for another word.
    mutating func parsePair() -> (key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer)? {
        var text = self
        let key = text.parse(upTo: " \t=,;/?\"")
        guard !key.isEmpty, text.skip("=") else { return nil }
        let value = text.parseQuoted() ?? text.parse(upTo: " \t").stripped(of: ",;')]")
        self = text
        return (key.stripped(of: "(["), value)
    }
}
