import PhiPlatform

/// How a process ended.
package enum ExitStatus: Hashable, Sendable {
    case exited(Int32)
    case killed(signal: Int32)

    /// - Parameter waitStatus: From `waitpid`, for a process that has ended.
    init(waitStatus: Int32) {
        self = waitStatus & 0x7f == 0 ? .exited(waitStatus >> 8 & 0xff) : .killed(signal: waitStatus & 0x7f)
    }

    /// As shells report it: 128 + n for signal n.
    package var code: Int32 {
        switch self {
        case .exited(let code): code
        case .killed(let signal): 128 + signal
        }
    }

    /// For alerts, such as `exit status 78` or `killed by signal 11 (SIGSEGV)`.
    var reason: String {
        guard case .killed(let signal) = self else { return "exit status \(code)" }
        let names = [
            SIGHUP: "HUP", SIGINT: "INT", SIGQUIT: "QUIT", SIGILL: "ILL", SIGTRAP: "TRAP", SIGABRT: "ABRT",
            SIGBUS: "BUS",
            SIGFPE: "FPE", SIGKILL: "KILL", SIGSEGV: "SEGV", SIGPIPE: "PIPE", SIGALRM: "ALRM", SIGTERM: "TERM",
            SIGSYS: "SYS",
        ]
        return "killed by signal \(signal)" + (names[signal].map { " (SIG\($0))" } ?? "")
    }

    /// Whether one of these signals ended the process. Shells and the JVM catch the signal, and then exit with its code.
    func isCaused(by signals: Set<Int32>) -> Bool { signals.contains(code - 128) }
}
