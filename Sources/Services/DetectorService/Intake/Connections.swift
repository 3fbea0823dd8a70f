import PhiAccrual

/// Which nodes use which connection, as far as they announced themselves there.
///
/// Heartbeats, and reports that connections opened or closed, come through different queues, and the system uses the
/// descriptor of a closed connection again at once. So a heartbeat that was received with a descriptor belongs to a
/// connection only if just one connection had that descriptor since the last `update`.
struct Connections {
    /// A connection's file descriptor, on one of the sockets.
    struct ConnectionID: Hashable {
        var socket: Int
        var descriptor: Int32
    }
    enum Change {
        case opened(ConnectionID)
        case closed(ConnectionID)
    }
    private struct Connection {
        /// Nodes that were heard last through it.
        var nodes: Set<NodeKey> = []
        /// The first node that was heard through it; nil if it has only carried pings.
        var first: NodeKey?
        var isShared = false
        var peer: UInt64?
        /// When the first node or job was heard.
        var since: Instant
    }
    /// Who is behind a connection.
    struct Sender {
        var address: String?
        /// The number of its key in the `AccessRules`.
        var key: Int?
        /// Whether it has said that it passes on the heartbeats of others.
        var isCarrier = false

        var peer: NodeAddresses.Peer? {
            guard let address else { return nil }
            // For a Unix socket, libzmq adds the numbers of the peer's user, group, and process.
            let host = address.hasPrefix("localhost:") ? "localhost" : address
            return NodeAddresses.Peer(address: host, role: isCarrier ? .carrier : .node)
        }
    }
    private struct Announcement {
        var key: NodeKey
        var id: ConnectionID
        var sender: Sender
    }

    /// Names the program behind a connection that has declared itself a carrier.
    var carrier: (Sender) -> Carrier = { Carrier(keyName: nil, address: $0.address ?? "localhost") }
    var carriers = CarrierReports()
    /// The jobs whose pings have arrived since the last update. A job belongs to a connection only if that is a carrier's.
    private var pings: [Announcement] = []
    private var connections: [ConnectionID: Connection] = [:]
    /// Those with at least `minLarge` nodes.
    private var large: Set<ConnectionID> = []
    private static let minLarge = 1000
    /// The number of each node's connection. Each announcement looks it up, and a dictionary would miss the cache three times.
    private var places = KeyTable(seed: .random(in: .min ... .max))
    /// Nodes that announced themselves since the last update where they were not known.
    private var announcements: [Announcement] = []
    /// The nodes that the last update has found on a new connection.
    private(set) var moved: [(node: NodeKey, peer: NodeAddresses.Peer?)] = []
    /// Connections that closed, until everything that was sent through them has been received.
    private var closed: [ClosedConnection] = []
    /// A peer that sends too fast, and opens and closes connections, would otherwise fill the memory. The nodes of further
    /// connections keep their timeouts.
    static let maxClosed = 100_000

    /// Whether there are closed connections that the next update may return.
    var hasClosed: Bool { !closed.isEmpty }
    /// Whether an update has something to do even without changes.
    var awaitsUpdate: Bool { hasClosed || !announcements.isEmpty || !pings.isEmpty || carriers.hasNews }

    /// Whether the node is known to use this connection. Most announcements say nothing new.
    func isKnown(_ key: NodeKey, at id: ConnectionID) -> Bool { places[key.rawValue] == id.number }

    /// The connection through which the node was last heard, if that is still open.
    func connection(of key: NodeKey) -> ConnectionID? { places[key.rawValue].map(ConnectionID.init(number:)) }

    /// Whether the node is known to use a connection that has carried no other node.
    func hasOwnConnection(_ key: NodeKey) -> Bool {
        guard let number = places[key.rawValue] else { return false }
        return connections[ConnectionID(number: number)]?.isShared == false
    }

    /// The nodes that are known to use a connection.
    func nodes(at id: ConnectionID) -> Set<NodeKey> { connections[id]?.nodes ?? [] }

    /// The descriptors of the connections with the most nodes: at most four, and only large ones.
    ///
    /// libzmq reads equally much from each connection in turn, so these are the first to fall behind. A connection with few nodes
    /// falls behind if they flood it, which must not delay the suspicion of others.
    var largest: [Int32] {
        large.map { (nodes(at: $0).count, $0.descriptor) }.sorted(by: >).prefix(4).map(\.1)
    }

    /// Forgets the connections of a socket that was closed on purpose.
    mutating func removeAll(at socket: Int) {
        for id in connections.keys where id.socket == socket { remove(id) }
    }

