import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiWatching

struct ExplainCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Explain why a node is trusted or suspected.",
        discussion: """
            Prints the verdict, what decides the node's timeout, what 'phi tune --suggest' advises for the node, and its last events. \
            On a terminal, it draws φ against the silence.

            Example: phi explain edge/edge-1
            """)

    @OptionGroup var nodes: NodeOptions
    @Flag(help: "Also print φ, what was learned, the policy and timeout of each level, and up to ten events.")
    var verbose = false
    @OptionGroup var times: TimeOptions
    @OptionGroup var service: RequestOptions

    private static let maxEvents = 3

    func validate() throws { try nodes.all.requireNodes() }

    func run() throws {
        let text = EventText(times: times.text())
        let found = try nodes.all.matches(at: service)
        for node in found {
            if node != found[0], !service.json { Console.print("") }
            try service.answer(
                .explain(node), amendingJSON: { try addAdvice(for: node, to: $0) },
                asText: { (answer: ExplainAnswer) in
                    let advice = advice(for: node)
                    let chart = Console.isTerminal ? PhiChart(answer, hasUnicode: Terminal.hasUnicode) : nil
                    let paragraphs = [
                        answer.summary + (verbose ? [] : answer.situation),
                        advice.suggestions.flatMap(\.lines) + advice.notes, verbose ? answer.details : [],
                        chart?.lines ?? [],
                        answer.verdicts.suffix(verbose ? .max : Self.maxEvents).map { text.line($0, namesNode: false) },
                    ]
                    return Array(paragraphs.filter { !$0.isEmpty }.joined(separator: [""]))
                })
        }
    }

    /// The keys are those of `phi replay --suggest`.
    private func addAdvice(for node: NodeIdentity, to object: [UInt8]) throws -> [UInt8] {
        let advice = advice(for: node)
        var fields = try WireJSON.decode([String: JSONValue].self, from: object)
        fields["suggestion_notes"] = try WireJSON.decode(JSONValue.self, from: WireJSON.encode(advice.notes))
        fields["suggestions"] = try WireJSON.decode(JSONValue.self, from: WireJSON.encode(advice.suggestions))
        return try WireJSON.encode(fields)
    }

    /// It is empty if the detector is too old, or is still reading its history.
    private func advice(for node: NodeIdentity) -> SuggestAnswer {
        do {
            var client = try service.makeClient()
            return try client.request(.suggest(NodeSelection(.node(node))), within: service.timeout ?? .seconds(3))
        } catch {
            return SuggestAnswer(seconds: 0)
        }
    }
}
