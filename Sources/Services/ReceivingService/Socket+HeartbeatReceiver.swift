import PhiEvents
import PhiZeroMQ

extension Socket {
    /// Opens a socket for heartbeats, with no subscription yet.
    package static func heartbeatReceiver(_ kind: Kind, _ liveness: Liveness = .heartbeatListener, in context: Context)
        throws(ZeroMQError) -> Socket
    {
        // A SUB socket never drops. It pushes back, and the publisher then drops the newest messages. A connection may carry one
        // node or a swarm of thousands, whose burst has to fit while the service is not scheduled.
        try receiver(kind, liveness, queue: 4096, maximumSize: HeartbeatFrame.maximumSize, in: context)
    }

    /// Opens a socket that many peers send to, and that drops the connections of peers that vanished.
    /// - Parameters:
    ///   - queue: Messages per connection.
    ///   - maximumSize: Of a frame, in bytes.
    package static func receiver(
        _ kind: Kind, _ liveness: Liveness = .heartbeatListener, queue: Int32, maximumSize: Int, in context: Context
    ) throws(ZeroMQError)
        -> Socket
    {
        let socket = try Socket(kind, in: context)
        try socket.set(.receiveHighWaterMark, to: queue)
        try socket.setMaximumMessageSize(Int64(maximumSize))
        try socket.set(.backlog, to: 4096)
        try socket.apply(liveness)
        return socket
    }
}
