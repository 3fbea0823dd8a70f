import PhiAccrual
import PhiAlertTiming

/// One suspicion of a node. Instants and `Int64` times are nanoseconds, and other durations are seconds.
package struct PastSuspicion: Hashable, Sendable {
    enum Ending: Hashable, Sendable {
        /// The same process was heard again.
        case returned(wasSentInTime: Bool)
        case restarted
        case closed
    }
    struct End: Hashable, Sendable {
        var duration: Float
        let ending: Ending
    }
    package private(set) var start: Int64
    package let sender: SuspicionChange.Sender
    /// Nil if a longer timeout would not have delayed it.
    let timeout: Float?
    package private(set) var grounds: SuspicionGrounds
    /// Nil while it lasts.
    private(set) var end: End?
    /// Whether it is a further silence within one suspicion of the detector. It has its own alert, but is no new suspicion.
    private(set) var isRenewal = false
    private var hasRestarted = false

    /// Nil unless the change begins a suspicion.
    package init?(_ change: SuspicionChange, at time: Int64) {
        guard case .began(let sender, let timeout, let grounds) = change else { return nil }
        start = time
        self.sender = sender
        self.timeout = timeout
        self.grounds = grounds
    }

    /// The further silence of a node that was heard, and is still suspected.
    func renewed(on grounds: SuspicionGrounds, at time: Int64) -> PastSuspicion? {
        var next = PastSuspicion(.began(sender, timeout: nil, grounds), at: time)
        next?.isRenewal = true
        return next
    }

    // MARK: What can happen

    /// Has no effect once the suspicion is over.
    package mutating func apply(_ change: SuspicionChange, at time: Int64) {
        guard end == nil else { return }
        switch change {
        // A detector that has lost its events repeats its verdicts.
        case .began, .silentAgain: break
        case .restarted: hasRestarted = true
        case .heardAgain: finish(hasRestarted ? .restarted : .returned(wasSentInTime: false), at: time)
        case .evidence(let grace):
            // A cluster also keeps the notices about earlier suspicions.
            guard time >= start else { return }
            grounds.noteEvidence(atSilence: silence(at: time).addingSaturated(grace))
        case .heard(let new, let wasSentInTime) where new.isSameLife(as: sender):
            let hasLosses = Int64(new.missing) - Int64(sender.missing) > 1
            finish(.returned(wasSentInTime: wasSentInTime ?? hasLosses), at: time)
        case .heard: finish(.restarted, at: time)
        case .closed: finish(.closed, at: time)
        }
    }

    private mutating func finish(_ ending: Ending, at time: Int64) {
        end = End(duration: Float(max(0, time.subtractingSaturated(start).seconds)), ending: ending)
    }

    // MARK: What follows from it

    var isOver: Bool { end != nil }
    var isRestart: Bool { end?.ending == .restarted }

    private func silence(at time: Int64) -> Int64 {
        grounds.silence.addingSaturated(max(0, time.subtractingSaturated(start)))
    }

    /// When it ended; nil while it lasts.
    var endTime: Int64? { end.map { start.addingSaturated(Int64(saturating: Double($0.duration) * 1e9)) } }

    /// The clock of an observer that has learned of each event at once.
    func clock(debt: SilenceDebt) -> AlertClock {
        let began = Instant(nanoseconds: start)
        var clock = grounds.clock(began: began, knownAt: began, debt: debt)
        guard let endTime else { return clock }
        if isRestart { clock.noteRestart(at: Instant(nanoseconds: endTime)) }
        if end?.ending == .closed { clock.notePause() }
        clock.noteReturn(at: Instant(nanoseconds: endTime))
        return clock
    }

    /// Nil unless the node outlasted its timeout, and came back by itself.
    var stall: Stall? {
        guard let timeout, let end, case .returned(let wasSentInTime) = end.ending else { return nil }
        return Stall(
            start: start.seconds - Double(timeout), length: Double(timeout + end.duration), wasSentInTime: wasSentInTime
        )
    }

    /// The suspicion that the same silence would have caused if the timeout had been at least `minimum`; nil if there had been none.
    func delayed(toMinimum minimum: Double, at now: Int64) -> PastSuspicion? {
        guard let timeout, minimum > Double(timeout) else { return self }
        let delay = Int64(saturating: (minimum - Double(timeout)) * 1e9)
        var later = self
        later.start = start.addingSaturated(delay)
        later.grounds.silence = grounds.silence.addingSaturated(delay)
        later.end?.duration -= Float(delay.seconds)
        let endOfSilence = endTime ?? now
        return later.start < endOfSilence ? later : nil
    }
}

/// A silence of a living node, in seconds.
struct Stall {
    let start: Double
    let length: Double
    let wasSentInTime: Bool
}
