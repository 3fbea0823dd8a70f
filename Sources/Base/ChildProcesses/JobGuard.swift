import PhiBasics
import PhiPlatform

/// The parent process of a `GuardedJob`. It reads deadlines from standard input, and stops the job when the last one has passed or
/// the input ends. It writes nothing, so a stalled log cannot delay it.
package struct JobGuard {
    /// The guard ends by this signal if it has stopped the job, since every exit status could be the job's own.
    static let stoppedSignal = SIGALRM
    /// The timeout of `poll` stands still while the machine is suspended, and no signal says that a group is empty.
    private static let pollMilliseconds: Int32 = 50
    /// In the place of a deadline, it asks for SIGTERM now. SIGKILL still waits for the last deadline.
    static let requestToFinish = Int64.min

    private var deadline = Instant(nanoseconds: 0)
    /// Whether the last deadline has passed, or the input has ended. No later deadline counts.
    private var isOver = false
    private var isAskedToFinish = false
    /// Nil once it is empty, because its number may be used again.
    private var group: ProcessGroup?
    /// Of the first process.
    private var status: ExitStatus?
    private var now: Instant { Instant(nanoseconds: SystemClock.boot) }

    /// Runs the job, and ends this process with its status when all its processes are gone.
    package static func run(_ line: String, stopTimeout: Duration) throws(CannotRun) -> Never {
        // Service managers send these to every process. Unlike an ignored signal, a handler is not inherited.
        for number in [SIGTERM, SIGINT, SIGHUP, SIGQUIT] where !isIgnored(signal: number) { signal(number) { _ in } }
        becomeSubreaper()
        var jobGuard = JobGuard()
        if let status = try jobGuard.supervise(line, stopTimeout: stopTimeout) { _exit(status.code) }
        signal(stoppedSignal, SIG_DFL)
        unblockSignalsOfCurrentThread()
        raise(stoppedSignal)
        _exit(128 + stoppedSignal)
    }

    /// - Returns: Nil if the job did not end by itself.
    private mutating func supervise(_ line: String, stopTimeout: Duration) throws(CannotRun) -> ExitStatus? {
        awaitDeadlines()
        guard !mustStop else { return nil }
        let nothing = open("/dev/null", O_RDONLY | O_CLOEXEC)
        group = ProcessGroup(leader: try startGroupLeader(["/bin/sh", "-c", line], input: nothing))
        // A command that has succeeded may leave the work to others. After a failure, they must not go on.
        while reapAndContinue(), status?.code ?? 0 == 0 {
            awaitDeadlines()
            guard !mustStop else {
                stop(within: stopTimeout)
                return nil
            }
        }
        stop(within: stopTimeout)
        // At a shutdown, the job may get its signal a moment before the program that would stop it.
        if status?.isCaused(by: [SIGTERM, SIGINT]) == true { usleep(100_000) }
        return status
    }

    private var mustStop: Bool { isOver || isAskedToFinish }

    /// Waits a moment for input, and reads all of it.
    private mutating func awaitDeadlines() {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        var timeout = Self.pollMilliseconds
        while poll(&input, 1, timeout) > 0 {
            var nanoseconds: Int64 = 0
            guard read(STDIN_FILENO, &nanoseconds, MemoryLayout<Int64>.size) == MemoryLayout<Int64>.size else {
                deadline = min(deadline, now)
                isOver = true
                return
            }
            timeout = 0
            if nanoseconds == Self.requestToFinish {
                isAskedToFinish = true
            } else {
                deadline = Instant(nanoseconds: nanoseconds)
            }
        }
        isOver = now >= deadline
    }

    /// Returns whether a process of the job is left.
    private mutating func reapAndContinue() -> Bool {
        var (ended, waitStatus): (pid_t, Int32) = (0, 0)
        repeat {
            ended = waitpid(-1, &waitStatus, WNOHANG)
            if ended == group?.leader { status = ExitStatus(waitStatus: waitStatus) }
        } while ended > 0
        if status != nil, group?.isEmpty == true { group = nil }
        return ended == 0 || group != nil
    }

    /// - Parameter timeout: It counts from now, or from the last deadline if that is earlier or the job is asked to finish.
    private mutating func stop(within timeout: Duration) {
        guard reapAndContinue() else { return }
        let start = now
        let strays = ProcessTree.descendants().filter { $0.group != group?.leader }
        group?.stop(with: SIGTERM)
        for stray in strays { for number in [SIGTERM, SIGCONT] { kill(stray.process, number) } }
        while now < (isAskedToFinish ? deadline : min(start, deadline)) + timeout {
            if isOver { usleep(10_000) } else { awaitDeadlines() }
            guard reapAndContinue() else { return }
        }
        group?.signal(SIGKILL)
        ProcessTree.killDescendants()
        _ = reapAndContinue()
    }
}
