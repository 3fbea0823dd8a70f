extension String {
    /// The text without the escape sequences that set colours, move the cursor, or make links. Source: ECMA-48, sections 5.4 and 5.6.
    var withoutTerminalCodes: String {
        var rest = Array(utf8)[...]
        var plain: [UInt8] = []
        while let byte = rest.popFirst() {
            if byte == 0x1B, !rest.isEmpty { rest.skipEscapeSequence() } else { plain.append(byte) }
        }
        return String(decoding: plain, as: UTF8.self)
    }
}

extension ArraySlice<UInt8> {
    /// Skips what follows the escape character.
    fileprivate mutating func skipEscapeSequence() {
        switch first {
        case UInt8(ascii: "]"):
            // A title or a link ends with a bell, or with another escape sequence.
            self = drop { $0 >= 0x20 }
            if first == 0x07 { removeFirst() }
            return
        case UInt8(ascii: "["): self = dropFirst().drop { (0x20...0x3F).contains($0) }
        default: self = drop { (0x20...0x2F).contains($0) }
        }
        if let final = first, (0x30...0x7E).contains(final) { removeFirst() }
    }
}
