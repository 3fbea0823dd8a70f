// Nodes: names, expectations, groups, and slots.

extension Detector {
    /// Sets a node's name. A node that was not heard yet is then expected, without a deadline. A second name for a
    /// known key is reported and ignored.
    ///
    /// - Returns: False if the detector has reached its capacity.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    @discardableResult
    package mutating func announce(
        _ identity: NodeIdentity, key: NodeKey, at now: Instant, into events: inout [Event]
    ) -> Bool {
        guard let slot = nodes.slot(of: key) ?? addNode(key, at: now, into: &events) else { return false }
        guard let known = nodes.coldStates[slot].identity else {
            name(slot, identity)
            emitTransitions(slot, at: now, from: NodeState(), into: &events)
            return true
        }
        if known != identity { emit(.nameCollision, slot, at: now, into: &events) }
        return true
    }

    /// Expects a node by some instant, and keeps it regardless of silence. A node that is not heard by then is
    /// suspected, and so is one that has left. After a later goodbye it has the time that its rules give it.
    ///
    /// - Returns: False if the detector has reached its capacity.
    @discardableResult
    package mutating func expect(
        _ identity: NodeIdentity, key: NodeKey, until: Instant, at now: Instant, into events: inout [Event]
    ) -> Bool {
        guard announce(identity, key: key, at: now, into: &events), let slot = nodes.slot(of: key) else {
            return false
        }
        nodes[slot].flags.insert(.kept)
        let state = nodes[slot].state
        if state == NodeState(), !nodes[slot].isJob, schedule[slot, 0] == DeadlineSchedule.none {
            nodes[slot].lastArrival = now.nanoseconds
        }
        configureJob(slot, notBefore: now.nanoseconds)
        let isMissed = state.phase == .new || state.phase == .left && allowance(slot, 0) != nil
        if isMissed, !state.isSuspectedAnywhere, schedule[slot, 0] == DeadlineSchedule.none {
            if state.phase == .new { nodes[slot].lastArrival = now.nanoseconds }
            for level in 0..<levelCount { schedule.set(slot, level, to: until.nanoseconds) }
        }
        rearm(slot)
        return true
    }

    /// Ends the expectation of a node, so that it may be forgotten. A node that was never heard is forgotten at once, and
    /// one that said goodbye has left for good.
    package mutating func expectNoLonger(_ key: NodeKey, at now: Instant, into events: inout [Event]) {
        guard let slot = nodes.slot(of: key) else { return }
        let (before, wasExpected) = (nodes[slot].state, nodes[slot].flags.contains(.kept))
        nodes[slot].flags.remove(.kept)
        guard before.phase != .new || hasFailedJob(slot) else {
            return forget(slot, at: now, ownLate: 0, into: &events)
        }
        if before.phase == .left, wasExpected {
            nodes[slot].state.leave()
            for level in 0..<levelCount { schedule.set(slot, level, to: DeadlineSchedule.none) }
            emitTransitions(slot, at: now, from: before, into: &events)
        }
        rearm(slot)
    }

    /// Forgets a node. If it is heard again, it is a new node.
    /// - Returns: False if the node is unknown.
    @discardableResult
    package mutating func forget(_ key: NodeKey, at now: Instant, into events: inout [Event]) -> Bool {
        guard let slot = nodes.slot(of: key) else { return false }
        forget(slot, at: now, ownLate: 0, into: &events)
        return true
    }

