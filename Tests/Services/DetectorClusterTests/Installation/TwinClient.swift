import PhiAccrual
import PhiHeartbeatProtocol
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
    private weak var addressee: WholeDetector?

    /// A client that is refused, or loses its connection, turns to another detector.
    /// - Returns: What it has done, for the message of a failure.
    func proceed(single: WholeDetector, members: [WholeDetector], at now: Instant, using random: inout SplitMix64)
        -> String?
    {
        guard let message = messages.first else { return nil }
        if let call, let member = addressee?.member {
            follow(call, of: message, at: member, single: single, now: now)
            return nil
        }
        guard let target = members.randomElement(using: &random) else { return nil }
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
            target.member?.report(.ping(PendingPing(ping, receipt: PingReceipt { _ in call.set(.answered) })))
            return "\(ping.node.identity) \(ping.report) to \(target.name)"
        case .command(let text, _):
            target.member?.report(.synchronize { call.set($0 == nil ? .synchronized : .refused) })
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
        case .refused: addressee = nil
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
                member.report(.confirm { call.set($0 == nil ? .answered : .refused) })
            }
        }
    }
}
