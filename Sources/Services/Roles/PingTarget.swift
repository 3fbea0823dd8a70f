import PhiAccrual
import PhiEvents

/// What a secret in the path of a URL stands for: one node, or a group, whose nodes the rest of the path names.
package struct PingTarget: Hashable, Sendable, CustomStringConvertible {
    package let group: String
    /// Nil for a group.
    package let node: String?

    /// Reads `jobs/backup`, `jobs/*`, or `jobs`. Nil for other wildcards, and for names that are not one word of a role file.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        let names = parts.count == 2 && parts[1] == "*" ? [parts[0]] : parts
        guard (1...2).contains(names.count), !text.contains(where: { $0.isWhitespace || $0 == "," }),
            names.allSatisfy({ NodeIdentity.invalidity(ofName: $0) == nil && !NodePattern.hasWildcard($0) })
        else { return nil }
        (group, node) = (names[0], names.dropFirst().first)
    }

    package var description: String { "\(group)/\(node ?? "*")" }
}
