import PhiBasics
import PhiPlatform

/// A second process that ends a process group when this process is gone, even after SIGKILL.
///
/// It reads a pipe, which the kernel closes however this process ends. The parent-death signal of Linux does not fit: it reaches one
/// process only, and comes when the thread ends that started it.
package struct GroupGuard: Sendable {
    /// The hidden command that calls `run`, with the option `--stop-timeout`.
    private static let commandName = "guard-group"
    /// Time from SIGTERM to SIGKILL if the user has set none. It has a bound, since no process is left to wait for the group.
    private static let defaultStopTimeout: Duration = .seconds(5)

    private let process: ChildProcess
    private let pipe: Int32

    /// Starts the process. Do that before the group starts, so that a failure leaves no group without a guard.
    init(stopTimeout: Duration?) throws(CannotRun) {
        let program = try ChildProcess.ownProgram
        let ends = try PipeEnds()
        defer { close(ends.reading) }
        let timeout = (stopTimeout ?? Self.defaultStopTimeout).nanoseconds
        do {
            process = try ChildProcess(program, [Self.commandName, "--stop-timeout=\(timeout)ns"], input: ends.reading)
        } catch {
            close(ends.writing)
            throw error
        }
        pipe = ends.writing
    }

    func watch(_ group: ProcessGroup) { _ = writeAll(Array("\(group.leader)\n".utf8), to: pipe) }

    /// Ends the guard, and leaves the group alone. Call it once.
    func dismiss() {
        process.crash()
        process.waitForEnd()
        close(pipe)
    }

    /// The guard's side: reads the group from standard input, and ends it when the input ends.
    /// - Returns: Whether it had to send SIGKILL.
    package static func run(stopTimeout: Duration) -> Bool {
        // Service managers and `killall` send these to every process. The guard must outlast the program's shutdown.
        for number in [SIGTERM, SIGINT] + Program.forwardedSignals.values { signal(number, SIG_IGN) }
        // To kill(2), the groups 0 and 1 mean our own group and all processes.
        guard let leader = readLine().flatMap({ pid_t($0) }), leader > 1 else { return false }
        while readLine() != nil {}
        let (group, start) = (ProcessGroup(leader: leader), ContinuousClock.now)
        group.stop(with: SIGTERM)
        while !group.isEmpty {
            guard ContinuousClock.now - start < stopTimeout else {
                group.signal(SIGKILL)
                return true
            }
            usleep(50_000)
        }
        return false
    }
}
