import PhiAccrual

/// What a suspicion rests on. All times are lengths of the node's silence, in nanoseconds.
package struct SuspicionGrounds: Hashable, Sendable {
    /// The silence when the suspicion began.
    package var silence: Int64
    /// The silence from which on more speaks against the node, such as its closed connection. It is `.max` while nothing does.
    private var silenceAtEvidence = Int64.max
    /// The silence at which the first missing heartbeat was due. It is `.max` if that is unknown.
    private let interval: Int64

    /// The grounds of a suspicion by timeout.
    package init(silence: Int64, interval: Int64? = nil) {
        self.silence = silence
        self.interval = interval ?? .max
    }

    /// The grounds of a suspicion with any other cause.
    package static let conclusive = SuspicionGrounds(conclusiveAfter: .zero)

    /// The grounds against a node that is known to have been away for this time.
    package init(conclusiveAfter absence: Duration) {
        self.init(silence: absence.nanoseconds, interval: 0)
        noteEvidence(atSilence: 0)
    }

    package mutating func noteEvidence(atSilence silence: Int64) { silenceAtEvidence = min(silenceAtEvidence, silence) }

    /// Nil if only silence speaks against the node.
    package func timeOfEvidence(ifBegunAt began: Instant) -> Instant? {
        silenceAtEvidence == .max ? nil : began + .nanoseconds(silenceAtEvidence.subtractingSaturated(silence))
    }

    package func clock(began: Instant, knownAt: Instant, debt: SilenceDebt, isJob: Bool = false) -> AlertClock {
        var clock = AlertClock(
            began: began, knownAt: knownAt, lastHeard: began - .nanoseconds(silence),
            interval: .nanoseconds(min(interval, silence)), debt: debt, isJob: isJob)
        if let instant = timeOfEvidence(ifBegunAt: began) { clock.noteEvidence(at: instant) }
        return clock
    }
}
