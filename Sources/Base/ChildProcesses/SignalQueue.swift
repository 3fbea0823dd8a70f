import PhiBasics
import PhiPlatform
import Synchronization

/// The write end of the queue, for the signal handler.
private let queueInput = Atomic<Int32>(-1)

/// Signals of this process, in order, for one thread to wait for. A process has at most one queue, and keeps it until it ends.
///
/// A signal source of Dispatch does not fit: its signals arrive on a queue.
struct SignalQueue: Sendable {
    private let ends: PipeEnds

    init() throws(CannotRun) {
        ends = try PipeEnds()
        for end in [ends.reading, ends.writing] { _ = fcntl(end, F_SETFL, O_NONBLOCK) }
        queueInput.store(ends.writing, ordering: .sequentiallyConsistent)
    }

    /// Enqueues this signal from now on. In a program that starts afterwards, it has its default action.
    func trap(_ number: Int32) { signal(number) { SignalQueue.enqueue($0) } }

    /// Safe in a signal handler.
    static func enqueue(_ number: Int32) {
        let interrupted = errno
        var byte = UInt8(truncatingIfNeeded: number)
        _ = write(queueInput.load(ordering: .sequentiallyConsistent), &byte, 1)
        errno = interrupted
    }

    /// The next signal; nil if none has arrived within the timeout, or if the call was interrupted.
    func next(within timeout: Duration) -> Int32? {
        var request = pollfd(fd: ends.reading, events: Int16(POLLIN), revents: 0)
        poll(&request, 1, Int32(clamping: max(0, timeout.nanoseconds / 1_000_000 + 1)))
        var byte: UInt8 = 0
        return read(ends.reading, &byte, 1) == 1 ? Int32(byte) : nil
    }
}
