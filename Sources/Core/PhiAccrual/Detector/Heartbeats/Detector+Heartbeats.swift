// Processing of heartbeats.

extension Detector {
    mutating func apply(_ heartbeat: Heartbeat, at now: Instant, into events: inout [Event]) -> HeartbeatOutcome {
        if heartbeat.isPing { return applyPing(heartbeat, at: now, into: &events) }
        if heartbeat.report == .failed { return applyFailure(heartbeat, at: now, into: &events) }
        let slot: Int
        if let known = nodes.slot(of: heartbeat.key) {
            slot = known
        } else {
            if heartbeat.isLeaving { return .unknownGoodbye }
            guard let added = addNode(heartbeat.key, at: now, into: &events) else { return .tooManyNodes }
            slot = added
        }
        let interval = nodes.models[slot].expectedGap ?? heartbeat.announcedInterval
        var order = nodes[slot].order(heartbeat, expectedInterval: interval)
        // After a clock was set back, heartbeats of the incarnation before look newer.
        if order == .fresh, heartbeat.incarnation > nodes[slot].incarnation,
            nodes.coldStates[slot].former?.covers(heartbeat) == true
        {
            order = .staleIncarnation
        }
        guard order != .fresh else {
            if nodes[slot].flags.contains(.contended) { nodes.coldStates[slot].others.observeAccepted() }
            if hasBacklog, nodes[slot].coalesce(heartbeat, at: now.nanoseconds) {
                guard !nodes[slot].flags.contains(.coalesced) else { return .coalesced }
                nodes[slot].flags.insert(.coalesced)
                // The first of the coalesced heartbeats may have been late, and the newest may not: the schedule
                // restarts at the newest.
                nodes.models[slot].begin(announcedInterval: heartbeat.announcedInterval)
                updateLevels(slot, after: nil)
                setDeadlines(slot)
                return .coalesced
            }
            accept(heartbeat, slot, at: now, into: &events)
            return .fresh
        }
        return observeContender(heartbeat, order, slot, interval, at: now, into: &events) ? .fresh : order
    }

    /// Observes the sender of a heartbeat that would be discarded. Returns true if that sender takes over.
    ///
    /// A contender that may take over postpones the suspicion, so that a node whose clock was set back is not suspected after a
    /// short restart.
    private mutating func observeContender(
        _ heartbeat: Heartbeat, _ order: HeartbeatOutcome, _ slot: Int, _ interval: Int64, at now: Instant,
        into events: inout [Event]
    ) -> Bool {
        let newest = nodes[slot].newest
        // An estimate would be too far off after many heartbeats.
        let schedule =
            heartbeat.announcedInterval > 0
            ? heartbeat.announcedInterval
            : nodes.coldStates[slot].others.contender?.interval(until: heartbeat) ?? interval
        let isCopy = newest.isRepeated(by: heartbeat, interval: schedule)
        let isOld = isCopy || nodes.coldStates[slot].former?.isRepeated(by: heartbeat, interval: schedule) == true
        // A node repeats its newest heartbeat for each new subscriber.
        if isOld, order == .duplicate {
            noteRepetition(slot)
            return false
        }
        nodes.coldStates[slot].discarded += 1
        nodes[slot].flags.insert(.contended)
        if let shared = nodes.coldStates[slot].others.observeDiscarded(order, isCopy: isCopy) {
            emitDuplicateNode(slot, shared, at: now, into: &events)
        }
        guard order != .duplicate else { return false }
        var contender = nodes.coldStates[slot].others.contender ?? ContendingSender(heartbeat)
        if nodes.coldStates[slot].others.contender != nil {
            contender.observe(heartbeat, isForeign: newest.isForeign(heartbeat, interval: schedule))
        }
        if isOld { contender.isReplay = true }
        nodes.coldStates[slot].others.contender = contender
        if contender.turns >= WatchedNode.requiredConfirmations {
            emitDuplicateNode(slot, nodes.coldStates[slot].others.sharedName, at: now, into: &events)
        }
        let silence = now.nanoseconds.subtractingSaturated(nodes[slot].lastArrival)
        guard let required = requiredHeartbeats(of: heartbeat, from: contender, slot) else { return false }
        // A live sender that is a little late keeps its name.
        let mayTakeOver =
            order == .implausibleJump || nodes[slot].state.mayBeTakenOver || interval > 0 && silence / 2 > interval
        guard contender.inOrder >= required, mayTakeOver else {
            if interval > 0, required == WatchedNode.requiredConfirmations,
                nodes.coldStates[slot].others.contender?.postpone() == true
            {
                let isRenumbered = nodes[slot].isRenumbered(by: heartbeat)
                postpone(slot, by: isRenumbered ? max(interval, heartbeat.announcedInterval) : interval, at: now)
            }
            return false
        }
        accept(heartbeat, slot, at: now, isTakeover: true, into: &events)
        return true
    }

