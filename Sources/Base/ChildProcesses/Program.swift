import PhiPlatform

/// A program to supervise, with its arguments.
package struct Program: Sendable {
    /// The program, which is looked up in PATH, and its arguments.
    let arguments: [String]
    /// Whether the first process is a shell that only stands between us and the commands that do the work.
    let isBehindShell: Bool

    /// Signals that are passed on, and mean whatever the program makes of them.
    static let forwardedSignals = [
        "HUP": SIGHUP, "QUIT": SIGQUIT, "USR1": SIGUSR1, "USR2": SIGUSR2, "ALRM": SIGALRM, "WINCH": SIGWINCH,
    ]

    /// Runs without a shell.
    package init(arguments: [String]) { (self.arguments, isBehindShell) = (arguments, false) }

    /// Runs in `/bin/sh`. If the line only starts one program, that replaces the shell, and so gets the signals and gives the status.
    package init(shell line: String) {
        let first = String(line.split(whereSeparator: \.isWhitespace).first ?? "")
        isBehindShell = !Self.isSimpleCommand(line) || !(first == "exec" || Self.isProgram(first))
        let prefix = isBehindShell ? Self.survivingSignals : first == "exec" ? "" : "exec "
        arguments = ["/bin/sh", "-c", prefix + line]
    }

    /// Keeps a shell alive when its process group gets a forwarded signal. Its commands do not inherit a trap, whereas they would inherit
    /// an ignored signal. A trap makes `wait` return early, so that is repeated.
    private static let survivingSignals =
        "trap phi_signal=1 \(forwardedSignals.keys.sorted().joined(separator: " ")); "
        + #"wait() { while phi_signal=; command wait "$@"; phi_status=$?; [ "$phi_signal" ]; do :; done; return $phi_status; }; "#

    /// Whether the line has no operator that could join commands. One in quotes counts too: the shell then stays, which is safe.
    private static func isSimpleCommand(_ line: String) -> Bool {
        let bytes = line.utf8
        return zip([0] + bytes, bytes).allSatisfy { before, byte in
            byte == UInt8(ascii: "&") ? "<>".utf8.contains(before) : !";|()`\n".utf8.contains(byte)
        }
    }

    /// Whether a word names a file, and no assignment, redirection, keyword, or command that only the shell has.
    private static func isProgram(_ word: String) -> Bool {
        guard !word.isEmpty, !word.contains(where: "=<>#".contains) else { return false }
        let folders = getenv("PATH").map { String(cString: $0) }?.split(separator: ":") ?? []
        return word.contains("/") || folders.contains { access("\($0)/\(word)", X_OK) == 0 }
    }
}
