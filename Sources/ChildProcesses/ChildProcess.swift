import Platform
import Synchronization

/// A child process that shares our standard streams.
package final class ChildProcess: Sendable {
    package let processIdentifier: Int32
    private let exit = Exit()
    private let isTerminationRequested = Atomic<Bool>(false)

    /// Path of this program.
    package static var ownProgram: String {
        get throws(CannotRun) {
            guard let path = ownProgramPath else {
                throw CannotRun(path: "phi", reason: "phi cannot find its own program file")
            }
            return path
        }
    }

    package convenience init(shell command: String) throws { try self.init("/bin/sh", ["-c", command]) }

    package init(_ path: String, _ arguments: [String]) throws {
        let process = try startGroupLeader([path] + arguments)
        processIdentifier = process
        let (thread, code) = SystemThread.start(name: "phi-child") { [exit] in
            var status: Int32 = 0
            while waitpid(process, &status, 0) < 0, errno == EINTR {}
            // 128 + signal, as shells report it.
            exit.report(status & 0x7f == 0 ? status >> 8 & 0xff : 128 + status & 0x7f)
        }
        guard let thread else {
            kill(-process, SIGKILL)
            throw CannotRun(path: path, reason: String(cString: strerror(code)))
        }
        thread.detach()
    }

    /// Sends SIGTERM if the process is still running.
    package func terminate() { signal(SIGTERM) }
    /// Sends SIGKILL if the process is still running, which simulates a crash.
    package func crash() { signal(SIGKILL) }
    private func signal(_ number: Int32) {
        guard exit.status == nil else { return }
        isTerminationRequested.store(true, ordering: .relaxed)
        // The process is a group leader, so the signal also reaches a shell's own children.
        kill(-processIdentifier, number)
    }

    /// Waits until the process has ended. If the waiting task is cancelled, it sends SIGTERM first.
    package func end() async {
        await withTaskCancellationHandler {
            await exit.wait()
        } onCancel: {
            terminate()
        }
    }

    /// The exit status, or 128 + signal, if the process failed without a signal from us; otherwise nil.
    package var failure: Int32? {
        guard let status = exit.status, status != 0, !isTerminationRequested.load(ordering: .relaxed) else {
            return nil
        }
        return status
    }

    private final class Exit: Sendable {
        private let state = Mutex<(status: Int32?, waiting: [CheckedContinuation<Void, Never>])>((nil, []))

        var status: Int32? { state.withLock { $0.status } }

        func report(_ status: Int32) {
            let waiting = state.withLock { state in
                state.status = status
                defer { state.waiting = [] }
                return state.waiting
            }
            for continuation in waiting { continuation.resume() }
        }

        func wait() async {
            await withCheckedContinuation { continuation in
                let isOver = state.withLock { state in
                    if state.status == nil { state.waiting.append(continuation) }
                    return state.status != nil
                }
                if isOver { continuation.resume() }
            }
        }
    }
}
