import PhiReceivingService
import PhiRoles
import PhiZeroMQ

/// Connections to the agents that were used last. Each has its own socket.
struct GossipConnections: ~Copyable {
    /// A socket and its monitor take four file descriptors, and connections to silent agents are retried as long as it is open.
    private static let capacity = 128
    private static let queue: Int32 = 16

    /// A class, since a dictionary cannot contain noncopyable values.
    private final class Connection {
        let socket: Socket
        let connector: Connector
        /// Messages for a name that has no connection yet. libzmq would drop them with each address that fails.
        private var waiting: [[UInt8]] = []
        private var waitingSince = ContinuousClock.now
        var lastUse: UInt64 = 0
        /// The key of the other agent.
        let key: CurvePublicKey?
        init(to endpoint: Endpoint, interval: Duration, in context: Context) throws(ZeroMQError) {
            key = endpoint.security.serverKey
            // Without ZMQ_IMMEDIATE: the first message to an agent waits for the connection. A late counter does no harm.
            socket = try Socket(.dealer, in: context)
            try socket.set(.sendHighWaterMark, to: GossipConnections.queue)
            try socket.setMaximumMessageSize(1024)  // only the handshake comes back
            try socket.set(.linger, to: 0)
            try socket.apply(.gossipSender)
            connector = try Connector(
                of: socket, to: [endpoint], monitoring: .always, heartbeatInterval: interval, in: context)
        }

        var isConnecting: Bool { !waiting.isEmpty && .now - waitingSince < .seconds(2) }

        func send(_ bytes: [UInt8]) throws(ZeroMQError) {
            guard connector.hasNames else {
                try connector.advance(socket)
                try socket.send(bytes)
                return
            }
            if waiting.count == Int(GossipConnections.queue) { waiting.removeFirst() }
            if waiting.isEmpty { waitingSince = .now }
            waiting.append(bytes)
            try advance()
        }

        func advance() throws(ZeroMQError) {
            try connector.advance(socket)
            guard !waiting.isEmpty, connector.connectedCount > 0 else { return }
            for bytes in waiting { try socket.send(bytes) }
            waiting = []
        }
    }
    private let context: Context
    let access: AccessControl
    /// The time between two heartbeats of this agent.
    private let interval: Duration
    private var connections: [String: Connection] = [:]
    private var useCount: UInt64 = 0
    private var nextAdvance = ContinuousClock.now
    /// Whether any connection was to a name. Those to addresses need little care.
    private var hasNames = false

    init(access: AccessControl, interval: Duration, in context: Context) {
        self.access = access
        self.interval = interval
        self.context = context
    }

    private static let keyMark = "?key="

    /// The address that agents tell each other. It includes the key, which is needed to connect.
    static func address(of endpoint: Endpoint, key: CurvePublicKey?) -> String {
        endpoint.address + (key.map { keyMark + $0.description } ?? "")
    }

    /// Nil if this agent has a key, and the address has none.
    private func endpoint(at address: String) -> Endpoint? {
        guard let own = access.key else { return Endpoint(address, security: access.withoutKeys) }
        guard let mark = address.firstRange(of: Self.keyMark),
            let key = try? CurvePublicKey(String(address[mark.upperBound...]))
        else { return nil }
        return Endpoint(String(address[..<mark.lowerBound]), security: .keys(own, server: key))
    }

    /// Whether the agent with this key may learn of the cluster.
    private func isPeer(_ key: CurvePublicKey) -> Bool {
        let rules = access.rules
        let holder = rules[rules.number(of: key.bytes)]
        if holder?.rights.mayGossip == true { return true }
        let name = holder?.name ?? key.fingerprint
        access.audit.refuse(.gossip, by: name, Self.refusal(of: name, holder?.lapse))
        return false
    }

    static func refusal(of name: String, _ lapse: String?) -> String {
        "Refused to exchange counters with key \(name): \(lapse ?? "the file 'peers' does not list it")."
    }

    /// Whether agents may have such an address. Others, such as `inproc://`, would lead into this process.
    static func isUsable(_ address: String) -> Bool {
        address.utf8.count <= 255 && (address.hasPrefix("tcp://") || address.hasPrefix("ipc://"))
    }

    /// Sends a message, or drops it if the agent does not read.
    /// - Throws: If the address cannot be used, or no further socket can be opened.
    mutating func send(_ bytes: [UInt8], to address: String) throws(ZeroMQError) {
        useCount += 1
        let connection: Connection
        if let known = connections[address] {
            guard known.key.map({ isPeer($0) }) ?? true else { return connections[address] = nil }
            connection = known
        } else {
            guard let endpoint = endpoint(at: address), endpoint.security.serverKey.map({ isPeer($0) }) ?? true else {
                return
            }
            if connections.count >= Self.capacity,
                let oldest = connections.min(by: { $0.value.lastUse < $1.value.lastUse })
            {
                connections[oldest.key] = nil
            }
            connection = try Connection(to: endpoint, interval: interval, in: context)
            connections[address] = connection
            if connection.connector.hasNames { hasNames = true }
        }
        connection.lastUse = useCount
        try connection.send(bytes)
    }

    /// Looks after the connections. Call it in every turn: it does its work at most every 20 ms, and less often without names.
    mutating func advance() throws(ZeroMQError) {
        guard nextAdvance <= .now else { return }
        nextAdvance = .now + .milliseconds(hasNames ? 20 : 500)
        for connection in connections.values { try connection.advance() }
    }

    /// Whether `advance` should be called soon: a message to a name has not waited for long yet.
    var hasWaitingMessages: Bool { hasNames && connections.values.contains(where: \.isConnecting) }

    /// Gives the last messages half a second to leave after the sockets are closed.
    func lingerOnClose() throws(ZeroMQError) {
        for connection in connections.values { try connection.socket.set(.linger, to: 500) }
    }
}
