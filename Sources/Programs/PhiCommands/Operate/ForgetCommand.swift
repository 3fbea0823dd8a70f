import ArgumentParser
import HeartbeatProtocol
import PhiAccrual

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
            """)

    @OptionGroup var nodes: TargetOptions
    @OptionGroup var service: RequestOptions

    func run() throws {
        try service.answer(nodes.targets(at: service), DetectorRequest.forget) { (answer: ForgetAnswer) in
            "\(answer.node) was removed" + (answer.expected == true ? Self.advice(about: "it") : "")
        } forSelection: { selection, answer in
            "\(counted(answer.nodes, "node")) of \(selection) \(answer.nodes == 1 ? "was" : "were") removed"
                + (answer.expected.map { Self.advice(about: "\($0) of them") } ?? "")
        }
    }

    private static func advice(about nodes: String) -> String {
        ", but the configuration expects \(nodes). An expected node returns when the detector restarts, and is then suspected. "
            + "To prevent that, remove it from 'expect' or from the jobs under 'nodes', and send SIGHUP to the detector"
    }
}
