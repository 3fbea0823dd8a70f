import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiZeroMQ

/// A socket that publishes heartbeats and tracks its subscriptions.
///
/// A stale heartbeat is worthless, and sending never blocks the application: the queue is short, and nothing is queued
/// without a connection.
package struct HeartbeatSender: ~Copyable {
    package let boundEndpoints: [Endpoint]
    private let socket: Socket
    private let connector: Connector
    /// Each subscription asks for the newest heartbeats once more: the subscriber has missed them.
    var repetitions = Pacer()
    /// Interval at which a node announces itself even without new subscribers.
    package static let announcementInterval: Int64 = 10_000_000_000  // ns
    /// How often the socket is polled for subscriptions: each poll costs a system call.
    private static let subscriptionPollInterval: Int64 = 1_000_000  // ns
    /// Nil if no peer can connect.
    private var floods: SubscriptionFloods?
    /// One for each first byte of a key, and one for all keys.
    private var subscriptions = Subscriptions(limit: 257)
    private var newSubscribersUntil: Int64 = .min
    private var nextPoll: Int64 = .min

    /// - Parameters:
    ///   - queue: How many heartbeats may wait for a slow connection. A sender that serves many nodes needs more than
    ///     the few of one node.
    ///   - interval: The time between its heartbeats. The default suits a sender that serves many nodes.
    ///   - monitoring: `awaitsSubscribers` needs `always`.
    ///   - declaration: Nil if the heartbeats are those of this program.
    ///   - context: Nil for a new one.
    package init(
        connect: [Endpoint], bind: [Endpoint], queue: Int32 = 16, interval: Duration = .seconds(1),
        monitoring: Connector.Monitoring = .always, as declaration: CarrierDeclaration? = nil,
        in context: Context? = nil
    ) throws(ZeroMQError) {
        // Peers see a PUB. An XPUB also reports subscriptions; verbose, it reports each one, even those that a relay
        // repeats.
        let context = if let context { context } else { try Context() }
        let socket = try Socket.bestEffortPublisher(queue: queue, in: context)
        try socket.set(.xpublishVerbose, to: 1)
        if let declaration { try socket.set(.metadata, to: declaration.metadata) }
        // What arrives are subscriptions to heartbeats, by at most the first byte of their keys.
        try socket.setMaximumMessageSize(64)
        var bound: [Endpoint] = []
        let usesTCP = (connect + bind).contains { $0.address.hasPrefix("tcp://") }
        let bindAll = { (socket: borrowing Socket) throws(ZeroMQError) in
            for endpoint in bind { bound.append(Endpoint(try socket.bind(to: endpoint).address)) }
        }
        let connector = try Connector(
            of: socket, to: connect, monitoring: monitoring, heartbeatInterval: usesTCP ? interval : nil, in: context,
            bind: bind.isEmpty ? nil : bindAll)
        (boundEndpoints, self.connector) = (bound, connector)
        floods = SubscriptionFloods(at: bound)
        self.socket = socket
    }

    /// Ends the loop's waits when a detector subscribes, or a connection needs attention. Call `update` after each.
    package borrowing func add(to loop: inout EventLoop) {
        loop.add(socket)
        loop.add(connector)
    }

    /// Reads the subscriptions, and looks after the connections.
    ///
    /// - Parameter isAfterWait: Whether a loop has just waited for this sender. What it found quiet is not asked again.
    package mutating func update(at now: Int64, isAfterWait: Bool = false) throws(ZeroMQError) {
        nextPoll = now.addingSaturated(Self.subscriptionPollInterval)
        let (added, removed) = isAfterWait && socket.isQuiet ? (0, 0) : try subscriptions.update(from: socket)
        if !isAfterWait || !connector.isQuiet { try connector.advance(socket) }
        if added > 0 {
            newSubscribersUntil = now.addingSaturated(10_000_000_000)
            repetitions.request()
        }
        floods?.endFloods(after: added + removed, at: now)
    }

    /// Whether nodes should announce themselves in every heartbeat: a subscription arrived within the last ten seconds,
    /// or none exists yet. A new subscriber should not receive a heartbeat without a name.
    package mutating func hasNewSubscribers(at now: Int64) throws(ZeroMQError) -> Bool {
        if now >= nextPoll { try update(at: now) }
        return subscriptions.isEmpty || now < newSubscribersUntil
    }

    /// Whether any detector wants heartbeats, as far as that is known.
    package var hasSubscribers: Bool { !subscriptions.isEmpty }

    /// Whether one wants those of this node. Detectors that share a fleet each subscribe to a part of the keys.
    func hasSubscribers(for key: NodeKey) -> Bool {
        let magic = HeartbeatFrame.magic
        return subscriptions.prefixes.contains { $0.count <= magic.count || $0[magic.count] == key.firstByte }
    }

    package var connectsToNames: Bool { connector.hasNames }

    /// Whether a detector may be about to subscribe for the first time: a connection is under way, or none has come to a bound endpoint.
    package var awaitsSubscribers: Bool {
        connector.isStarting || subscriptions.peerCount < connector.connectedCount
            || !boundEndpoints.isEmpty && subscriptions.peerCount == 0
    }

    /// Drops the heartbeat if there is no connection, or if the connection is slower than the heartbeats.
    package borrowing func send(
        _ heartbeat: Heartbeat, announcing announcement: NodeAnnouncement? = nil
    ) throws(ZeroMQError) {
        if let announcement {
            try socket.send(HeartbeatFrame.encode(heartbeat, announcing: announcement))
        } else {
            let frame = HeartbeatFrame.compact(heartbeat)
            try frame.span.withUnsafeBytes { (bytes) throws(ZeroMQError) in _ = try socket.send(bytes) }
        }
    }

    borrowing func send(sideFrame: [UInt8]) throws(ZeroMQError) { try socket.send(sideFrame) }
    package borrowing func send(_ reason: FailureReason) throws(ZeroMQError) { try socket.send(reason.frame) }

    package borrowing func send(_ ping: Ping) throws(ZeroMQError) {
        for frame in ping.frames { try socket.send(frame) }
    }

    /// Gives the last heartbeats 500 ms to leave after the socket is closed.
    package borrowing func lingerOnClose() throws(ZeroMQError) { try socket.set(.linger, to: 500) }
}
