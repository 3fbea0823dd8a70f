import Dispatch
import Synchronization

/// Writes log lines to standard error, in order and on a thread of its own.
///
/// The reader of the log may stall: a terminal after Ctrl-S, a full disk behind `tee`, the log driver of a container. The
/// threads that log go on, and lines that find no room are counted.
package enum LogOutput {
    private static let queue = DispatchQueue(label: "phi.log")
    private static let written = DispatchGroup()
    /// Lines that wait, and lines that were dropped since the last one was written.
    private static let counts = Mutex((waiting: 0, dropped: 0))
    /// Some megabytes.
    private static let maxWaiting = 10_000

    /// - Parameter reportDropped: Makes the line that is written after others were dropped, with their number.
    package static func write(_ line: String, reportDropped: @escaping @Sendable (Int) -> String) {
        let hasRoom = counts.withLock { counts in
            let hasRoom = counts.waiting < maxWaiting
            if hasRoom { counts.waiting += 1 } else { counts.dropped += 1 }
            return hasRoom
        }
        guard hasRoom else { return }
        queue.async(group: written) {
            Console.note(line)
            let dropped = counts.withLock { counts in
                defer { counts = (counts.waiting - 1, 0) }
                return counts.dropped
            }
            if dropped > 0 { Console.note(reportDropped(dropped)) }
        }
    }

    /// Returns when all lines are written, or after half a second.
    package static func flush() { _ = written.wait(timeout: .now() + .milliseconds(500)) }
}
