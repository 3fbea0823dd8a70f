/// A line for a regular expression that finds a name in it.
///
/// Bytes that are not UTF-8 count as letters, which they usually are in another encoding. U+FFFD is no letter, so `\w+` would find
/// the same name `B` in both `Büro` and `Bäckerei`.
package struct SearchableLine {
    package let text: String
    private let hasStrayBytes: Bool

    /// A letter that no language in use has.
    private static let placeholder: Unicode.Scalar = "\u{A66E}"

    package init(_ bytes: some Collection<UInt8>) {
        let valid = String(validating: bytes, as: UTF8.self)
        hasStrayBytes = valid == nil
        text = valid ?? Self.withPlaceholders(String(decoding: bytes, as: UTF8.self))
    }

    /// The bytes of a part of `text`. They are valid UTF-8 only if that part of the line was.
    package func bytes(of part: some StringProtocol) -> [UInt8] {
        guard hasStrayBytes else { return Array(part.utf8) }
        return part.unicodeScalars.flatMap { $0 == Self.placeholder ? [TextEncoding.strayByte] : Array($0.utf8) }
    }

    private static func withPlaceholders(_ text: String) -> String {
        String(String.UnicodeScalarView(text.unicodeScalars.map { $0 == "\u{FFFD}" ? placeholder : $0 }))
    }
}
