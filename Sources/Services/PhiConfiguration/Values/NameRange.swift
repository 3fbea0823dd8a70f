import PhiAccrual

/// A text that stands for many names, such as `web-{1..18}` or `rack{1..3}-db{01..12}`. As in Bash, a leading zero gives all numbers
/// the same width.
enum NameRange {
    struct Invalid: Error, CustomStringConvertible {
        let description: String
    }

    /// A text without a range stands for itself.
    /// - Throws: If a range descends or is mistyped, or if there are more names than `limit`.
    static func names(of text: String, limit: Int) throws(Invalid) -> [String] {
        // No name is so long, and many copies of it would take much memory.
        guard text.utf8.count <= 256 else { return [text] }
        var names = [""]
        var rest = text[...]
        while let range = firstRange(in: rest) {
            guard range.first <= range.last else {
                throw Invalid(
                    description: "the range in \"\(text.escapingControls)\" descends: write the lower number first")
            }
            guard range.last - range.first < limit / names.count else {
                throw Invalid(
                    description: "\"\(text.escapingControls)\" stands for too many names: there is room for \(limit)")
            }
            let numbers = (range.first...range.last).map {
                String(repeating: "0", count: max(0, range.width - "\($0)".count)) + "\($0)"
            }
            let prefix = rest[..<range.place.lowerBound]
            names = names.flatMap { name in numbers.map { name + prefix + $0 } }
            rest = rest[range.place.upperBound...]
        }
        // A name may have braces, but these would expect a node that does not exist, and none of those that were meant.
        let braced = rest.drop { $0 != "{" }
        if braced.contains("..") || braced.dropFirst().first?.isNumber == true && braced.contains(where: "-,".contains)
        {
            throw Invalid(
                description: "\"\(text.escapingControls)\" has no valid range: write two numbers, as in web-{1..18}")
        }
        return names.map { $0 + rest }
    }

    private static func firstRange(in text: Substring) -> (
        place: Range<String.Index>, first: Int, last: Int, width: Int
    )? {
        guard let open = text.firstIndex(of: "{"), let close = text[open...].firstIndex(of: "}") else { return nil }
        let parts = text[text.index(after: open)..<close].split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[1].isEmpty, let first = UInt32(parts[0]), let last = UInt32(parts[2]) else {
            return nil
        }
        let isPadded = [parts[0], parts[2]].contains { $0.count > 1 && $0.first == "0" }
        return (
            open..<text.index(after: close), Int(first), Int(last), isPadded ? max(parts[0].count, parts[2].count) : 0
        )
    }
}
