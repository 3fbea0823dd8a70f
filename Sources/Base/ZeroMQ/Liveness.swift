import PhiPlatform

/// How one kind of socket notices a peer that has vanished without closing its connection, and how soon it tries again.
///
/// Sockets that cross a network take their options from one of the values here. `docs/reference/protocol.md` lists those of a node.
/// The Python package has a copy of the numbers in `_liveness.py`, and a test compares the two.
package struct Liveness: Sendable {
    /// TCP's keepalive. The kernel sends these probes only while no data is under way. Times are seconds.
    private struct Probes {
        let idle: Int32
        let interval: Int32
        let count: Int32

        /// For a server, which only has to free what a dead connection occupies.
        static let leisurely = Probes(idle: 30, interval: 10, count: 3)
    }

    /// The kernel gives the connection up if sent data stays unacknowledged for this long, in milliseconds.
    private var unacknowledged: Int32?
    private var probes: Probes?
    /// The time between ZeroMQ's own pings, and the time to wait for an answer, in milliseconds. They also pass through a proxy,
    /// which acknowledges what it cannot pass on.
    private var ping: Int32?
    /// The longest pause between attempts to connect, in milliseconds; nil for a socket that only listens.
    private var maxReconnectPause: Int32?

    /// A node, a prober, or a relay towards its detector. A node with a long interval has no unacknowledged data, so it pings too.
    package static let heartbeatSender = Liveness(
        unacknowledged: 10_000, ping: Socket.pingInterval, maxReconnectPause: Socket.maxReconnectInterval)
    /// A detector, a relay, or a gossip agent to which senders connect. It is the sender that replaces a dead connection.
    package static let heartbeatListener = Liveness(probes: .leisurely)
    /// A detector that connects to nodes. A node may be too old to answer a ping, so only the kernel can find out that the node's
    /// end is gone. Keepalive finds that out, but the kernel sends no probes while data is unacknowledged. The detector sends such
    /// data when it answers a ping of the node, so the time for an acknowledgement needs a limit too.
    package static let heartbeatFetcher = Liveness(
        unacknowledged: 10_000, probes: Probes(idle: 2, interval: 1, count: 8),
        maxReconnectPause: Socket.maxReconnectInterval)
    package static let gossipSender = Liveness(unacknowledged: 10_000, maxReconnectPause: 2000)
    /// The event socket and the control socket of a detector. A subscriber that is only stopped must keep its connection.
    package static let server = Liveness(probes: .leisurely)
    /// The sockets of a subscriber or of a command. It replaces them by itself when the beacons stop, or a request gets no answer.
    package static let client = Liveness(maxReconnectPause: 500)

    /// The longest attempt to connect, in milliseconds. Without a limit, the kernel waits ever longer between its own attempts. It
    /// leaves time for a round trip of two seconds.
    private static let connectTimeout: Int32 = 3000

    /// Nil if its connections have no keepalive.
    package var keepalive: KeepaliveSchedule? {
        guard let probes else { return nil }
        return KeepaliveSchedule(
            idle: probes.idle, interval: probes.interval, count: probes.count,
            userTimeout: unacknowledged.map { $0 / 1000 })
    }

    var options: [(Socket.Option, Int32)] {
        var options: [(Socket.Option, Int32)] = []
        if let unacknowledged { options.append((.tcpMaximumRetransmitTime, unacknowledged)) }
        if let ping { options += [(.pingInterval, ping), (.pingTimeout, ping)] }
        if let probes {
            options += [(.tcpKeepalive, 1), (.tcpKeepaliveIdle, probes.idle)]
            options += [(.tcpKeepaliveInterval, probes.interval), (.tcpKeepaliveCount, probes.count)]
        }
        if let maxReconnectPause {
            // libzmq adds a jitter of up to the first pause.
            options += [
                (.reconnectInterval, 100), (.reconnectIntervalMaximum, maxReconnectPause),
                (.connectTimeout, Self.connectTimeout),
            ]
        }
        return options
    }
}

extension Socket {
    /// Call it before the socket binds or connects.
    package borrowing func apply(_ liveness: Liveness) throws(ZeroMQError) {
        for (option, value) in liveness.options { try set(option, to: value) }
    }
}
