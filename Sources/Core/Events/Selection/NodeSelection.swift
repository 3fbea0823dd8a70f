import PhiAccrual

/// Selects nodes by group, name, and labels. A node must match each of the three that is stated.
///
/// Commands, requests, receivers, and maintenance windows all select with this type, and so with the notation of `NameList`.
package struct NodeSelection: Hashable, Sendable, CustomStringConvertible {
    package let groups: NameList
    /// Each item is a `NodePattern`.
    package let names: NameList
    /// All of these labels.
    package let labels: [LabelPattern]
    private let included: [NodePattern]
    private let excluded: [NodePattern]

    /// A detector compares each node with each item.
    package static let maxItems = 100

    /// - Parameter names: Invalid items match no node.
    package init(groups: [String] = [], names: NameList = NameList(), labels: [LabelPattern] = []) {
        self.groups = NameList(groups)
        self.names = names
        self.labels = labels
        included = names.included.compactMap { try? NodePattern($0) }
        excluded = names.excluded.compactMap { try? NodePattern($0) }
    }

    /// Parses the nodes and labels of a command or a request.
    /// - Throws: If one of them is invalid.
    package init(groups: [String], nodes: [String], labels: [String] = []) throws(ControlError) {
        let names = NameList(nodes)
        for text in nodes where (try? NodeIdentity(writtenAs: text)) == nil {
            let list = NameList([text])
            for item in list.included + list.excluded { _ = try NodePattern(item) }
        }
        self.init(
            groups: groups, names: names, labels: try labels.map { text throws(ControlError) in try LabelPattern(text) }
        )
    }

    package init(groups: [String] = [], patterns: [NodePattern], labels: [LabelPattern] = []) {
        self.init(groups: groups, names: NameList(patterns.map(\.description)), labels: labels)
    }

    package init(_ scope: PolicyScope) {
        switch scope {
        case .everyone: self.init()
        case .group(let name): self.init(groups: [NameList.escaping(name)])
        case .node(let identity): self.init(patterns: [NodePattern(only: identity)])
        }
    }

    package var selectsAll: Bool { groups.selectsAll && names.selectsAll && labels.isEmpty }

    /// For messages.
    package var description: String {
        let nodes = names.text.map { groups.selectsAll ? $0 : "node \($0)" }
        let parts = [groups.text.map { "group \($0)" }, nodes].compactMap(\.self) + labels.map { "label \($0)" }
        return parts.isEmpty ? "all nodes" : parts.joined(separator: ", ")
    }

    /// Whether a detector accepts it in a request.
    package var isWithinLimit: Bool { count <= Self.maxItems }
    private var count: Int { labels.reduce(groups.count + names.count) { $0 + $1.count } }

    /// - Throws: If it is too long for a detector.
    package func requireLimit() throws(ControlError) {
        guard !isWithinLimit else { return }
        throw ControlError(
            .malformed,
            "the selection has \(count) names and patterns, and the maximum is \(Self.maxItems): use patterns")
    }

    /// - Parameters:
    ///   - group: Nil for what concerns no group. That matches only if no group and no node is named.
    ///   - node: Nil for what concerns no single node.
    package func contains(group: String?, node: String?, labels: [String: String]) -> Bool {
        (group.map(groups.contains) ?? groups.included.isEmpty) && hasName(group: group, node: node)
            && self.labels.allSatisfy { $0.matches(labels) }
    }

    /// Whether a node of this group could match.
    package func admits(group: String) -> Bool {
        groups.contains(group) && (names.included.isEmpty || included.contains { $0.admits(group: group) })
    }

    /// Whether the node matches, or would with the right labels.
    package func admits(_ node: NodeIdentity) -> Bool {
        groups.contains(node.group) && hasName(group: node.group, node: node.name)
    }

    /// False if a topic with these bytes is surely about no node that matches. That is much quicker than to parse it.
    package func mayBeNamed(in topic: ArraySlice<UInt8>) -> Bool {
        func mayBeNamed(_ list: NameList) -> Bool { !list.isPlain || topic.suffix(after: list.included[0]) != nil }
        return mayBeNamed(groups) && mayBeNamed(names)
    }

    /// An incident names only some of its nodes, so this errs towards true.
    package func concerns(_ incident: Incident) -> Bool {
        guard incident.groups.isEmpty || incident.groups.contains(where: groups.contains) else { return false }
        // These are about all nodes of their groups, and not about those that they name.
        if incident.kind == .blind || incident.kind == .group && names.included.isEmpty { return true }
        guard labels.allSatisfy({ $0.concerns(incident) }) else { return false }
        return names.selectsAll || incident.count > incident.nodes.count
            || incident.nodes.compactMap { try? NodeIdentity(writtenAs: $0) }.contains(where: admits)
    }

    private func hasName(group: String?, node: String?) -> Bool {
        guard !names.selectsAll, let group, let node else { return names.included.isEmpty }
        if names.isPlain { return included.contains { $0.matches(group: group, node: node) } }
        let hasSigns = node.utf8.contains(where: NameList.isSign) || group.utf8.contains(where: NameList.isSign)
        let spellings = hasSigns ? [node, "\(group)/\(node)"] : []
        func matches(_ pattern: NodePattern) -> Bool {
            pattern.matches(group: group, node: node) || spellings.contains(pattern.description)
        }
        if let text = names.text, spellings.contains(text) { return true }
        guard !excluded.contains(where: matches) else { return false }
        return names.included.isEmpty || included.contains(where: matches) || spellings.contains(where: names.spells)
    }
}

extension NodeSelection: Codable {
    /// As in a request.
    private struct Fields: Codable {
        var group: String?
        var nodes: String?
        var labels: [String]
    }

    package init(from decoder: any Decoder) throws {
        let fields = try Fields(from: decoder)
        self.init(
            groups: fields.group.map { [$0] } ?? [], names: NameList(fields.nodes.map { [$0] } ?? []),
            labels: fields.labels.compactMap { try? LabelPattern($0) })
    }

    package func encode(to encoder: any Encoder) throws {
        try Fields(group: groups.text, nodes: names.text, labels: labels.map(\.description)).encode(to: encoder)
    }
}
