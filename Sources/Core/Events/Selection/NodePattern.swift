import PhiAccrual
import PhiPlatform

/// A node's name with wildcards: `edge/edge-1`, `edge/*`, or `db-*` in any group. `*` stands for any text, `?` for one
/// byte, and `[ab]` for one of the bytes in it; a backslash takes a character literally (fnmatch(3)).
package struct NodePattern: Hashable, Sendable, CustomStringConvertible {
    package let description: String
    /// Nil: any group.
    private let group: Glob?
    private let name: Glob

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
        (group, name) = (parts.count == 2 ? Glob(parts[0]) : nil, Glob(parts[parts.count - 1]))
    }

    package func matches(group: String?, node: String?) -> Bool {
        guard let node, let group else { return false }
        return name.matches(node) && admits(group: group)
    }

    /// The pattern that matches only this node.
    package init(only node: NodeIdentity) {
        group = Glob(NameList.escaping(node.group))
        name = Glob(NameList.escaping(node.name))
        description = "\(NameList.escaping(node.group))/\(name.text)"
    }

    /// Whether a node of this group could match.
    package func admits(group: String) -> Bool { self.group?.matches(group) ?? true }

    /// Whether the text has a wildcard.
    package static func hasWildcard(_ text: String) -> Bool { text.contains { "*?[".contains($0) } }
}

/// One half of a pattern. Most are plain names, which need only a comparison.
private struct Glob: Hashable, Sendable {
    let text: String
    private let isPlain: Bool

    init(_ text: String) {
        self.text = text
        isPlain = !text.utf8.contains(where: NameList.isSign)
    }

    func matches(_ name: String) -> Bool {
        isPlain ? name == text && name.utf8.elementsEqual(text.utf8) : fnmatch(text, name, 0) == 0
    }
}
