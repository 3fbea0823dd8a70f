/// Emits the notices about a node that is heard, and that only its `RecoveryRule` keeps suspected.
///
/// Such a node is not down, but its verdict does not show that. Its verdict would not show its death either. So the notice `heard-again`
/// stands for the trust that is withheld, and `silent-again` for the suspicion that would have ended that trust.
///
/// A `heard-again` expires unless it is repeated. Otherwise a lost `silent-again`, or a detector that has died, would hide a death for ever.
/// Nothing here changes a verdict, a deadline, or a hold.
enum WithheldTrust {
    /// A `heard-again` holds for this time beyond the node's timeout.
    private static let validity = Duration.seconds(60)
    /// It is repeated if less than this is left beyond the timeout. That leaves time for the repetition to reach the subscribers.
    private static let reserve = Duration.seconds(30)

    /// A heartbeat of a suspected node has counted as a sign of life, and its verdicts are up to date.
    static func heard(_ slot: Int, in nodes: inout NodeTable, at now: Instant, into events: inout [Event]) {
        guard nodes[slot].sendsHeartbeats, nodes[slot].state.isSuspectedAnywhere,
            !nodes.rules(slot).recovery.isImmediate,
            nodes.coldStates[slot].identity != nil,
            let timeout = Allowance.of(slot, 0, in: nodes, granted: nil, announced: nil)?.time, timeout > .zero
        else { return }
        let deadline = now + timeout
        if let end = nodes.coldStates[slot].suspicions.heardUntil, end > deadline + reserve { return }
        let end = deadline + validity
        nodes[verdictsOf: slot].noteHeardAgain(until: end)
        var notice = nodes.notice(.heardAgain, slot, at: now)
        notice.validity = (end - now).nanoseconds
        events.append(.notice(notice))
    }

    /// The time of a node that was heard again is up. In a mass silence it waits, as a trusted node would.
    static func timeOut(
        _ slot: Int, isMassSilence: Bool, in nodes: inout NodeTable, clocks: inout SilenceClocks, at now: Instant,
        into events: inout [Event]
    ) {
        let isGraceOver = clocks.acceptedGraceLeft(slot, in: nodes, at: now) == .zero
        if isMassSilence, !isGraceOver {
            let end = clocks.reading(slot, nodes[slot], at: now) + SelfObservation.reconnectionTime
            return clocks.postponeSilentAgain(slot, to: end, in: nodes, at: now)
        }
        end(slot, in: &nodes, clocks: &clocks, at: now, into: &events)
        // The suspicion of a trusted node would have had this evidence.
        nodes.emitClosing(slot, clocks: clocks, at: now, into: &events)
    }

    /// Emits `silent-again` if the node counts as heard.
    static func end(
        _ slot: Int, in nodes: inout NodeTable, clocks: inout SilenceClocks, at now: Instant, into events: inout [Event]
    ) {
        guard nodes.isHeardAgain(slot) else { return }
        var notice = nodes.notice(.silentAgain, slot, at: now)
        notice.silence = max(.zero, now - clocks.lastHeard(slot, in: nodes)).nanoseconds
        events.append(.notice(notice))
        nodes[verdictsOf: slot].noteSilentAgain()
        clocks.silentAgain(slot, in: nodes, at: now)
    }
}

extension NodeTable {
    /// Whether the node is suspected, and no `silent-again` has followed its last `heard-again`.
    func isHeardAgain(_ slot: Int) -> Bool {
        guard self[slot].state.isSuspectedAnywhere, self[slot].sendsHeartbeats else { return false }
        return coldStates[slot].suspicions.heardUntil != nil
    }
}
