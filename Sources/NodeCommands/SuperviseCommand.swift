import ArgumentParser
import ChildProcesses
import CommandSupport
import Dispatch
import Platform

/// Runs the command of `phi beat --while`, and ends it with all its processes when `phi beat` is gone, even after SIGKILL.
package struct SuperviseCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "supervise", abstract: "Run the command of 'phi beat --while', and end it when that is gone.",
        shouldDisplay: false)

    @Option(help: "Process to watch.")
    var parent: Int32
    @Argument(help: "Shell command to run.")
    var command: String

    /// How often to look for the parent. No signal tells of its end reliably: Linux sends one when the thread ends that started
    /// this process.
    private static let interval: Duration = .milliseconds(200)
    /// Time from SIGTERM to SIGKILL.
    private static let grace = 5.0  // s

    package init() {}

    package func run() async throws {
        let signals = await trapStopSignals()
        let process = try ChildProcess(shell: command)
        await untilStopped(by: signals) { [parent] in
            await withTaskGroup { group in
                group.addTask { await process.end() }
                group.addTask { while getppid() == parent, (try? await Task.sleep(for: Self.interval)) != nil {} }
                await group.next()
                group.cancelAll()  // asks the command to end, and waits for it
                DispatchQueue.global().asyncAfter(deadline: .now() + Self.grace) { process.crash() }
            }
        }
        if let status = process.failure { throw ExitCode(status) }
    }
}
