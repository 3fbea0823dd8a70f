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
            Prints the current state of the node, its timeout at each level, and its last verdicts with their reasons. \
            If 'phi tune --suggest' has a setting for the node, that follows.

            Example: phi explain edge/edge-1
            """)

    @Argument(help: "The node, as group/name or as a unique name.", transform: NodeName.parse)
    var node: NodeName
    @OptionGroup var times: TimeOptions
    @OptionGroup var service: RequestOptions

    func run() throws {
        let text = EventText(times: times.text())
        let identity = try node.identity(at: service)
        try service.answer(.explain(identity)) { (answer: ExplainAnswer) in
            answer.sentences
                + (answer.verdicts.isEmpty ? [] : [""] + answer.verdicts.map { text.line($0, namesNode: false) })
                + suggestion(for: identity)
        }
    }

    /// The explanation does without it if the detector is too old, or is still reading its history.
    private func suggestion(for node: NodeIdentity) -> [String] {
        do {
            var client = try service.makeClient()
            let answer: SuggestAnswer = try client.request(
                .suggest(NodeSelection(.node(node))), within: service.timeout ?? .seconds(3))
            let lines = answer.suggestions.flatMap(\.lines) + answer.notes
            return lines.isEmpty ? [] : [""] + lines
        } catch {
            return []
        }
    }
}
