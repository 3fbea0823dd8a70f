import PhiCZeroMQ

/// The libzmq socket inside a `Socket`, shared with the poller of its thread and the monitor that watch it.
///
/// They may outlive the socket. They check `isOpen`, and so never pass libzmq a pointer that it has freed.
package final class SocketHandle {
    private let socket: UnsafeMutableRawPointer
    /// Whether no message waited at the last call of libzmq. Only then does the next one make `signal` readable: any call may
    /// use a signal up (`ZMQ_FD` in zmq_getsockopt(3)).
    package internal(set) var isQuiet = false
    /// Set when a frame is received, and reset by the poller.
    package var hasDelivered = false
    private(set) var context: Context?  // until closed: terminating a context waits for its sockets
    package private(set) var isOpen = true
    private(set) var isMonitored = false
    var hasUsedKeys = false
    var maximumSize: Int64 = -1  // bytes of a received frame; −1: no limit

    init(_ kind: Socket.Kind, in context: Context) throws(ZeroMQError) {
        guard let pointer = zmq_socket(context.handle, kind.number) else {
            throw ZeroMQError(code: zmq_errno(), operation: .open)
        }
        (socket, self.context) = (pointer, context)
        // The value is valid, so this fails only in a context that was shut down, which the next call reports.
        var interval = HandshakeInterval.current
        _ = uninterrupted { zmq_setsockopt(pointer, ZMQ_HANDSHAKE_IVL, &interval, MemoryLayout<Int32>.size) }
    }

    /// For a call of libzmq.
    var pointer: UnsafeMutableRawPointer {
        isQuiet = false
        return socket
    }

    /// A file descriptor that becomes readable when a quiet socket may have changed. Negative if the context was shut down.
    package var signal: Int32 { number(ZMQ_FD) }

    /// Asks libzmq whether a message waits, which costs several system calls.
    package func hasInput() throws(ZeroMQError) -> Bool {
        let events = number(ZMQ_EVENTS)
        if events < 0 { throw ZeroMQError(code: -events, operation: .poll) }
        isQuiet = events & ZMQ_POLLIN == 0
        return !isQuiet
    }

    /// The value of an option, or the negated errno.
    private func number(_ option: Int32) -> Int32 {
        var (value, size) = (Int32(0), MemoryLayout<Int32>.size)
        let result = uninterrupted { zmq_getsockopt(pointer, option, &value, &size) }
        return result < 0 ? result : value
    }

    /// Returns at once. libzmq sends the rest for as long as the socket's linger allows.
    func close() {
        stopMonitoring()
        isOpen = false
        zmq_close(pointer)
        context = nil
    }

    func startMonitoring(_ events: Monitor.Events, at endpoint: Endpoint) throws(ZeroMQError) {
        precondition(!isMonitored, "a socket has one monitor at a time")
        let result = uninterrupted { zmq_socket_monitor(pointer, endpoint.address, Int32(events.rawValue)) }
        if result < 0 { throw ZeroMQError(code: -result, operation: .monitor) }
        isMonitored = true
    }

    /// Must be called before the reader of the events is closed, and before the socket is. libzmq's I/O thread sends
    /// events with a blocking call. An event that no reader receives stops the thread, and with it the context, for
    /// good.
    func stopMonitoring() {
        guard isOpen, isMonitored else { return }
        isMonitored = false
        _ = uninterrupted { zmq_socket_monitor(pointer, nil, 0) }
    }
}
