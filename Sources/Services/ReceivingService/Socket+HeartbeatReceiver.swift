import HeartbeatProtocol
import ZeroMQ

extension Socket {
    /// Opens a socket for heartbeats, with no subscription yet.
    package static func heartbeatReceiver(_ kind: Kind, in context: Context) throws(ZeroMQError) -> Socket {
        // A SUB socket never drops. It pushes back, and the publisher then drops the newest messages. A connection may carry one
        // node or a swarm of thousands, whose burst has to fit while the service is not scheduled.
        try receiver(kind, queue: 4096, maximumSize: HeartbeatFrame.maximumSize, in: context)
    }

    /// Opens a socket that many peers send to, and that drops the connections of peers that vanished.
    /// - Parameters:
    ///   - queue: Messages per connection.
    ///   - maximumSize: Of a frame, in bytes.
    package static func receiver(_ kind: Kind, queue: Int32, maximumSize: Int, in context: Context) throws(ZeroMQError)
        -> Socket
    {
        let socket = try Socket(kind, in: context)
        try socket.set(.receiveHighWaterMark, to: queue)
        try socket.setMaximumMessageSize(Int64(maximumSize))
        try socket.set(.backlog, to: 4096)
        try socket.set(.reconnectInterval, to: 100)
        try socket.set(.reconnectIntervalMaximum, to: maxReconnectInterval)
        try socket.set(.connectTimeout, to: 2000)
        try socket.set(.tcpKeepalive, to: 1)
        try socket.set(.tcpKeepaliveIdle, to: 30)
        try socket.set(.tcpKeepaliveInterval, to: 10)
        try socket.set(.tcpKeepaliveCount, to: 3)
        return socket
    }
}
