import ArgumentParser
import CommandSupport
import HeartbeatProtocol
import PhiAccrual

/// The nodes that `pause`, `resume`, and `forget` change.
struct TargetOptions: ParsableArguments {
    @Argument(help: "Nodes, as group/name or as a unique name, or patterns such as 'edge/*' or 'db-*'.")
    var nodes: [String] = []
    @Option(help: "All nodes of this group, or those whose name matches one of <nodes>.")
    var group: String?
    @Option(
        help: ArgumentHelp(
            "Only nodes with this label: 'zone=eu-1', or 'zone' with any value (repeatable; all must match).",
            valueName: "name=value"))
    var label: [String] = []

    private var isPlain: Bool { group == nil && label.isEmpty }

    /// Fails unless they name nodes.
    func check() throws {
        guard !nodes.isEmpty || !isPlain else {
            throw ValidationError("name the nodes: write, for example, edge/edge-1, 'edge/*', or --group edge")
        }
        for text in nodes where namesOneNode(text) { _ = try NodeName.parse(text) }
        _ = try selection(of: nodes.filter { !namesOneNode($0) })
    }

    /// One for each name or pattern.
    /// - Parameter service: Is asked for the group of a name that has none.
    func targets(at service: RequestOptions) throws -> [NodeTarget] {
        try check()
        if nodes.isEmpty { return [.all(try selection)] }
        return try nodes.map { text in
            namesOneNode(text) ? .node(try NodeName.parse(text).identity(at: service)) : .all(try selection(of: [text]))
        }
    }

    private func namesOneNode(_ text: String) -> Bool { isPlain && !NodePattern.hasWildcard(text) }

    /// All that are named or match; everything if nothing is said.
    var selection: NodeSelection { get throws { try selection(of: nodes) } }

    private func selection(of nodes: [String]) throws -> NodeSelection {
        try Parsing.explained { try NodeSelection(groups: group.map { [$0] } ?? [], nodes: nodes, labels: label) }
    }
}

extension RequestOptions {
    /// Sends one request for each target, and prints the answers.
    func answer<Answer: Codable & Sendable>(
        _ targets: [NodeTarget], _ request: (NodeTarget) throws -> DetectorRequest,
        asText line: (Answer) -> String, forSelection: (NodeSelection, SelectionAnswer) -> String
    ) throws {
        for target in targets {
            switch target {
            case .node: try answer(try request(target)) { (answer: Answer) in [line(answer)] }
            case .all(let selection):
                try answer(try request(target), defaultTimeout: .seconds(30)) { (answer: SelectionAnswer) in
                    [forSelection(selection, answer)]
                }
            }
        }
    }
}
