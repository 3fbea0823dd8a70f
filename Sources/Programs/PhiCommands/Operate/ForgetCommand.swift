import ArgumentParser
import HeartbeatProtocol
import PhiAccrual

struct ForgetCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Remove nodes and their learned state from the detector.",
        discussion: """
            Use it for nodes that will not come back. The detector deletes what it learned about them. A node that \
            sends heartbeats again is a new node.

            Examples:
            phi forget edge/edge-1
            phi forget 'edge/old-*'
            """)

    @OptionGroup var nodes: TargetOptions
    @OptionGroup var service: RequestOptions

    func run() throws {
        try service.answer(nodes.targets, DetectorRequest.forget) { (answer: ForgetAnswer) in
            "\(answer.node) was removed"
        } forSelection: {
            "\(counted($1.nodes, "node")) of \($0) \($1.nodes == 1 ? "was" : "were") removed"
        }
    }
}
