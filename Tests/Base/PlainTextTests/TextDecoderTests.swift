import Foundation
import PhiPlainText
import Testing

struct `A text file` {
    private static let text = "Время;név\n1;😀 and more than eight bytes\n\nlast"

    private func streamed(_ bytes: [UInt8], chunk: Int) -> (text: String, encoding: TextEncoding) {
        var (stream, rest, text) = (TextStream(), bytes[...], [UInt8]())
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: chunk, alignment: 1)
        defer { buffer.deallocate() }
        while true {
            let count = stream.read(into: buffer) { room in
                let piece = rest.prefix(room.count)
                room.copyBytes(from: piece)
                rest = rest.dropFirst(piece.count)
                return piece.count
            }
            guard count > 0 else { return (String(decoding: text, as: UTF8.self), stream.encoding) }
            text += buffer[..<count]
        }
    }

    @Test(
        arguments: [
            (.utf8, "", .utf8), (.utf8, "\u{FEFF}", .utf8), (.utf16LittleEndian, "\u{FEFF}", .utf16LittleEndian),
            (.utf16BigEndian, "\u{FEFF}", .utf16BigEndian),
        ] as [(String.Encoding, String, TextEncoding)], ["\n", "\r\n", "\r"])
    func `is the same in each encoding, with each line end, in chunks of any size`(
        saved: (encoding: String.Encoding, mark: String, found: TextEncoding), end: String
    ) throws {
        let bytes = Array(try #require((saved.mark + Self.text.replacing("\n", with: end)).data(using: saved.encoding)))
        #expect(String(fileBytes: bytes) == Self.text)
        for chunk in 1...20 { #expect(streamed(bytes, chunk: chunk) == (Self.text, saved.found)) }
    }

    @Test func `keeps the bytes that are not UTF-8, so that different names stay different`() {
        for byte in 0x80...0xFF as ClosedRange<UInt8> {
            let bytes = [0x61, 0x0A, byte, 0x61]
            #expect(TextDecoder.text(of: bytes) == bytes)
            #expect(streamed(bytes, chunk: 1) == ("a\n\u{FFFD}a", .utf8))
        }
    }

    @Test func `may be several files joined`() {
        #expect(String(fileBytes: Array("\u{FEFF}a\r\n\u{FEFF}b\rc\u{FEFF}\n".utf8)) == "a\nb\nc\u{FEFF}\n")
    }

    @Test(arguments: ["a\0b,c\nd,e\n", "\0\0\0\0", "ab\u{1}\0cd", "time,n\0\n1,ab\n", "a,b\0", "a\0b\0\n\0"])
    func `is not UTF-16 without a byte order mark`(text: String) {
        #expect(String(fileBytes: Array(text.utf8)) == text)
    }

    @Test func `shows where UTF-16 is damaged`() {
        #expect(TextDecoder.text(of: [0xFF, 0xFE, 0x3D, 0xD8, 0x61, 0, 0x62]) == [0xFF, 0x61, 0xFF])
    }

    @Test(arguments: ["a\n", "a\r"]) func `gives a line of a pipe without waiting for the next`(line: String) {
        var (decoder, text) = (TextDecoder(), [UInt8]())
        Array(line.utf8).withUnsafeBytes { decoder.decode($0, into: &text) }
        #expect(text == [0x61, 0x0A])
    }
}
