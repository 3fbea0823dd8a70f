import PhiAccrual
import PhiConfiguration

/// Limits how fast nodes begin, in all and through one connection.
///
/// To tell new nodes from known ones before the detector does costs a further look-up for each heartbeat. So the gate only counts them,
/// and checks each one only after many have come.
struct NewNodeGate {
    /// A token for each node that may begin.
    private struct Bucket {
        var tokens: Double
        var refilledAt: Instant

        mutating func refill(_ rate: Double, upTo most: Double, at now: Instant) {
            tokens = min(most, tokens + rate * (now - refilledAt).nanoseconds.seconds)
            refilledAt = now
        }
    }
    private struct Connection {
        var bucket: Bucket
        /// Whether it carries many trusted nodes, and when that was found out.
        var isRelay = false
        var examinedAt: Instant
    }
    private let rate: ServiceConfiguration.NewNodeRate?
    private var all: Bucket
    private var connections: [Connections.ConnectionID?: Connection] = [:]
    /// Whether each new node must be admitted by `admits`.
    private(set) var isChecking = false
    private var lastRefusal: Instant?

    /// Share of the limit that one connection may use.
    private static let share = 0.1
    /// Share of the limit that is left to connections before nodes are checked.
    private static let unchecked = 0.05
    private static let maxConnections = 100_000
    private static let memory: Duration = .seconds(60)

    init(_ rate: ServiceConfiguration.NewNodeRate?, at now: Instant) {
        self.rate = rate
        all = Bucket(tokens: Double(rate?.burst ?? 0), refilledAt: now)
    }

    /// `count` nodes began and were not checked.
    mutating func began(_ count: Int, at now: Instant) {
        guard let rate, count > 0 || isChecking else { return }
        all.refill(Double(rate.rate), upTo: Double(rate.burst), at: now)
        all.tokens -= Double(max(0, count))
        let isFew = all.tokens >= Double(rate.burst) * (1 - Self.unchecked)
        // A connection that brought too many is checked for some more time, or it would bring as many again.
        isChecking = !isFew || lastRefusal.map { now - $0 < Self.memory } ?? false
        if !isChecking { connections = [:] }
    }

    /// Whether a new node may begin.
    /// - Parameter isRelay: Whether the connection carries many trusted nodes. Asked at most once a second.
    mutating func admits(from id: Connections.ConnectionID?, at now: Instant, isRelay: () -> Bool) -> Bool {
        guard let rate else { return true }
        all.refill(Double(rate.rate), upTo: Double(rate.burst), at: now)
        guard all.tokens >= 1 else {
            lastRefusal = now
            return false
        }
        let most = Double(rate.burst) * (Self.share - Self.unchecked)
        var connection =
            connections[id]
            ?? Connection(bucket: Bucket(tokens: max(1, most), refilledAt: now), isRelay: isRelay(), examinedAt: now)
        connection.bucket.refill(Double(rate.rate) * Self.share, upTo: max(1, most), at: now)
        if !connection.isRelay, now - connection.examinedAt >= .seconds(1) {
            (connection.isRelay, connection.examinedAt) = (isRelay(), now)
        }
        let isAdmitted = connection.isRelay || connection.bucket.tokens >= 1
        if isAdmitted {
            (all.tokens, connection.bucket.tokens) = (all.tokens - 1, max(0, connection.bucket.tokens - 1))
        } else {
            lastRefusal = now
        }
        if connections[id] != nil || connections.count < Self.maxConnections { connections[id] = connection }
        return isAdmitted
    }
}
