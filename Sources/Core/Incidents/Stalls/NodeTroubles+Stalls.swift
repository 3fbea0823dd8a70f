import PhiAccrual
import PhiTuning

// What a stall teaches, and what ends the minute that a silent node gets in a group with stalls.

extension NodeTroubles {
    /// Call it for each transition of the first level, before its verdict is set.
    mutating func follow(firstLevel transition: TransitionMessage, of node: NodeIdentity, at now: Instant) {
        let change = SuspicionChange(transition) ?? .closed
        let time = transition.place.at
        if fleet.silences.isRestart(change, of: node, at: time) {
            noteCrash(of: node, at: Moment(now: now, time: time))
        }
        // A detector that has lost its cluster must not learn what the others do not.
        if hasCommonCause(node) || pauses[node] != nil || transition.scope == .local {
            fleet.silences.noteKnownCause(of: node)
        }
        fleet.silences.apply(change, to: node, at: time)
    }

    private func hasCommonCause(_ node: NodeIdentity) -> Bool {
        guard let slot = fleet.slots[node], let cause = outages.table.causes[slot] else { return false }
        return cause != .node(node)
    }

    /// The connection of a suspected node has closed, or its failure was reported.
    mutating func note(evidence notice: NoticeMessage, against node: NodeIdentity, at now: Instant) {
        guard let change = SuspicionChange(evidenceIn: notice.meaning),
            fleet.silences.apply(change, to: node, at: notice.place.at), let slot = fleet.slots[node],
            fleet[slot].isSuspected, !outages.contains(slot)
        else { return }
        fleet.change(slot, at: now) { node in
            node.cause = notice.meaning == .failureReported ? .failureReported : .connectionClosed
            node.failure = notice.reason ?? node.failure
        }
        outages.reconsiderWait(of: slot)
    }

    /// A suspected node is heard in a new life. If only the minute has spared it an alert so far, it gets that alert now.
    mutating func noteCrash(of node: NodeIdentity, at moment: Moment) {
        defer { fleet.silences.noteRestart(of: node) }
        guard let slot = fleet.slots[node], fleet[slot].isSuspected else { return }
        if outages.isSparedAsStall(slot, in: fleet, at: moment) {
            fleet.change(slot, at: moment.now) { $0.isBackFromCrash = true }
            outages.endWait(of: slot, at: moment.now)
        }
    }

    /// When trust ends the trouble of a node that is back from such a crash. Its alert needs time to reach the receivers, because a
    /// pager drops an alert that has ended before it was sent.
    func endOfCrash(countingFrom earlierTrust: Instant?, at now: Instant) -> Instant {
        earlierTrust ?? now + IncidentTiming.grace
    }
}
