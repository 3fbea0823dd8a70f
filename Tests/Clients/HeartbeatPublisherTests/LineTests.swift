import Testing

@testable import HeartbeatPublisher

struct `Lines of text` {
    private func split(_ pieces: [[UInt8]]) -> [LineSplitter.Line] {
        var splitter = LineSplitter()
        let lines = pieces.flatMap { piece in piece.withUnsafeBytes { splitter.split($0) } }
        return lines + splitter.finish()
    }

    @Test func `are the same wherever the stream is cut`() {
        let text = Array("one\r\ntwo\n\nthree".utf8)
        let whole = split([text])
        #expect(whole.map { String(decoding: $0.bytes, as: UTF8.self) } == ["one", "two", "", "three"])
        for cut in 0...text.count { #expect(split([Array(text[..<cut]), Array(text[cut...])]) == whole) }
    }

    @Test func `are the same with a byte order mark, and in UTF-16`() {
        let expected = split([Array("café\nb\n".utf8)])
        let wide = "\u{FEFF}café\r\nb\r\n".utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] }
        for bytes in [wide, Array("\u{FEFF}café\rb\r".utf8)] {
            #expect(split([bytes]) == expected)
        }
    }

    @Test func `take bounded memory`() {
        let long = [UInt8](repeating: 97, count: 1 << 20)
        let lines = split([long, long, Array("\nnext\n".utf8)])
        #expect(lines.map(\.isTooLong) == [true, false])
        #expect(lines[0].bytes.count == LineSplitter.maxLength && lines[1].bytes == Array("next".utf8))
    }

    @Test(
        arguments: [
            (nil, "web 1", "web 1"), (nil, " web 1\t\u{A0}", "web 1"),
            ("node/(\\S+)", "state of node/a-1 changed", "a-1"),
            ("[a-z]+-\\d", "12 ab-3 cd-4", "ab-3"),
            ("x(y)?", "x", nil), ("node/(\\S+)", "nothing", nil),
        ] as [(String?, String, String?)])
    func `name a node by the pattern`(pattern: String?, line: String, name: String?) throws {
        #expect(try LinePattern(pattern).name(in: line) == name)
    }

    @Test func `need a valid pattern`() {
        #expect(throws: InvalidPattern.self) { try LinePattern("node/(") }
    }
}
