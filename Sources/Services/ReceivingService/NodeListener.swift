import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiZeroMQ

/// The socket to which nodes connect, and the events of its connections. A reset replaces both.
package struct NodeListener: ~Copyable {
    private var listening: ListeningSocket
    private var monitor: Monitor
    private let events: Monitor.Events
    private let context: Context

    /// - Parameters:
    ///   - events: What to report of connections. With keys, `handshakeFailedProtocol` is reported, too.
    ///   - subscribe: Subscribes to heartbeats. Called again for each reset.
    package init(
        _ kind: Socket.Kind, at endpoints: [Endpoint], reporting events: Monitor.Events,
        telling strangers: StrangerDescriptors? = nil, in context: Context,
        subscribe: @escaping @Sendable (borrowing Socket) throws(ZeroMQError) -> Void
    ) throws(ZeroMQError) {
        var listening = try ListeningSocket(telling: strangers) { () throws(ZeroMQError) in
            let socket = try Socket.heartbeatReceiver(kind, in: context)
            try subscribe(socket)
            return socket
        }
        let events = endpoints.contains(where: \.security.hasKeys) ? events.union(.handshakeFailedProtocol) : events
        let monitor = try Monitor(of: listening.socket, events: events, in: context)
        try listening.bind(to: endpoints)
        self.listening = listening
        self.monitor = monitor
        (self.events, self.context) = (events, context)
    }

    package var bound: [Endpoint] { listening.bound }
    package var isBound: Bool { listening.isBound }
    /// Whether the last wait found no frame.
    package var isQuiet: Bool { listening.socket.isQuiet }
    /// Whether it found no event of a connection.
    package var areConnectionsQuiet: Bool { monitor.reader.isQuiet }

    package borrowing func add(to loop: inout EventLoop) {
        loop.add(listening.socket)
        loop.add(monitor)
    }

    /// Closes the socket, with all that nodes sent. `bindAgain` opens it to them again.
    package mutating func reset(at now: Instant, in loop: inout EventLoop) throws(ZeroMQError) {
        let socket = try listening.makeSocket()
        let monitor = try Monitor(of: socket, events: events, in: context)
        listening.reset(to: socket, at: now)
        self.monitor = monitor
        add(to: &loop)
    }
    /// Returns whether nodes can connect again since this call.
    package mutating func bindAgain(at now: Instant) -> Bool { listening.bindAgain(at: now) }

    /// Receives the next frame without blocking; nil if none has arrived.
    @inline(__always) package mutating func receive(into message: inout Message) throws(ZeroMQError) -> FrameSkipper
        .Frame?
    {
        try listening.receive(into: &message)
    }
    /// Adds or removes a subscription, until the next reset.
    package borrowing func set(subscription prefix: [UInt8], to isOn: Bool) throws(ZeroMQError) {
        if isOn { try listening.socket.subscribe(to: prefix) } else { try listening.socket.unsubscribe(from: prefix) }
    }
    package borrowing func send(_ bytes: [UInt8]) throws(ZeroMQError) { try listening.socket.send(bytes) }

    /// The next unread event of a connection; nil if all were read.
    package borrowing func connectionEvent() throws(ZeroMQError) -> (event: Monitor.Events, value: Int32)? {
        try monitor.next().map { ($0.event, $0.value) }
    }
}
