// What nodes send: heartbeats, goodbyes, and reports of failures.

extension Detector {
    /// Does what `apply` would do, if the heartbeat changes only the model and the clock. Otherwise it does nothing and returns false.
    /// - Parameter slot: Where the heartbeat's node was found. Another node may have taken the slot since.
    @inline(__always) mutating func acceptRoutine(
        _ heartbeat: Heartbeat, _ slot: Int?, at now: Instant, into events: inout [Event]
    ) -> Bool {
        guard let slot, holds.isEmpty, nodes[slot].isContinued(by: heartbeat), now > nodes[slot].arrivedAt else {
            return false
        }
        let outlook = learner.learnRoutine(heartbeat, slot, in: &nodes, at: now)
        nodes[slot].record(heartbeat, at: now)
        nodes.noteArrival(in: nodes[slot].group, at: now.nanoseconds)
        clocks.heard(slot, with: outlook, in: nodes, at: now)
        budgets.update(slot, with: outlook, in: &nodes, at: now, into: &events)
        return true
    }

    mutating func apply(_ heartbeat: Heartbeat, at now: Instant, into events: inout [Event]) -> HeartbeatOutcome {
        if heartbeat.isLeaving, nodes.slot(of: heartbeat.key) == nil { return .unknownGoodbye }
        guard let slot = findOrAdd(heartbeat.key, at: now, into: &events) else { return .tooManyNodes }
        let order = nodes.order(of: heartbeat, slot)
        if heartbeat.report == .failed {
            guard order == .fresh || nodes[slot].accepts(heartbeat, despite: order) else {
                // A report with the number of the last heartbeat comes from a prober whose probes got no answer.
                if order == .duplicate { nodes[verdictsOf: slot].noteOutage() }
                return order
            }
            noteProbe(heartbeat, slot, at: now)
            applyFailure(slot, at: now, into: &events)
            return .failureReport
        }
        guard order == .fresh else { return arbitrate(heartbeat, order, slot, at: now, into: &events) }
        if nodes[slot].flags.contains(.contended) { nodes.coldStates[slot].senders.others.observeAccepted() }
        guard hasBacklog, nodes[slot].coalesce(heartbeat, at: now.nanoseconds) else {
            return accept(heartbeat, slot, at: now, into: &events)
        }
        // The first of the coalesced heartbeats may have been late, and the newest may not.
        if nodes[slot].flags.insert(.coalesced).inserted {
            learner.restartSchedule(slot, announcing: heartbeat.announcedInterval, in: &nodes)
            clocks.heard(slot, with: nodes.outlook(slot), in: nodes, at: now)
        }
        return .coalesced
    }

    /// Applies a heartbeat that does not continue those of the accepted sender.
    @inline(never) private mutating func arbitrate(
        _ heartbeat: Heartbeat, _ order: HeartbeatOutcome, _ slot: Int, at now: Instant, into events: inout [Event]
    ) -> HeartbeatOutcome {
        switch nodes.arbitrate(heartbeat, order, slot, at: now, into: &events) {
        case .repetition where closings.acceptRepetition(slot, in: &nodes):
            clocks.closingExplained(slot, in: nodes, at: now)
        case .repetition, .discard: break
        case .wait(let interval): clocks.contended(slot, interval: interval, in: nodes, at: now)
        case .takeOver: return accept(heartbeat, slot, at: now, isTakeover: true, into: &events)
        }
        return order
    }

    mutating func accept(
        _ heartbeat: Heartbeat, _ slot: Int, at now: Instant, isTakeover: Bool = false, into events: inout [Event]
    ) -> HeartbeatOutcome {
        let node = nodes[slot]
        let isSameSender = !isTakeover && node.hasSameSender(as: heartbeat)
        let comeback = beginHearing(heartbeat, slot, isSameSender: isSameSender, at: now)
        if isSameSender {
            let isHeld = holds.covers(slot, in: nodes)
            let outlook = learner.learn(heartbeat, slot, isHeld: isHeld, in: &nodes, clocks: clocks, at: now)
            budgets.update(slot, with: outlook, in: &nodes, at: now, into: &events)
        } else {
            beginSender(heartbeat, slot, at: now, into: &events)
        }
        finishHearing(heartbeat, slot, comeback, at: now, into: &events)
        return .fresh
    }

