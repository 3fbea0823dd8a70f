import Dispatch
import Platform

/// A child process that shares our standard streams.
package final class ChildProcess: Sendable {
    package let processIdentifier: Int32
    private let ended = DispatchGroup()

    /// Path of this program.
    package static var ownProgram: String {
        get throws(CannotRun) {
            guard let path = ownProgramPath else {
                throw CannotRun(path: "phi", reason: "phi cannot find its own program file")
            }
            return path
        }
    }

    /// - Parameter input: Its standard input, in place of that of this process.
    package init(_ path: String, _ arguments: [String], input: Int32? = nil) throws(CannotRun) {
        let process = try startGroupLeader([path] + arguments, input: input)
        processIdentifier = process
        ended.enter()
        let (thread, code) = SystemThread.start(name: "phi-child") { [ended] in
            _ = ChildTable.reap(process)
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
    func waitForEnd() { ended.wait() }
}
