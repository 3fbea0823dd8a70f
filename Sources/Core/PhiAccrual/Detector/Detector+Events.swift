// Emission of events.

extension Detector {
    func evidence(_ slot: Int, silence: Int64, ownLate: Int64) -> Evidence {
        let node = nodes[slot]
        var evidence = Evidence(
            phi: nodes.models[slot].phi(after: silence), silence: silence, expected: nodes.models[slot].expectedGap,
            timeout: nil, missing: node.missing, senderLate: node.senderLate, ownLate: ownLate,
            samples: nodes.models[slot].samples,
            disconnected: disconnectedAt(slot).map {
                max(0, node.lastArrival.addingSaturated(silence).subtractingSaturated($0))
            }, discarded: nodes.coldStates[slot].others.discarded)
        if node.isJob { addEvidenceOfJob(to: &evidence, slot, at: node.lastArrival.addingSaturated(silence)) }
        return evidence
    }

    /// When the connection closed; nil if a heartbeat arrived since, because another connection may have replaced it.
    func disconnectedAt(_ slot: Int) -> Int64? {
        nodes.coldStates[slot].disconnectedAt.flatMap { $0 >= nodes[slot].lastArrival ? $0 : nil }
    }

    /// Emits a transition for each level whose verdict has changed since `before`.
    mutating func emitTransitions(
        _ slot: Int, at now: Instant, from before: NodeState, evidence given: Evidence? = nil,
        into events: inout [Event]
    ) {
        let after = nodes[slot].state
        guard after != before else { return }
        let silence = max(0, now.nanoseconds.subtractingSaturated(nodes[slot].lastArrival))
        let evidence = given ?? self.evidence(slot, silence: silence, ownLate: 0)
        for level in 0..<levelCount {
            let (from, to) = (before.verdict(atLevel: level), after.verdict(atLevel: level))
            if from != to { transition(slot, level, from: from, to: to, now, evidence, &events) }
        }
    }

    mutating func transition(
        _ slot: Int, _ level: Int, from: Verdict, to: Verdict, _ now: Instant, _ evidence: Evidence,
        _ events: inout [Event]
    ) {
        guard let identity = nodes.coldStates[slot].identity else {
            emit(.unnamed, slot, at: now, into: &events)
            return
        }
        var evidence = evidence
        evidence.timeout = timeout(slot, level)
        evidence.thresholdPhi = thresholdPhi(slot, level)
        if to == .suspected, evidence.cause == nil { evidence.cause = causeOfSuspicion(slot, level, evidence, at: now) }
        if to == .suspected, let held = nodes.coldStates[slot].heldSilence,
            held.silentSince.nanoseconds == nodes[slot].lastArrival, held.delays(level: level)
        {
            evidence.hold = held
        }
        if to == .suspected { evidence.peers = peerEvidence(slot) }
        evidence.timeoutBasis = nodes.models[slot].timeoutBasis(in: nodes[slot, level])
        evidence.provisionalBudget = provisionalBudget(slot, level)
        events.append(
            .transition(
                Transition(
                    node: identity, incarnation: nodes[slot].incarnation, life: nodes.coldStates[slot].life,
                    level: level,
                    effectivePolicy: decisivePolicy(slot, level),
                    from: from, to: to, at: now, evidence: evidence, isJob: nodes[slot].isJob)))
    }

    private func causeOfSuspicion(_ slot: Int, _ level: Int, _ evidence: Evidence, at now: Instant) -> Evidence.Cause {
        if hasFailedJob(slot), level == 0 { return .failureReported }
        if nodes[slot].state.phase == .left { return .notBack }
        if evidence.job?.running != nil { return .runTimeout }
        if level == 0, isClosingDecisive(slot, at: now.nanoseconds) { return .connectionClosed }
        // A restored node without learned state must be heard first.
        let isAwaited = nodes[slot].flags.contains(.exempt) && evidence.job == nil && timeout(slot, level) == nil
        return nodes[slot].state.phase == .new || isAwaited ? .joinTimeout : .timeout
    }

    /// Notes for each level whether the node's budget became infeasible, or feasible again. Emits a notice when this
    /// concerns the first or the last node of a group with that policy.
    mutating func emitBudgetChanges(_ slot: Int, _ node: inout WatchedNode, at now: Instant, into events: inout [Event])
    {
        for level in 0..<levelCount {
            let isInfeasible = nodes.models[slot].isBudgetInfeasible(in: nodes[slot, level])
            guard isInfeasible != node.hasInfeasibleBudget(atLevel: level) else { continue }
            let policy = effectivePolicy(slot, level).policy
            guard
                isInfeasible
                    ? infeasibleBudgets.add(&node, level, policy) : infeasibleBudgets.remove(&node, level, policy)
            else { continue }
            var notice = notice(isInfeasible ? .budgetInfeasible : .budgetFeasible, slot, at: now)
            notice.level = level
            notice.effectivePolicy = effectivePolicy(slot, level)
            if isInfeasible {
                notice.shortfall = nodes.models[slot].shortfall(
                    of: threshold(slot, level), at: level, in: nodes[slot, level], within: maximumTimeout(slot, level),
                    nodes.groups[node.group])
            }
            events.append(.notice(notice))
        }
    }

    /// Emits a notice, unless the node has an open notice with the same code.
    mutating func emit(_ code: Notice.Code, _ slot: Int, at now: Instant, into events: inout [Event]) {
        guard nodes.coldStates[slot].emitted.insert(code).inserted else { return }
        events.append(.notice(notice(code, slot, at: now)))
    }

    /// Emits a notice about a pause, even if the same notice was emitted before.
    func emit(_ code: Notice.Code, _ pause: Pause, _ slot: Int, at now: Instant, into events: inout [Event]) {
        var notice = notice(code, slot, at: now)
        notice.pause = pause
        events.append(.notice(notice))
    }

    func notice(_ code: Notice.Code, _ slot: Int, at now: Instant) -> Notice {
        Notice(
            code: code, key: NodeKey(rawValue: nodes[slot].key), node: nodes.coldStates[slot].identity,
            incarnation: nodes[slot].incarnation, at: now)
    }
}
