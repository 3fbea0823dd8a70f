import PhiCommandSupport
import PhiEvents
import Testing

struct `What reaches a terminal` {
    @Test(arguments: [
        ("a\u{1B}[31mb\u{7}\r", #"a\u{1b}[31mb\u{7}\u{d}"#), ("\u{9B}2J\u{7F}", #"\u{9b}2J\u{7f}"#),
        ("a\u{202E}b\u{2066}", #"a\u{202e}b\u{2066}"#), ("φ\tمی\u{200C}رود\n", "φ\tمی\u{200C}رود\n"),
        (TerminalSafety.controlSequence + "31m\u{1B}[0m", "\u{1B}[31m" + #"\u{1b}[0m"#),
    ])
    func `has only the control sequences of Phi`(text: String, shown: String) {
        #expect(String(decoding: TerminalSafety.text(text), as: UTF8.self) == shown)
    }

    @Test func `is the same whether lines are printed one by one or together`() {
        let parts = [
            "a", " ", "φ", "→", "😀", "\t", "\u{7F}", "\u{9B}", "\u{202E}", "\u{1B}", TerminalSafety.controlSequence,
        ]
        let lines = parts.flatMap { first in parts.flatMap { second in parts.map { first + second + $0 } } }
        let separately = lines.map(TerminalSafety.text).joined(separator: [UInt8(ascii: "\n")])
        #expect(TerminalSafety.text(lines.joined(separator: "\n")) == Array(separately))
    }

    @Test func `is valid UTF-8`() {
        #expect(TerminalSafety.json([0x61, 0xE2, 0x80, 0x62, 0x9B, 0xF0]) == Array("a\u{FFFD}b\u{FFFD}\u{FFFD}".utf8))
    }

    @Test func `as JSON keeps its value`() throws {
        let names = ["a\u{202E}b", "\\\u{9B}\u{1B}\u{7F}"]
        let json = TerminalSafety.json(try WireJSON.encode(names))
        #expect(json.allSatisfy { (0x20..<0x7F).contains($0) })
        #expect(try WireJSON.decode([String].self, from: json) == names)
    }
}
