/// The terminal of a program that fills the screen. It is restored however the program ends or is suspended, except by SIGKILL.
package enum Terminal {
    // Written before the first signal handler is installed, and only read from then on.
    private nonisolated(unsafe) static var usual = termios()
    private nonisolated(unsafe) static var keyByKey = termios()

    private static let endingSignals = [
        SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGALRM, SIGUSR1, SIGUSR2, SIGXCPU, SIGABRT, SIGILL, SIGTRAP, SIGBUS, SIGFPE,
        SIGSEGV,
    ]

    /// Nil if standard output is not a terminal, or does not know its size.
    package static var size: (columns: Int, rows: Int)? {
        var size = winsize()
        return ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
            ? (Int(size.ws_col), Int(size.ws_row)) : nil
    }

    /// Whether the locale says that the terminal understands UTF-8.
    package static var hasUnicode: Bool {
        let locale = ["LC_ALL", "LC_CTYPE", "LANG"].compactMap(variable).first { !$0.isEmpty } ?? ""
        return locale.lowercased().filter { $0 != "-" }.contains("utf8")
    }

    /// Whether a person types and reads, on a terminal that can move its cursor.
    package static var isInteractive: Bool {
        isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 && variable("TERM") != "dumb"
    }

    /// Switches to the alternate screen, and to input key by key without echo. Call it once.
    package static func takeOver() {
        tcgetattr(STDIN_FILENO, &usual)
        keyByKey = usual
        keyByKey.c_lflag &= ~tcflag_t(ECHO | ICANON)
        for number in endingSignals {
            signal(number) { number in
                Terminal.restore()
                signal(number, SIG_DFL)
                raise(number)
                if getpid() == 1 { _exit(128 + number) }  // the kernel discards the signal for process 1
            }
        }
        signal(SIGTSTP) { _ in
            Terminal.restore()
            raise(SIGSTOP)
        }
        signal(SIGCONT) { _ in Terminal.enter() }
        enter()
    }

    package static func restore() { set(usual, "\u{1B}[0m\u{1B}[?7h\u{1B}[?25h\u{1B}[?1049l") }
    /// Also hides the cursor, and cuts long lines.
    private static func enter() { set(keyByKey, "\u{1B}[?1049h\u{1B}[?25l\u{1B}[?7l") }

    /// Safe in a signal handler.
    private static func set(_ settings: termios, _ sequence: StaticString) {
        guard tcgetpgrp(STDIN_FILENO) == getpgrp() else { return }  // in the background, the shell has the terminal
        var settings = settings
        tcsetattr(STDIN_FILENO, TCSANOW, &settings)
        _ = write(STDOUT_FILENO, sequence.utf8Start, sequence.utf8CodeUnitCount)
    }

    /// Waits for input; nil once the terminal is closed.
    package static func nextInput() -> String? {
        var bytes = [UInt8](repeating: 0, count: 4096)
        let count = read(STDIN_FILENO, &bytes, bytes.count)
        return count > 0 ? String(decoding: bytes.prefix(count), as: UTF8.self) : count < 0 && errno == EINTR ? "" : nil
    }

    private static func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
