import NIOCore
import PhiEvents
import Synchronization

/// The open HTTP connections, and what was refused.
///
/// At the limit, new connections wait, because cron jobs all start in the same second. But idle or slow clients must not lock out a
/// health check. So a connection that has not sent its request within a second makes room, and so do the oldest of many that wait
/// for a large response. Senders of heartbeats and clients that pipeline may keep three quarters of the connections. Further ones
/// connect for each request.
final class ConnectionTable: Sendable {
    enum Refusal: String, CaseIterable, Sendable {
        case malformed, timeout, displaced, listeners
        case tooLarge = "too-large"
        case unknownPath = "unknown-path"
        case unknownMethod = "unknown-method"
    }
    struct Statistics: Sendable {
        var open = 0
        var listeners = 0
        var refusals: [Refusal: Int] = [:]
    }
    private struct Connections {
        var open: Set<ObjectIdentifier> = []
        /// Those whose request is not complete, with the times at which they were accepted.
        var idle: [ObjectIdentifier: (channel: any Channel, since: NIODeadline)] = [:]
        /// Those that wait for a response or read it, except for pings and health checks. The oldest first.
        var queries: [any Channel] = []
        /// Those that stay open between requests.
        var kept: Set<ObjectIdentifier> = []
        /// The limit on all connections, when it was last computed.
        var limit = 0

        /// The one that has been idle for longest, if that is too long.
        func overdue(at now: NIODeadline) -> (any Channel)? {
            idle.values.min { $0.since < $1.since }.flatMap { now - $0.since >= idleTime ? $0.channel : nil }
        }

        mutating func remove(_ channel: any Channel) {
            open.remove(ObjectIdentifier(channel))
            idle[ObjectIdentifier(channel)] = nil
            kept.remove(ObjectIdentifier(channel))
            queries.removeAll { $0 === channel }
        }
    }
    private let connections = Mutex(Connections())
    /// Of server-sent events, the oldest first. No request displaces them.
    private let listeners = Mutex<[any Channel]>([])
    private let refusals = Mutex<[Refusal: Int]>([:])
    /// Until when the bytes that were discarded so far use up `discardRate`.
    private let discardedUntil = Mutex(NIODeadline.distantPast)
    /// The number of connections for which there are always file descriptors.
    private let reserved: Int
    /// How many further file descriptors nodes and subscribers leave at present.
    private let spareDescriptors: @Sendable () -> Int

    static let maxListeners = 2000
    private static let maxConnections = 4096
    private static let idleTime = TimeAmount.seconds(1)
    /// Each may hold megabytes of a response.
    private var maxQueries: Int { max(1, reserved * 7 / 8) }
    /// Bytes per second that all connections together may send beyond what is kept of their bodies.
    private static let discardRate: Int64 = 50_000_000

    init(reserved: Int, spareDescriptors: @escaping @Sendable () -> Int) {
        self.reserved = max(1, reserved)
        self.spareDescriptors = spareDescriptors
    }

    var statistics: Statistics {
        Statistics(
            open: connections.withLock(\.open.count), listeners: listeners.withLock(\.count),
            refusals: refusals.withLock { $0 })
    }

    func count(_ refusal: Refusal) { refusals.withLock { $0[refusal, default: 0] += 1 } }

    /// - Returns: When the connection may be read again.
    func discard(_ bytes: Int, at now: NIODeadline) -> NIODeadline {
        discardedUntil.withLock { until in
            until = max(until, now) + .nanoseconds(Int64(bytes) * 1_000_000_000 / Self.discardRate)
            return until
        }
    }

    /// While there are too many connections, closes those that have been idle for too long.
    ///
    /// Near the limit, the server accepts four connections at a time, even if there is room for only one. If it went on accepting before the
    /// surplus was closed, the number of connections would rise with each step.
    /// - Returns: Whether the server may accept now: there is room, or a new connection can replace an idle one.
    func makeRoom(at now: NIODeadline) -> Bool {
        while excess > 0, let overdue = overdue(at: now) { displace(overdue) }
        return excess < 0 || overdue(at: now) != nil
    }

    /// How many connections the server may accept at a time. With only four, new connections would wait for many seconds while the
    /// server is busy with open ones.
    var acceptBatch: Int { min(max(4, -excess / 4), 256) }

