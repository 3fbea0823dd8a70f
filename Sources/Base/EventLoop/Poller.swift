import PhiBasics
import PhiPlatform
import PhiZeroMQ

/// Waits until something can be read from any of several sockets and file descriptors.
///
/// A socket that is closed meanwhile is skipped; its slot stays. A file descriptor must stay open as long as the poller
/// waits for it.
///
/// `zmq_poll` asks each socket before and after it waits, at two system calls a time. This asks only those that were used since
/// they were found empty, and those that signalled.
package struct Poller: ~Copyable {
    private struct WatchedSocket {
        let slot: Int
        let handle: SocketHandle
        let signal: Int32
        /// In the present wait.
        var state = State.watched
    }
    private enum State { case watched, resting, readable, closed }

    private var files = WatchedFiles()
    private var sockets: [WatchedSocket] = []
    private var wakeUps: [WakeUp] = []  // kept open as long as the poller waits for them
    private var connectors: [Connector] = []

    package init() {}

    /// - Returns: The slot to pass to `isReadable(_:)`; slots count from 0 in the order of adding.
    @discardableResult
    package mutating func add(_ socket: borrowing Socket) -> Int { add(socket.handle) }

    @discardableResult
    package mutating func add(_ monitor: borrowing Monitor) -> Int { add(monitor.reader) }

    /// A wait also ends when the connector has something to do. Call its `advance` after each.
    package mutating func add(_ connector: Connector) {
        guard let reader = connector.reader else { return }
        connectors.append(connector)
        _ = add(reader)
    }

    @discardableResult
    package mutating func add(_ wakeUp: WakeUp) -> Int {
        wakeUps.append(wakeUp)
        return add(fileDescriptor: wakeUp.fileDescriptor)
    }

    @discardableResult
    package mutating func add(fileDescriptor: Int32) -> Int {
        files.append(fileDescriptor)
        return files.count - 1
    }

    private mutating func add(_ socket: SocketHandle) -> Int {
        sockets.append(WatchedSocket(slot: files.count, handle: socket, signal: socket.signal))
        return add(fileDescriptor: -1)
    }

    /// - Parameter timeoutMilliseconds: Nil waits for ever; 0 or less does not wait.
    @discardableResult
    package mutating func wait(timeoutMilliseconds: Int?) throws(ZeroMQError) -> Int {
        try wait(
            until: timeoutMilliseconds.map { MonotonicClock.now + .milliseconds(min(max(0, $0), Self.maxTimeout)) })
    }
    private static let maxTimeout = 1 << 40  // ms, 35 years: far from any overflow

    /// Waits until a slot is readable, or to the next millisecond after an instant. Signals neither end the wait nor lengthen it.
    ///
    /// - Parameters:
    ///   - instant: Nil waits for ever.
    ///   - rest: Until this instant, the sockets that were read to their end since the last wait do not end this one. Their
    ///     messages gather, and the thread of libzmq need not wake this one for each.
    /// - Returns: Number of readable slots; 0 at a timeout.
    /// - Throws: `poll`, which `isTerminated` if the context of one of the sockets was shut down.
    @discardableResult
    package mutating func wait(until instant: Instant?, restingUntil rest: Instant? = nil) throws(ZeroMQError) -> Int {
        precondition(files.count > 0, "there is nothing to wait for")
        var (end, rest) = (instant, rest)
        for connector in connectors {
            guard let due = connector.wakeUp.map({ MonotonicClock.now + ($0 - .now) }) else { continue }
            end = min(end ?? due, due)
        }
        while true {
            let (hasInput, isResting) = try prepareSockets(mayRest: rest != nil)
            let limit = if isResting, let rest { min(end ?? rest, rest) } else { end }
            let time = hasInput ? 0 : limit.map { ($0 - MonotonicClock.now).nanoseconds }
            let code = files.wait(for: time, isExact: isResting)
            guard code == 0 else { throw ZeroMQError(code: code, operation: .poll) }
            try examineSockets()
            let count = files.readableCount
            if count > 0 || end.map({ $0 <= MonotonicClock.now }) ?? false { return count }
            rest = nil
        }
    }

    /// Whether the last `wait` found something in a slot: a message, bytes, or, for a file descriptor, an end or an
    /// error that reading it reports.
    package func isReadable(_ slot: Int) -> Bool {
        precondition((0..<files.count).contains(slot), "slots are given by add")
        return files[isReadable: slot]
    }

    private mutating func prepareSockets(mayRest: Bool) throws(ZeroMQError) -> (hasInput: Bool, isResting: Bool) {
        var (hasInput, isResting) = (false, false)
        for index in sockets.indices {
            let socket = sockets[index].handle
            var state = State.watched
            if !socket.isOpen {
                state = .closed
            } else if !socket.isQuiet {
                if try socket.hasInput() { (state, hasInput) = (.readable, true) }
            } else if mayRest, socket.hasDelivered {
                (state, isResting) = (.resting, true)
            }
            socket.hasDelivered = false
            sockets[index].state = state
            files.replace(sockets[index].slot, with: state == .watched ? sockets[index].signal : -1)
        }
        return (hasInput, isResting)
    }

    /// A signal may also stand for a new peer, or for room in a queue.
    private mutating func examineSockets() throws(ZeroMQError) {
        for socket in sockets where socket.state != .closed {
            let mustAsk = socket.state == .resting || files[isReadable: socket.slot]
            files[isReadable: socket.slot] = mustAsk ? try socket.handle.hasInput() : socket.state == .readable
        }
    }
}
