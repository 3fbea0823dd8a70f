/// What Phi prints can contain names, file names, and arguments. None of them may control a terminal.
///
/// `Console` passes every line through here. Control characters except LF and TAB, characters that change the direction of text,
/// and line separators become visible escapes.
package enum TerminalSafety {
    /// Begins a control sequence of Phi itself, in place of `ESC [`. No input can contain it, since it is random.
    package static let controlSequence = "\u{1B}" + String(UInt64.random(in: 1 << 63 ... .max), radix: 16)

    /// Text with escapes such as `\u{1b}`.
    package static func text(_ text: String) -> [UInt8] {
        replacing(in: Array(text.utf8)) { "\\u{\(String($0, radix: 16))}" }
    }

    /// JSON with the same value. Only its strings can contain such characters.
    package static func json(_ json: [UInt8]) -> [UInt8] {
        replacing(in: json) { "\\u" + String(0x10000 + $0, radix: 16).dropFirst() }
    }

    private static func replacing(in bytes: [UInt8], with escape: (UInt32) -> String) -> [UInt8] {
        guard bytes.withUnsafeBufferPointer({ endOfPlainText(in: $0, from: 0) < $0.count }) else { return bytes }
        var repaired = String(decoding: bytes, as: UTF8.self)
        return repaired.withUTF8 { text in
            var safe: [UInt8] = []
            safe.reserveCapacity(text.count)
            var start = 0
            while true {
                let end = endOfPlainText(in: text, from: start)
                safe += UnsafeBufferPointer(rebasing: text[start..<end])
                guard end < text.count else { return safe }
                if text[end] == 0x1B, text[end...].starts(with: controlSequence.utf8) {
                    safe += "\u{1B}[".utf8
                    start = end + controlSequence.utf8.count
                    continue
                }
                // The first byte of a longer character begins with as many ones as the character has bytes.
                start = end + max(1, (~text[end]).leadingZeroBitCount)
                let character = UnsafeBufferPointer(rebasing: text[end..<start])
                let scalar = String(decoding: character, as: UTF8.self).unicodeScalars.first?.value ?? 0
                if isUnsafe(scalar) { safe += escape(scalar).utf8 } else { safe += character }
            }
        }
    }

    /// The place of the first byte that is neither printable ASCII nor LF, or the end.
    private static func endOfPlainText(in text: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
        var place = start
        while place < text.count, (text[place] >= 0x20 && text[place] < 0x7F) || text[place] == 0x0A { place += 1 }
        return place
    }

    /// Joiners pass: Persian, Indic scripts, and emoji need them.
    private static func isUnsafe(_ scalar: UInt32) -> Bool {
        switch scalar {
        case 0x09, 0x0A: false
        case ..<0x20, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069: true
        default: false
        }
    }
}
