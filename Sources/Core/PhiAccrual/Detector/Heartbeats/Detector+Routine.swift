// The short way of the heartbeats that change nothing but the model and the deadlines. Nearly all heartbeats take it.

extension Detector {
    /// Does what `apply` would do, if the heartbeat is routine. Otherwise it changes nothing and returns false.
    ///
    /// - Parameter slot: Where the heartbeat's node was found. Another node may have taken the slot since.
    @inline(__always) mutating func acceptRoutine(
        _ heartbeat: Heartbeat, _ slot: Int?, at instant: Instant, into events: inout [Event]
    ) -> Bool {
        guard let slot, holds.isEmpty, nodes[slot].isContinued(by: heartbeat) else {
            return false
        }
        let (now, last) = (instant.nanoseconds, nodes[slot].lastArrival)
        guard now > last else { return false }
        let (expected, silence) = (nodes.models[slot].expectedGap, now.subtractingSaturated(last))
        let arrival = nodes[slot].arrival(of: heartbeat, silence: silence, step: 1)
        nodes[slot].senderLate = Self.senderLateness(heartbeat, after: nodes[slot], step: 1, expected: expected)
        nodes[slot].recordRoutine(heartbeat, at: now)
        nodes.noteArrival(in: nodes[slot].group, at: now)
        // In an overload, this is true of all heartbeats. They take a tenth longer on the long way.
        if isDetectorAtFault(for: silence, since: last, expected: expected) {
            nodes.models[slot].skip(arrival)
            updateLevels(slot, after: nil)
        } else {
            nodes[slot].recentGaps.append(silence, expected: expected)
            nodes.observe(arrival, slot, expected: expected)
            updateLevels(slot, after: arrival)
        }
        if renewRoutineDeadlines(slot, at: now) != nodes[slot].infeasibleLevels {
            var node = nodes[slot]
            emitBudgetChanges(slot, &node, at: instant, into: &events)
            nodes[slot] = node
        }
        return true
    }

    /// - Returns: One bit per level whose budget is infeasible now.
    @inline(__always) private mutating func renewRoutineDeadlines(_ slot: Int, at now: Int64) -> UInt8 {
        var (first, last, infeasibleLevels) = (Int64.max, Int64.min, UInt8(0))
        for level in 0..<levelCount {
            let timeout = timeoutOfPolicy(slot, level) ?? Self.timeoutWithoutInterval << Int64(level)
            let deadline = now.addingSaturated(timeout)
            schedule.set(slot, level, to: deadline)
            (first, last) = (min(first, deadline), max(last, deadline))
            if nodes.models[slot].isBudgetInfeasible(in: nodes[slot, level]) { infeasibleLevels |= 1 << UInt8(level) }
        }
        // Retention ends after all of these deadlines, so the first one is what happens next.
        if confirmations.isEmpty, last < now.addingSaturated(Self.longestWithoutVerdict) {
            schedule.schedule(slot, at: max(first, now))
        } else {
            rearm(slot)
        }
        return infeasibleLevels
    }
}

extension WatchedNode {
    @inline(__always) fileprivate mutating func recordRoutine(_ heartbeat: Heartbeat, at now: Int64) {
        (lastArrival, lastSent, sequence) = (now, heartbeat.sent, heartbeat.sequence)
    }
}
