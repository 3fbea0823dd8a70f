// Planned absence: how a pause begins and ends.

extension Detector {
    /// Pauses a node: it is not suspected before `pause.until`. Emits a notice, and replaces an earlier pause.
    /// - Returns: False if the node is unknown.
    @discardableResult
    package mutating func pause(_ key: NodeKey, _ pause: Pause, at now: Instant, into events: inout [Event]) -> Bool {
        guard let slot = nodes.slot(of: key) else { return false }
        var pause = pause
        (pause.began, pause.life, pause.heartbeats) = (pause.began ?? now, nodes.coldStates[slot].life, 0)
        nodes.coldStates[slot].pause = pause
        nodes.coldStates[slot].wasAwayInPause = false
        nodes[slot].flags.formUnion([.paused, .exempt])
        schedule.setGrace(slot, to: nil)
        emit(.paused, pause, slot, at: now, into: &events)
        rearm(slot)
        return true
    }

    /// Ends a node's pause early.
    /// - Returns: False if the node is unknown or not paused.
    @discardableResult
    package mutating func resume(_ key: NodeKey, at now: Instant, into events: inout [Event]) -> Bool {
        guard let slot = nodes.slot(of: key), let pause = nodes.coldStates[slot].pause else { return false }
        end(pause, slot, at: now, into: &events)
        if now.nanoseconds >= endOfRetention(slot) {
            forget(slot, at: now, ownLate: 0, cause: .retention, into: &events)
        } else {
            rearm(slot)
        }
        return true
    }

    /// Whether the node is silent for longer than the timeout of the first level. A goodbye alone may be that of its prober.
    func isAway(_ slot: Int, at now: Int64) -> Bool {
        if nodes[slot].state.isSuspected(atLevel: 0) { return true }
        guard nodes[slot].state.phase == .left else { return now > schedule[slot, 0] }
        return nodes[slot].silence(at: now) > timeout(slot, 0) ?? 0
    }

    /// Notes whether a heartbeat of a paused node ends an absence.
    /// - Precondition: The heartbeat is not applied yet.
    mutating func noteAbsence(before heartbeat: Heartbeat, _ slot: Int, at now: Int64) {
        // A probed server may be back before its timeout. Then heartbeats are missing, which a slow network only delays.
        let wasListening = nodes[slot].lastArrival >= suspendedUntil && nodes.coldStates[slot].spared.countsFrom == nil
        let wasConnected = wasListening && nodes[slot].state.isWatched && closing(of: slot) == nil
        let areMissing = wasConnected && nodes[slot].sequence.distance(toNewer: heartbeat.sequence) > 2
        if areMissing || isAway(slot, at: now) { nodes.coldStates[slot].wasAwayInPause = true }
    }

    /// Counts a heartbeat of a paused node. The third one after an absence or a restart may end the pause.
    mutating func notePausedHeartbeat(_ slot: Int, at now: Instant, into events: inout [Event]) {
        guard var pause = nodes.coldStates[slot].pause, pause.endsWhenHeard, nodes[slot].state.isWatched,
            nodes.coldStates[slot].wasAwayInPause || nodes.coldStates[slot].life > pause.life
        else { return }
        pause.heartbeats += 1
        nodes.coldStates[slot].pause = pause
        guard pause.heartbeats >= WatchedNode.requiredConfirmations else { return }
        end(pause, slot, at: now, into: &events)
        rearm(slot)
    }

    mutating func end(_ pause: Pause, _ slot: Int, at now: Instant, into events: inout [Event]) {
        let silence = max(0, now.nanoseconds.subtractingSaturated(lastHeard(slot)))
        let stopped = startOfRemainingTime(slot, at: now.nanoseconds)
        nodes.coldStates[slot].pause = nil
        nodes.coldStates[slot].wasAwayInPause = false
        nodes[slot].flags.remove(.paused)
        nodes[slot].flags.insert(.exempt)
        nodes.coldStates[slot].silentSince = now.nanoseconds
        if hasDeadlinesOfJob(slot) {
            endPauseOfJob(pause, slot, at: now.nanoseconds)
        } else {
            renewDeadlines(slot, stoppedAt: stopped, at: now.nanoseconds)
        }
        if hasFailedJob(slot), !nodes[slot].state.isSuspected(atLevel: 0) { schedule.set(slot, 0, to: now.nanoseconds) }
        var notice = notice(.resumed, slot, at: now)
        (notice.pause, notice.silence) = (pause, nodes[slot].state.phase != .new ? silence : nil)
        events.append(.notice(notice))
    }

    /// A level whose deadline has passed gets its full allowance, as after a heartbeat. After further pauses in the same silence it
    /// gets only the time that it had left: a window in every night must not hide a node whose timeout is a day.
    private mutating func renewDeadlines(_ slot: Int, stoppedAt stopped: Int64, at now: Int64) {
        let wasRenewed = nodes.coldStates[slot].spared.wasRenewed
        for level in 0..<levelCount {
            let deadline = schedule[slot, level]
            guard deadline != DeadlineSchedule.none, deadline <= now else { continue }
            let full = allowance(slot, level) ?? deadline.subtractingSaturated(nodes[slot].lastArrival)
            let time = wasRenewed ? min(full, deadline.subtractingSaturated(stopped)) : full
            schedule.set(slot, level, max(0, time), after: now)
            nodes.coldStates[slot].spared.wasRenewed = true
        }
    }
}
