// How nodes appear, are expected, and are forgotten.

extension Detector {
    /// Sets a node's name. A second name for a known key is reported and ignored. Returns false if the detector is full.
    @discardableResult
    package mutating func announce(
        _ identity: NodeIdentity, key: NodeKey, at now: Instant, into events: inout [Event]
    ) -> Bool {
        guard let slot = findOrAdd(key, at: now, into: &events) else { return false }
        if let known = nodes.coldStates[slot].identity {
            if known != identity { nodes.emitOnce(.nameCollision, slot, at: now, into: &events) }
            return true
        }
        nodes.coldStates[slot].identity = identity
        _ = budgets.remove(slot, atLevels: 0..<nodes.levelCount, in: &nodes, at: now)  // counted for the group before
        if let number = nodes.reassignGroupNumber(to: identity.group, isInUse: holds.holds.isActive) {
            closings.recent.forget(number)
        }
        nodes.move(slot, toGroupNamed: identity.group)
        learner.adoptPolicies(slot, in: &nodes, budgets: &budgets, at: now, into: &events)
        applyRules(to: slot, at: now)
        nodes.emitChanges(slot, since: NodeState(), clocks: clocks, at: now, into: &events)
        return true
    }

    /// Keeps a node regardless of silence. If it was never heard or has left, it must be heard by `until`. After a later goodbye it
    /// has the time that its rules give it. Returns false if the detector is full.
    @discardableResult
    package mutating func expect(
        _ identity: NodeIdentity, key: NodeKey, until: Instant, at now: Instant, into events: inout [Event]
    ) -> Bool {
        guard announce(identity, key: key, at: now, into: &events), let slot = nodes.slot(of: key) else { return false }
        let state = nodes[slot].state
        let wasMissed = state.isSuspectedAnywhere || clocks.deadline(slot, nodes.levelCount - 1, in: nodes) != nil
        nodes[slot].flags.insert(.kept)
        if !wasMissed, state.phase == .new { nodes[slot].lastArrival = now.nanoseconds }
        if !wasMissed, state.phase == .new || nodes.joinWithin(slot) != nil {
            clocks.expected(slot, until: until, in: nodes, at: now)
        }
        applyRules(to: slot, at: now)
        return true
    }

    /// Ends the expectation of a node, so that it may be forgotten. A node that was never heard is forgotten at once, and
    /// one that said goodbye has left for good.
    package mutating func expectNoLonger(_ key: NodeKey, at now: Instant, into events: inout [Event]) {
        guard let slot = nodes.slot(of: key) else { return }
        let before = nodes[slot].state
        let wasExpected = nodes[slot].flags.remove(.kept) != nil
        guard before.phase != .new || nodes.hasFailedJob(slot) else { return forget(slot, at: now, into: &events) }
        if before.phase == .left, wasExpected, !nodes.isExpected(slot), clocks[slot].announcedAbsence == nil {
            nodes.leave(slot)
        }
        clocks.settingsChanged(slot, in: nodes, at: now)
        nodes.emitChanges(slot, since: before, clocks: clocks, at: now, into: &events)
    }

    /// Forgets a node. If it is heard again, it is a new node. Returns false if the node is unknown.
    @discardableResult
    package mutating func forget(_ key: NodeKey, at now: Instant, into events: inout [Event]) -> Bool {
        guard let slot = nodes.slot(of: key) else { return false }
        forget(slot, at: now, into: &events)
        return true
    }

    mutating func forget(
        _ slot: Int, at now: Instant, ownLate: Duration = .zero, cause: Evidence.Cause? = nil,
        into events: inout [Event]
    ) {
        var change = VerdictChange(of: slot, in: nodes, clocks: clocks, at: now)
        change.evidence.ownLate = ownLate.nanoseconds
        change.evidence.cause = cause
        // No event was emitted for a node that was only expected, so none is needed now.
        if change.before != NodeState() { change.emit(to: .forgotten, in: &nodes, clocks: clocks, into: &events) }
        events += budgets.remove(slot, atLevels: 0..<nodes.levelCount, in: &nodes, at: now)
        clocks.clear(slot, at: now)
        nodes.free(slot)
    }

    /// The slot of a node. If a new node finds no room, another may lose its place. Returns nil if none may.
    mutating func findOrAdd(_ key: NodeKey, at now: Instant, into events: inout [Event]) -> Int? {
        if let known = nodes.slot(of: key) { return known }
        if nodes.isFull, let slot = displacement.firstSlot(in: nodes, clocks: &clocks, at: now) {
            displace(slot, at: now, into: &events)
        }
        guard let slot = nodes.add(key) else { return nil }
        addedCount += 1
        clocks.clear(slot, at: now)
        return slot
    }

    /// The later levels suspect a dead node first. Otherwise their subscribers would never learn of its death.
    private mutating func displace(_ slot: Int, at now: Instant, into events: inout [Event]) {
        let before = nodes[slot].state
        if before.isSuspectedAnywhere {
            for level in min(before.firstUnsuspectedLevel, nodes.levelCount)..<nodes.levelCount {
                nodes.suspect(slot, level, because: .displaced, at: now, into: &events)
            }
            nodes.emitChanges(slot, since: before, clocks: clocks, at: now, into: &events)
        }
        forget(slot, at: now, cause: .displaced, into: &events)
    }

    /// Whether a new node would get a place now. Asking changes no later answer or event.
    package mutating func hasRoom(at now: Instant) -> Bool {
        !nodes.isFull || displacement.firstSlot(in: nodes, clocks: &clocks, at: now) != nil
    }

    /// Gives the memory of many forgotten nodes back. Counts as a step: which nodes are sampled depends on the slots.
    mutating func releaseExcess() {
        stepCount &+= 1
        nodes.releaseExcess()
        displacement.release(clocks: &clocks)
        clocks.release(from: nodes.slots.count)
        closings.recent.forget(slotsFrom: nodes.slots.count)
    }
}