    /// Notes that a node announced itself.
    mutating func note(_ key: NodeKey, at id: ConnectionID, from sender: Sender) {
        announcements.append(Announcement(key: key, id: id, sender: sender))
    }

    mutating func note(pingOf job: NodeKey, at id: ConnectionID, from sender: Sender) {
        pings.append(Announcement(key: job, id: id, sender: sender))
    }

    mutating func forget(_ key: NodeKey) {
        guard let number = places[key.rawValue] else { return }
        places.remove(key.rawValue)
        let id = ConnectionID(number: number)
        connections[id]?.nodes.remove(key)
        if nodes(at: id).count < Self.minLarge { large.remove(id) }
    }

    /// Applies what was reported of connections, in order, after heartbeats were received.
    ///
    /// - Parameters:
    ///   - isDrained: Whether everything that had arrived when the receiving began was received.
    ///   - isWatched: Whether the detector knows a node. What others announce is not kept.
    /// - Returns: The connections that had closed before that. What was sent through them has been received.
    mutating func update(
        after changes: [Change], isDrained: Bool, at now: Instant = Instant(nanoseconds: 0),
        isWatched: (NodeKey) -> Bool = { _ in true }
    ) -> [ClosedConnection] {
        let earlier = isDrained ? closed : []
        if isDrained {
            closed = []
            carriers.noteDrained()
        }
        moved = []
        let owners = countOwners(of: changes)
        // A node whose connection is not clear announces itself again within seconds.
        for node in announcements where owners[node.id, default: 1] == 1 && isWatched(node.key) {
            move(node, at: now)
        }
        announcements.removeAll(keepingCapacity: true)
        for ping in pings where owners[ping.id, default: 1] == 1 {
            if ping.sender.isCarrier { register(ping.id, of: ping.sender, at: now) }
            carriers.note(ping.key, at: ping.id)
        }
        pings.removeAll(keepingCapacity: true)
        for change in changes {
            switch change {
            case .opened(let id): if owners[id] != 1 { remove(id) }
            case .closed(let id):
                if let connection = remove(id), closed.count < Self.maxClosed { closed.append(connection) }
            }
        }
        return earlier.map { connection in
            var connection = connection
            // The others use another connection by now.
            connection.nodes.removeAll { places[$0.rawValue] != nil }
            return connection
        }
    }

    /// How many connections had each descriptor that occurs in these changes.
    private func countOwners(of changes: [Change]) -> [ConnectionID: Int] {
        var owners: [ConnectionID: Int] = [:]
        for change in changes {
            switch change {
            case .opened(let id): owners[id, default: connections[id] == nil ? 0 : 1] += 1
            case .closed(let id): owners[id] = owners[id] ?? 1  // it was open before, though no node announced itself
            }
        }
        return owners
    }

    private mutating func move(_ node: Announcement, at now: Instant) {
        forget(node.key)
        moved.append((node.key, node.sender.peer))
        places.insert(node.key.rawValue, slot: node.id.number)
        register(node.id, of: node.sender, at: now)
        // It is taken out, so that its nodes are not copied.
        guard var connection = connections.removeValue(forKey: node.id) else { return }
        connection.nodes.insert(node.key)
        connection.first = connection.first ?? node.key
        if node.key != connection.first { connection.isShared = true }
        if connection.nodes.count == Self.minLarge { large.insert(node.id) }
        connections[node.id] = connection
        carriers.note(node.key, at: node.id)
    }

    /// A prober before version 0.9 declares itself only with its first error, when its connection may have nodes already.
    private mutating func register(_ id: ConnectionID, of sender: Sender, at now: Instant) {
        if connections[id] == nil { connections[id] = Connection(peer: sender.address.map(FNV1a.hash), since: now) }
        guard sender.isCarrier, !carriers.contains(id), let connection = connections[id] else { return }
        carriers.add(id, of: carrier(sender), with: connection.nodes, since: connection.since)
    }

    @discardableResult
    private mutating func remove(_ id: ConnectionID) -> ClosedConnection? {
        guard let connection = connections.removeValue(forKey: id) else { return nil }
        large.remove(id)
        carriers.remove(id)
        for key in connection.nodes { places.remove(key.rawValue) }
        return ClosedConnection(
            nodes: Array(connection.nodes), isShared: connection.isShared, peer: connection.peer)
    }
}

extension Connections.ConnectionID {
    /// Socket and descriptor in one number, which is not negative.
    fileprivate var number: Int { socket << 32 | Int(UInt32(bitPattern: descriptor)) }
    fileprivate init(number: Int) { self.init(socket: number >> 32, descriptor: Int32(truncatingIfNeeded: number)) }
}