    /// The number of connections beyond the limit; negative if there is room.
    private var excess: Int {
        let count = connections.withLock(\.open.count)
        guard count >= reserved else { return count - reserved }
        return count - updateLimit()
    }

    @discardableResult
    private func updateLimit() -> Int {
        let limit = max(reserved, min(Self.maxConnections, reserved + spareDescriptors() / 4))
        connections.withLock { $0.limit = limit }
        return limit
    }

    /// Returns whether there is room to keep a connection open until its next request.
    func keep(_ channel: any Channel) -> Bool {
        let id = ObjectIdentifier(channel)
        if !connections.withLock({ $0.kept.contains(id) }) { updateLimit() }
        return connections.withLock { connections in
            connections.kept.remove(id)
            guard connections.open.contains(id), connections.kept.count < connections.limit * 3 / 4 else {
                return false
            }
            connections.kept.insert(id)
            return true
        }
    }

    private func overdue(at now: NIODeadline) -> (any Channel)? { connections.withLock { $0.overdue(at: now) } }

    func add(_ channel: any Channel) {
        let now = channel.eventLoop.now
        if excess >= 0, let overdue = overdue(at: now) { displace(overdue) }
        connections.withLock { connections in
            connections.open.insert(ObjectIdentifier(channel))
            connections.idle[ObjectIdentifier(channel)] = (channel, now)
        }
    }

    /// The whole request of a connection has arrived.
    /// - Parameter isBrief: Whether it is a ping, a heartbeat, or a health check, whose response is small.
    func noteRequest(on channel: any Channel, isBrief: Bool) {
        let displaced: (any Channel)? = connections.withLock { connections in
            let id = ObjectIdentifier(channel)
            let wasIdle = connections.idle.removeValue(forKey: id) != nil
            guard !isBrief, wasIdle || connections.kept.remove(id) != nil else { return nil }
            connections.queries.append(channel)
            return connections.queries.count > maxQueries ? connections.queries.first : nil
        }
        if let displaced { displace(displaced) }
    }

    /// The system has taken the whole response of a connection that is kept.
    func noteResponse(on channel: any Channel) { connections.withLock { $0.queries.removeAll { $0 === channel } } }

    private func displace(_ channel: any Channel) {
        remove(channel)
        count(.displaced)
        channel.close(promise: nil)
    }

    /// Lets a connection stay for as long as its client reads.
    /// - Throws: `busy` if there are too many.
    func addListener(_ channel: any Channel, spareDescriptors: Int) async throws {
        try await channel.eventLoop.submit { [self] in
            let room = room(spareDescriptors)
            guard channel.isActive, listeners.withLock(\.count) < room else {
                count(.listeners)
                throw ControlError(.busy, "\(room) listeners are the maximum: try again later")
            }
            try channel.pipeline.syncOperations.handler(type: ConnectionLimits.self).beginStream(on: channel)
            remove(channel)
            listeners.withLock { $0.append(channel) }
        }.get()
    }

    /// Ends the newest listeners when nodes need their file descriptors.
    func limitListeners(spareDescriptors: Int) {
        for channel in listeners.withLock({ $0.dropFirst(room(spareDescriptors)) }) {
            count(.listeners)
            channel.close(promise: nil)
        }
    }

    private func room(_ spareDescriptors: Int) -> Int {
        min(Self.maxListeners, max(reserved / 8, spareDescriptors / 2))
    }

    func remove(_ channel: any Channel, isListener: Bool = false) {
        connections.withLock { $0.remove(channel) }
        if isListener { listeners.withLock { $0.removeAll { $0 === channel } } }
    }
}

/// Leaves new connections in the queue of the kernel while the table has no room for them.
final class AcceptGate: ChannelOutboundHandler {
    typealias OutboundIn = Never

    private static let retryInterval = TimeAmount.milliseconds(5)
    private let table: ConnectionTable

    init(of table: ConnectionTable) { self.table = table }

    func read(context: ChannelHandlerContext) {
        try? context.channel.syncOptions?.setOption(.maxMessagesPerRead, value: UInt(table.acceptBatch))
        guard context.channel.isActive, !table.makeRoom(at: context.eventLoop.now) else { return context.read() }
        context.eventLoop.assumeIsolated().scheduleTask(in: Self.retryInterval) { self.read(context: context) }
    }
}