    /// Sets a node's name, and with it its group and policies.
    mutating func name(_ slot: Int, _ identity: NodeIdentity) {
        nodes.coldStates[slot].identity = identity
        removeInfeasibleBudgets(of: slot)  // counted for the group before
        let reassigned = nodes.reassignGroupNumber(to: identity.group, isInUse: holds.isActive)
        if let reassigned { closings.forget(reassigned) }
        nodes.move(slot, toGroupNamed: identity.group)
        let isKnown = reassigned == nil && nodes.groups.names.count == rulesOfGroups.count
        if !rulesOfGroups.isEmpty, !isKnown { updateRulesOfGroups() }
        let plan = plan(for: identity)
        guard plan != nodes[slot].plan else { return }
        setPlan(plan, of: slot)
        for level in 0..<levelCount {
            nodes[slot, level] = Model.levelState(of: threshold(slot, level))
        }
        // A node that was not heard yet has no timeout, even if its group has a usual interval.
        guard nodes[slot].state.phase != .new else { return }
        updateLevels(slot, after: nil)
        if nodes[slot].state.isWatched { setDeadlines(slot) }
    }

    /// Sets the deadline of each level to the last arrival plus the present timeout.
    mutating func setDeadlines(_ slot: Int) {
        for level in 0..<levelCount {
            schedule.set(slot, level, timeout(slot, level), after: nodes[slot].lastArrival)
        }
        rearm(slot)
    }

    /// Adds a node that was not heard yet. If there is no room, another may lose its place.
    /// - Precondition: The key is unknown.
    /// - Returns: Its slot; nil if no node may lose its place now.
    mutating func addNode(_ key: NodeKey, at now: Instant, into events: inout [Event]) -> Int? {
        if nodes.isFull { displaceNode(at: now, into: &events) }
        let slot = nodes.add(key, plan: plans.unnamed, under: thresholds)
        if slot != nil { plans.add(1, to: plans.unnamed) }
        if schedule.slotCount < nodes.slots.count { schedule.appendSlot() }
        return slot
    }

    mutating func forget(
        _ slot: Int, at due: Instant, ownLate: Int64, cause: Evidence.Cause? = nil, into events: inout [Event]
    ) {
        let silence = max(0, due.nanoseconds.subtractingSaturated(nodes[slot].lastArrival))
        var evidence = evidence(slot, silence: silence, ownLate: ownLate)
        evidence.cause = cause
        let state = nodes[slot].state
        // No event was emitted for a node that was only expected, so none is needed now.
        if state != NodeState() {
            for level in 0..<levelCount {
                transition(slot, level, from: state.verdict(atLevel: level), to: .forgotten, due, evidence, &events)
            }
        }
        for (level, policy) in removeInfeasibleBudgets(of: slot) {
            var notice = notice(.budgetFeasible, slot, at: due)
            (notice.level, notice.effectivePolicy) = (level, policy)
            events.append(.notice(notice))
        }
        highestFormerLife = max(highestFormerLife, nodes.coldStates[slot].life)
        confirmations.forget(nodes[slot])
        schedule.clear(slot)
        plans.add(-1, to: nodes[slot].plan)
        nodes.free(slot)
    }

    /// Gives the memory of many forgotten nodes back. Counts as a step: which nodes are sampled depends on the slots.
    mutating func releaseExcess() {
        stepCount &+= 1
        nodes.releaseExcess()
        schedule.release(from: nodes.slots.count)
        closings.forget(slotsFrom: nodes.slots.count)
    }

    /// Counts the budgets that a restored node could not meet. They were reported before.
    mutating func countInfeasibleBudgets(of slot: Int) {
        guard nodes[slot].infeasibleLevels != 0 else { return }
        for level in 0..<levelCount {
            infeasibleBudgets.note(nodes[slot], level, effectivePolicy(slot, level).policy)
        }
    }

    /// Returns the levels at which the node was the last of its group that could not meet the budget.
    @discardableResult
    private mutating func removeInfeasibleBudgets(of slot: Int) -> [(level: Int, PolicyTable.EffectivePolicy)] {
        guard nodes[slot].infeasibleLevels != 0 else { return [] }
        return (0..<levelCount).compactMap { level in
            let policy = effectivePolicy(slot, level)
            return infeasibleBudgets.remove(&nodes[slot], level, policy.policy) ? (level, policy) : nil
        }
    }
}
