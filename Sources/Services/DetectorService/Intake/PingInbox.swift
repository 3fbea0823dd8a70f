import PhiAccrual
import PhiEventLoop
import PhiHeartbeatProtocol
import PhiZeroMQ
import Synchronization

/// What became of a ping.
package enum PingOutcome: Hashable, Sendable {
    case accepted
    /// It was accepted, and its node is new.
    case registered
    /// Another detector watches the node.
    case otherShard
    case refused(by: ServiceLimit)
    /// Too many pings wait for the other detectors of the cluster.
    case notShared
    /// The detector is stalled, or too many pings wait for it.
    case noAnswer
}

/// Reports the outcome of a ping when the last thread lets go of it. So each thread that must be done first only has to hold it, and
/// none that drops its work can leave a client waiting.
package final class PingReceipt: Hashable, Sendable {
    private let outcome = Mutex(PingOutcome.noAnswer)
    private let deliver: @Sendable (PingOutcome) -> Void

    init(deliver: @escaping @Sendable (PingOutcome) -> Void) { self.deliver = deliver }
    deinit { deliver(outcome.withLock { $0 }) }

    package func note(_ outcome: PingOutcome) { self.outcome.withLock { $0 = outcome } }

    package static func == (one: PingReceipt, other: PingReceipt) -> Bool { one === other }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

package struct PendingPing: Hashable, Sendable {
    package let ping: Ping
    /// Nil unless a client waits for this detector.
    package var receipt: PingReceipt?
    /// Whether other detectors may have received it too, as they do by ZeroMQ.
    package let isBroadcast: Bool

    package init(_ ping: Ping, receipt: PingReceipt? = nil, isBroadcast: Bool = false) {
        self.ping = ping
        self.receipt = receipt
        self.isBroadcast = isBroadcast
    }
}

/// The pings that wait for the detector loop.
final class PingInbox: Sendable {
    let mailbox: Mailbox<PendingPing>
    private let unanswered = Atomic(0)

    /// More than the HTTP server has connections.
    private static let maxPending = 5000

    init() throws(ZeroMQError) { mailbox = try Mailbox() }

    func send(_ ping: Ping, sharedWith cluster: ClusterLink?) async -> PingOutcome {
        defer { unanswered.subtract(1, ordering: .relaxed) }
        guard unanswered.add(1, ordering: .relaxed).newValue <= Self.maxPending else { return .noAnswer }
        return await withCheckedContinuation { continuation in
            let pending = PendingPing(ping, receipt: PingReceipt { continuation.resume(returning: $0) })
            if let cluster { cluster.reports.put(.ping(pending)) } else { mailbox.put(pending) }
        }
    }
}

extension ServiceMonitor {
    /// Returns when the detector has applied the ping, and the state store or the cluster has it.
    package func send(_ ping: Ping) async -> PingOutcome {
        guard links.report.turn(at: links.now).listening != .stalled else { return .noAnswer }
        return await links.pings.send(ping, sharedWith: cluster)
    }
}