    /// Notes what was true in the silence that a sign of life ends. Learn from that silence next, and then call `finishHearing`.
    mutating func beginHearing(
        _ heartbeat: Heartbeat, _ slot: Int, isSameSender: Bool, at now: Instant
    ) -> Comeback? {
        let node = nodes[slot]
        var comeback: Comeback?
        if !node.state.isTrusted || heartbeat.isLeaving {
            comeback = Comeback(heartbeat, slot, isSameSender: isSameSender, in: &nodes, clocks: clocks, at: now)
        }
        if node.isPaused {
            nodes.noteAbsence(before: heartbeat, slot, clocks: clocks, disturbedUntil: learner.disturbedUntil, at: now)
        }
        if node.state.phase == .new { nodes.beginLife(slot) }
        return comeback
    }

    /// Changes the verdicts, and begins the next silence.
    mutating func finishHearing(
        _ heartbeat: Heartbeat, _ slot: Int, _ comeback: Comeback?, at now: Instant, into events: inout [Event]
    ) {
        if nodes[slot].flags.contains(.closed) {
            closings.noteReturn(slot, in: nodes, disturbedUntil: learner.disturbedUntil, at: now)
        }
        if !holds.isEmpty { holds.noteArrival(at: now) }
        nodes.record(heartbeat, slot, at: now)
        comeback?.complete(in: &nodes, clocks: clocks, into: &events)
        clocks.heard(slot, with: nodes.outlook(slot), in: nodes, at: now)
        if nodes[slot].isPaused, nodes.countPausedHeartbeat(slot) { resume(heartbeat.key, at: now, into: &events) }
    }

    /// The first heartbeat of a node, after its goodbye or its restart, or of a former job.
    @inline(never) private mutating func beginSender(
        _ heartbeat: Heartbeat, _ slot: Int, at now: Instant, into events: inout [Event]
    ) {
        let node = nodes[slot]
        jobs.remove(slot, in: &nodes)
        if node.isRestarted(by: heartbeat) {
            if let disproof = holds.disproof(byRestartOf: slot, in: fleet, at: now) {
                nodes.coldStates[slot].disprovedHold = disproof
            }
            let wasAway =
                node.state.isWatched && node.silence(at: now.nanoseconds) > nodes[slot].expectedGap ?? .max
            if wasAway, !isSilenceExempt(of: heartbeat.key, at: now) {
                nodes[verdictsOf: slot].noteShortAbsence(at: now)
            }
            nodes.coldStates[slot].restart()
            events += nodes.restartNotice(heartbeat, slot, clocks: clocks, at: now)
        }
        learner.begin(heartbeat, slot, in: &nodes)
        nodes.replaceSender(slot)
    }

    /// A prober's report only says that a target is down now. If the target has no silence to judge, because it was never up or has
    /// left, that silence begins with the first report.
    @inline(never) private mutating func noteProbe(_ report: Heartbeat, _ slot: Int, at now: Instant) {
        let node = nodes[slot]
        guard !node.state.isWatched, !node.state.isSuspectedAnywhere, !node.isPaused, !node.isJob,
            node.isProbed(by: report), report.announcedInterval > 0
        else { return }
        if node.state.phase == .new { learner.begin(report, slot, in: &nodes) }
        clocks.restartAllowance(slot, in: nodes, at: now)
    }

    /// The first level suspects the node at once. All levels do if it was never heard or has left, unless it is probed.
    ///
    /// The report is evidence of its own and no arrival: the deadlines of the other levels stay, and nothing is learned from it. Holds
    /// do not delay the suspicion, since they explain silence. A report of a paused node changes no verdict.
    @inline(never) mutating func applyFailure(_ slot: Int, at now: Instant, into events: inout [Event]) {
        let node = nodes[slot]
        if !node.isPaused {
            WithheldTrust.end(slot, in: &nodes, clocks: &clocks, at: now, into: &events)
            nodes.emitEvidence(.failureReported, slot, at: now, into: &events)
        }
        nodes[verdictsOf: slot].noteFailure(at: now)
        guard !node.isPaused else { return nodes.coldStates[slot].wasAwayInPause = true }
        // A node that was not expected is missed from now on, and its retention begins now.
        let wasAwaited = node.flags.contains(.kept) || node.state.isSuspectedAnywhere && nodes.followsJob(slot)
        let isUnknown = node.state.phase == .new && !wasAwaited
        if isUnknown { nodes[slot].lastArrival = now.nanoseconds }
        let change = VerdictChange(of: slot, in: nodes, clocks: clocks, at: now)
        let levels = node.state.isWatched || node.hasPeriodOfProbes ? 1 : nodes.levelCount
        for level in 0..<levels where !node.state.isSuspected(atLevel: level) {
            nodes.suspect(slot, level, because: .failureReported, at: now, into: &events)
        }
        nodes[verdictsOf: slot].noteKnownCause()
        if isUnknown || nodes[slot].state != node.state { clocks.failureReported(slot, in: nodes, at: now) }
        change.emit(in: &nodes, clocks: clocks, into: &events)
    }
}
