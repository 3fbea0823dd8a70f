import PhiAccrual

/// Values by selection. It finds the selections of a node without trying all of them.
///
/// A configuration may have a selection for each node, so trying each pair would be quadratic. But most selections state a name, a
/// group, or a label's value literally, and only nodes with that text can match. The table files each selection under those texts.
/// `NodeSelection.contains` still decides.
package struct SelectionTable<Value: Sendable>: Sendable {
    private var table: [NodeSelection: Value] = [:]
    private var filed: [Field: [String: Set<NodeSelection>]] = [:]
    /// Those with only patterns or exclusions. Each node is compared with all of these.
    private var unfiled: Set<NodeSelection> = []

    package init() {}

    package var isEmpty: Bool { table.isEmpty }
    /// In no particular order.
    package var selections: some Collection<NodeSelection> { table.keys }
    package var values: some Collection<Value> { table.values }

    package subscript(selection: NodeSelection) -> Value? {
        get { table[selection] }
        set {
            if let newValue {
                if table.updateValue(newValue, forKey: selection) == nil { file(selection) }
            } else if table.removeValue(forKey: selection) != nil {
                unfile(selection)
            }
        }
    }

    /// In no particular order.
    package func selections(containing node: NodeIdentity, labels: [String: String]) -> [NodeSelection] {
        guard !isEmpty else { return [] }
        let hasSigns =
            node.group.utf8.contains(where: NameList.isSign) || node.name.utf8.contains(where: NameList.isSign)
        var candidates: Set<NodeSelection> = []
        for (field, byText) in filed {
            guard let text = field.text(of: node, labels: labels) else { continue }
            // A text with a comma, for example, may stand for several items of a list.
            if hasSigns || text.utf8.contains(where: NameList.isSign) {
                candidates.formUnion(byText.values.joined())
            } else if let found = byText[text] {
                candidates.formUnion(found)
            }
        }
        return (Array(unfiled) + candidates).filter { $0.contains(group: node.group, node: node.name, labels: labels) }
    }

    private mutating func file(_ selection: NodeSelection) {
        guard let literals = selection.literals else { return _ = unfiled.insert(selection) }
        for (field, text) in literals { filed[field, default: [:]][text, default: []].insert(selection) }
    }

    private mutating func unfile(_ selection: NodeSelection) {
        guard let literals = selection.literals else { return _ = unfiled.remove(selection) }
        for (field, text) in literals {
            filed[field]?[text]?.remove(selection)
            if filed[field]?[text]?.isEmpty == true { filed[field]?[text] = nil }
            if filed[field]?.isEmpty == true { filed[field] = nil }
        }
    }
}

extension SelectionTable<Void> {
    package init(_ selections: some Sequence<NodeSelection>) {
        for selection in selections { self[selection] = () }
    }
}

/// A text that each node has, or may have.
private enum Field: Hashable {
    case group, name, groupAndName
    case label(String)

    func text(of node: NodeIdentity, labels: [String: String]) -> String? {
        switch self {
        case .group: node.group
        case .name: node.name
        case .groupAndName: node.description
        case .label(let name): labels[name]
        }
    }
}

extension NodeSelection {
    private typealias Literal = (field: Field, text: String)

    /// Each node that matches has one of these texts; nil if there is no such list. Names are the narrowest, so they come first.
    fileprivate var literals: [(field: Field, text: String)]? {
        let ofLabels = labels.lazy.compactMap { label in
            label.wantedValues.flatMap { Self.literals(in: $0) { Self.literal(.label(label.name), $0) } }
        }
        return Self.literals(in: names, by: Self.literal(ofNodes:)) ?? ofLabels.first
            ?? Self.literals(in: groups) { Self.literal(.group, $0) }
    }

    private static func literals(in list: NameList, by literal: (String) -> Literal?) -> [Literal]? {
        let found = list.included.compactMap(literal)
        return !found.isEmpty && found.count == list.included.count ? found : nil
    }

    private static func literal(ofNodes pattern: String) -> Literal? {
        guard let slash = pattern.firstIndex(of: "/") else { return literal(.name, pattern) }
        return literal(.groupAndName, pattern) ?? literal(.group, String(pattern[..<slash]))
    }

    private static func literal(_ field: Field, _ pattern: String) -> Literal? {
        pattern.utf8.contains(where: NameList.isSign) ? nil : (field, pattern)
    }
}
