import Dispatch
import PhiPlatform
import Synchronization

/// A child process that shares our standard streams, unless it is given others.
package final class ChildProcess: Sendable {
    package let processIdentifier: Int32
    private let ended = DispatchGroup()
    private let status = Mutex<ExitStatus?>(nil)

    /// Path of this program.
    package static var ownProgram: String {
        get throws(CannotRun) {
            guard let path = ownProgramPath else {
                throw CannotRun(path: "phi", reason: "phi cannot find its own program file")
            }
            return path
        }
    }

    /// - Parameters:
    ///   - environment: Variables in addition to those of this process.
    ///   - hidden: Variables of this process that it does not get.
    ///   - input: Its standard input, in place of that of this process.
    ///   - output: Takes its standard output and its standard error, in place of those of this process.
    package init(
        _ path: String, _ arguments: [String], adding environment: [String: String] = [:],
        hiding hidden: Set<String> = [],
        input: Int32? = nil, output: Int32? = nil
    ) throws(CannotRun) {
        let process = try startGroupLeader(
            [path] + arguments, adding: environment, hiding: hidden, input: input, output: output)
        processIdentifier = process
        ended.enter()
        let (thread, code) = SystemThread.start(name: "phi-child") { [self] in
            let end = ChildTable.reap(process)
            status.withLock { $0 = end }
            ended.leave()
        }
        guard let thread else {
            kill(-process, SIGKILL)
            _ = ChildTable.reap(process)
            ended.leave()
            throw CannotRun(path: path, code: code)
        }
        thread.detach()
    }

    /// How the process has ended; nil while it runs.
    package var exitStatus: ExitStatus? { status.withLock { $0 } }

    /// Sends SIGTERM if the process is still running.
    package func terminate() { signal(SIGTERM) }
    /// Sends SIGKILL if the process is still running, which simulates a crash.
    package func crash() { signal(SIGKILL) }
    private func signal(_ number: Int32) {
        guard ended.wait(timeout: .now()) == .timedOut else { return }
        // The process is a group leader, so the signal also reaches a shell's own children.
        kill(-processIdentifier, number)
    }

    /// Waits until the process has ended. If the waiting task is cancelled, it sends SIGTERM first.
    package func end() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in ended.notify(queue: .global()) { continuation.resume() } }
        } onCancel: {
            terminate()
        }
    }

    /// Blocks the thread until the process has ended.
    package func waitForEnd() { ended.wait() }
}
