import PhiAccrual
import PhiEvents
import Synchronization

@testable import PhiDetectorService

/// A job or an operator. It says each thing to a single detector and to any detector of a cluster, as soon as the last one is answered.
final class TwinClient {
    enum Message {
        case request(Ping)
        /// By ZeroMQ to all detectors, without an answer.
        case broadcast(Ping)
        case command(String, (DetectorRun, Instant) -> Void)
    }

    private enum Stage { case sent, synchronized, refused, answered }

    private final class Call: Sendable {
        let stage = Mutex(Stage.sent)
        func set(_ new: Stage) { stage.withLock { $0 = new } }
    }

    var messages: [Message] = []
    private var call: Call?
    /// The single detector gets a command when the cluster has answered. The operator cannot count on it before.
    private var unconfirmed: ((DetectorRun, Instant) -> Void)?
    private(set) weak var addressee: WholeDetector?
    private var sentAt = Instant(nanoseconds: 0)
    /// The detector that has not answered a ping in time, and until when it gets no further one.
    private var avoided: (name: String, until: Instant)?

    /// As the load balancer of the manual has them.
    static let timeout = Duration.seconds(5)
    private static let timeToAvoid = Duration.seconds(10)

    /// The job whose ping waits for an answer from this detector.
    func job(awaiting detector: WholeDetector?) -> NodeIdentity? {
        guard call != nil, addressee === detector, case .request(let ping)? = messages.first else { return nil }
        return ping.node.identity
    }

    /// A client that is refused, loses its connection, or gets no answer to a ping turns to another detector.
    /// - Returns: What it has done, for the message of a failure.
    func proceed(single: WholeDetector, members: [WholeDetector], at now: Instant, using random: inout SplitMix64)
        -> String?
    {
        guard let message = messages.first else { return nil }
        if let call, let member = addressee?.member {
            follow(call, of: message, at: member, single: single, now: now)
            if case .request = message, self.call != nil, now - sentAt >= Self.timeout {
                avoided = addressee.map { ($0.name, now + Self.timeToAvoid) }
                addressee = nil
            }
            return nil
        }
        let candidates = members.filter { member in
            guard case .request = message else { return !member.isFrozen }
            return member.name != avoided?.name || now >= avoided?.until ?? now
        }
        guard let target = candidates.randomElement(using: &random), let member = target.member else { return nil }
        sentAt = now
        let call = Call()
        let isRetry = exchange(&self.call, with: call) != nil
        addressee = target
        switch message {
        case .broadcast(let ping):
            single.run.receive(ping, at: now)
            for each in members { each.member?.receive(ping) }
            call.set(.answered)
            return "\(ping.node.identity) \(ping.report) to all"
        case .request(let ping):
            if !isRetry { single.run.receive(ping, at: now) }
            member.report(
                .ping(PendingPing(ping, ticket: member.senders.add { _ in call.set(.answered) }, sentAt: now)))
            return "\(ping.node.identity) \(ping.report) to \(target.name)"
        case .command(let text, _):
            member.report(.synchronize(member.operators.add { call.set($0.problem == nil ? .synchronized : .refused) }))
            return "\(text) at \(target.name)"
        }
    }

    private func follow(
        _ call: Call, of message: Message, at member: ClusteredDetector, single: WholeDetector, now: Instant
    ) {
        let stage = call.stage.withLock { $0 }
        if stage != .sent { unconfirmed.take()?(single.run, now) }
        switch stage {
        case .sent: break
        case .refused: if now - sentAt >= .seconds(1) { addressee = nil }
        case .answered:
            messages.removeFirst()
            self.call = nil
        case .synchronized:
            guard case .command(_, let perform) = message else { return }
            call.set(.sent)
            unconfirmed = perform
            member.enqueue { member in
                perform(member.run, member.now)
                member.publish()
                member.report(.confirm(member.operators.add { call.set($0.problem == nil ? .answered : .refused) }))
            }
        }
    }
}