    private mutating func emitDuplicateNode(
        _ slot: Int, _ sharedName: SharedName, at now: Instant, into events: inout [Event]
    ) {
        guard nodes.coldStates[slot].emitted.insert(.duplicateNode).inserted else { return }
        var notice = notice(.duplicateNode, slot, at: now)
        notice.sharedName = sharedName
        events.append(.notice(notice))
    }

    /// How many heartbeats in order a contender needs; nil if it only repeats what was accepted before. Numbers that were
    /// accepted once revive no node.
    private func requiredHeartbeats(of heartbeat: Heartbeat, from contender: ContendingSender, _ slot: Int) -> UInt8? {
        if nodes[slot].isRenumbered(by: heartbeat) { return WatchedNode.requiredConfirmations }
        let (newest, former) = (nodes[slot].newest, nodes.coldStates[slot].former)
        let accepted = [newest, former].compactMap(\.self)
        guard accepted.contains(where: { $0.covers(heartbeat) }) else {
            // Heartbeats of the start before that were stored on their way arrive after those of the present one.
            let isDelayed = heartbeat.incarnation == former?.incarnation && heartbeat.incarnation != newest.incarnation
            guard isDelayed, let sent = heartbeat.sent, let last = newest.sent, sent <= last else {
                return WatchedNode.requiredConfirmations
            }
            return WatchedNode.requiredRepetitions
        }
        guard let sent = heartbeat.sent else { return WatchedNode.requiredRepetitions }
        if accepted.allSatisfy({ sent > $0.sent ?? .min }) { return WatchedNode.requiredConfirmations }
        // The clock of a machine without a battery begins anew at each boot, and so do the times that it sends.
        return contender.isReplay ? nil : WatchedNode.requiredRepetitions
    }

