// Suspicions that wait until other observers agree.

extension Detector {
    /// Notes the answer of a peer. If a suspicion waited for it, the suspicion is due now.
    mutating func apply(_ answer: PeerAnswer, at now: Instant) {
        guard let slot = nodes.slot(of: answer.node) else { return }
        let node = nodes[slot]
        guard node.state.isWatched, node.incarnation == answer.incarnation, node.sequence == answer.sequence else {
            return
        }
        var inquiry = confirmations[node]
        let isLater = now.nanoseconds.subtractingSaturated(answer.silence) > node.lastArrival
        inquiry.add(Confirmations.Answer(peer: answer.peer, silence: answer.silence, isLater: isLater))
        if let delay = inquiry.delay, delay.contains(now.nanoseconds),
            inquiry.agreed(to: timeout(slot, 0)) >= rules(slot).confirmations
        {
            inquiry.delay = delay.lowerBound..<now.nanoseconds
        }
        confirmations[node] = inquiry
        rearm(slot)
    }

    /// Delays a suspicion of the first level that is due and that too few peers agree with, once, by at most its timeout.
    mutating func delayUnlessConfirmed(_ slot: Int, at due: Int64) {
        guard nodes[slot].state.isWatched, !isClosingDecisive(slot, at: due), let timeout = timeout(slot, 0) else {
            return
        }
        let inquiry = confirmations[nodes[slot]]
        guard inquiry.delay == nil, inquiry.agreed(to: timeout) < rules(slot).confirmations else { return }
        confirmations[nodes[slot]].delay = due..<due.addingSaturated(max(0, timeout))
    }

    /// Nil if no peer answered, and none had to.
    func peerEvidence(_ slot: Int) -> PeerEvidence? {
        let inquiry = confirmations[nodes[slot]]
        guard !inquiry.answers.isEmpty || inquiry.delay != nil else { return nil }
        return PeerEvidence(
            answered: inquiry.answers.count, later: inquiry.answers.count(where: \.isLater),
            agreed: inquiry.agreed(to: timeout(slot, 0)), required: rules(slot).confirmations,
            delay: inquiry.delay.map { $0.upperBound.subtractingSaturated($0.lowerBound) } ?? 0)
    }
}
