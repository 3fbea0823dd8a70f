import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiReceivingService
import PhiZeroMQ

/// The SUB sockets that receive heartbeats: one for nodes that connect to the service, one for nodes that it connects
/// to.
struct HeartbeatSockets: ~Copyable {
    let count = 2
    private var listening: NodeListener
    private let connecting: Socket
    private var connectingSkipper = FrameSkipper()
    private let connector: Connector
    /// The shards that a cluster has assigned.
    private var assigned: Set<UInt8> = []

    /// - Parameter shard: The nodes whose heartbeats are received; nil if a cluster assigns them.
    init(
        bind: [Endpoint], connect: [Endpoint], shard: Shard? = .whole, strangers: StrangerDescriptors? = nil,
        in context: Context
    ) throws(ZeroMQError) {
        let prefixes = shard.map(Self.prefixes) ?? []
        let listening = try NodeListener(
            .subscribe, at: bind, reporting: [.accepted, .acceptFailed, .disconnected], telling: strangers, in: context
        ) { (socket) throws(ZeroMQError) in
            for prefix in prefixes { try socket.subscribe(to: prefix) }
        }
        let connecting = try Socket.heartbeatReceiver(.subscribe, Self.liveness(ofSocket: 1), in: context)
        for prefix in prefixes { try connecting.subscribe(to: prefix) }
        let connector = try Connector(of: connecting, to: connect, monitoring: .always, in: context)
        self.listening = listening
        self.connecting = connecting
        self.connector = connector
    }

    static func liveness(ofSocket index: Int) -> Liveness { index == 0 ? .heartbeatListener : .heartbeatFetcher }

    private static func prefixes(of shard: Shard) -> [[UInt8]] {
        // Subscribes to everything, not to the prefix of heartbeats, so that other frames are counted and reported.
        shard == .whole ? [[]] : shard.firstBytes.map { HeartbeatFrame.magic + [$0] }
    }

    /// Changes the assigned shards. Heartbeats of others are dropped even if they have arrived already.
    mutating func receiveOnly(_ shards: Set<UInt8>) throws(ZeroMQError) {
        for shard in shards.symmetricDifference(assigned) {
            let (prefix, isOn) = (HeartbeatFrame.magic + [shard], shards.contains(shard))
            try listening.set(subscription: prefix, to: isOn)
            if isOn { try connecting.subscribe(to: prefix) } else { try connecting.unsubscribe(from: prefix) }
        }
        assigned = shards
    }

    var bound: [Endpoint] { listening.bound }

    borrowing func add(to loop: inout EventLoop) {
        listening.add(to: &loop)
        loop.add(connecting)
        loop.add(connector)
    }

    /// Whether the last wait found nothing in a socket.
    func isQuiet(_ index: Int) -> Bool { index == 0 ? listening.isQuiet : connecting.isQuiet }
    /// Whether it found no event of a connection.
    var areConnectionsQuiet: Bool { listening.areConnectionsQuiet && connector.isQuiet }

    // MARK: Resets

    /// Closes the socket of nodes that connect to the service, with all that they sent. `bindAgain` opens it to them again.
    mutating func reset(at now: Instant, in loop: inout EventLoop) throws(ZeroMQError) {
        try listening.reset(at: now, in: &loop)
        for shard in assigned { try listening.set(subscription: HeartbeatFrame.magic + [shard], to: true) }
    }
    var isBound: Bool { listening.isBound }
    /// Returns whether nodes can connect again since this call.
    mutating func bindAgain(at now: Instant) -> Bool { listening.bindAgain(at: now) }

    enum ConnectionEvent {
        case changed(Connections.Change)
        /// A connection could not be accepted, with the `errno`.
        case refused(Int32)
        case failedHandshake
    }
    /// The next unread event of a connection; nil if all were read.
    mutating func connectionEvent() throws(ZeroMQError) -> ConnectionEvent? {
        if let (event, value) = try listening.connectionEvent() {
            if event == .handshakeFailedProtocol { return .failedHandshake }
            return event == .acceptFailed
                ? .refused(value) : .changed(Self.change(isOpen: event != .disconnected, 0, value))
        }
        return try connector.nextChange(connecting).map { .changed(Self.change(isOpen: $0.isOpen, 1, $0.descriptor)) }
    }
    private static func change(isOpen: Bool, _ socket: Int, _ descriptor: Int32) -> Connections.Change {
        let id = Connections.ConnectionID(socket: socket, descriptor: descriptor)
        return isOpen ? .opened(id) : .closed(id)
    }

    /// Nil if no frame has arrived.
    mutating func receive(from index: Int, into message: inout Message) throws(ZeroMQError) -> FrameSkipper.Frame? {
        if index == 0 { return try listening.receive(into: &message) }
        return try connecting.receive(into: &message) ? connectingSkipper.note(message) : nil
    }
}
