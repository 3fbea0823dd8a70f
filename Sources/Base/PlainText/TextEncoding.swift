/// How the bytes of a file stand for text.
package enum TextEncoding: String, Sendable {
    case utf8 = "UTF-8"
    case utf16LittleEndian = "UTF-16LE"
    case utf16BigEndian = "UTF-16BE"

    /// Only a byte order mark makes a file UTF-16.
    init(startingWith bytes: UnsafeRawBufferPointer) {
        if bytes.starts(with: [0xFF, 0xFE]) {
            self = .utf16LittleEndian
        } else if bytes.starts(with: [0xFE, 0xFF]) {
            self = .utf16BigEndian
        } else {
            self = .utf8
        }
    }

    /// Stands in UTF-8 for something that is no character. Valid UTF-8 never has this byte.
    package static let strayByte: UInt8 = 0xFF

    /// The end of each message about bytes that are no text.
    package static let remedy = "save the file as UTF-8"
}

extension StringProtocol {
    /// Whether the text shows that its file has another encoding. Bytes that are not UTF-8 have become U+FFFD, and UTF-16 without a
    /// byte order mark has zero bytes.
    package var isGarbled: Bool { unicodeScalars.contains { $0 == "\u{FFFD}" || $0 == "\0" } }
}
