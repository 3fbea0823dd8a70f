import PhiAccrual
import Platform

/// Selects nodes by group, name, and labels. A node must match each of the three that is not empty.
package struct NodeSelection: Hashable, Sendable, CustomStringConvertible {
    /// One of these groups, byte by byte.
    package var groups: [String]
    /// One of these patterns.
    package var patterns: [NodePattern]
    /// All of these labels.
    package var labels: [LabelPattern]

    package init(groups: [String] = [], patterns: [NodePattern] = [], labels: [LabelPattern] = []) {
        (self.groups, self.patterns, self.labels) = (groups, patterns, labels)
    }

    /// Parses the nodes and labels of a command or a request.
    /// - Throws: If one of them is invalid.
    package init(groups: [String], nodes: [String], labels: [String] = []) throws(ControlError) {
        self.init(
            groups: groups, patterns: try nodes.map { text throws(ControlError) in try NodePattern(text) },
            labels: try labels.map { text throws(ControlError) in try LabelPattern(text) })
    }

    package init(_ scope: PolicyScope) {
        switch scope {
        case .everyone: self.init()
        case .group(let name): self.init(groups: [name])
        case .node(let identity): self.init(patterns: [NodePattern(only: identity)])
        }
    }

    /// Whether a node of this group could match.
    package func admits(group: String) -> Bool {
        (groups.isEmpty || groups.contains(group))
            && (patterns.isEmpty || patterns.contains { $0.admits(group: group) })
    }

    /// For messages.
    package var description: String {
        let parts =
            groups.map { "group \($0)" } + patterns.map(\.description) + labels.map { "label \($0)" }
        return parts.isEmpty ? "all nodes" : parts.joined(separator: ", ")
    }

    /// - Parameters:
    ///   - group: Nil for what concerns no group; only an empty selection matches then.
    ///   - node: Nil for what concerns no single node.
    package func contains(group: String?, node: String?, labels: [String: String]) -> Bool {
        (groups.isEmpty || groups.contains { group?.utf8.elementsEqual($0.utf8) ?? false })
            && (patterns.isEmpty || patterns.contains { $0.matches(group: group, node: node) })
            && self.labels.allSatisfy { $0.matches(labels) }
    }
}

/// A node's name with wildcards: `edge/edge-1`, `edge/*`, or `db-*` in any group. `*` stands for any text, `?` for one
/// byte, and `[ab]` for one of the bytes in it; a backslash takes a character literally (fnmatch(3)).
package struct NodePattern: Hashable, Sendable, CustomStringConvertible {
    package let description: String
    /// Nil: any group.
    private let group: String?
    private let name: String

    /// In bytes: the longest name with every byte escaped. The time of a match grows with it.
    private static let maxLength = 257

    /// - Throws: If the text is empty or too long, or has more than one slash, or nothing beside it.
    package init(_ text: String) throws(ControlError) {
        guard text.utf8.count <= Self.maxLength else {
            throw ControlError(
                .malformed,
                "invalid pattern of nodes (\(text.utf8.count) bytes): the maximum is \(Self.maxLength) bytes")
        }
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard (1...2).contains(parts.count), !parts.contains("") else {
            throw ControlError(
                .malformed,
                "\"\(text.escapingControls)\" is not a pattern of nodes: write, for example, edge/edge-1, edge/*, or db-*"
            )
        }
        description = text
        (group, name) = (parts.count == 2 ? parts[0] : nil, parts[parts.count - 1])
    }

    package func matches(group: String?, node: String?) -> Bool {
        guard let node, let group else { return false }
        return fnmatch(name, node, 0) == 0 && admits(group: group)
    }

    /// The pattern that matches only this node.
    package init(only node: NodeIdentity) {
        func escaped(_ name: String) -> String {
            name.unicodeScalars.map { "*?[\\".unicodeScalars.contains($0) ? "\\\($0)" : String($0) }.joined()
        }
        group = escaped(node.group)
        name = escaped(node.name)
        description = "\(escaped(node.group))/\(name)"
    }

    /// Whether a node of this group could match.
    package func admits(group: String) -> Bool { self.group.map { fnmatch($0, group, 0) == 0 } ?? true }

    /// Whether the text has a wildcard.
    package static func hasWildcard(_ text: String) -> Bool { text.contains { "*?[".contains($0) } }
}

/// `zone=a` matches nodes with this value of the label, and `zone` those that have the label.
package struct LabelPattern: Hashable, Sendable, CustomStringConvertible {
    package let name: String
    package let value: String?
    package var description: String { value.map { "\(name)=\($0)" } ?? name }

    /// - Throws: If the name is empty.
    package init(_ text: String) throws(ControlError) {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard let first = parts.first, !first.isEmpty else {
            throw ControlError(
                .malformed, "\"\(text.escapingControls)\" is not a label: write, for example, zone=eu-1 or zone")
        }
        (name, value) = (first, parts.count == 2 ? parts[1] : nil)
    }

    package func matches(_ labels: [String: String]) -> Bool {
        labels[name].map { found in value.map { $0 == found } ?? true } ?? false
    }
}
