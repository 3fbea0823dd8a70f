import PhiBinaryCoding

/// Restores one node from what an earlier run has published and persisted.
///
/// The verdicts are those that subscribers have seen last. The learned state may be older, or be missing. The time
/// between the runs is not silence: the node has the time that it had left from `soonest` on, and its present silence is not learned.
struct Restoration {
    let slot: Int
    /// The last published verdict of each level; nil for a level without one.
    let verdicts: [Verdict?]
    /// Those of them that the present event log has. The others are emitted again.
    let logged: [Verdict?]
    /// The last published verdict at any level, including levels that no longer exist; nil if it is among `verdicts`.
    let last: Verdict?
    /// The incarnation of these verdicts.
    let incarnation: UInt32
    /// The node's last published life, and how often it had been started again; 0 if it was not.
    let life: (number: UInt32, restarts: UInt32)
    /// When an earlier run last heard the node. If that is unknown, its silence counts from `now`, as a minimum.
    let lastHeard: Instant?
    /// The last arrival that was persisted with the learned state, on the present clock.
    let persistedArrival: Instant?
    /// The earlier run listened at least until then. It had no reason to persist the node again.
    let observedUntil: Instant
    /// Whether this run expects the node.
    let isExpected: Bool
    /// Whether it was published as a job. Without its learned state, it then waits for its next run, and not for a heartbeat.
    let isJob: Bool
    /// The instant by which the node can have reconnected.
    let soonest: Instant
    /// A node without learned state must be heard by then.
    let latest: Instant
    let now: Instant
    let learner: Learner

    private var jobs: JobKeeper { JobKeeper(learner: learner) }

    struct Persisted {
        var countdown: Countdown?
        var node: SavedNode
    }

    /// - Parameters:
    ///   - bytes: What was learned of the node.
    ///   - timeouts: Those of the published verdicts, for each level. They shorten the time until `latest`.
    /// - Returns: False if `bytes` could not be read, so that the node starts without learned state.
    func restore(
        _ bytes: [UInt8]?, of version: String, timeouts: () -> [Int64?], in nodes: inout NodeTable,
        clocks: inout SilenceClocks, into events: inout [Event]
    ) -> Bool {
        let stored = bytes.flatMap { try? restoreLearned($0, of: version, in: &nodes) }
        // A node that was started again after its state was persisted has begun its numbers anew.
        let isSameLife = stored != nil && life.number <= nodes.coldStates[slot].life
        restoreRecord(stored?.node.record, isSameLife: isSameLife, in: &nodes)
        var silence = Silence(restart: Silence.Restart(lastHeard: lastHeard ?? now, countsFrom: soonest))
        let isOnlyNamed = stored?.node.isOnlyNamed == true && nodes[slot].state == NodeState() && !isExpected
        if !isOnlyNamed { grantTime(in: &silence, published: timeouts, nodes: nodes) }
        if let saved = stored?.node, let countdown = stored?.countdown {
            nodes.coldStates[slot].disprovedHold = countdown.disprovedHold?.shifted(by: now.nanoseconds)
            nodes.coldStates[slot].wasAwayInPause = countdown.wasAwayInPause
            if let carrier = countdown.carrier {
                let foundSilentAt = countdown.ageOfCarrierSilence.map { now - $0 }
                let declared = countdown.declaredCarrier ?? carrier
                nodes.carriers.restore(slot, with: carrier, declared: declared, foundSilentAt: foundSilentAt, at: now)
            }
            let stopped = stopped(after: countdown)
            restoreSuspicions(of: saved, countdown, stopped: stopped, in: &nodes)
            let lastRun = jobs.resume(slot, countdown, observedUntil: observedUntil, soonest: soonest, in: &nodes)
            if let lastRun { silence.restart?.lastHeard = lastRun }
            if isSameLife, nodes[slot].state.phase == .left {
                silence.announcedAbsence = saved.silence.announcedAbsence
            }
            // After a kill, the events may show that the persisted silence has ended.
            if isSameLife, nodes[slot].state.continues(saved.record.state) {
                silence.wasRenewed = saved.silence.wasRenewed
                silence.wasHeld = countdown.wasHeld
                silence.holdLimit = countdown.holdTimeLeft
                if saved.silence.peers.wait != nil { silence.peers.noteEarlierWait() }
                if !nodes.followsJob(slot) { resume(countdown, stopped: stopped, &silence, in: nodes) }
            }
        }
        if isJob, stored == nil { jobs.beginJob(slot, in: &nodes, at: now) }
        _ = jobs.configure(slot, in: &nodes, at: soonest)
        let expiries = dateSuspicions(in: &silence, nodes: nodes)
        clocks.restored(slot, silence, zero: soonest, expiries: expiries, in: nodes)
        jobs.restoreDeadline(slot, in: nodes, clocks: &clocks, at: now)
        emitMissingVerdicts(in: &nodes, clocks: clocks, into: &events)
        jobs.retractSuspicion(
            slot, formerTerms: stored?.node.coldState.job?.terms, in: &nodes, clocks: &clocks, at: now, into: &events)
        return bytes == nil || stored != nil
    }

