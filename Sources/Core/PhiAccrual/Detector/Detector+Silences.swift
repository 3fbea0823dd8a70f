// What happens while a node is silent: deadlines, holds, closed connections, and pauses.

extension Detector {
    /// Handles the instant at which the state of a silent node changes.
    @inline(never) mutating func handleDeadline(
        _ due: Instant, _ slot: Int, ownLate: Duration, into events: inout [Event]
    ) {
        if nodes[slot].isPaused, resume(NodeKey(rawValue: nodes[slot].key), at: due, into: &events) { return }
        // This must not begin a hold. If a verdict is due at the same instant, the node comes up again.
        if nodes.isHeardAgain(slot), clocks.silentAgainAt(slot, in: nodes, at: due) <= due {
            let isMassSilence = holds.wouldDelay(slot, in: fleet, at: due)
            return WithheldTrust.timeOut(
                slot, isMassSilence: isMassSilence, in: &nodes, clocks: &clocks, at: due, into: &events)
        }
        if due >= clocks.endOfRetention(slot, in: nodes, at: due) {
            return forget(slot, at: due, ownLate: ownLate, cause: .retention, into: &events)
        }
        CarrierKeeper.examineCarrier(of: slot, in: &nodes, clocks: clocks, at: due, into: &events)
        if nodes.rules(slot).hold != nil || !holds.isEmpty,
            let end = holds.delay(of: slot, in: fleet, at: due, into: &events)
        {
            clocks.held(slot, until: end, in: nodes, at: due)
        }
        let before = nodes[slot].state
        while let (level, cause) = clocks.expire(slot, in: nodes, at: due) {
            nodes.suspect(slot, level, because: cause, at: due, into: &events)
        }
        nodes.emitChanges(slot, since: before, clocks: clocks, at: due, ownLate: ownLate, into: &events)
    }

    @inline(never) mutating func checkNextHold(into events: inout [Event]) {
        let now = holds.nextCheck
        let outcome = holds.checkNext(in: fleet, into: &events)
        outcome.apply(to: &clocks, &learner, in: &nodes, at: now)
    }

    /// Excludes a period in which the caller received nothing because it was stopped or starved. What was pending will have been
    /// received by `end`.
    package mutating func ignoreSilence(from start: Instant, to end: Instant) {
        learner.noteDisturbance(from: start, to: end)
        holds.lengthen(by: end - start)
        clocks.ignore(from: start, to: end)
    }

    package mutating func close(_ connection: ClosedConnection, at now: Instant, into events: inout [Event]) {
        let disturbedUntil = learner.disturbedUntil
        let decision = closings.judge(connection, in: &nodes, clocks: clocks, disturbedUntil: disturbedUntil, at: now)
        decision.apply(to: &clocks, in: &nodes, at: now, into: &events)
    }

    /// Pauses a node, or changes its pause. Returns false if the node is unknown.
    @discardableResult
    package mutating func pause(_ key: NodeKey, _ pause: Pause, at now: Instant, into events: inout [Event]) -> Bool {
        guard let slot = nodes.slot(of: key) else { return false }
        let wasPaused = nodes[slot].isPaused
        nodes.beginPause(pause, slot, at: now)
        clocks.paused(slot, wasPaused: wasPaused, in: nodes, at: now)
        events.append(nodes.notice(.paused, nodes.coldStates[slot].pause, slot, at: now))
        return true
    }

    /// Ends a node's pause. Returns false if the node is unknown or not paused.
    @discardableResult
    package mutating func resume(_ key: NodeKey, at now: Instant, into events: inout [Event]) -> Bool {
        guard let slot = nodes.slot(of: key), let pause = nodes.endPause(slot) else { return false }
        jobs.endPause(pause, slot, in: &nodes, at: now)
        clocks.resumed(slot, in: nodes, at: now)
        events.append(nodes.notice(.resumed, pause, slot, lastHeard: clocks.lastHeard(slot, in: nodes), at: now))
        return true
    }
}
