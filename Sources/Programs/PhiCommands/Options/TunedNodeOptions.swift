import ArgumentParser
import CommandSupport
import HeartbeatProtocol
import PhiAccrual

/// The nodes that `phi tune` is about.
struct TunedNodeOptions: ParsableArguments {
    @Option(help: "Only this group.")
    var group: String?
    @Option(
        help: ArgumentHelp(
            "Only this node, as group/name or as a unique name, or those that match a pattern such as 'db-*'.",
            valueName: "pattern"))
    var node: String?
    @Option(
        help: ArgumentHelp(
            "Only nodes with this label: 'zone=eu-1', or 'zone' with any value (repeatable; all must match).",
            valueName: "name=value"))
    var label: [String] = []

    /// Each needs a request and a policy of its own.
    private static let maxMatches = 1000

    func validate() throws {
        _ = try group.map(Parsing.group)
        if let node, !NodePattern.hasWildcard(node) { _ = try NodeName.parse(node) }
        _ = try selection
    }

    var isWholeGroup: Bool { group != nil && node == nil && label.isEmpty }

    var selection: NodeSelection {
        get throws {
            try Parsing.explained {
                try NodeSelection(groups: group.map { [$0] } ?? [], nodes: node.map { [$0] } ?? [], labels: label)
            }
        }
    }

    /// Nil unless the options name all nodes, one group, or one node.
    func scope(at service: RequestOptions) throws -> PolicyScope? {
        guard label.isEmpty else { return nil }
        guard let node else { return try group.map(Parsing.group) ?? .everyone }
        guard group == nil else { return nil }
        guard NodePattern.hasWildcard(node) else { return .node(try NodeName.parse(node).identity(at: service)) }
        // A name such as web/pod[0] looks like a pattern.
        guard let exact = try? NodeIdentity(writtenAs: node) else { return nil }
        return try service.nodes(matching: NodeSelection(.node(exact)), limit: 1).isEmpty ? nil : .node(exact)
    }

    func matches(at service: RequestOptions) throws -> [NodeIdentity] {
        let selection = try selection
        let found = try service.nodes(matching: selection, limit: Self.maxMatches + 1)
        guard !found.isEmpty else {
            throw service.failure("no node matches \(selection): 'phi status --all' lists the watched nodes")
        }
        guard found.count <= Self.maxMatches else {
            throw service.failure(
                "more than \(Self.maxMatches) nodes match \(selection): use --group alone, or a narrower pattern")
        }
        return found
    }
}
