import PhiChildProcesses
import PhiEvents

/// What to run for events.
package struct HookPlan: Sendable {
    /// Runs once, and returns when it has ended.
    package typealias Command = @Sendable (_ input: [UInt8], _ environment: [String: String]) -> TimedCommand.Ending

    var command: Command
    /// Number of commands that may run at the same time; at least 1.
    var jobs: Int
    /// How often a failed command is repeated.
    var retries: Int
    /// Runs when the last try has failed, and for a loss of the detector that `command` does not get.
    var afterFailure: Command?
    /// Events that come within this time of the first one are given to one command together.
    var gathering: Duration?
    /// Whether the command gets the recovery after a suspicion. If not, it gets no suspicion that is over.
    package var hearsOfRecoveries = true
    /// Asks the detectors about each suspicion, since the events do not show each pause. It may block for a moment.
    package var inquiry: @Sendable ([TransitionMessage]) -> [Standing] = { $0.map { _ in .holds } }

    package init(
        command: @escaping Command, jobs: Int, retries: Int = 0, afterFailure: Command? = nil,
        gathering: Duration? = nil
    ) {
        (self.command, self.jobs, self.retries) = (command, jobs, retries)
        (self.afterFailure, self.gathering) = (afterFailure, gathering)
    }

    /// A line for the shell.
    /// - Parameter output: Nil for our standard error.
    package static func shell(_ line: String, timeLimit: Duration, output: CommandOutput? = nil) -> Command {
        { TimedCommand(line: line, timeLimit: timeLimit).run(input: $0, environment: $1, output: output) }
    }
}
