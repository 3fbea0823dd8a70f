import PhiAccrual
import PhiEventLoop
import PhiEvents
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

package struct PingAnswer: Hashable, Sendable {
    package let ticket: Ticket
    package let outcome: PingOutcome
}

package struct PendingPing: Hashable, Sendable {
    package let ping: Ping
    /// Nil unless a client waits for this detector.
    package var ticket: Ticket?
    /// When it reached this machine; nil if that is not known.
    package let sentAt: Instant?
    /// Whether other detectors may have received it too, as they do by ZeroMQ.
    package let isBroadcast: Bool

    package init(_ ping: Ping, ticket: Ticket? = nil, sentAt: Instant? = nil, isBroadcast: Bool = false) {
        self.ping = ping
        self.ticket = ticket
        self.sentAt = sentAt
        self.isBroadcast = isBroadcast
    }

    /// Nil if no client waits.
    package func answer(_ outcome: PingOutcome) -> PingAnswer? {
        ticket.map { PingAnswer(ticket: $0, outcome: outcome) }
    }
}

/// The pings that wait for the detector loop, and their clients.
final class PingInbox: Sendable {
    let mailbox: Mailbox<PendingPing>
    private let clients = WaitingClients<PingOutcome>()
    private let unanswered = Atomic(0)

    /// More than the HTTP server has connections.
    private static let maxPending = 5000

    init() throws(ZeroMQError) { mailbox = try Mailbox() }

    func send(_ ping: Ping, sentAt: Instant, sharedWith cluster: ClusterLink?) async -> PingOutcome {
        defer { unanswered.subtract(1, ordering: .relaxed) }
        guard unanswered.add(1, ordering: .relaxed).newValue <= Self.maxPending else { return .noAnswer }
        return await withCheckedContinuation { continuation in
            let pending = PendingPing(ping, ticket: clients.add { continuation.resume(returning: $0) }, sentAt: sentAt)
            if let cluster { cluster.reports.put(.ping(pending)) } else { mailbox.put(pending) }
        }
    }

    func deliver(_ answers: [PingAnswer]) {
        for answer in answers { clients.answer(answer.ticket, with: answer.outcome) }
    }

    /// The service has stopped.
    func close() { clients.close(with: .noAnswer) }
}

extension ServiceMonitor {
    /// Returns when the detector has applied the ping, and the disk or the cluster has it.
    ///
    /// - Parameter age: For how long the ping has waited in the system's queues.
    package func send(_ ping: Ping, age: Duration = .zero) async -> PingOutcome {
        let now = links.now
        // If the ping has waited too, the whole process was stalled, and the loop is about to run again.
        guard links.turn.listening != .stalled || age > .seconds(1) else { return .noAnswer }
        return await links.pings.send(ping, sentAt: now - age, sharedWith: cluster)
    }
}
