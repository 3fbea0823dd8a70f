import PhiAccrual

/// `zone=a` matches nodes with this value of the label, and `zone` those that have the label. The value is a `NameList`.
/// `zone!=a` and `!zone` match all other nodes.
package struct LabelPattern: Hashable, Sendable, CustomStringConvertible {
    package let name: String
    package let value: String?
    private let values: NameList
    /// The name without its `!`; nil if it has none.
    private let negatedName: String?

    package var description: String { value.map { "\(name)=\($0)" } ?? name }
    /// Nil if a node without the label may match too.
    var wantedValues: NameList? { negatedName == nil ? values : nil }
    var count: Int { max(1, values.count) }

    /// - Throws: If the name is empty.
    package init(_ text: String) throws(ControlError) {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard let first = parts.first, !first.isEmpty else {
            throw ControlError(
                .malformed, "\"\(text.escapingControls)\" is not a label: write, for example, zone=eu-1 or zone")
        }
        self.init(name: first, value: parts.count == 2 ? parts[1] : nil)
    }

    package init(name: String, value: String?) {
        self.name = name
        self.value = value
        // `zone=a,rack=2` means two labels elsewhere. As a list of values, it would select more nodes than were meant.
        values = NameList(value.map { [$0.contains("=") ? NameList.escaping($0) : $0] } ?? [])
        if name.count > 1, name.hasPrefix("!") {
            negatedName = String(name.dropFirst())
        } else {
            negatedName = name.count > 1 && name.hasSuffix("!") ? String(name.dropLast()) : nil
        }
    }

    package func matches(_ labels: [String: String]) -> Bool {
        if let found = labels[name] { return found == value || values.contains(found) }
        return negatedName.map { labels[$0].map(values.contains) != true } ?? false
    }

    /// Whether a node of the incident may match.
    func concerns(_ incident: Incident) -> Bool {
        if let negatedName { return incident.labels[negatedName].map(values.contains) != true }
        guard let found = incident.labelValues[name] else { return incident.labelValues["*"] != nil }
        return found.isEmpty || found.contains(where: values.contains)
    }
}
