import ArgumentParser
import PhiChildProcesses
import PhiCommandSupport

/// The process of a `JobGuard`.
struct GuardJobCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "guard-job", abstract: "Run the command of 'phi lead' for as long as that allows.",
        shouldDisplay: false)

    @Option(help: ArgumentHelp("Time from SIGTERM to SIGKILL.", valueName: "duration"), transform: Parsing.duration)
    var stopTimeout: Duration
    @Argument(help: "The shell command.")
    var line: String

    func run() throws { try JobGuard.run(line, stopTimeout: stopTimeout) }
}
