import HeartbeatPublisher
import PhiAccrual
import PhiDetectorService
import PhiZeroMQ

/// Sends the pings that etcd does not take to the other detectors, as a job would by ZeroMQ. They would otherwise miss these runs.
///
/// It needs their `listen`. It connects at the first such ping, and never waits.
struct PingForwarder: ~Copyable {
    private static let timeToConnect = Duration.seconds(1)
    /// The sender of a ping gets its answer this much later, so that its next ping does not overtake this one.
    static let timeToArrive = Duration.milliseconds(100)
    private static let idleTime = Duration.seconds(60)

    private var sender: HeartbeatSender?
    private var openedAt = Instant(nanoseconds: 0)
    private var usedAt = Instant(nanoseconds: 0)
    private var waiting: [PendingPing] = []
    private var sent: [(ping: PendingPing, at: Instant)] = []
    /// Nil unless it waits for its connections.
    private(set) var nextTurn: Instant?

    /// The senders whose pings may not have arrived yet.
    var tickets: Set<Ticket> { Set((waiting + sent.map(\.ping)).compactMap(\.ticket)) }

    /// Call it also without pings.
    mutating func send(_ pings: [PendingPing], to peers: [Endpoint], at now: Instant) {
        sent.removeAll { now - $0.at >= Self.timeToArrive }
        if now - usedAt > Self.idleTime { sender = nil }
        if !pings.isEmpty {
            usedAt = now
            if sender == nil { connect(to: peers, at: now) }
        }
        guard sender != nil else { return }
        waiting += pings
        try? sender?.update(at: now.nanoseconds)
        if sender?.awaitsSubscribers == true, now - openedAt < Self.timeToConnect {
            return nextTurn = now + .milliseconds(10)
        }
        nextTurn = nil
        for pending in exchange(&waiting, with: []) {
            try? sender?.send(pending.ping)
            sent.append((pending, now))
        }
    }

    private mutating func connect(to endpoints: [Endpoint], at now: Instant) {
        if !endpoints.isEmpty { sender = try? HeartbeatSender(connect: endpoints, bind: [], queue: 10_000) }
        openedAt = now
    }
}