    /// When the node was persisted, as far as its last arrival shows that.
    func stopped(after countdown: Countdown) -> Instant {
        min(now, (persistedArrival ?? .never) + .nanoseconds(countdown.silence))
    }

    // MARK: The node

    /// Returns nil, or throws, before it has changed anything.
    private func restoreLearned(_ bytes: [UInt8], of version: String, in nodes: inout NodeTable)
        throws(CorruptData) -> Persisted?
    {
        guard let layout = nodes.settings.configuration.model.layout(of: version) else { return nil }
        var reader = BinaryReader(bytes)
        reader.layout = layout
        let persisted =
            layout >= StateLayout.silences
            ? Persisted(countdown: try Countdown(from: &reader), node: try SavedNode(from: &reader))
            : try readFormerNode(from: &reader, in: nodes)
        let saved = persisted.node
        let record = saved.record
        guard record.key == nodes[slot].key else { return nil }
        let levels = try saved.readModel(into: slot, of: &nodes, from: &reader)
        nodes[slot].incarnation = record.incarnation
        nodes[slot].sequence = record.sequence
        nodes[slot].missing = record.missing
        nodes[slot].confirmations = record.confirmations
        nodes[slot].announcedInterval = record.announcedInterval
        jobs.restore(slot, from: saved, in: &nodes)
        nodes.coldStates[slot].restoreLife(saved.coldState.life, restarts: saved.coldState.restarts)
        // With its time, which `lastSent` does not keep. A node that the earlier run did not hear has it there already.
        let newest = saved.silence.restart == nil ? record.newest : saved.coldState.senders.former
        nodes.coldStates[slot].senders = SenderArbiter(former: newest, discarded: saved.coldState.senders.discarded)
        let isOutdated =
            levels.kept.nonzeroBitCount < nodes.levelCount || saved.hasFormerTimeouts(slot, in: nodes, layout: layout)
        let hasTimeouts = record.state.phase != .new || record.hasPeriodOfProbes
        if isOutdated, hasTimeouts { learner.updateLevels(slot, in: &nodes, after: nil) }
        return persisted
    }

    private func restoreRecord(_ stored: WatchedNode?, isSameLife: Bool, in nodes: inout NodeTable) {
        var node = nodes[slot]
        node.lastArrival = now.nanoseconds
        node.flags = isExpected || stored?.flags.contains(.kept) == true ? [.exempt, .kept] : .exempt
        if !isSameLife {
            node.incarnation = incarnation
            node.sequence = 0
        }
        var known = Array(verdicts.prefix(nodes.levelCount))
        // If the published verdicts are lost, those of the learned state are the newest.
        if let state = stored?.state, last == nil, known.allSatisfy({ $0 == nil }) {
            known = (0..<nodes.levelCount).map(state.verdict(atLevel:))
        }
        node.state = Self.state(
            emitted: known, last: last, wasHeard: node.confirmations > 0 || node.incarnation > 0,
            hadLeft: isSameLife && stored?.state.phase == .left, levels: nodes.levelCount, heard: &node.confirmations)
        nodes[slot] = node
        nodes.packIfGone(slot)
        nodes.coldStates[slot].restoreLife(life.number, restarts: life.restarts)
        if node.state.phase != .new, nodes.coldStates[slot].life == 0 { nodes.beginLife(slot) }
        // The stored job may still have a failure that its goodbye has ended.
        if node.state.verdict(atLevel: 0) == .left, stored?.isPaused == false { nodes.leave(slot) }
    }

    private func restoreSuspicions(
        of saved: SavedNode, _ countdown: Countdown, stopped: Instant, in nodes: inout NodeTable
    ) {
        var suspicions = saved.coldState.suspicions
        let persistedAt = countdown.persistedAt ?? saved.record.arrivedAt + .nanoseconds(countdown.silence)
        for level in suspicions.recoveries.indices {
            suspicions.recoveries[level].shift(by: stopped - persistedAt, downtime: now - max(stopped, observedUntil))
        }
        nodes[verdictsOf: slot].restore(suspicions, of: saved.record.state, at: now)
    }

