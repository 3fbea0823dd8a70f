import ArgumentParser
import PhiBasics
import PhiCReplacements
import PhiCommandSupport
import PhiNodeCommands

/// `phi beat` as a small program for nodes: without SQLite, YAML, and HTTP.
@main
struct PhiBeat: AsyncParsableCommand, JobCommand {
    static let configuration = CommandConfiguration(
        commandName: "phi-beat", abstract: BeatCommand.configuration.abstract,
        discussion: "'phi-beat join TOKEN' connects this machine to a detector, as 'phi join' does.\n\n"
            + BeatCommand.configuration.discussion.replacing(/phi\sbeat/, with: "phi-beat"),
        version: ProgramVersion.current)

    @OptionGroup var beat: BeatCommand

    var runsJob: Bool { beat.runsJob }

    func run() async throws { try await beat.run() }

    static func main() async {
        // To run a program, this one starts itself again. A subcommand would need the required options of this command.
        let arguments = CommandLine.arguments.dropFirst()
        if arguments.first == JoinCommand.configuration.commandName {
            return await JoinCommand.runAsProgram(Array(arguments.dropFirst()))
        }
        guard arguments.first == GuardGroupCommand.configuration.commandName else { return await runAsProgram() }
        await GuardGroupCommand.runAsProgram(Array(arguments.dropFirst()))
    }
}
