// Messages that are no arrivals: reports of failures, and heartbeats that were refused.

extension Detector {
    /// Applies a report that the node failed. The first level suspects it at once, and all levels do if it was never heard or has left.
    ///
    /// The report is evidence of its own and no arrival: the deadlines of the other levels stay, and nothing is learned from it. Holds
    /// do not delay the suspicion, since they explain silence. A report of a paused node changes no verdict.
    mutating func applyFailure(_ report: Heartbeat, at now: Instant, into events: inout [Event]) -> HeartbeatOutcome {
        guard let slot = nodes.slot(of: report.key) ?? addNode(report.key, at: now, into: &events) else {
            return .tooManyNodes
        }
        let interval = nodes.models[slot].expectedGap ?? report.announcedInterval
        let order = nodes[slot].order(report, expectedInterval: interval)
        let before = nodes[slot].state
        // A prober may have been away for days, and its clock or period may have changed. After a goodbye no silence would show that.
        let followsGoodbye = before.phase == .left && (order == .implausibleJump || nodes[slot].isProbed(by: report))
        guard order == .fresh || followsGoodbye || nodes[slot].isRenumbered(by: report) else { return order }
        guard !nodes[slot].flags.contains(.paused) else {
            nodes.coldStates[slot].wasAwayInPause = true
            return .failureReport
        }
        // A node that was not expected is missed from now on, and its retention begins now.
        if before.phase == .new, schedule[slot, 0] == DeadlineSchedule.none {
            nodes[slot].lastArrival = now.nanoseconds
        }
        if before.phase == .left, !before.isSuspectedAnywhere {
            nodes[slot].flags.insert(.exempt)
            nodes.coldStates[slot].silentSince = now.nanoseconds
        }
        for level in 0..<(before.isWatched ? 1 : levelCount) where !before.isSuspected(atLevel: level) {
            nodes[slot].state.suspect(atLevel: level)
            if !rules(slot).recovery.isImmediate { noteSuspicion(slot, level, at: now, into: &events) }
        }
        nodes.coldStates[slot].hasKnownCause = true
        guard nodes[slot].state != before else { return .failureReport }
        rearm(slot)
        let silence = max(0, now.nanoseconds.subtractingSaturated(nodes[slot].lastArrival))
        var evidence = evidence(slot, silence: silence, ownLate: 0)
        evidence.silence = max(0, now.nanoseconds.subtractingSaturated(lastHeard(slot)))
        evidence.cause = .failureReported
        emitTransitions(slot, at: now, from: before, evidence: evidence, into: &events)
        return .failureReport
    }

    /// Notes heartbeats that the caller refused, so that a suspicion of their node can name the cause. They change no deadline.
    package mutating func refuse(_ heartbeats: DiscardedHeartbeats, of key: NodeKey) {
        guard let slot = nodes.slot(of: key) else { return }
        nodes[slot].flags.insert(.contended)
        nodes.coldStates[slot].discarded += Int64(heartbeats.count)
        nodes.coldStates[slot].others.add(heartbeats)
    }
}
