import PhiBasics
import PhiPlatform

/// A shell command that runs only while this process keeps extending its deadline.
///
/// A second process, the `JobGuard`, is its parent. So the job and all that it starts also end if this process is killed or frozen.
/// A process has one job at a time.
package final class GuardedJob: Sendable {
    package enum Ending: Hashable, Sendable {
        /// The status of the command, as shells report it.
        case exited(Int32)
        /// It was stopped, or its deadline has passed.
        case stopped
        case guardKilled(signal: Int32)
    }
    /// The hidden command that calls `JobGuard.run`.
    private static let commandName = "guard-job"
    /// The reading end stays open, so that a write after the guard's end raises no SIGPIPE.
    private let pipe: PipeEnds

    /// Its output goes to our standard error.
    /// - Parameters:
    ///   - deadline: When it gets SIGTERM, on `SystemClock.boot`, which continues while the machine is suspended.
    ///   - stopTimeout: Time from then to SIGKILL.
    ///   - onEnd: Called on another thread, when all its processes are gone.
    package init(
        _ line: String, environment: [String: String], until deadline: Instant, stopTimeout: Duration,
        onEnd: @escaping @Sendable (Ending) -> Void
    ) throws(CannotRun) {
        // This path outlasts an upgrade of the program, and gives the guard a name that `killall phi` does not match.
        let program = access("/proc/self/exe", X_OK) == 0 ? "/proc/self/exe" : try ChildProcess.ownProgram
        pipe = try PipeEnds()
        _ = fcntl(pipe.writing, F_SETFL, O_NONBLOCK)
        extend(to: deadline)
        // If the guard is killed, the job becomes ours. Children that we inherited from a shell are no part of it.
        becomeSubreaper()
        ChildTable.reapOrphans()
        let others = Set(ProcessTree.descendants().map(\.process))
        let process = try startGroupLeader(
            [program, Self.commandName, "--stop-timeout=\(stopTimeout.nanoseconds)ns", "--", line],
            adding: environment, input: pipe.reading, output: STDERR_FILENO)
        let (thread, code) = SystemThread.start(name: "phi-job") {
            switch ChildTable.reap(process) {
            case .exited(let status): onEnd(.exited(status))
            case .killed(JobGuard.stoppedSignal): onEnd(.stopped)
            case .killed(let signal):
                ProcessTree.killDescendants(except: others)
                onEnd(.guardKilled(signal: signal))
            }
        }
        guard let thread else {
            stop()
            _ = ChildTable.reap(process)
            throw CannotRun(path: line, code: code)
        }
        thread.detach()
    }
    deinit {
        close(pipe.reading)
        close(pipe.writing)
    }

    /// Replaces the deadline. It has no effect once a deadline has passed. Never blocks.
    package func extend(to deadline: Instant) { send(deadline.nanoseconds) }

    /// Sends SIGTERM now. The job may still run until its deadline and the stop timeout are over.
    package func askToFinish() { send(JobGuard.requestToFinish) }

    private func send(_ message: Int64) {
        withUnsafeBytes(of: message) { _ = write(pipe.writing, $0.baseAddress, $0.count) }
    }

    package func stop() { extend(to: Instant(nanoseconds: SystemClock.boot)) }
}
