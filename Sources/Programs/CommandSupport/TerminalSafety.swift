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
        guard let first = bytes.firstIndex(where: { ($0 < 0x20 && $0 != 0x0A) || $0 >= 0x7F }) else { return bytes }
        var safe = Array(bytes[..<first])
        var rest = String(decoding: bytes[first...], as: UTF8.self).unicodeScalars[...]
        while let scalar = rest.first {
            if scalar == "\u{1B}", rest.starts(with: controlSequence.unicodeScalars) {
                safe += "\u{1B}[".utf8
                rest = rest.dropFirst(controlSequence.utf8.count)
            } else {
                if isUnsafe(scalar.value) { safe += escape(scalar.value).utf8 } else { safe += scalar.utf8 }
                rest = rest.dropFirst()
            }
        }
        return safe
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