    /// Gives a contender the time for its next heartbeat. That the connection of the accepted sender closed is no evidence any
    /// more, since the node may be back.
    private mutating func postpone(_ slot: Int, by interval: Int64, at now: Instant) {
        schedule.setGrace(slot, to: nil)
        let next = now.nanoseconds.addingSaturated(interval)
        for level in 0..<levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
            guard let timeout = timeout(slot, level), schedule[slot, level] != DeadlineSchedule.none else { continue }
            schedule.set(slot, level, to: max(schedule[slot, level], next.addingSaturated(timeout)))
        }
        rearm(slot)
    }

    mutating func accept(
        _ heartbeat: Heartbeat, _ slot: Int, at now: Instant, isTakeover: Bool = false, into events: inout [Event]
    ) {
        var node = nodes[slot]
        let before = node.state
        let isFirst = before.phase == .new
        let silence = isFirst && !before.isSuspectedAnywhere ? 0 : node.silence(at: now.nanoseconds)
        // Computed before the model learns the gap. Most heartbeats change no verdict and emit nothing.
        // At most one. In an array, because an optional value of this size would be copied for each heartbeat.
        var evidence = before.isTrusted && !heartbeat.isLeaving ? [] : [evidence(slot, silence: silence, ownLate: 0)]
        // The silence may have begun in an earlier run, or before heartbeats that were too old.
        let wholeSilence = isFirst ? silence : max(0, now.nanoseconds.subtractingSaturated(lastHeard(slot)))
        var delayed: DelayedHeartbeats?
        if node.flags.contains(.paused) { noteAbsence(before: heartbeat, slot, at: now.nanoseconds) }
        let endsJob = node.isJob && !heartbeat.isPing
        if endsJob {
            endJob(slot)
            node = nodes[slot]
        }
        if heartbeat.isPing {
            if isFirst { nodes.coldStates[slot].beginLife(above: highestFormerLife) }
            learn(ping: heartbeat, slot, at: now, into: &events)
            node = nodes[slot]
            emitBudgetChanges(slot, &node, at: now, into: &events)
        } else if isFirst || isTakeover || endsJob || heartbeat.incarnation != node.incarnation || before.phase == .left
        {
            if isFirst {
                nodes.coldStates[slot].beginLife(above: highestFormerLife)
            } else if heartbeat.incarnation != node.incarnation
                || node.sequence.distance(toNewer: heartbeat.sequence) < 0
            {
                noteRestart(heartbeat, slot, silence: silence, wholeSilence: wholeSilence, at: now, into: &events)
            }
            begin(heartbeat, slot, &node)
        } else {
            if before.isSuspectedAnywhere {
                // The node was up in this silence, so its next one may be the network's, too.
                nodes.coldStates[slot].disprovedHold = nil
                delayed = delayedHeartbeats(including: heartbeat, slot, at: now.nanoseconds)
            }
            learn(heartbeat, slot, &node, silence: silence)
            emitBudgetChanges(slot, &node, at: now, into: &events)
        }
        if before.isSuspectedAnywhere {
            nodes.coldStates[slot].delayed = delayed
            nodes.coldStates[slot].hasKnownCause = false
        }
        record(heartbeat, slot, &node, at: now)
        if node.isJob { nodes[slot].state.phase = node.state.phase }  // its timeouts depend on it
        renewDeadlines(slot, &node, isLeaving: heartbeat.isLeaving, isOld: delayed != nil, at: now, &evidence)
        nodes[slot] = node
        rearm(slot)
        for index in evidence.indices {
            (evidence[index].missing, evidence[index].senderLate) = (node.missing, node.senderLate)
            evidence[index].silence = wholeSilence
            evidence[index].samples = nodes.models[slot].samples
            emitTransitions(slot, at: now, from: before, evidence: evidence[index], into: &events)
        }
        if node.flags.contains(.paused) { notePausedHeartbeat(slot, at: now, into: &events) }
    }

    /// The node begins another life.
    private mutating func noteRestart(
        _ heartbeat: Heartbeat, _ slot: Int, silence: Int64, wholeSilence: Int64, at now: Instant,
        into events: inout [Event]
    ) {
        let held = heldTime(slot, in: silence)
        nodes.coldStates[slot].restart()
        noteRestartForHolds(slot, at: now.nanoseconds)
        if silence > nodes.models[slot].expectedGap ?? .max, !rules(slot).recovery.isImmediate,
            nodes[slot].state.phase != .left, !isExempt(slot, nodes[slot], silence: silence)
        {
            // The node was away, even if it was back before its timeout.
            for level in 0..<levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
                countFlap(slot, level, at: now.nanoseconds)
            }
        }
        guard nodes.coldStates[slot].identity != nil else { return }
        var notice = notice(.restarted, slot, at: now)
        notice.incarnation = heartbeat.incarnation
        notice.restart = Notice.Restart(
            oldIncarnation: nodes[slot].incarnation, silence: wholeSilence, life: nodes.coldStates[slot].life,
            count: nodes.coldStates[slot].restarts)
        notice.restart?.held = held
        events.append(.notice(notice))
    }

    // These are parts of `accept`, and inlined into it: a call for each heartbeat would copy the node.

    /// A sender's first heartbeat. The time between a goodbye, or another sender, and this one is no gap.
    @inline(__always) private mutating func begin(_ heartbeat: Heartbeat, _ slot: Int, _ node: inout WatchedNode) {
        let interval = heartbeat.announcedInterval > 0 ? heartbeat.announcedInterval : rules(slot).interval ?? 0
        nodes.coldStates[slot].announcesInterval = interval > 0
        nodes.models[slot].begin(announcedInterval: interval)
        noteAnnouncement(heartbeat.announcedInterval, slot, &node)
        updateLevels(slot, after: nil)
        node.missing = 0
        node.senderLate = nil
        node.confirmations = min(node.confirmations, WatchedNode.requiredConfirmations)
        // A start is no progress: a node that dies before its second heartbeat, again and again, must not become trusted.
        if interval == 0, nodes.models[slot].samples == 0, node.confirmations < WatchedNode.requiredConfirmations {
            node.confirmations = 0
        }
        nodes.coldStates[slot].forgetOtherSenders()
        // How long another sender took to connect says nothing about this one.
        if node.flags.contains(.closed) { schedule.setGrace(slot, to: nil) }
        node.flags.remove(.closed)
        nodes.coldStates[slot].former = node.state.phase == .new ? nil : node.newest
        node.flags.remove(.contended)
        nodes.coldStates[slot].emitted.remove(.duplicateNode)
    }

    /// The node's newest heartbeat is this one.
    @inline(__always) private mutating func record(
        _ heartbeat: Heartbeat, _ slot: Int, _ node: inout WatchedNode, at now: Instant
    ) {
        node.lastArrival = now.nanoseconds
        node.lastSent = heartbeat.sent
        node.incarnation = heartbeat.incarnation
        node.sequence = heartbeat.sequence
        if node.flags.contains(.exempt) {
            nodes.coldStates[slot].silentSince = nil
            nodes.coldStates[slot].spared = SparedSilence()
        }
        if !node.flags.isEmpty {
            if node.flags.contains(.closed) { endClosing(slot, at: now.nanoseconds) }
            node.flags.subtract([.exempt, .wasHeld, .coalesced, .closed, .held])
        }
        if node.confirmations >= WatchedNode.establishedHeartbeats {
            nodes.noteArrival(in: node.group, at: now.nanoseconds)
        }
        if !holds.isEmpty { holds.recheckSoon(at: now.nanoseconds) }
        if heartbeat.isLeaving {
            node.state.leave()
        } else {
            if node.confirmations < WatchedNode.establishedHeartbeats { node.confirmations += 1 }
            node.state.phase = node.confirmations < WatchedNode.requiredConfirmations ? .learning : .trusted
        }
    }

    /// Each level gets its next deadline, and a level that suspected the node may trust it again, unless the heartbeat is old.
    @inline(__always) private mutating func renewDeadlines(
        _ slot: Int, _ node: inout WatchedNode, isLeaving: Bool, isOld: Bool, at now: Instant,
        _ evidence: inout [Evidence]
    ) {
        let timeToReturn = isLeaving && node.flags.contains(.kept) ? joinWithin(slot) : nil
        for level in 0..<levelCount {
            let timeout = isLeaving ? timeToReturn : timeout(slot, level) ?? timeoutWithoutInterval(slot, level)
            let isInTime = now.nanoseconds <= schedule[slot, level]
            schedule.set(slot, level, timeout, after: now.nanoseconds)
            guard node.state.isSuspected(atLevel: level), !isOld else { continue }
            // An arrival whose own new deadline has passed already leaves suspicion as it was.
            if timeout.map({ $0 >= 0 }) ?? true, mayTrust(slot, level, at: now.nanoseconds, isInTime: isInTime) {
                node.state.clearSuspicion(atLevel: level)
                let recoveries = nodes.coldStates[slot].recoveries
                for index in evidence.indices where !recoveries.isEmpty {
                    evidence[index].inRow = Int(recoveries[level].heard)
                }
            }
        }
    }

    /// Timeout of a node whose interval is not known: it announces none, and too few of its heartbeats arrived. Without one, its
    /// death would never be found. Each later level waits twice as long as the one before.
    static var timeoutWithoutInterval: Int64 { 300_000_000_000 }  // ns
    @inline(__always) func timeoutWithoutInterval(_ slot: Int, _ level: Int) -> Int64 {
        (nodes[slot].isJob ? Job.longestInterval : Self.timeoutWithoutInterval) << Int64(level)
    }

    /// Whether a heartbeat ends a level's suspicion.
    private mutating func mayTrust(_ slot: Int, _ level: Int, at now: Int64, isInTime: Bool) -> Bool {
        let rule = rules(slot).recovery
        guard !rule.isImmediate, level < nodes.coldStates[slot].recoveries.count else { return true }
        let mayTrust = nodes.coldStates[slot].recoveries[level].heard(at: now, inTime: isInTime, under: rule)
        if mayTrust { nodes.coldStates[slot].emitted.remove(.flapping) }
        return mayTrust
    }

    mutating func updateLevels(_ slot: Int, after arrival: Arrival?) {
        if arrival == nil, nodes[slot].isJob, nodes.coldStates[slot].job?.period == nil {
            return nodes.updateLevelsAlone(slot, under: &thresholds)
        }
        nodes.updateLevels(
            slot, under: &thresholds, after: arrival, timestampUncertainty: timestampUncertainty, hasBacklog: hasBacklog
        )
    }

    @inline(__always) func timeout(_ slot: Int, _ level: Int) -> Int64? {
        guard nodes[slot].isJob, nodes[slot].state.phase != .new else { return timeoutOfPolicy(slot, level) }
        return timeoutOfJob(slot, level)
    }
    @inline(__always) func timeoutOfPolicy(_ slot: Int, _ level: Int) -> Int64? {
        nodes.models[slot].timeout(until: threshold(slot, level), in: nodes[slot, level])
    }
    /// The longest timeout that the node's policies allow at a level, in nanoseconds; nil without a maximum.
    @inline(__always) func maximumTimeout(_ slot: Int, _ level: Int) -> Int64? {
        thresholds.withRow(Int(nodes[slot].plan)) { nodes.models[slot].maximumTimeout(atLevel: level, under: $0) }
    }
}
