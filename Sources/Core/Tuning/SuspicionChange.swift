import HeartbeatProtocol
import PhiAccrual

/// What tuning needs of a transition that begins or ends a suspicion. Durations are seconds.
package enum SuspicionChange: Hashable, Sendable {
    /// - timeout: The silence after which the node was suspected; nil if a longer timeout would not have changed that.
    case began(life: UInt32, timeout: Float?)
    /// - wasSentInTime: Whether the node had kept sending, so that the network caused its silence.
    case heard(life: UInt32, wasSentInTime: Bool)
    /// The node said goodbye, or was paused or forgotten.
    case closed

    /// Nil for other transitions.
    package init?(_ transition: Transition) {
        let evidence = transition.evidence
        if transition.to == .suspected {
            guard evidence.cause != .restored else { return nil }
            let timeout = evidence.hold == nil ? evidence.timeout : evidence.silence
            self.init(began: transition.life, cause: evidence.cause?.rawValue, timeout: timeout?.seconds)
        } else {
            guard transition.from == .suspected else { return nil }
            self.init(
                to: transition.to, life: transition.life, silence: evidence.silence.seconds,
                senderLate: evidence.senderLate?.seconds)
        }
    }

    /// The same for a published event.
    package init?(_ message: TransitionMessage) {
        if message.to == .suspected {
            guard message.cause != Evidence.Cause.restored.rawValue else { return nil }
            let timeout = message.hold == nil ? message.threshold.seconds : message.silenceSeconds
            self.init(began: message.life ?? 0, cause: message.cause, timeout: timeout)
        } else {
            guard message.from == .suspected else { return nil }
            self.init(
                to: message.to, life: message.life ?? 0, silence: message.silenceSeconds,
                senderLate: message.senderLateSeconds)
        }
    }

    private init(began life: UInt32, cause: String?, timeout: Double?) {
        let isByTimeout = cause == nil || cause == Evidence.Cause.timeout.rawValue
        self = .began(life: life, timeout: isByTimeout ? timeout.map { Float(min(max(0, $0), 1e9)) } : nil)
    }

    private init(to verdict: Verdict, life: UInt32, silence: Double, senderLate: Double?) {
        let isHeard = verdict == .trusted || verdict == .learning
        self = isHeard ? .heard(life: life, wasSentInTime: senderLate.map { $0 < silence / 4 } ?? false) : .closed
    }
}
