import PhiAccrual
import PhiEvents

// Parsing of single values. An invalid value is reported with what was expected, and changes nothing.

extension ConfigurationBuilder {
    private static let synonyms = ["tz": "timezone", "cron": "schedule", "schedule": "cron"]

    /// Calls `parse` for each entry of a mapping. Reports unknown keys, and ignores keys without a value.
    mutating func entries(
        of value: RawValue, _ path: String, expected: String, keys: [String],
        _ parse: (inout ConfigurationBuilder, _ key: String, RawValue) -> Void
    ) {
        let entries = names(of: value, path, expected: expected)
        for (entry, written) in entries {
            var name = written
            if let synonym = Self.synonyms[name], keys.contains(synonym) {
                if entries.contains(where: { $0.name == synonym }) {
                    report(entry.location, "\"\(name)\" and \"\(synonym)\" mean the same, and both are set: remove one")
                }
                name = synonym
            }
            guard keys.contains(name) else {
                // Within braces, a comma ends a value, and the rest of a schedule becomes a key.
                let isRestOfSchedule =
                    entry.value.isNothing && entries.contains { $0.name == "cron" || $0.name == "schedule" }
                let advice = isRestOfSchedule ? RawValue.adviceOnSchedules : name.suggestion(from: keys)
                report(entry.location, "unknown key \"\(name.escapingControls)\": \(advice)")
                continue
            }
            if entry.value.isNothing { continue }
            parse(&self, name, entry.value)
        }
    }

    /// The entries of a mapping with their keys. Reports a text or a list as an error.
    mutating func names(of value: RawValue, _ path: String, expected: String) -> [(entry: RawValue.Entry, name: String)]
    {
        switch value.content {
        case .mapping(let entries): return entries.map { ($0, $0.key) }
        case .nothing: return []
        case .text, .list:
            report(value, path, expected: expected)
            return []
        }
    }

    mutating func text(of value: RawValue, _ path: String, expected: String) -> String? {
        if case .text(let text) = value.content { return text.trimmedSetting }
        report(value, path, expected: expected)
        return nil
    }

    typealias Item = (text: String, location: SourceLocation)

    /// The names in a list, or in one text.
    mutating func items(of value: RawValue, _ path: String, expected: String) -> [Item]? {
        guard let text = value.string else { return texts(of: value, path, expected: expected) }
        return WrittenValue.names(text).map { ($0, value.location) }
    }

    /// The endpoints or URLs in a list, or in one text; none for a word for no. An item may have several.
    mutating func addresses(of value: RawValue, _ path: String, expected: String) -> [Item]? {
        guard let texts = texts(of: value, path, expected: expected) else { return nil }
        if texts.count == 1, texts[0].text.asSwitch == false { return [] }
        return texts.flatMap { text, location in text.addressesInList.map { ($0, location) } }
    }

    /// The items of a list, or one text.
    mutating func texts(of value: RawValue, _ path: String, expected: String) -> [Item]? {
        guard let list = value.items else {
            return text(of: value, path, expected: expected).map { [($0, value.location)] }
        }
        let items = list.compactMap { item in
            text(of: item, "each item of \(path)", expected: "text").map { ($0, item.location) }
        }
        return items.count == list.count ? items : nil
    }
}