    /// Published verdicts override learned state, which may be older.
    ///
    /// A level that was missing for some runs has a verdict from before them. That verdict may be that the node left,
    /// but trust at another level overrides it.
    private static func state(
        emitted verdicts: [Verdict?], last: Verdict?, wasHeard: Bool, hadLeft: Bool, levels: Int, heard: inout UInt8
    ) -> NodeState {
        var state = NodeState()
        for (level, verdict) in verdicts.enumerated() where verdict == .suspected {
            state.suspect(atLevel: level)
        }
        let emitted = ([last] + verdicts).compactMap(\.self)
        if (last ?? emitted.first) == .left {
            state.leave()
        } else if hadLeft, !emitted.isEmpty, emitted.allSatisfy({ $0 == .suspected || $0 == .left }) {
            state.phase = .left
            // The later levels of a probed node may still wait.
            let waiting = verdicts.reversed().prefix { $0 == .left }.count
            for level in 0..<levels - waiting { state.suspect(atLevel: level) }
        } else if emitted.contains(.trusted) {
            state.phase = .trusted
        } else if emitted.contains(.learning) {
            state.phase = .learning
        } else if emitted.contains(.suspected), wasHeard {  // otherwise it was expected, and never heard
            state.phase = heard < WatchedNode.requiredConfirmations ? .learning : .trusted
        }
        if state.phase == .trusted { heard = max(heard, WatchedNode.requiredConfirmations) }
        if state.phase == .learning { heard = min(heard, WatchedNode.requiredConfirmations - 1) }
        return state
    }

    /// Emits the node's verdict at levels that published none, or an earlier one.
    private func emitMissingVerdicts(in nodes: inout NodeTable, clocks: SilenceClocks, into events: inout [Event]) {
        for level in 0..<nodes.levelCount {
            let published = (level < logged.count ? logged[level] : nil) ?? .new
            let verdict = nodes[slot].state.verdict(atLevel: level)
            guard published != verdict else { continue }
            var change = VerdictChange(of: slot, in: nodes, clocks: clocks, at: now)
            change.evidence.silence = 0
            change.evidence.cause = .restored
            change.emit(level, from: published, to: verdict, in: &nodes, clocks: clocks, into: &events)
        }
    }

    // MARK: Its silence

    /// States by when a node must be heard if it has no verdict or no timeout.
    private func grantTime(in silence: inout Silence, published: () -> [Int64?], nodes: NodeTable) {
        guard nodes[slot].state.phase != .left, !nodes.followsJob(slot) else { return }
        for level in 0..<nodes.levelCount {
            if let own = nodes[slot].isJob ? nodes.joinWithin(slot)?.nanoseconds : nodes.timeout(slot, level) {
                if !nodes[slot].state.isWatched { silence[level].grantedTime = .nanoseconds(own) }
            } else {
                let timeout = published().dropFirst(level).first ?? nil
                silence[level].grantedTime = min(latest - soonest, .nanoseconds(timeout ?? .max))
            }
        }
    }

    /// Continues the persisted silence.
    /// - Parameter stopped: When the node was persisted.
    private func resume(_ countdown: Countdown, stopped: Instant, _ silence: inout Silence, in nodes: NodeTable) {
        var used = countdown.used
        var due = countdown.untilDue.map { stopped + .nanoseconds($0) }
        // As in `NodeStatus.missing`, a heartbeat is missing when it is half an interval late.
        let interval = nodes.interval(slot)
        if let instant = due, instant + interval / 2 > stopped {
            // A living node may have sent it while no detector listened, and sends the next one an interval later.
            if instant - interval / 10 < soonest {
                used = used.map { min($0, 0) }
                due = .earliest
            }
        } else if lastHeard == nil {
            // Also after a kill, this silence is known to have begun in the earlier run.
            silence.restart?.lastHeard = stopped - .nanoseconds(countdown.silence)
        }
        silence.restart?.heartbeatDue = due
        silence.restart?.missedEarlier = countdown.missing
        var deadlines: [Silence.StoredDeadline] = []
        for level in 0..<nodes.levelCount {
            // A level that the earlier run did not have follows the last one.
            guard let allowance = Countdown.allowance(slot, level, in: nodes, after: silence),
                let used = used.prefix(level + 1).last
            else { continue }
            if silence[level].grantedTime != nil { silence[level].grantedTime = allowance }
            deadlines.append(
                Silence.StoredDeadline(level: level, reading: allowance - .nanoseconds(used), allowance: allowance))
        }
        silence.adopt(deadlines)
    }

    /// Estimates when the earlier run suspected the node, so that its retention goes on. If that is over, the node is still kept
    /// until it could have been heard again.
    private func dateSuspicions(in silence: inout Silence, nodes: NodeTable) -> [Instant] {
        let state = nodes[slot].state
        var expiries = Array(repeating: Instant.earliest, count: nodes.levelCount)
        guard state.phase != .left, let lastHeard = silence.restart?.lastHeard else { return expiries }
        for level in 0..<nodes.levelCount where state.isSuspected(atLevel: level) {
            guard let allowance = Allowance.of(slot, level, in: nodes, after: silence) else {
                continue
            }
            expiries[level] = lastHeard + allowance.time
            guard level == nodes.levelCount - 1, let retention = nodes.retention(slot) else { continue }
            silence.retainedSince = soonest + allowance.time - min(retention, now - lastHeard)
        }
        return expiries
    }
}
