import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiReceivingService
import PhiZeroMQ

/// The connection to one detector. Each has its own socket, so that a slow detector does not delay the others, and its
/// losses are counted. A class, since an array cannot contain noncopyable values.
final class RelaySender {
    private let socket: Socket
    private let connector: Connector
    /// One for each first byte of a key, and one for everything.
    private var subscriptions = Subscriptions(limit: 257)
    /// Per first byte of a key: whether the detector subscribed to such heartbeats.
    private var wanted = InlineArray<256, Bool>(repeating: false)

    /// Of the present connection.
    private var descriptor: Int32?

    /// The answers to these pings confirm the reports that were sent before, in milliseconds. Their timeout keeps the longest time
    /// that a node's connection can be silent.
    private static let pingInterval: Int32 = 250
    private static let pingTimeout = 2 * Socket.pingInterval - pingInterval

    /// Heartbeats that may be pending for a slow detector: 5 MB of compact heartbeats, 70 MB of the longest.
    private static let queue: Int32 = 65_536

    init(to endpoint: Endpoint, in context: Context) throws(ZeroMQError) {
        let socket = try Socket.bestEffortPublisher(queue: Self.queue, in: context)
        try socket.set(.metadata, to: CarrierDeclaration.relay.metadata)
        try socket.set(.xpublishNoDrop, to: 1)  // otherwise drops could not be counted
        try socket.setMaximumMessageSize(1024)  // only subscriptions come back
        try socket.set(.xpublishVerbose, to: 1)  // a relay behind this one repeats its subscription for each detector
        try socket.set(.pingInterval, to: Self.pingInterval)
        try socket.set(.pingTimeout, to: Self.pingTimeout)
        connector = try Connector(
            of: socket, to: [endpoint], monitoring: .always, heartbeatInterval: .seconds(1), in: context)
        self.socket = socket
    }

    func add(to loop: inout EventLoop) {
        loop.add(socket)
        loop.add(connector)
    }

    /// Whether the detector is connected and has subscribed to anything.
    var isSubscribed: Bool { !subscriptions.isEmpty || subscriptions.excess > 0 }

    /// Whether the detector subscribed to heartbeats of this node: it may have one shard of all nodes.
    func wants(_ key: NodeKey) -> Bool { wanted[Int(key.firstByte)] }

    /// The detector has answered all that was sent until this instant through the present connection; nil without one.
    /// Only the links of TCP can fail unnoticed.
    func answeredUntil(at now: Instant) -> Instant? {
        guard isSubscribed, let descriptor else { return nil }
        return now - (TCPConnection.ageOfAnsweredData(of: descriptor) ?? .zero)
    }

    /// Reads the changes of the connection, and of the detector's subscriptions.
    func update() throws(ZeroMQError) -> (hasConnected: Bool, hasSubscribed: Bool) {
        guard !socket.isQuiet || !connector.isQuiet else { return (false, false) }
        let (added, removed) = try subscriptions.update(from: socket)
        var hasConnected = false
        while let change = try connector.nextChange(socket) {
            descriptor = change.isOpen ? change.descriptor : nil
            hasConnected = hasConnected || change.isOpen
        }
        if added + removed > 0 { noteWanted() }
        return (hasConnected, added > 0)
    }

    /// Gives the last frames 500 ms to leave after the relay's end.
    func lingerOnClose() throws(ZeroMQError) { try socket.set(.linger, to: 500) }

    /// A longer prefix counts as a subscription to all nodes with the same first byte of the key.
    private func noteWanted() {
        wanted = InlineArray(repeating: subscriptions.excess > 0)
        for prefix in subscriptions.prefixes {
            if HeartbeatFrame.magic.starts(with: prefix) {
                wanted = InlineArray(repeating: true)
            } else if prefix.starts(with: HeartbeatFrame.magic) {
                wanted[Int(prefix[HeartbeatFrame.magic.count])] = true
            }
        }
    }

    /// - Returns: False if the queue is full.
    func send(_ bytes: UnsafeRawBufferPointer) throws(ZeroMQError) -> Bool { try socket.send(bytes) }
}
