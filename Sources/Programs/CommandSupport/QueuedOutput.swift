import Dispatch
import PhiPlatform
import Synchronization

/// Writes to a descriptor, in order and on a thread of its own.
///
/// The reader may stall: a terminal after Ctrl-S, a full disk behind `tee`, the log driver of a container. The threads that
/// write go on, and lines that find no room, or cannot be written, are counted.
package final class QueuedOutput: Sendable {
    static let results = QueuedOutput(STDOUT_FILENO)
    static let messages = QueuedOutput(STDERR_FILENO)

    private let descriptor: Int32
    private let maxWaiting: Int
    private let queue = DispatchQueue(label: "phi.output")
    private let written = DispatchGroup()
    /// Lines that wait, that were dropped since the last one was written, and that have left the queue.
    private let counts = Mutex((waiting: 0, dropped: 0, done: 0))

    /// - Parameter maxWaiting: By default some megabytes of lines.
    package init(_ descriptor: Int32, maxWaiting: Int = 10_000) {
        (self.descriptor, self.maxWaiting) = (descriptor, maxWaiting)
    }

    /// - Parameter reportDropped: Called if this is the first line that is written after others were dropped, with their number.
    package func write(_ line: [UInt8], reportDropped: @escaping @Sendable (Int) -> Void) {
        let hasRoom = counts.withLock { counts in
            let hasRoom = counts.waiting < maxWaiting
            if hasRoom { counts.waiting += 1 } else { counts.dropped += 1 }
            return hasRoom
        }
        guard hasRoom else { return }
        queue.async(group: written) { [self] in
            let isWritten = writeAll(line, to: descriptor) == nil
            let dropped = counts.withLock { counts in
                defer { counts = (counts.waiting - 1, isWritten ? 0 : counts.dropped + 1, counts.done + 1) }
                return isWritten ? counts.dropped : 0
            }
            if dropped > 0 { reportDropped(dropped) }
        }
    }

    /// Returns when all lines are written, when none was for half a second, or after five seconds.
    /// - Returns: The number of lines that were not written, and not reported.
    @discardableResult
    package func flush() -> Int {
        for _ in 0..<10 {
            let done = counts.withLock { $0.done }
            if written.wait(timeout: .now() + .milliseconds(500)) == .success { break }
            if counts.withLock({ $0.done }) == done { break }
        }
        return counts.withLock { $0.waiting + $0.dropped }
    }
}
