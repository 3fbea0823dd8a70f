import PhiAccrual
import PhiEvents
import PhiPlatform

/// Decides which connections end, so that no peer exhausts the memory or the file descriptors of a service.
///
/// libzmq bounds neither the frames of one message nor the subscriptions of one connection. This value is given what the system
/// counted of each connection. It owns no clock, socket, or thread: equal inputs give equal decisions.
package struct ConnectionGuard: Sendable {
    package struct Observation: Sendable {
        package var connection: TCPConnection
        package var port: ServicePort
        package init(_ connection: TCPConnection, at port: ServicePort) {
            (self.connection, self.port) = (connection, port)
        }
    }
    package struct Memory: Sendable {
        package var resident: Int  // bytes
        package var limit: Int  // bytes
        /// How many bytes of each connection, by its descriptor, reached the service since the last check. Needed only while
        /// `isShort`.
        package var delivered: [Int32: Int]
        package init(resident: Int, limit: Int, delivered: [Int32: Int] = [:]) {
            (self.resident, self.limit, self.delivered) = (resident, limit, delivered)
        }
    }
    /// The limit that a connection exceeds, alone or with others.
    package enum Reason: Hashable, Sendable { case connections, subscriptions, memory }
    package struct Cut: Hashable, Sendable {
        package var connection: TCPConnection
        package var reason: Reason
    }
    package struct Decision: Sendable {
        package var cuts: [Cut] = []
        /// A port whose socket must be closed and bound anew, because ending connections does not help.
        package var reset: ServicePort?
    }

    private struct ID: Hashable {
        var descriptor: Int32
        var peer: SIMD4<UInt64>
    }
    private struct History {
        /// When it was seen first, and the check before that.
        var began: Instant
        var absentAt: Instant
        var received: UInt64 = 0
        var confirmed: UInt64 = 0
        /// Since when the peer has confirmed nothing of what waits for it; nil if nothing waits.
        var unreadSince: Instant?
        /// Received since memory became short, and not delivered.
        var undelivered = 0  // bytes
        /// Delivered since memory became short.
        var delivered = 0  // bytes
    }

    let maxConnections: Int
    private let maxSubscriptions: Int
    private var histories: [ID: History] = [:]
    private var isShortSince: Instant?
    private var lastCheck: Instant?
    private var lastCut: Instant?
    /// Whether nodes may connect. Subscribers and clients may use the last places, so that operators are not locked out.
    package private(set) var isAccepting = true

    /// - Parameters:
    ///   - maxConnections: For all ports together.
    ///   - maxSubscriptions: For one connection to the port for events.
    package init(maxConnections: Int, maxSubscriptions: Int) {
        (self.maxConnections, self.maxSubscriptions) = (maxConnections, maxSubscriptions)
    }

    /// Whether the memory exceeded its limit at the last check.
    package var isShort: Bool { isShortSince != nil }

    /// Longest prefix of a subscription, and its frame.
    private static let subscriptionSize = 272  // bytes
    /// What a subscriber may send besides, for changed subscriptions and for ZMTP's own heartbeats.
    private static let allowedRate = 1000  // bytes per second
    /// An honest sender may have as much in the queues of a detector that is behind.
    private static let tolerated = 1 << 20  // bytes
    /// What many connections together may hold back without being noticed alone.
    private static let conspicuous = 64 << 10  // bytes
    /// A subscriber that does not read takes as much soon, and ten times that in the end.
    private static let unreadSize = 128 << 10  // bytes
    /// A subscriber that confirms nothing for this long does not read.
    private static let readingTime: Duration = .seconds(1)
    /// Time in which most honest senders are heard.
    private static let timeToShow: Duration = .seconds(2)
    /// Time in which ending connections should give back memory.
    private static let timeToRecover: Duration = .seconds(5)
    /// A node's connection has sent more once it carried a heartbeat.
    private static let handshakeSize: UInt64 = 120  // bytes
    private static let handshakeTime: Duration = .seconds(10)

    package mutating func check(_ observations: [Observation], _ memory: Memory, at now: Instant) -> Decision {
        update(observations, memory, at: now)
        var decision = Decision()
        for observation in observations where observation.port == .events {
            let age = (now - history(of: observation.connection, at: now).absentAt).nanoseconds / 1_000_000_000
            let allowed = (maxSubscriptions + 4) * Self.subscriptionSize + Self.allowedRate * Int(age)
            if observation.connection.bytesReceived > UInt64(allowed) {
                decision.cuts.append(Cut(connection: observation.connection, reason: .subscriptions))
            }
        }
        if memory.resident > memory.limit {
            decision.cuts += cutsForMemory(observations, excess: memory.resident - memory.limit, at: now)
        }
        decision.cuts += cutsForConnections(observations, at: now)
        if !decision.cuts.isEmpty { lastCut = now }
        if let isShortSince, now - max(isShortSince, lastCut ?? isShortSince) >= Self.timeToRecover {
            decision.reset = portToReset(observations, at: now)
            if decision.reset != nil { self.isShortSince = now }
        }
        return decision
    }

    private mutating func update(_ observations: [Observation], _ memory: Memory, at now: Instant) {
        var next: [ID: History] = [:]
        next.reserveCapacity(observations.count)
        for connection in observations.map(\.connection) {
            var history = history(of: connection, at: now)
            let received = Int(clamping: connection.bytesReceived &- min(history.received, connection.bytesReceived))
            let delivered = memory.delivered[connection.descriptor, default: 0]
            history.undelivered = isShort ? max(0, history.undelivered + received - delivered) : 0
            history.delivered = isShort ? history.delivered + delivered : 0
            if connection.bytesUnconfirmed == 0 {
                history.unreadSince = nil
            } else if history.unreadSince == nil || connection.bytesConfirmed != history.confirmed {
                history.unreadSince = now
            }
            (history.received, history.confirmed) = (connection.bytesReceived, connection.bytesConfirmed)
            next[ID(descriptor: connection.descriptor, peer: connection.peer)] = history
        }
        (histories, lastCheck) = (next, now)
        isShortSince = memory.resident > memory.limit ? isShortSince ?? now : nil
    }

    private func history(of connection: TCPConnection, at now: Instant) -> History {
        histories[ID(descriptor: connection.descriptor, peer: connection.peer)]
            ?? History(began: now, absentAt: lastCheck ?? now)
    }

    /// Connections that sent what is no complete message, and those whose peers do not read.
    private func cutsForMemory(_ observations: [Observation], excess: Int, at now: Instant) -> [Cut] {
        var senders = observations.filter { $0.port != .events }.map {
            (connection: $0.connection, bytes: history(of: $0.connection, at: now).undelivered)
        }
        if let isShortSince, now - isShortSince >= Self.timeToShow,
            !senders.contains(where: { $0.bytes >= Self.tolerated })
        {
            // Perhaps they sent it before, and have sent nothing since.
            senders = observations.compactMap { observation in
                let history = history(of: observation.connection, at: now)
                let seconds = (now - history.began).nanoseconds / 1_000_000_000
                // More than a node sends in that time.
                let bytes = Int(clamping: observation.connection.bytesReceived) - Self.allowedRate * Int(seconds)
                return observation.port != .events && history.delivered == 0 ? (observation.connection, bytes) : nil
            }
        }
        let most = max(senders.map(\.bytes).max() ?? 0, Self.tolerated)
        let unread = observations.compactMap { observation -> (connection: TCPConnection, since: Instant)? in
            guard !observation.port.isForNodes,
                let since = history(of: observation.connection, at: now).unreadSince, now - since >= Self.readingTime
            else { return nil }
            return (observation.connection, since)
        }
        let count = max(1, excess / Self.unreadSize)
        let longest = unread.sorted { $0.since < $1.since }.prefix(count).map(\.connection)
        return (senders.filter { $0.bytes > most / 2 && $0.bytes >= Self.tolerated }.map(\.connection) + longest)
            .map { Cut(connection: $0, reason: .memory) }
    }

    /// Connections beyond the limit: those that never carried a heartbeat, and then the newest. Known ones stay.
    private mutating func cutsForConnections(_ observations: [Observation], at now: Instant) -> [Cut] {
        // Accepting begins again only when there is some more room, and not for each connection that ends.
        isAccepting = observations.count < maxConnections - maxConnections / (isAccepting ? 20 : 10)
        guard !isAccepting else { return [] }
        let idle = observations.filter { observation in
            observation.port.isForNodes && observation.connection.bytesReceived < Self.handshakeSize
                && now - history(of: observation.connection, at: now).began > Self.handshakeTime
        }.map(\.connection)
        let excess = observations.count - idle.count - maxConnections
        var cuts = Set(idle)
        if excess > 0 {
            let others = observations.map(\.connection).filter { !cuts.contains($0) }
            cuts.formUnion(
                others.sorted { history(of: $0, at: now).began > history(of: $1, at: now).began }.prefix(excess))
        }
        return cuts.map { Cut(connection: $0, reason: .connections) }
    }

    /// The port through which most was received that was not delivered; without any, the one whose peers do not read.
    private func portToReset(_ observations: [Observation], at now: Instant) -> ServicePort? {
        var bytes: [ServicePort: Int] = [:]
        for observation in observations {
            let history = history(of: observation.connection, at: now)
            let held = observation.port == .events ? observation.connection.bytesUnconfirmed : history.undelivered
            // ZMTP's own heartbeats reach no one either.
            if held >= Self.conspicuous { bytes[observation.port, default: 0] += held }
        }
        return bytes.filter { $0.value >= Self.tolerated }.max { $0.value < $1.value }?.key
    }
}

extension ServicePort {
    /// Whether its peers are watched nodes, and not subscribers or clients.
    var isForNodes: Bool { self == .heartbeats || self == .gossip }
}
