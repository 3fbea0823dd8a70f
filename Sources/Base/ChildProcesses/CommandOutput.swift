import PhiPlatform
import Synchronization

/// A pipe for the output of commands, which is always read.
///
/// A command that inherits our standard error waits while that is stalled, and fails while its disk is full.
package final class CommandOutput: Sendable {
    private let reading: Reading
    /// The end for commands.
    let descriptor: Int32

    /// - Parameter receive: Gets the output in order and in pieces, on any thread. It must not block.
    package init(receive: @escaping @Sendable ([UInt8]) -> Void) throws(CannotRun) {
        let ends = try PipeEnds()
        let reading = Reading(ends.reading, receive: receive)
        let (thread, code) = SystemThread.start(name: "phi-output") { reading.run() }
        guard let thread else {
            close(ends.writing)
            throw CannotRun(path: "a program", code: code)
        }
        thread.detach()
        (self.reading, descriptor) = (reading, ends.writing)
    }
    deinit { close(descriptor) }

    /// Passes on what was written so far, so that it precedes what we say about the command.
    func drain() { reading.drain() }
}

private final class Reading: Sendable {
    private let descriptor: Int32
    private let receive: @Sendable ([UInt8]) -> Void
    private let turn = Mutex(())

    init(_ descriptor: Int32, receive: @escaping @Sendable ([UInt8]) -> Void) {
        (self.descriptor, self.receive) = (descriptor, receive)
        _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
    }
    deinit { close(descriptor) }

    /// Returns when no process has the other end.
    func run() {
        var waiting = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        while drain() { poll(&waiting, 1, -1) }
    }

    /// Reads at most the 64 kB that a pipe holds, since another command may write without end.
    /// - Returns: Whether more may come.
    @discardableResult
    func drain() -> Bool {
        turn.withLock { _ in
            var piece = [UInt8](repeating: 0, count: 4096)
            for _ in 0..<16 {
                let count = read(descriptor, &piece, piece.count)
                guard count > 0 else { return count < 0 && (errno == EAGAIN || errno == EINTR) }
                receive(Array(piece[..<count]))
            }
            return true
        }
    }
}
