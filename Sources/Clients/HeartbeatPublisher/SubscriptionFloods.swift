import PhiPlatform
import PhiZeroMQ

/// Ends connections that send more subscriptions than a detector or a relay has: libzmq keeps them without limit, in the memory of the
/// application.
struct SubscriptionFloods {
    private struct Sender: Hashable {
        var descriptor: Int32
        var peer: SIMD4<UInt64>
    }
    private let ports: Set<UInt16>
    /// When each connection was seen first, in nanoseconds.
    private var began: [Sender: Int64] = [:]
    private var nextCheck: Int64 = .min  // ns
    private var changesSinceCheck = 0

    private static let interval: Int64 = 5_000_000_000  // ns
    /// Number of changed subscriptions that no detector has.
    private static let many = 500
    /// What a peer may send at its start, and in each second after it for ZMTP's own heartbeats.
    private static let allowed = (atOnce: 10_000, perSecond: 20)  // bytes

    /// Nil without a TCP endpoint.
    init?(at endpoints: [Endpoint]) {
        ports = Set(endpoints.compactMap(\.port))
        if ports.isEmpty { return nil }
    }

    /// - Parameter changes: Number of subscriptions that were just read.
    mutating func endFloods(after changes: Int, at now: Int64) {
        changesSinceCheck += changes
        guard now >= nextCheck || changesSinceCheck >= Self.many else { return }
        (nextCheck, changesSinceCheck) = (now &+ Self.interval, 0)
        var present: [Sender: Int64] = [:]
        for connection in ProcessView()?.connections().connections ?? [] where ports.contains(connection.localPort) {
            let sender = Sender(descriptor: connection.descriptor, peer: connection.peer)
            let start = began[sender] ?? now
            let seconds = Int((now &- start) / 1_000_000_000)
            present[sender] = start
            if connection.bytesReceived > UInt64(Self.allowed.atOnce + Self.allowed.perSecond * seconds) {
                connection.cut()
            }
        }
        began = present
    }
}
