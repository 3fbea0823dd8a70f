import ArgumentParser
import PhiCommandSupport
import PhiEvents

/// The options with which all commands select nodes.
struct SelectionOptions: ParsableArguments {
    @Option(help: "Only nodes of these groups, such as web, 'web,db', 'prod-*', or '!staging' (repeatable).")
    var group: [String] = []
    @Option(
        help: ArgumentHelp(
            "Only these nodes, such as edge/edge-1, edge-1, 'db-*,web-1', or '!db-test' (repeatable).",
            valueName: "pattern"))
    var node: [String] = []
    @Option(
        help: ArgumentHelp(
            "Only nodes with this label, such as zone=eu-1, 'zone=eu-*,us-1', zone, or 'zone!=eu-1' (repeatable; all must match).",
            valueName: "name=value"))
    var label: [String] = []

    func validate() throws { _ = try selection }

    var selection: NodeSelection {
        get throws {
            try Parsing.explained { try NodeSelection(groups: group, nodes: node, labels: label) }
        }
    }

    func adding(_ nodes: [String]) -> SelectionOptions {
        var options = self
        options.node += nodes
        return options
    }
}

/// For a command whose arguments are nodes too.
struct NodeOptions: ParsableArguments {
    @Argument(help: "The same as --node.")
    var nodes: [String] = []
    @OptionGroup var options: SelectionOptions

    func validate() throws { _ = try selection }

    var all: SelectionOptions { options.adding(nodes) }
    var selection: NodeSelection { get throws { try all.selection } }
}
