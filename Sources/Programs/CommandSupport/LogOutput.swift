/// Writes log lines to standard error, and never waits for its reader.
package enum LogOutput {
    /// - Parameter reportDropped: Makes the line that is written after others were dropped, with their number.
    package static func write(_ line: String, reportDropped: @escaping @Sendable (Int) -> String) {
        QueuedOutput.messages.write(TerminalSafety.text(line + "\n")) { Console.note(reportDropped($0)) }
    }

    /// Waits for the queued lines of both standard streams, unless their reader has stalled.
    package static func flush() {
        let lost = QueuedOutput.results.flush()
        if lost > 0 { Console.noteDroppedResults(lost) }
        QueuedOutput.messages.flush()
    }
}
