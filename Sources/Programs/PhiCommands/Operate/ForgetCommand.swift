import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiRequests

struct ForgetCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Remove nodes and their learned state from the detector.",
        discussion: """
            Use it for nodes that will not come back. The detector deletes what it learned about them. A node that \
            sends heartbeats again is a new node. If the configuration expects the node, remove it there too.

            Examples:
            phi forget edge/edge-1
            phi forget 'edge/old-*'
            phi forget --group pods --state suspected
            """)

    @OptionGroup var nodes: NodeOptions
    @Option(help: "Only nodes in this state, such as down or left (repeatable).")
    var state: [NodeStatus.State] = []
    @OptionGroup var service: RequestOptions

    func run() throws {
        try service.refuseLongTimeout("to remove nodes by their age, use 'phi detect --retention'")
        let targets = state.isEmpty ? try nodes.all.targets(at: service) : try nodesInState().map(NodeTarget.node)
        try service.answer(targets, DetectorRequest.forget) { (answer: ForgetAnswer) in
            if answer.sending == true { Self.warnOfReturn("\(answer.node) still sends") }
            return "\(answer.node) was removed" + (answer.expected == true ? Self.advice(about: "it") : "")
        } forSelection: { selection, answer in
            if let count = answer.sending {
                Self.warnOfReturn(count == 1 ? "1 node still sends" : "\(count) nodes still send")
            }
            return "\(counted(answer.nodes, "node")) of \(selection) \(answer.nodes == 1 ? "was" : "were") removed"
                + (answer.expected.map { Self.advice(about: "\($0) of them") } ?? "")
        }
    }

    /// Those that are down include the nodes that the detector no longer watches.
    private func nodesInState() throws -> [NodeIdentity] {
        let selection = try nodes.selection
        let states = state.map(\.rawValue)
        let timeout = service.timeout ?? .seconds(3)
        var client = try service.makeClient()
        let watched = try client.nodes(within: timeout).filter {
            states.contains($0.state ?? "") && selection.contains(group: $0.group, node: $0.node, labels: $0.labels)
        }
        var found = watched.compactMap { try? NodeIdentity(group: $0.group ?? "", name: $0.node ?? "") }
        if state.contains(.suspected) {
            let dropped = try client.incidents(of: selection, within: timeout).dropped ?? []
            found += dropped.filter { $0.pausedUntil == nil }.compactMap {
                try? NodeIdentity(group: $0.group, name: $0.node)
            }
        }
        guard !found.isEmpty else {
            throw service.failure("none of \(selection) is \(states.joined(separator: " or ")), so nothing was changed")
        }
        return Set(found).sorted { $0.description < $1.description }
    }

    private static func warnOfReturn(_ subject: String) {
        Console.warn(
            "\(subject) heartbeats, and will be back at once: stop the sender first, or use 'phi pause NODE --for 1h'")
    }

    private static func advice(about nodes: String) -> String {
        ", but the configuration expects \(nodes). An expected node returns when the detector restarts, and is then suspected. "
            + "To prevent that, remove it from 'expect' or from the jobs under 'nodes', and send SIGHUP to the detector"
    }
}
