import PhiAccrual
import PhiEvents

/// What tuning and alerts need of an event that begins, confirms, or ends a suspicion. Durations are seconds.
package enum SuspicionChange: Hashable, Sendable {
    /// The process that sends the node's heartbeats.
    package struct Sender: Hashable, Sendable {
        private let incarnation: UInt32
        /// It is 0 in the events of a quorum.
        private let life: UInt32
        /// The number of its heartbeats that were lost so far.
        package let missing: UInt32

        package init(incarnation: UInt32, life: UInt32?, missing: Int64) {
            self.incarnation = incarnation
            self.life = life ?? 0
            self.missing = UInt32(clamping: missing)
        }

        package func isSameLife(as other: Sender) -> Bool { incarnation == other.incarnation && life == other.life }
    }
    /// - timeout: The silence after which the node was suspected; nil if a longer timeout would not have changed that.
    case began(Sender, timeout: Float?, SuspicionGrounds)
    /// The node's connection has closed, or its failure was reported. That counts after a grace, in nanoseconds.
    case evidence(grace: Int64)
    /// - wasSentInTime: Whether the node had kept sending, so that the network caused its silence; nil without send times.
    case heard(Sender, wasSentInTime: Bool?)
    /// The node is heard, but stays suspected because of `damping` or `trust_again_after`.
    case heardAgain
    /// Such a node has fallen silent again.
    case silentAgain(SuspicionGrounds)
    /// A new process has the node's name.
    case restarted
    /// The node said goodbye, or was paused or forgotten.
    case closed

    /// What a transition to `suspected` says, in either of its forms.
    private struct Suspecting {
        let cause: String?
        let isJob: Bool
        let wasHeld: Bool
        let silence: Double
        let interval: Double?
        let timeout: Double?
        let graceLeft: Double?
    }

    /// Nil for other transitions.
    package init?(_ transition: Transition) {
        let evidence = transition.evidence
        let sender = Sender(incarnation: transition.incarnation, life: transition.life, missing: evidence.missing)
        if transition.to == .suspected {
            let facts = Suspecting(
                cause: evidence.cause?.rawValue, isJob: transition.run != nil, wasHeld: evidence.hold != nil,
                silence: evidence.silence.seconds, interval: evidence.expected?.seconds,
                timeout: evidence.timeout?.seconds,
                graceLeft: evidence.graceLeft?.seconds)
            self.init(suspecting: sender, facts)
        } else {
            guard transition.from == .suspected else { return nil }
            self.init(
                sender, becoming: transition.to, silence: evidence.silence.seconds,
                senderLate: evidence.senderLate?.seconds)
        }
    }

    /// The same for a published event.
    package init?(_ message: TransitionMessage) {
        let sender = Sender(incarnation: message.incarnation, life: message.life, missing: message.missing)
        if message.to == .suspected {
            let facts = Suspecting(
                cause: message.cause, isJob: message.isJob, wasHeld: message.hold != nil,
                silence: message.silenceSeconds, interval: message.expectedSeconds, timeout: message.threshold.seconds,
                graceLeft: message.graceSeconds)
            self.init(suspecting: sender, facts)
        } else {
            guard message.from == .suspected else { return nil }
            self.init(
                sender, becoming: message.to, silence: message.silenceSeconds, senderLate: message.senderLateSeconds)
        }
    }

    /// Nil for other notices.
    package init?(_ notice: Notice) {
        switch notice.code {
        case .paused: self = .closed
        case .heardAgain: self = .heardAgain
        case .silentAgain: self = .silentAgain(SuspicionGrounds(silence: notice.silence ?? 0))
        case .restarted: self = .restarted
        case .connectionClosed, .failureReported: self = .evidence(grace: notice.grace ?? 0)
        default: return nil
        }
    }

    /// Nil unless a published notice has further evidence against a suspected node.
    package init?(evidenceIn meaning: NoticeMeaning) {
        switch meaning {
        case .connectionClosed(let grace): self = .evidence(grace: Self.nanoseconds(grace))
        case .failureReported: self = .evidence(grace: 0)
        default: return nil
        }
    }

    private init?(suspecting sender: Sender, _ facts: Suspecting) {
        guard facts.cause != Evidence.Cause.restored.rawValue else { return nil }
        let isByTimeout = facts.cause == nil || facts.cause == Evidence.Cause.timeout.rawValue
        let timeout = facts.wasHeld ? facts.silence : facts.timeout
        var grounds = SuspicionGrounds(
            silence: Self.nanoseconds(facts.silence), interval: facts.interval.map(Self.nanoseconds))
        if !isByTimeout || facts.isJob { grounds.noteEvidence(atSilence: 0) }
        if let grace = facts.graceLeft { grounds.noteEvidence(atSilence: grounds.silence + Self.nanoseconds(grace)) }
        self = .began(sender, timeout: isByTimeout ? timeout.map { Float(Self.bounded($0)) } : nil, grounds)
    }

    private init(_ sender: Sender, becoming verdict: Verdict, silence: Double, senderLate: Double?) {
        let isHeard = verdict == .trusted || verdict == .learning
        self = isHeard ? .heard(sender, wasSentInTime: senderLate.map { $0 < silence / 4 }) : .closed
    }

    /// A time in an event may be anything.
    private static func bounded(_ seconds: Double) -> Double { min(max(0, seconds), 1e9) }
    private static func nanoseconds(_ seconds: Double) -> Int64 { Int64(saturating: bounded(seconds) * 1e9) }
}
