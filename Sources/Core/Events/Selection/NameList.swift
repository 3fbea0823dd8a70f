import PhiAccrual
import PhiPlatform

/// The one notation for some groups, nodes, or values of a label: `web, db-*, !db-test`.
///
/// Commas separate patterns, and `!` excludes. A name is selected if it matches a pattern and no exclusion. With only exclusions, all
/// other names are selected. Names may contain these signs themselves, so a name that stands in the list literally always matches.
package struct NameList: Hashable, Sendable {
    /// Nil if it selects all names.
    package let text: String?
    package let included: [String]
    package let excluded: [String]
    /// Whether it is one item without any sign of the notation. Most lists are, and need only one comparison with each name.
    let isPlain: Bool

    /// The lists add up.
    package init(_ lists: [String] = []) {
        let items = lists.flatMap(Self.items)
        text = lists.isEmpty ? nil : lists.joined(separator: ",")
        included = items.filter { !Self.isExclusion($0) }
        excluded = items.filter(Self.isExclusion).map { String($0.dropFirst()).trimmedSetting }
        isPlain = items == lists && items.count == 1 && !items[0].isEmpty && !items[0].utf8.contains(where: Self.isSign)
    }

    /// Names are bytes, so two lists that only look alike differ.
    package static func == (a: NameList, b: NameList) -> Bool {
        a.text == b.text && (a.text ?? "").utf8.elementsEqual((b.text ?? "").utf8) && a.included == b.included
            && a.excluded == b.excluded
    }

    package var selectsAll: Bool { text == nil }
    package var count: Int { included.count + excluded.count }
    /// The name, if the list is one name without any notation.
    package var onlyName: String? {
        guard let text, included == [text], !NodePattern.hasWildcard(text), !text.contains("\\") else { return nil }
        return text
    }

    package func contains(_ name: String) -> Bool {
        guard let text else { return true }
        if text == name, text.utf8.elementsEqual(name.utf8) { return true }
        guard !isPlain else { return false }
        func matches(_ pattern: String) -> Bool {
            fnmatch(pattern, name, 0) == 0 || pattern.utf8.elementsEqual(name.utf8)
        }
        return !excluded.contains(where: matches)
            && (included.isEmpty || included.contains(where: matches) || spells(name))
    }

    /// Whether the name stands in the list literally, although it has signs of the notation.
    func spells(_ name: String) -> Bool {
        guard let text, name.utf8.contains(where: Self.isSign) else { return false }
        return Array(",\(text),".utf8)[...].suffix(after: ",\(name),") != nil
    }

    /// The pattern that matches only this name.
    package static func escaping(_ name: String) -> String {
        name.unicodeScalars.map { $0.isASCII && isSign(UInt8(ascii: $0)) ? "\\\($0)" : String($0) }.joined()
    }

    static func isSign(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "*", "?", "[", "\\", ",", "!", " ": true
        default: false
        }
    }

    private static func isExclusion(_ item: String) -> Bool { item.hasPrefix("!") && item.count > 1 }

    /// A list without an item must not select everything, so it is its own item.
    private static func items(in list: String) -> [String] {
        var items = [""]
        var isEscaped = false
        var isInBrackets = false
        for scalar in list.unicodeScalars {
            if scalar == ",", !isEscaped, !isInBrackets {
                items.append("")
                continue
            }
            items[items.count - 1].unicodeScalars.append(scalar)
            if !isEscaped, scalar == "[" || scalar == "]" { isInBrackets = scalar == "[" }
            isEscaped = !isEscaped && scalar == "\\"
        }
        let trimmed = items.map { $0.hasSuffix("\\ ") ? $0 : $0.trimmedSetting }.filter { !$0.isEmpty }
        return trimmed.isEmpty ? [list] : trimmed
    }
}
