import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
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
        guard state.isEmpty else { return try forgetByState() }
        try service.answer(nodes.all.targets(at: service), DetectorRequest.forget, asText: Self.line) {
            selection, answer in
            if let count = answer.sending {
                Self.warnOfReturn(count == 1 ? "1 node still sends" : "\(count) nodes still send")
            }
            return "\(counted(answer.nodes, "node")) of \(selection) \(answer.nodes == 1 ? "was" : "were") removed"
                + (answer.expected.map { Self.advice(about: "\($0) of them") } ?? "")
        }
    }

    /// It names each node, because the user has not.
    private func forgetByState() throws {
        let request = DetectorRequest.forgetInStates(try nodes.selection, Set(state))
        let answer: SelectionAnswer = try service.send(request, defaultTimeout: RequestOptions.timeoutOfSelections)
        for node in (answer.removed ?? []).sorted(by: { $0.node < $1.node }) {
            if service.json { Console.print(try WireJSON.encode(node)) } else { Console.print(Self.line(node)) }
        }
    }

    private static func line(_ answer: ForgetAnswer) -> String {
        if answer.sending == true { warnOfReturn("\(answer.node) still sends") }
        return "\(answer.node) was removed" + (answer.expected == true ? advice(about: "it") : "")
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
