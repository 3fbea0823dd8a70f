import PhiPlatform

/// A further member of a process group, which dies of Ctrl-C.
///
/// While the group has the terminal, Ctrl-C does not reach this process. A program that handles the signal may then exit with any
/// status, so only a witness can tell that a person has stopped it.
struct InterruptWitness {
    private let process: pid_t

    /// Nil if the system has no shell.
    init?(in group: ProcessGroup) {
        let script = "trap '' \(Program.forwardedSignals.keys.sorted().joined(separator: " ")); exec sleep 2147483647"
        guard let process = try? startGroupLeader(["/bin/sh", "-c", script], joining: group) else { return nil }
        self.process = process
    }

    /// Whether it has ended. It must be dismissed then.
    var hasEnded: Bool {
        var child = siginfo_t()
        return waitid(P_PID, id_t(process), &child, WEXITED | WNOHANG | WNOWAIT) == 0 && child.si_signo != 0
    }

    /// Ends it. Call it once.
    /// - Returns: Whether it has got SIGINT.
    func dismiss() -> Bool {
        kill(process, SIGKILL)
        return ChildTable.reap(process).isCaused(by: [SIGINT])
    }
}
