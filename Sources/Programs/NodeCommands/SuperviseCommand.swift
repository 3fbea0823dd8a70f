import ArgumentParser
import PhiChildProcesses
import PhiCommandSupport
import PhiPlatform

/// Runs a shell command, and ends it with all its processes when the parent is gone, even after SIGKILL.
package struct SuperviseCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "supervise", abstract: "Run a shell command, and end it when the parent process is gone.",
        shouldDisplay: false)

    @Option(help: "Process to watch.")
    var parent: Int32
    @Argument(help: "Shell command to run.")
    var command: String

    /// How often to look for the parent. No signal tells of its end reliably: Linux sends one when the thread ends that started
    /// this process.
    private static let interval: Duration = .milliseconds(200)

    package init() {}

    package func run() async throws {
        let supervisor = try Supervisor()
        let events = try supervisor.start(Program(shell: command), stopTimeout: .seconds(5))
        let watch = Task { [parent] in
            while getppid() == parent { try await Task.sleep(for: Self.interval) }
            supervisor.stop()
        }
        defer { watch.cancel() }
        for await case .ended(let status) in events where status != 0 { throw ExitCode(status) }
    }
}
