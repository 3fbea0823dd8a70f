import ArgumentParser
import CommandSupport
import HeartbeatProtocol
import PhiClient

struct IncidentsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "incidents",
        abstract: "Show the open incidents, and those that ended last.",
        discussion: """
            An incident is one cause that needs a person: a node that stays down, many nodes that are down together and share \
            a label or a group, a group with fewer nodes than its 'min_trusted', a node that restarts again and again, or a \
            detector that cannot judge. The detector keeps the last 200 that ended; 'phi history' has earlier ones.

            Example: phi incidents --group db
            """)

    @OptionGroup var nodes: NodeOptions
    @Flag(help: "List all ended incidents that the detector keeps, and up to 100 nodes of each incident.")
    var all = false
    @OptionGroup var times: TimeOptions
    @OptionGroup var service: RequestOptions

    func run() throws {
        var client = try service.makeClient()
        let answer = try client.incidents(of: nodes.selection, within: service.timeout ?? .seconds(10))
        if service.json { return Console.print(try WireJSON.encode(answer)) }
        for line in IncidentTable(times: times.text(), now: .now, listsAll: all).lines(answer) { Console.print(line) }
    }
}

extension ControlClient {
    /// The incidents that may concern selected nodes.
    mutating func incidents(of selection: NodeSelection, within timeout: Duration) throws -> IncidentsAnswer {
        let all: IncidentsAnswer = try request(ControlFrame(.incidents), within: timeout)
        var selected = IncidentsAnswer(
            open: all.open.filter(selection.concerns), closed: all.closed.filter(selection.concerns))
        selected.dropped = all.dropped?.filter { selection.contains(group: $0.group, node: $0.node, labels: $0.labels) }
        return selected
    }
}

extension NodeSelection {
    /// An incident names only some of its nodes, so this errs towards true.
    func concerns(_ incident: Incident) -> Bool {
        guard groups.isEmpty || groups.contains(where: incident.concerns(group:)) else { return false }
        // These are about all nodes of their groups, and not about those that they name.
        if incident.kind == .blind || incident.kind == .group && patterns.isEmpty { return true }
        let hasLabels = labels.allSatisfy { label in
            label.value.map { incident.concerns(labels: [label.name: $0]) }
                ?? (incident.labelValues[label.name] != nil || incident.labelValues["*"] != nil)
        }
        guard hasLabels, !patterns.isEmpty, incident.count <= incident.nodes.count else { return hasLabels }
        return incident.nodes.contains { name in
            let parts = name.split(separator: "/").map(String.init)
            return patterns.contains { $0.matches(group: parts.first, node: parts.last) }
        }
    }
}
