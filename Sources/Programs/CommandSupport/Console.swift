import PhiBasics
import PhiPlatform
import Synchronization

/// Output for people and programs: results on standard output, everything else on standard error.
///
/// All text passes through `TerminalSafety`, also on its way to a pipe or a file: those are shown later.
package enum Console {
    /// Whether standard output is a terminal.
    package static let isTerminal = isatty(STDOUT_FILENO) == 1
    /// Whether to use colour: on a terminal, unless the user turned it off with NO_COLOR (no-color.org).
    package static var isColourful: Bool { isTerminal && (getenv("NO_COLOR").map { $0.pointee == 0 } ?? true) }

    private static let mayBlock = Atomic(true)
    private static let isOutputTaken = Atomic(false)

    /// Gives standard output to a file of results. From now on, `print` writes to standard error.
    /// - Returns: False if another file has it already.
    static func takeOutput() -> Bool { !isOutputTaken.exchange(true, ordering: .relaxed) }

    /// For a program whose work matters more than its output. From now on, `print` and `note` neither wait for a reader nor end
    /// the program. Lines that cannot be written are dropped and counted.
    package static func neverBlock() { mayBlock.store(false, ordering: .relaxed) }

    /// Prints one line of results, unbuffered: a reader of the pipe may be waiting for it.
    package static func print(_ line: String) { print(safe: TerminalSafety.text(line)) }
    package static func print(_ json: [UInt8]) { print(safe: TerminalSafety.json(json)) }
    private static func print(safe line: [UInt8]) {
        guard !isOutputTaken.load(ordering: .relaxed) else { return passOn(line + [UInt8(ascii: "\n")]) }
        guard mayBlock.load(ordering: .relaxed) else {
            return QueuedOutput.results.write(line + [UInt8(ascii: "\n")], reportDropped: noteDroppedResults)
        }
        if let code = write(line + [UInt8(ascii: "\n")], to: STDOUT_FILENO) {
            if code == EPIPE { exit(128 + SIGPIPE) }  // the status of a program that the signal ended
            error("cannot write to standard output: \(String(cString: strerror(code)))")
            exit(2)
        }
    }
    static func noteDroppedResults(_ count: Int) {
        note("dropped \(counted(count, "line")), because standard output was not read or could not be written")
    }
    /// Clears the terminal.
    package static func clear() { write(Array("\u{1B}[H\u{1B}[2J".utf8), to: STDOUT_FILENO) }
    /// Prints a message on standard error.
    package static func note(_ line: String) { passOn(TerminalSafety.text(line.hidingTokens + "\n")) }
    /// Writes the output of a user's command to standard error as it is.
    package static func passOn(_ text: [UInt8]) {
        guard !mayBlock.load(ordering: .relaxed) else { return _ = write(text, to: STDERR_FILENO) }
        QueuedOutput.messages.write(text) {
            note("dropped \(counted($0, "message")), because standard error was not read or could not be written")
        }
    }
    /// Whether standard error is a terminal, so that progress is worth showing.
    package static var showsProgress: Bool { isatty(STDERR_FILENO) == 1 }
    /// Overwrites the progress line; an empty text clears it.
    package static func progress(_ text: String) {
        write(Array("\r\u{1B}[K".utf8) + TerminalSafety.text(text), to: STDERR_FILENO)
    }
    /// Says that the command may not do what its user expects.
    package static func warn(_ message: String) { note("phi: warning: \(message)") }
    /// Prints an error that ends the command.
    package static func error(_ message: String) { note("phi: \(message)") }

    /// - Returns: The `errno` of a failed write; nil if everything was written.
    @discardableResult
    package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32? {
        writeAll(bytes, to: descriptor)
    }
}

package enum Colour: String {
    case red = "31"
    case green = "32"
    case amber = "33"
    case grey = "90"

    package func callAsFunction(_ text: String) -> String {
        let begin = TerminalSafety.controlSequence
        return Console.isColourful ? "\(begin)\(rawValue)m\(text)\(begin)0m" : text
    }
}

extension String {
    package func padded(to width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }
    package func paddedLeft(to width: Int) -> String { String(repeating: " ", count: max(0, width - count)) + self }
}
