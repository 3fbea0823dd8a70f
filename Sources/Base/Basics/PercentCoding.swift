/// The bytes that a part of a URL stands for. Source: RFC 3986, section 2.1.
///
/// FoundationEssentials exports no percent-coding, and the rest of Foundation is too large to link.
package struct PercentDecoded {
    /// They need not be UTF-8.
    package private(set) var bytes: [UInt8] = []
    /// Whether a % lacks its two hexadecimal digits. Such a % stands for itself.
    package private(set) var hasStrayPercent = false

    package init(_ written: [UInt8]) {
        bytes.reserveCapacity(written.count)
        var rest = written[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte)
                continue
            }
            let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
            if digits.count == 2 {
                bytes.append(UInt8(digits[0] << 4 | digits[1]))
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
                hasStrayPercent = true
            }
        }
    }
}

extension String {
    /// The text for a URL. Letters and digits of ASCII stay, and each other byte of its UTF-8 becomes an escape such as `%2F`.
    /// - Parameter marks: Further characters of ASCII that stay.
    package func percentEncoded(keeping marks: String) -> String {
        utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isKept = character.isASCII && (character.isLetter || character.isNumber || marks.utf8.contains(byte))
            return isKept ? String(character) : "%" + [byte].hexadecimal.uppercased()
        }.joined()
    }
}
