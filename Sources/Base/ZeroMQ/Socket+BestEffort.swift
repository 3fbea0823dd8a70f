extension Socket {
    /// How often a best-effort publisher asks its peers whether they are there, in milliseconds.
    package static let pingInterval: Int32 = 7000
    /// The longest pause between attempts to connect, in milliseconds. With its jitter, a peer that appears is found within a second.
    package static let maxReconnectInterval: Int32 = 700

    /// An XPUB socket for messages that soon become worthless. Its queue is short, nothing is queued without a
    /// connection or kept after closing, and a lost connection is retried soon.
    ///
    /// - Parameter queue: Maximum number of messages that wait for each connection.
    package static func bestEffortPublisher(queue: Int32, in context: Context) throws(ZeroMQError) -> Socket {
        let socket = try Socket(.xpublish, in: context)
        try socket.set(.sendHighWaterMark, to: queue)
        try socket.set(.immediate, to: 1)  // else a restarted peer receives what was queued for its predecessor
        try socket.set(.linger, to: 0)
        try socket.apply(.heartbeatSender)
        return socket
    }
}
