import PhiCZeroMQ
import PhiPlatform

/// Sending and receiving. A message is one or more frames, which arrive together or not at all.
extension Socket {
    /// Sends a frame without waiting.
    ///
    /// - Parameter more: Whether more frames of the same message follow. The message leaves with its last frame, so a
    ///   caller that passes `true` must also send that frame.
    /// - Returns: False if the frame was not sent: the queue is full, there is no peer (`EAGAIN`), or, on a router with
    ///   `.routerMandatory`, the addressed peer is gone (`EHOSTUNREACH`). A publisher always returns true: it drops the
    ///   message for subscribers whose queue is full.
    @discardableResult
    package borrowing func send(_ bytes: UnsafeRawBufferPointer, more: Bool = false) throws(ZeroMQError) -> Bool {
        try wasSent(give(bytes, more: more))
    }

    /// `send(_:more:)` for an array.
    @discardableResult
    package borrowing func send(_ bytes: [UInt8], more: Bool = false) throws(ZeroMQError) -> Bool {
        try wasSent(bytes.withUnsafeBytes { give($0, more: more) })
    }

    /// - Returns: The result of `uninterrupted(_:)`.
    private borrowing func give(_ bytes: UnsafeRawBufferPointer, more: Bool) -> Int32 {
        let flags = more ? ZMQ_DONTWAIT | ZMQ_SNDMORE : ZMQ_DONTWAIT
        return uninterrupted { zmq_send(handle.pointer, bytes.baseAddress, bytes.count, flags) }
    }

    private borrowing func wasSent(_ result: Int32) throws(ZeroMQError) -> Bool {
        switch result {
        case 0...: return true
        case -EAGAIN, -EHOSTUNREACH: return false
        default: throw ZeroMQError(code: -result, operation: .send)
        }
    }

    /// Whether the first frame of a message found its queue, and if not, why.
    package enum Sending: Hashable, Sendable {
        case sent
        /// The peer's queue is full. It may have room later.
        case queueIsFull
        /// The addressed peer is gone, or no peer is connected.
        case noPeer
    }

    /// Sends one message of several frames through a router, and says why it could not.
    package borrowing func reply(_ frames: [[UInt8]]) throws(ZeroMQError) -> Sending {
        guard let first = frames.first else { return .sent }
        let result = first.withUnsafeBytes { give($0, more: frames.count > 1) }
        guard try wasSent(result) else { return result == -EAGAIN ? .queueIsFull : .noPeer }
        return try sendRest(of: frames) ? .sent : .noPeer
    }

    /// Sends one message of several frames without waiting, all or nothing.
    ///
    /// - Returns: False if the message was not sent, as for a single frame.
    @discardableResult
    package borrowing func send(_ frames: [[UInt8]]) throws(ZeroMQError) -> Bool {
        precondition(!frames.isEmpty, "a message has at least one frame")
        guard try send(frames[0], more: frames.count > 1) else { return false }
        return try sendRest(of: frames)
    }

    private borrowing func sendRest(of frames: [[UInt8]]) throws(ZeroMQError) -> Bool {
        var isWhole = true
        for index in frames.indices.dropFirst() {
            // A later frame fails only if the peer vanishes between two frames. libzmq then drops the whole message,
            // but it must still receive the rest, or it would drop the beginning of the next message.
            isWhole = try send(frames[index], more: index < frames.count - 1) && isWhole
        }
        return isWhole
    }

    /// Receives the next frame without waiting. This is the cheapest way to receive: it copies and allocates nothing.
    ///
    /// While `message.hasMore`, the next call receives the next frame of the same message, which is always there.
    ///
    /// - Parameter message: Overwritten; reuse one for as long as the socket lives.
    /// - Returns: False if no frame is waiting; the content of `message` is then undefined.
    package borrowing func receive(into message: inout Message) throws(ZeroMQError) -> Bool {
        let storage = message.storage
        let result = uninterrupted { zmq_msg_recv(storage, handle.pointer, ZMQ_DONTWAIT) }
        switch result {
        case 0...: handle.hasDelivered = true
        case -EAGAIN: handle.isQuiet = true
        default: throw ZeroMQError(code: -result, operation: .receive)
        }
        return result >= 0
    }

    /// Receives all frames of the next message without waiting.
    ///
    /// - Parameter maximumFrames: A message with more frames is read to its end and dropped. libzmq itself sets no
    ///   limit, and a message without its last frames is not what the sender meant.
    /// - Returns: Nil if no message is waiting; `[]` if the message had too many frames, or lacks its last ones. No real message
    ///   has zero frames, so a reader that expects a number of frames needs no further case.
    package borrowing func receiveMultipart(maximumFrames: Int = 16) throws(ZeroMQError) -> [[UInt8]]? {
        var peer: String?
        return try receiveMultipart(maximumFrames: maximumFrames, from: &peer)
    }

    /// The same, with the address of the peer; nil if it has none, as behind a local socket.
    package borrowing func receiveMultipart(
        maximumFrames: Int, from peer: inout String?
    ) throws(ZeroMQError) -> [[UInt8]]? {
        var message = Message()
        guard try receive(into: &message) else { return nil }
        peer = message.property("Peer-Address")
        var frames = [message.bytes]
        var count = 1
        while message.hasMore {
            // An XPUB passes on the first frame of a message, and may take a later one for a subscription and keep it.
            guard try receive(into: &message) else { return [] }
            count += 1
            if count <= maximumFrames { frames.append(message.bytes) }
        }
        return count <= maximumFrames ? frames : []
    }
}

extension Socket {
    /// Subscribes to the messages whose first frame begins with `prefix`; an empty prefix matches all messages.
    ///
    /// Subscriptions are counted: each needs its own `unsubscribe(from:)`. They reach a publisher some time after it is
    /// connected, and only messages published after that are received.
    package borrowing func subscribe(to prefix: [UInt8]) throws(ZeroMQError) {
        try change(ZMQ_SUBSCRIBE, prefix, .subscribe)
    }

    /// - Throws: `unsubscribe` with `EINVAL` on a socket that is not a subscriber.
    package borrowing func unsubscribe(from prefix: [UInt8]) throws(ZeroMQError) {
        try change(ZMQ_UNSUBSCRIBE, prefix, .unsubscribe)
    }

    private borrowing func change(
        _ option: Int32, _ prefix: [UInt8], _ operation: ZeroMQError.Operation
    ) throws(ZeroMQError) {
        let result = uninterrupted { zmq_setsockopt(handle.pointer, option, prefix, prefix.count) }
        if result < 0 { throw ZeroMQError(code: -result, operation: operation) }
    }
}
