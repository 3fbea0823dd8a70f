import ArgumentParser
import PhiAccrual
import PhiRequests

struct ResumeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume",
        abstract: "End the pause of nodes early.",
        discussion: """
            The detector suspects the nodes again if they are silent, and their alerts no longer wait. If you paused a pattern, a group, or a label, select \
            the nodes in the same way here. Otherwise, nodes that appear later are still paused.

            Examples:
            phi resume edge/edge-1
            phi resume --group db
            """)

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var service: RequestOptions

    func run() throws {
        try service.refuseLongTimeout("to end a pause later, use 'phi pause --for'")
        try service.answer(nodes.all.targets(at: service), DetectorRequest.resume) { (answer: ResumeAnswer) in
            answer.wasPaused ? "\(answer.node) is watched again" : "\(answer.node) was not paused; it is watched"
        } forSelection: {
            "\(counted($1.nodes, "node")) of \($0) \($1.nodes == 1 ? "is" : "are") watched again"
        }
    }
}
