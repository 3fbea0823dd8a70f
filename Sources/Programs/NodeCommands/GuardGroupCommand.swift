import ArgumentParser
import PhiBasics
import PhiChildProcesses
import PhiCommandSupport

/// The process of a `GroupGuard`.
package struct GuardGroupCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "guard-group", abstract: "End the program of 'phi beat' when that is gone.",
        shouldDisplay: false)

    @Option(help: ArgumentHelp("Time from SIGTERM to SIGKILL.", valueName: "duration"), transform: Parsing.duration)
    var stopTimeout: Duration

    package init() {}

    package func run() {
        guard GroupGuard.run(stopTimeout: stopTimeout) else { return }
        Console.error(
            "sent SIGKILL to the program: it still ran \(stopTimeout.nanoseconds.seconds.formattedDuration) after 'phi beat' was killed"
        )
    }
}
