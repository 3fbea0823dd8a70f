/// Planned absence: until it ends, a node's silence is no failure.
package struct Pause: Hashable, Sendable {
    /// When it began. The detector sets it, unless an earlier run did.
    package var began: Instant?
    package var until: Instant
    /// Free text for operators.
    package var reason: String
    /// Whether it ends earlier, with the third heartbeat after the node was away or was restarted.
    package var endsWhenHeard: Bool
    /// The node's life when it began, and heartbeats since it is back.
    var life: UInt32 = 0
    var heartbeats: UInt8 = 0

    package init(began: Instant? = nil, until: Instant, reason: String, endsWhenHeard: Bool = false) {
        (self.began, self.until, self.reason, self.endsWhenHeard) = (began, until, reason, endsWhenHeard)
    }
}

extension NodeTable {
    /// Pauses the node, or changes the pause that it has.
    mutating func beginPause(_ pause: Pause, _ slot: Int, at now: Instant) {
        let present = coldStates[slot].pause
        var pause = pause
        pause.began = present?.began ?? pause.began ?? now
        restorePause(pause, slot)
        // An absence counts only if the pause was waiting for it.
        guard let present, present.endsWhenHeard else { return coldStates[slot].wasAwayInPause = false }
        coldStates[slot].pause?.life = present.life
    }

    mutating func restorePause(_ pause: Pause, _ slot: Int) {
        var pause = pause
        pause.life = coldStates[slot].life
        pause.heartbeats = 0
        coldStates[slot].pause = pause
        self[slot].flags.formUnion([.paused, .exempt])
    }

    /// - Returns: The pause; nil if the node had none.
    mutating func endPause(_ slot: Int) -> Pause? {
        guard let pause = coldStates[slot].pause.take() else { return nil }
        coldStates[slot].wasAwayInPause = false
        self[slot].flags.remove(.paused)
        self[slot].flags.insert(.exempt)
        return pause
    }

    /// Whether the node is silent for longer than the timeout of the first level. A goodbye alone may be that of its prober.
    func isAway(_ slot: Int, clocks: SilenceClocks, at now: Instant) -> Bool {
        if self[slot].state.isSuspected(atLevel: 0) { return true }
        guard self[slot].state.phase == .left else { return clocks.isOverdue(slot, 0, in: self, at: now) }
        return self[slot].silence(at: now.nanoseconds) > timeout(slot, 0) ?? 0
    }

    /// Notes whether a heartbeat of a paused node ends an absence.
    /// - Precondition: The heartbeat is not applied yet.
    mutating func noteAbsence(
        before heartbeat: Heartbeat, _ slot: Int, clocks: SilenceClocks, disturbedUntil: Instant, at now: Instant
    ) {
        guard !coldStates[slot].wasAwayInPause else { return }
        // A probed server may be back before its timeout. Then heartbeats are missing, which a slow network only delays.
        let wasListening = self[slot].arrivedAt >= disturbedUntil && clocks[slot].restart == nil
        let wasConnected = wasListening && self[slot].state.isWatched && closing(of: slot) == nil
        let areMissing = wasConnected && self[slot].sequence.distance(toNewer: heartbeat.sequence) > 2
        if areMissing || isAway(slot, clocks: clocks, at: now) { coldStates[slot].wasAwayInPause = true }
    }

    /// Counts a heartbeat of a paused node. The third one after an absence or a restart may end the pause.
    /// - Returns: Whether the pause must end.
    mutating func countPausedHeartbeat(_ slot: Int) -> Bool {
        guard var pause = coldStates[slot].pause, pause.endsWhenHeard, self[slot].state.isWatched,
            coldStates[slot].wasAwayInPause || coldStates[slot].life > pause.life
        else { return false }
        pause.heartbeats += 1
        coldStates[slot].pause = pause
        return pause.heartbeats >= WatchedNode.requiredConfirmations
    }
}
