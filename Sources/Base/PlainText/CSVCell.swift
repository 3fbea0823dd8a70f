/// Text in a CSV file: quoted as in RFC 4180, and never a formula for a spreadsheet.
///
/// A spreadsheet evaluates a cell that begins with `=`, `+`, `-`, or `@`, even in quotes. Such a cell gets an apostrophe in front,
/// its guard. So does a text that looks as if it had a guard, so that removing the guard always gives the text back.
package enum CSVCell {
    /// The cell for a text. Numbers need none of this.
    package static func written(_ text: String) -> String {
        let isGuarded = needsGuard(text.utf8)
        // Programs also split at other separators than the comma, trim cells, and skip comments.
        let needsQuotes =
            text.utf8.contains { $0 < 0x20 || "\",;|".utf8.contains($0) } || text.utf8.first == UInt8(ascii: "#")
            || text.utf8.first == 0x20 || text.utf8.last == 0x20 || text.unicodeScalars.first == "\u{FEFF}"
        guard isGuarded || needsQuotes else { return text }
        var cell = isGuarded ? "\"'" : "\""
        for scalar in text.unicodeScalars {
            if scalar == "\"" { cell.unicodeScalars.append(scalar) }
            cell.unicodeScalars.append(scalar)
        }
        return cell + "\""
    }

    /// Whether the first byte of a cell is a guard, and no part of the text.
    /// - Parameter contents: What stands between the quotes. A cell without quotes has no guard.
    package static func hasGuard(_ contents: some Collection<UInt8>) -> Bool {
        contents.first == UInt8(ascii: "'") && needsGuard(contents.dropFirst())
    }

    private static func needsGuard(_ text: some Collection<UInt8>) -> Bool {
        let rest = text.drop { $0 <= 0x20 || $0 == UInt8(ascii: "'") }
        guard let first = rest.first else { return false }
        // East Asian versions of Excel also accept the full-width signs.
        return "=+-@".utf8.contains(first)
            || first == 0xEF && ["＝", "＋", "－", "＠"].contains { rest.starts(with: $0.utf8) }
    }
}
