import PhiPlatform

/// A program and the processes that it started, unless they have left its group as daemons do.
struct ProcessGroup: Sendable {
    /// The first process. Its identifier is that of the group, and is not reused while the group has a member.
    let leader: pid_t

    /// A zombie is still a member.
    var isEmpty: Bool { kill(-leader, 0) < 0 && errno == ESRCH }

    func signal(_ number: Int32) { kill(-leader, number) }

    /// Sends a signal that asks the processes to end. A suspended process must continue to act on it.
    func stop(with number: Int32) {
        signal(number)
        signal(SIGCONT)
    }
}
