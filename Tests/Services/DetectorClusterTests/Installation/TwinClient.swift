import PhiAccrual
import PhiEvents
import PhiRequests
import Synchronization

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import WholeServiceTests

/// A job or an operator. It says each thing to a single detector and to any detector of a cluster, as soon as the last one is answered.
final class TwinClient {
    enum Message {
        case request(Ping)
        /// By ZeroMQ to all detectors, without an answer.
        case broadcast(Ping)
        case command(DetectorRequest)
    }
    private final class Acknowledgement: Sendable { let hasCome = Atomic(false) }

    var messages: [Message] = []
    /// Nil unless it waits for the answer to a ping.
    private var acknowledgement: Acknowledgement?
    /// Nil unless it waits for the reply to a command.
    private var inbox: Inbox?
    private weak var addressee: ServiceRun?
    private var sentAt = Instant(nanoseconds: 0)
    /// The detector that has not answered a ping in time, and until when it gets no further one.
    private var avoided: (name: String, until: Instant)?

    /// As the load balancer of the manual has them.
    static let timeout = Duration.seconds(5)
    private static let timeToAvoid = Duration.seconds(10)

    /// The job whose ping waits for an answer from this detector.
    func job(awaiting detector: SimulatedService) -> NodeIdentity? {
        guard acknowledgement != nil, addressee === detector.run, case .request(let ping)? = messages.first else {
            return nil
        }
        return ping.node.identity
    }

    /// A client that is refused, loses its connection, or gets no answer to a ping turns to another detector.
    /// - Returns: What it has done, for the message of a failure.
    func proceed(single: SimulatedService, members: [SimulatedService], at now: Instant, using random: inout SplitMix64)
        -> String?
    {
        guard let message = messages.first else { return nil }
        followAnswer(to: message, single: single, at: now)
        guard addressee == nil, let message = messages.first else { return nil }
        let candidates = members.filter { member in
            guard case .request = message else { return !member.isFrozen }
            return member.name != avoided?.name || now >= avoided?.until ?? now
        }
        guard let target = candidates.randomElement(using: &random) else { return nil }
        sentAt = now
        addressee = target.run
        switch message {
        case .broadcast(let ping):
            for detector in [single] + members { detector.broadcast(ping) }
            finish()
            return "\(ping.node.identity) \(ping.report) to all"
        case .request(let ping):
            let new = Acknowledgement()
            if exchange(&acknowledgement, with: new) == nil { single.send(ping) }
            target.send(ping) { _ in new.hasCome.store(true, ordering: .relaxed) }
            return "\(ping.node.identity) \(ping.report) to \(target.name)"
        case .command(let request):
            inbox = target.ask(.detector(request))
            return "\(request) at \(target.name)"
        }
    }

    private func followAnswer(to message: Message, single: SimulatedService, at now: Instant) {
        if acknowledgement?.hasCome.load(ordering: .relaxed) == true { return finish() }
        if acknowledgement != nil, now - sentAt >= Self.timeout, let name = addressee?.cluster?.part.member.name {
            avoided = (name, now + Self.timeToAvoid)
            addressee = nil
        }
        guard case .command(let request) = message else { return }
        // The single detector gets a command when the cluster has answered. The operator cannot count on it before.
        if let reply = inbox?.reply {
            inbox = nil
            var refusal = ""
            if case .failure(let error) = reply { refusal = error.message }
            if !refusal.hasPrefix("nothing was changed") { single.ask(.detector(request)) }
            if !refusal.hasPrefix("nothing was changed"), !refusal.hasPrefix("only this detector") { return finish() }
        }
        if inbox == nil, now - sentAt >= .seconds(1) { addressee = nil }
    }

    private func finish() {
        messages.removeFirst()
        acknowledgement = nil
        addressee = nil
    }
}
