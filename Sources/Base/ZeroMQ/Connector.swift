import PhiPlatform

/// Connects a socket to its endpoints, and keeps it connected where libzmq alone would not.
///
/// - libzmq looks up a name in the thread that carries all connections, and uses only the first address. So it is given numeric
///   addresses only, one after the other, and the name is looked up on another thread, again after each failure.
/// - libzmq does not reconnect after an error of the protocol. With keys, a peer that is not configured yet is such an error, and so
///   is one forged byte. It shows as a closed connection that no retry follows.
/// - libzmq has no option for the pace at which TCP repeats lost packets, so that is set on each connection of a sender of heartbeats.
///
/// It belongs to the thread of the socket. Add it to the thread's poller, and call `advance` after each wait.
package final class Connector {
    /// Which sockets get a monitor. It costs two more sockets, and keeps its events until they are read.
    package enum Monitoring {
        /// Those with a name among their endpoints. The owner calls `reconnect` if its peer stays silent.
        case forNames
        case forNamesAndKeys
        case always
    }
    /// Nil if libzmq needs no help.
    private let monitor: Watch?
    private final class Watch {
        let monitor: Monitor
        init(_ monitor: consuming Monitor) { self.monitor = monitor }
    }
    private var links: [Link]
    /// Indices of the links by the canonical address that they use.
    private var users: [String: [Int]] = [:]
    private let lookUp: (String) -> NameLookup
    /// Nil unless the socket sends heartbeats.
    private let heartbeatInterval: Duration?
    private let start = ContinuousClock.now
    /// When `advance` last saw a connection close. It needs a monitor.
    package private(set) var lastClosing: ContinuousClock.Instant?
    /// When `advance` has something to do even without an event.
    package private(set) var wakeUp: ContinuousClock.Instant?

    private static let events: Monitor.Events = [.connected, .handshakeSucceeded, .disconnected, .connectRetried]
    private static let usualLookupTime: Duration = .milliseconds(200)
    /// As an interval of retries. With −1, libzmq would not report attempts that fail.
    private static let never: Int32 = 1 << 29  // ms
    /// How long messages of a closed connection get to arrive, and at most to be read. Disconnecting drops them.
    private static let readingTime: ClosedRange<Duration> = .milliseconds(20) ... .seconds(1)

    /// Begins to connect, without waiting. Set the socket's options before.
    ///
    /// - Parameters:
    ///   - heartbeatInterval: Of a socket that sends heartbeats. It has an effect only with a monitor.
    ///   - former: The connector of a socket that this one replaces. The addresses that it has looked up stay in use.
    ///   - bind: Binds the socket, if it also listens. It is called once the monitor is there, so that no connection is missed.
    /// - Throws: As `Socket.connect(to:)`.
    package init(
        of socket: borrowing Socket, to endpoints: [Endpoint], monitoring: Monitoring = .forNamesAndKeys,
        heartbeatInterval: Duration? = nil, in context: Context, replacing former: Connector? = nil,
        lookUp: @escaping (String) -> NameLookup = NameLookup.start,
        bind: ((borrowing Socket) throws(ZeroMQError) -> Void)? = nil
    ) throws(ZeroMQError) {
        let now = ContinuousClock.now
        var seen: Set<String> = []
        let links = endpoints.filter { seen.insert($0.address).inserted }.map { endpoint in
            guard var link = former?.links.first(where: { $0.endpoint == endpoint }) else {
                return Link(to: endpoint, at: now)
            }
            _ = link.release()
            link.restart(at: now)
            return link
        }
        let pacesListener = bind != nil && heartbeatInterval != nil && monitoring == .always
        let isMonitored =
            pacesListener
            || links.contains {
                monitoring == .always || $0.retriesItself
                    || monitoring == .forNamesAndKeys && $0.endpoint.security.hasKeys
            }
        monitor =
            isMonitored
            ? Watch(
                try Monitor(of: socket, events: pacesListener ? Self.events.union(.accepted) : Self.events, in: context)
            ) : nil
        (self.links, self.lookUp) = (links, lookUp)
        self.heartbeatInterval = heartbeatInterval
        try bind?(socket)
        // Only a peer that connects to us may be so old that it needs the long `HandshakeInterval`. With it, a sender would wait for
        // minutes if the host of a detector vanished during the handshake.
        if heartbeatInterval != nil, !links.isEmpty { try socket.set(.handshakeInterval, to: Socket.handshakeTime) }
        for (index, link) in links.enumerated() {
            if link.name == nil {
                try connect(index, socket, at: now)
            } else if link.endpoint.hasValidName {
                try socket.prepare(link.endpoint, for: .connect)
            } else {
                throw ZeroMQError(code: EINVAL, operation: .connect, subject: link.endpoint.address)
            }
        }
        try act(socket, at: now)
    }

    /// What a poller waits for; nil without a monitor.
    package var reader: SocketHandle? { monitor?.monitor.reader.handle }
    /// After a wait of its poller: whether `advance` has nothing to do.
    package var isQuiet: Bool { (reader?.isQuiet ?? true) && (wakeUp.map { $0 > .now } ?? true) }
    package var hasNames: Bool { links.contains { $0.name != nil } }

    /// Number of endpoints with a connection. It needs a monitor.
    package var connectedCount: Int { links.count { $0.state == .connected } }
    /// Whether the outcome of the first attempts is still open for an endpoint. It needs a monitor. While another endpoint is
    /// connected, a name counts only for as long as a working resolver needs.
    package var isStarting: Bool {
        let awaitsNames = connectedCount == 0 || .now - start < Self.usualLookupTime
        return links.contains { $0.state != .connected && !$0.hasFailed && (awaitsNames || $0.hasAddress) }
    }

    /// Reads the events of the connections, and does what is due. Never waits.
    package func advance(_ socket: borrowing Socket) throws(ZeroMQError) {
        while try nextChange(socket) != nil {}
    }

    /// `advance` for an owner that follows the connections: call it until it returns nil.
    ///
    /// - Returns: The next connection that opened or closed.
    package func nextChange(_ socket: borrowing Socket) throws(ZeroMQError) -> (isOpen: Bool, descriptor: Int32)? {
        guard let watch = monitor else { return nil }
        while try watch.monitor.reader.hasInput, let (event, value, endpoint) = try watch.monitor.next() {
            let now = ContinuousClock.now
            for index in users[endpoint.canonicalAddress] ?? [] { links[index].note(event, at: now) }
            if let heartbeatInterval, event == .connected || event == .accepted, let port = endpoint.port {
                Retransmission.pace(value, withPort: port, interval: heartbeatInterval)
            }
            wakeUp = now
            if event == .disconnected { lastClosing = now }
            if event == .connected || event == .disconnected { return (event == .connected, value) }
        }
        if let wakeUp, wakeUp <= .now { try act(socket, at: .now) }
        return nil
    }

    /// Closes all connections, and begins others. Use it if a peer is silent: nothing else reveals a connection whose other end is gone.
    package func reconnect(_ socket: borrowing Socket) throws(ZeroMQError) {
        try advance(socket)
        let now = ContinuousClock.now
        for index in links.indices { links[index].restart(at: now) }
        try act(socket, at: now)
    }

    private func act(_ socket: borrowing Socket, at now: ContinuousClock.Instant) throws(ZeroMQError) {
        for index in links.indices { links[index].lookUp(at: now, with: lookUp) }
        let due = links.indices.filter { links[$0].due.map { $0 <= now } ?? false }
        if !due.isEmpty {
            guard try !mayHaveUnreadMessages(socket, at: now) else { return wakeUp = now + .milliseconds(5) }
            // All first: libzmq knows an ended connection by its place in memory, which a new one may get.
            for index in links.indices where links[index].state == .down { disconnect(index, socket) }
            for index in due {
                do { try connect(index, socket, at: now) } catch {
                    if error.isTerminated { throw error }
                    links[index].fail(at: now)
                }
            }
        }
        wakeUp = links.lazy.flatMap { [$0.due, $0.nextLookup(after: now)] }.compactMap(\.self).min()
    }

    private func mayHaveUnreadMessages(
        _ socket: borrowing Socket, at now: ContinuousClock.Instant
    ) throws(ZeroMQError) -> Bool {
        guard let lastClosing, now - lastClosing < Self.readingTime.upperBound else { return false }
        if now - lastClosing < Self.readingTime.lowerBound { return true }
        return try socket.hasInput
    }

    private func disconnect(_ index: Int, _ socket: borrowing Socket) {
        guard let address = links[index].release() else { return }
        socket.disconnect(from: address)
        let others = users[address.canonicalAddress]?.filter { $0 != index } ?? []
        users[address.canonicalAddress] = others.isEmpty ? nil : others
    }

    private func connect(_ index: Int, _ socket: borrowing Socket, at now: ContinuousClock.Instant) throws(ZeroMQError)
    {
        guard let address = links[index].nextAddress() else { return }
        // Two names may lead to one peer. libzmq could not tell their connections apart.
        guard links[index].name == nil || users[address.canonicalAddress] == nil else {
            return links[index].fail(at: now)
        }
        if links[index].retriesItself { try connectOnce(socket, to: address) } else { try socket.connect(to: address) }
        links[index].began(address)
        users[address.canonicalAddress, default: []].append(index)
    }

    private func connectOnce(_ socket: borrowing Socket, to address: Endpoint) throws(ZeroMQError) {
        let usual = (try socket.value(of: .reconnectInterval), try socket.value(of: .reconnectIntervalMaximum))
        defer {
            try? socket.set(.reconnectInterval, to: usual.0)
            try? socket.set(.reconnectIntervalMaximum, to: usual.1)
        }
        try socket.set(.reconnectInterval, to: Self.never)
        try socket.set(.reconnectIntervalMaximum, to: 0)
        try socket.connect(to: address)
    }
}
