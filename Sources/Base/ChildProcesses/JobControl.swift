import PhiPlatform

/// Shares the controlling terminal with a process group, so that a shell sees this process and the group as one job.
///
/// The group gets the terminal only when it needs it, which the kernel shows by suspending it with SIGTTIN or SIGTTOU. Until then Ctrl-C
/// reaches this process, and the script or pipeline around it keeps the terminal.
struct JobControl: Sendable {
    private let terminal: Int32
    private let group: ProcessGroup

    /// Nil without a controlling terminal.
    init?(for group: ProcessGroup) {
        terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NONBLOCK)
        guard terminal >= 0 else { return nil }
        self.group = group
    }

    /// Whether keys such as Ctrl-C signal the group, and not this process.
    var isGroupInForeground: Bool { tcgetpgrp(terminal) == group.leader }

    /// Gives the terminal to the suspended group, or suspends this process with it. That stops the heartbeats too.
    func groupWasSuspended(by number: Int32) {
        guard number != SIGSTOP else { return }  // from a debugger or a user, not from the terminal
        if number != SIGTSTP, tcgetpgrp(terminal) == getpgrp() {
            moveToForeground(group.leader)
            return group.signal(SIGCONT)
        }
        let isFromTerminal = number != SIGTSTP || isGroupInForeground
        reclaimTerminal()
        let handler = signal(number, SIG_IGN)
        if isFromTerminal { kill(0, number) }  // the rest of our job, which the terminal did not reach
        signal(number, SIG_DFL)
        raise(number)  // returns when this process continues
        signal(number, handler)
        // Without a shell above this process, the kernel discards the signal, and no SIGCONT follows.
        if number == SIGTSTP { group.signal(SIGCONT) }
    }

    func reclaimTerminal() { if isGroupInForeground { moveToForeground(getpgrp()) } }

    /// Returns the terminal to this process. Call it once.
    func end() {
        reclaimTerminal()
        close(terminal)
    }

    private func moveToForeground(_ group: pid_t) {
        let handler = signal(SIGTTOU, SIG_IGN)  // the call would suspend a process in the background
        tcsetpgrp(terminal, group)
        signal(SIGTTOU, handler)
    }
}
