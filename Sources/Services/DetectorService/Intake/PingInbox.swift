import EventLoop
import HeartbeatProtocol
import PhiAccrual
import Synchronization
import ZeroMQ

/// What became of a ping.
package enum PingOutcome: Hashable, Sendable {
    case accepted
    /// It was accepted, and its node is new.
    case registered
    /// Another detector watches the node.
    case otherShard
    case refused(by: ServiceLimit)
    /// Other detectors of the cluster watch the node, and too many pings wait for them.
    case notShared
    /// The detector is stalled, or too many pings wait for it.
    case noAnswer
}

/// Reports the outcome of a ping when the last thread lets go of it. So each thread that must be done first only has to hold it, and
/// none that drops its work can leave a client waiting.
package final class PingReceipt: Sendable {
    private let state: Mutex<(outcome: PingOutcome, isShared: Bool?)>
    private let deliver: @Sendable (PingOutcome) -> Void

    init(mustBeShared: Bool, deliver: @escaping @Sendable (PingOutcome) -> Void) {
        state = Mutex((.noAnswer, mustBeShared ? false : nil))
        self.deliver = deliver
    }

    deinit {
        switch state.withLock({ $0 }) {
        case (.otherShard, false?): deliver(.notShared)
        case (.otherShard, true?): deliver(.accepted)
        case (let outcome, _): deliver(outcome)
        }
    }

    func note(_ outcome: PingOutcome) { state.withLock { $0.outcome = outcome } }
    package func noteShared() { state.withLock { $0.isShared = true } }
}

package struct PendingPing: Sendable {
    package let ping: Ping
    /// Nil if another detector has answered the client.
    package let receipt: PingReceipt?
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
            let receipt = PingReceipt(mustBeShared: cluster != nil) { continuation.resume(returning: $0) }
            let pending = PendingPing(ping: ping, receipt: receipt)
            mailbox.put(pending)
            guard let cluster, cluster.unsharedPings.count < Self.maxPending else { return }
            // A ping is kept while etcd is away, so its client need not wait.
            let isJoined = cluster.status.scope == .cluster
            if !isJoined { receipt.noteShared() }
            cluster.unsharedPings.put(isJoined ? pending : PendingPing(ping: ping, receipt: nil))
        }
    }

    /// Pings that another detector has accepted. They are dropped before a loop that hangs.
    func put(shared pings: [Ping]) {
        for ping in pings where mailbox.count < 2 * Self.maxPending {
            mailbox.put(PendingPing(ping: ping, receipt: nil))
        }
    }
}

extension ServiceMonitor {
    /// Returns when the detector has applied the ping, the state store has its node, and a cluster has the ping.
    package func send(_ ping: Ping) async -> PingOutcome {
        guard links.report.turn(at: links.now).listening != .stalled else { return .noAnswer }
        return await links.pings.send(ping, sharedWith: cluster)
    }
}
