import ArgumentParser
import CommandSupport
import HeartbeatProtocol

/// Options of all commands that select nodes.
struct NodeOptions: ParsableArguments {
    @Option(help: "Only nodes of this group (repeatable).")
    var group: [String] = []
    @Option(
        help: ArgumentHelp(
            "Only nodes whose name matches, such as 'db-*' or 'edge/edge-1' (repeatable).", valueName: "pattern"))
    var node: [String] = []
    @Option(
        help: ArgumentHelp(
            "Only nodes with this label: 'zone=eu-1', or 'zone' with any value (repeatable; all must match).",
            valueName: "name=value"))
    var label: [String] = []

    func validate() throws { _ = try selection }

    var selection: NodeSelection {
        get throws {
            try Parsing.explained { try NodeSelection(groups: group, nodes: node, labels: label) }
        }
    }
}
