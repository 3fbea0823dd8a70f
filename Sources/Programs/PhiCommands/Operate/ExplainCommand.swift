import ArgumentParser
import CommandSupport
import HeartbeatProtocol
import PhiAccrual
import Watching

struct ExplainCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Explain why a node is trusted or suspected.",
        discussion: """
            Prints the current state of the node, its timeout at each level, and its last verdicts with their reasons.

            Example: phi explain edge/edge-1
            """)

    @Argument(help: "The node, as group/name or as a unique name.", transform: NodeName.parse)
    var node: NodeName
    @OptionGroup var times: TimeOptions
    @OptionGroup var service: RequestOptions

    func run() throws {
        let text = EventText(times: times.text())
        try service.answer(.explain(node.identity(at: service))) { (answer: ExplainAnswer) in
            answer.sentences
                + (answer.verdicts.isEmpty ? [] : [""] + answer.verdicts.map { text.line($0, namesNode: false) })
        }
    }
}
