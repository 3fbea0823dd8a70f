/// What a detector said about a node at one level, before and after a fresh heartbeat. Each value is nil while it is undefined.
package struct ReplayedHeartbeat: Sendable {
    /// Suspicion at the arrival, before the heartbeat was applied.
    package var phi: Double?
    /// The φ at which the node would have been suspected. It is computed only with `needsEveryPhi`.
    package var thresholdPhi: Double?
    package var previousDeadline: Instant?
    package var deadline: Instant?
    /// Whether `deadline` is the allowance of a new node's start, and so no estimate.
    package var isStarting = false
}

extension Detector {
    /// Does what `phi(of:at:)`, `deadline(of:level:)`, `receive`, and `deadline(of:level:)` do in turn, with one look-up.
    ///
    /// - Parameter needsEveryPhi: If false, a φ below 1 may be given as 0. Most are below 1, and that takes a fraction of the time.
    /// - Returns: Nil if the heartbeat is not new.
    package mutating func replay(
        _ heartbeat: Heartbeat, at now: Instant, level: Int = 0, needsEveryPhi: Bool = true, into events: inout [Event]
    ) -> ReplayedHeartbeat? {
        let known = nodes.slot(of: heartbeat.key)
        var replayed = stateBeforeArrival(known, level, needsEveryPhi: needsEveryPhi, at: now)
        guard receive(heartbeat, known, at: now, into: &events).isNew else { return nil }
        guard let slot = known ?? nodes.slot(of: heartbeat.key) else { return replayed }
        replayed.deadline = clocks.shownDeadline(slot, level, in: nodes)
        // The grounds take long, and only a node without an announcement has such an allowance.
        if heartbeat.announcedInterval == 0, nodes.models.history(slot).samples < Contract.trialGaps {
            replayed.isStarting = nodes.basis(slot, level) == .start
        }
        return replayed
    }

    /// - Parameter slot: Nil for a new node.
    mutating func stateBeforeArrival(_ slot: Int?, _ level: Int, needsEveryPhi: Bool, at now: Instant)
        -> ReplayedHeartbeat
    {
        var replayed = ReplayedHeartbeat()
        guard let slot else { return replayed }
        replayed.previousDeadline = clocks.shownDeadline(slot, level, in: nodes)
        if nodes[slot].state.isWatched { replayed.phi = phi(ofSlot: slot, at: now, isExact: needsEveryPhi) }
        if needsEveryPhi, replayed.phi != nil { replayed.thresholdPhi = nodes.thresholdPhi(slot, level) }
        return replayed
    }

    private mutating func phi(ofSlot slot: Int, at now: Instant, isExact: Bool) -> Double? {
        let silence = nodes[slot].silence(at: now.nanoseconds)
        if !isExact, nodes.isPhiSurelyBelowOne(slot, after: silence) { return 0 }
        return nodes.models.phi(slot, after: silence)
    }

    /// Keeps the node's present silence from being learned as a gap. For replays, which know its cause in hindsight.
    package mutating func exemptSilence(of key: NodeKey) {
        if let slot = nodes.slot(of: key) { nodes[slot].flags.insert(.exempt) }
    }
}
