import PhiAccrual

/// What a suspicion rests on. Both times are lengths of the node's silence, in nanoseconds.
package struct SuspicionGrounds: Hashable, Sendable {
    /// The silence when the suspicion began.
    package var silence: Int64
    /// The silence from which on more speaks against the node, such as its closed connection. It is `.max` while nothing does.
    private var silenceAtEvidence = Int64.max

    /// The grounds of a suspicion by timeout.
    package init(silence: Int64) { self.silence = silence }

    /// The grounds of a suspicion with any other cause.
    package static let conclusive: SuspicionGrounds = {
        var grounds = SuspicionGrounds(silence: 0)
        grounds.noteEvidence(atSilence: 0)
        return grounds
    }()

    package mutating func noteEvidence(atSilence silence: Int64) { silenceAtEvidence = min(silenceAtEvidence, silence) }

    /// Nil if only silence speaks against the node.
    package func timeOfEvidence(ifBegunAt began: Instant) -> Instant? {
        silenceAtEvidence == .max ? nil : began + .nanoseconds(silenceAtEvidence.subtractingSaturated(silence))
    }

    package func clock(began: Instant, knownAt: Instant, debt: SilenceDebt, isJob: Bool = false) -> AlertClock {
        var clock = AlertClock(
            began: began, knownAt: knownAt, lastHeard: began - .nanoseconds(silence), debt: debt, isJob: isJob)
        if let instant = timeOfEvidence(ifBegunAt: began) { clock.noteEvidence(at: instant) }
        return clock
    }
}
