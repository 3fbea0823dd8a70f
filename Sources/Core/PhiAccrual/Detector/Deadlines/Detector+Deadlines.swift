// Deadlines: how silence leads to suspicion, to the end of a pause, and to retention.

extension Detector {
    /// Handles the instant at which the state of a silent node changes.
    mutating func handleDeadline(_ due: Instant, _ slot: Int, actingAt now: Instant, into events: inout [Event]) {
        stepCount &+= 1
        if nodes[slot].flags.contains(.paused) {
            guard let pause = nodes.coldStates[slot].pause, due >= pause.until else {
                rearm(slot)
                return
            }
            end(pause, slot, at: due, into: &events)
        }
        if due.nanoseconds >= endOfRetention(slot) {
            let ownLate = now.nanoseconds.subtractingSaturated(due.nanoseconds)
            forget(slot, at: due, ownLate: ownLate, cause: .retention, into: &events)
            return
        }
        checkMassSilence(of: slot, at: due.nanoseconds, into: &events)
        if rules(slot).confirmations > 0, suspicionInstant(slot, 0) <= due.nanoseconds {
            delayUnlessConfirmed(slot, at: due.nanoseconds)
        }
        let before = nodes[slot].state
        for level in 0..<levelCount where suspicionInstant(slot, level) <= due.nanoseconds {
            nodes[slot].state.suspect(atLevel: level)
            if !rules(slot).recovery.isImmediate { noteSuspicion(slot, level, at: due, into: &events) }
        }
        rearm(slot)
        let silence = due.nanoseconds.subtractingSaturated(nodes[slot].lastArrival)
        let ownLate = now.nanoseconds.subtractingSaturated(due.nanoseconds)
        var evidence = evidence(slot, silence: silence, ownLate: ownLate)
        evidence.silence = due.nanoseconds.subtractingSaturated(lastHeard(slot))  // it may have begun in an earlier run
        emitTransitions(slot, at: due, from: before, evidence: evidence, into: &events)
    }

    mutating func noteSuspicion(_ slot: Int, _ level: Int, at now: Instant, into events: inout [Event]) {
        countFlap(slot, level, at: now.nanoseconds)
        if nodes.coldStates[slot].recoveries[level].isDamped(at: now.nanoseconds, under: rules(slot).recovery) {
            emit(.flapping, slot, at: now, into: &events)
        }
    }

    /// Counts a suspicion, or an absence that was too short for one, towards damping.
    mutating func countFlap(_ slot: Int, _ level: Int, at now: Int64) {
        if nodes.coldStates[slot].recoveries.isEmpty {
            nodes.coldStates[slot].recoveries = Array(repeating: Recovery(), count: levelCount)
        }
        nodes.coldStates[slot].recoveries[level].suspected(at: now, under: rules(slot).recovery)
    }

    /// When a level that does not suspect the node yet will suspect it: at its deadline, but not before the arrival
    /// that set the deadline, and not while a hold covers the node or other observers are to agree. `.max`: never.
    @inline(__always) private func suspicionInstant(_ slot: Int, _ level: Int) -> Int64 {
        guard !nodes[slot].state.isSuspected(atLevel: level) else { return .max }
        let deadline = effectiveDeadline(slot, level)
        guard deadline != DeadlineSchedule.none else { return .max }
        var instant = max(deadline, nodes[slot].lastArrival)
        if !confirmations.isEmpty, let delay = confirmations[nodes[slot]].delay {
            // As after a hold, each level follows the one before it by an interval.
            let spacing = Int64(saturating: Double(level) * Double(nodes.models[slot].expectedGap ?? 0))
            instant = max(instant, delay.upperBound.addingSaturated(spacing))
        }
        return nodes[slot].flags.contains(.held) ? max(instant, holds.heldUntil(nodes[slot])) : instant
    }

    @inline(__always) func endOfRetention(_ slot: Int) -> Int64 {
        // A node that is only expected, and not overdue, has not become silent.
        guard let retention = retention(slot), !nodes[slot].flags.contains(.kept),
            nodes[slot].state != NodeState()
        else { return .max }
        return max(retentionChangedAt, startOfRetention(slot).addingSaturated(retention))
    }

    /// Retention begins with the suspicion at the last level, so that every level reaches its verdict before a node is
    /// forgotten. For a node that left, it begins with the last heartbeat.
    @inline(__always) private func startOfRetention(_ slot: Int) -> Int64 {
        let last = levelCount - 1
        let arrival = nodes[slot].lastArrival
        // The silence starts at another instant than the last arrival only for an exempt node.
        let since = (nodes[slot].flags.contains(.exempt) ? nodes.coldStates[slot].silentSince : nil) ?? arrival
        let deadline = schedule[slot, last]
        guard nodes[slot].state.phase != .left, deadline != DeadlineSchedule.none || timeout(slot, last) != nil else {
            return since
        }
        let longestTimeout = Int64(saturating: Double(Family.maxTimeout) * Double(nodes.models[slot].expectedGap ?? 0))
        let latest = since.addingSaturated(max(Self.longestWithoutVerdict, longestTimeout))
        guard nodes[slot].state.isSuspected(atLevel: last) else { return latest }
        // Of a silence that began in an earlier run, the time until the restart counts.
        return min(
            latest, effectiveDeadline(slot, last).subtractingSaturated(max(0, arrival.subtractingSaturated(since))))
    }

    /// Silence after which retention begins without a verdict: a policy may never suspect a node. It is longer for nodes
    /// whose timeouts can be.
    static var longestWithoutVerdict: Int64 { 366 * 86_400_000_000_000 }  // ns

    /// Schedules the node's next instant in the timing wheel.
    @inline(__always) mutating func rearm(_ slot: Int) { schedule.schedule(slot, at: nextInstant(of: slot)) }

    /// When the state of the node changes next if it stays silent; `.max`: never.
    @inline(__always) mutating func nextInstant(of slot: Int) -> Int64 {
        let end = endOfRetention(slot)
        if nodes[slot].flags.contains(.paused) { return nodes.coldStates[slot].pause?.until.nanoseconds ?? end }
        var next = end
        for level in 0..<levelCount { next = min(next, suspicionInstant(slot, level)) }
        return next
    }

    /// Moves the node's open deadlines at or after `start`.
    mutating func postpone(_ slot: Int, after start: Int64, by time: Int64) {
        for level in 0..<levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
            schedule.postpone(slot, level, from: start, by: time)
        }
        schedule.postponeGrace(slot, from: start, by: time)
        rearm(slot)
    }
}
