import ArgumentParser
import CommandSupport
import HeartbeatProtocol
import NodeCommands

/// `phi beat` as a small program for nodes: without SQLite, YAML, and HTTP.
@main
struct PhiBeat: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "phi-beat", abstract: BeatCommand.configuration.abstract,
        discussion: BeatCommand.configuration.discussion.replacing(/phi\sbeat/, with: "phi-beat"),
        version: ProgramVersion.current)

    @OptionGroup var beat: BeatCommand

    func run() async throws { try await beat.run() }

    static func main() async {
        // With --while, the program starts itself again. A subcommand would need the required options of this command.
        let arguments = CommandLine.arguments.dropFirst()
        guard arguments.first == SuperviseCommand.configuration.commandName else { return await runAsProgram() }
        await SuperviseCommand.runAsProgram(Array(arguments.dropFirst()))
    }
}
