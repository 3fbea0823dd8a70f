import PhiPlatform

// Text is read as bytes, without allocation. All results point into the line.

extension UnsafeRawBufferPointer {
    static var empty: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: nil, count: 0) }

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

    func starts(with text: StaticString) -> Bool { text.withUTF8Buffer { starts(with: $0) } }

    /// Offset of the first occurrence of the text; nil if it does not occur.
    func firstIndex(of text: StaticString) -> Int? {
        guard count >= text.utf8CodeUnitCount else { return nil }
        return (0...(count - text.utf8CodeUnitCount)).first { part($0...).starts(with: text) }
    }

    @inline(__always) func firstIndex(ofByte byte: UInt8, from start: Int = 0) -> Int? {
        guard start < count, let baseAddress, let found = memchr(baseAddress + start, CInt(byte), count - start) else {
            return nil
        }
        return UnsafeRawPointer(found) - baseAddress
    }

    func has(inOrder phrases: [[UInt8]]) -> Bool {
        var position = 0
        for phrase in phrases where !phrase.isEmpty {
            repeat {
                guard let found = firstIndex(ofByte: phrase[0], from: position) else { return false }
                position = found + 1
            } while !part((position - 1)...).starts(with: phrase)
            position += phrase.count - 1
        }
        return true
    }

    /// - Parameter word: In capitals.
    func isIgnoringCase(_ word: StaticString) -> Bool {
        count == word.utf8CodeUnitCount && indices.allSatisfy { self[$0] & 0xDF == word.utf8Start[$0] }
    }
}

extension UInt8 {
    var isDecimalDigit: Bool { self &- UInt8(ascii: "0") < 10 }
    var isPadding: Bool { self == UInt8(ascii: " ") || self == UInt8(ascii: "\t") }
    var lowercasedASCII: UInt8 { self &- UInt8(ascii: "A") < 26 ? self | 0x20 : self }
    var isLetter: Bool { lowercasedASCII &- UInt8(ascii: "a") < 26 }
    var isPartOfName: Bool { isLetter || isDecimalDigit || isOne(of: "._-+") }

    @inline(__always) func isOne(of signs: StaticString) -> Bool {
        for index in 0..<signs.utf8CodeUnitCount where signs.utf8Start[index] == self { return true }
        return false
    }

    var hexadecimalValue: UInt8? { isDecimalDigit ? self - 48 : (self | 0x20) &- 97 < 6 ? (self | 0x20) - 87 : nil }
}

extension StaticString {
    var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: utf8Start, count: utf8CodeUnitCount) }
}
