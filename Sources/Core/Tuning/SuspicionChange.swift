import PhiAccrual
import PhiHeartbeatProtocol

/// What tuning needs of a transition that begins or ends a suspicion. Durations are seconds.
package enum SuspicionChange: Hashable, Sendable {
    /// The process that sends the node's heartbeats.
    package struct Sender: Hashable, Sendable {
        let life: UInt32
        /// The number of its heartbeats that were lost so far.
        let missing: UInt32

        package init(life: UInt32?, missing: Int64) {
            self.life = life ?? 0
            self.missing = UInt32(clamping: missing)
        }
    }
    /// - timeout: The silence after which the node was suspected; nil if a longer timeout would not have changed that.
    case began(Sender, timeout: Float?)
    /// - wasSentInTime: Whether the node had kept sending, so that the network caused its silence; nil without send times.
    case heard(Sender, wasSentInTime: Bool?)
    /// The node said goodbye, or was paused or forgotten.
    case closed

    /// Nil for other transitions.
    package init?(_ transition: Transition) {
        let evidence = transition.evidence
        let sender = Sender(life: transition.life, missing: evidence.missing)
        if transition.to == .suspected {
            let timeout = evidence.hold == nil ? evidence.timeout : evidence.silence
            self.init(suspecting: sender, cause: evidence.cause?.rawValue, timeout: timeout?.seconds)
        } else {
            guard transition.from == .suspected else { return nil }
            self.init(
                sender, becoming: transition.to, silence: evidence.silence.seconds,
                senderLate: evidence.senderLate?.seconds)
        }
    }

    /// The same for a published event.
    package init?(_ message: TransitionMessage) {
        let sender = Sender(life: message.life, missing: message.missing)
        if message.to == .suspected {
            let timeout = message.hold == nil ? message.threshold.seconds : message.silenceSeconds
            self.init(suspecting: sender, cause: message.cause, timeout: timeout)
        } else {
            guard message.from == .suspected else { return nil }
            self.init(
                sender, becoming: message.to, silence: message.silenceSeconds, senderLate: message.senderLateSeconds)
        }
    }

    private init?(suspecting sender: Sender, cause: String?, timeout: Double?) {
        guard cause != Evidence.Cause.restored.rawValue else { return nil }
        let isByTimeout = cause == nil || cause == Evidence.Cause.timeout.rawValue
        self = .began(sender, timeout: isByTimeout ? timeout.map { Float(min(max(0, $0), 1e9)) } : nil)
    }

    private init(_ sender: Sender, becoming verdict: Verdict, silence: Double, senderLate: Double?) {
        let isHeard = verdict == .trusted || verdict == .learning
        self = isHeard ? .heard(sender, wasSentInTime: senderLate.map { $0 < silence / 4 }) : .closed
    }
}
