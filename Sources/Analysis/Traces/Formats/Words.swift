import PhiArrivals

// What the formats of lines share. All results point into the line.

extension UnsafeRawBufferPointer {
    @inline(__always) func part(_ range: some RangeExpression<Int>) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: self[range])
    }

    /// Without the ASCII signs of `signs` at either end.
    func stripped(of signs: StaticString = " \t") -> UnsafeRawBufferPointer {
        var (start, end) = (0, count)
        while start < end, self[start].isOne(of: signs) { start += 1 }
        while start < end, self[end - 1].isOne(of: signs) { end -= 1 }
        return part(start..<end)
    }

    func has(_ text: StaticString) -> Bool { firstIndex(of: text) != nil }
    func spells(_ text: StaticString) -> Bool { count == text.utf8CodeUnitCount && starts(with: text) }

    /// Whether a line is blank, a comment, or a note such as `-- Boot … --`.
    var isRemark: Bool {
        let text = stripped()
        return text.isEmpty || text.starts(with: "#") || text.starts(with: "--")
    }

    var wordCount: Int {
        var (text, count) = (LineScanner(self), 0)
        while text.parseWord() != nil { count += 1 }
        return count
    }
}

extension UInt8 {
    @inline(__always) func isOne(of signs: StaticString) -> Bool {
        for index in 0..<signs.utf8CodeUnitCount where signs.utf8Start[index] == self { return true }
        return false
    }

    var hexadecimalValue: UInt8? { isDecimalDigit ? self - 48 : (self | 0x20) &- 97 < 6 ? (self | 0x20) - 87 : nil }
}

extension LineScanner {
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
}

extension RecordFields {
    /// Gives a new file these columns, which are numbered from 0. The first has the times.
    @inline(__always) func begin(with columns: [String], node: Int? = nil, unit: TimeUnit? = nil) {
        guard names.isEmpty else { return }
        for name in columns { addColumn(name) }
        assign(.time, to: 0, unit: unit)
        if let node { assign(.node, to: node) }
    }
}
