import BinaryCoding

// State that outlives the detector: what it learned of each node and each group, for the next run of a service.

/// Learned state of one node, as bytes that `Detector.restore` reads.
package struct PersistedNode: Hashable, Sendable {
    package var key: NodeKey
    package var identity: NodeIdentity
    /// On the clock of the detector that wrote it; nil if it was never heard.
    package var lastArrival: Instant?
    package var bytes: [UInt8]

    package init(key: NodeKey, identity: NodeIdentity, lastArrival: Instant?, bytes: [UInt8]) {
        (self.key, self.identity, self.lastArrival, self.bytes) = (key, identity, lastArrival, bytes)
    }
}

extension Detector {
    /// Persisted state of the named nodes in at most `limit` slots from `cursor` on, and the next cursor; nil after the
    /// last slot.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package func persistedNodes(from cursor: Int, limit: Int, at now: Instant) -> (page: [PersistedNode], next: Int?) {
        let (slots, next) = nodes.page(from: cursor, limit: max(1, limit))
        return (slots.compactMap { persistedNode(ofSlot: $0, at: now) }, next)
    }

    /// Persisted state of one node; nil if the node or its name is unknown.
    package func persistedNode(of key: NodeKey, at now: Instant) -> PersistedNode? {
        nodes.slot(of: key).flatMap { persistedNode(ofSlot: $0, at: now) }
    }

    private func persistedNode(ofSlot slot: Int, at now: Instant) -> PersistedNode? {
        guard let identity = nodes.coldStates[slot].identity else { return nil }
        var writer = BinaryWriter()
        writer.write(countdown(slot, at: now.nanoseconds))
        write(slot, to: &writer)
        let isHeard = nodes[slot].state.phase != .new
        return PersistedNode(
            key: NodeKey(rawValue: nodes[slot].key), identity: identity,
            lastArrival: isHeard ? Instant(nanoseconds: lastHeard(slot)) : nil, bytes: writer.bytes)
    }

    /// Persisted state of the groups, by name. The first has an empty name and is for nodes without a group.
    package var persistedGroups: [(group: String, bytes: [UInt8])] {
        nodes.groups.numbersInUse.map { group in
            var writer = BinaryWriter()
            writer.write(nodes.groups[group])
            writer.write(closings[returnTimesOf: group])
            return (nodes.groups.names[Int(group)], writer.bytes)
        }
    }

    /// Restores what a group learned in an earlier run.
    /// - Throws: If the bytes are no valid state; then nothing changes.
    package mutating func restore(
        group name: String, bytes: [UInt8], version: String = Self.persistedVersion
    ) throws(CorruptData) {
        var reader = BinaryReader(bytes)
        reader.layout = Self.layout(of: version) ?? reader.layout
        let known: Model.GroupState = try reader.state()
        let returnTimes: ReturnTimes =
            try reader.layout >= StateLayout.initialBudgets ? reader.state() : ReturnTimes()
        let group = nodes.restore(known, ofGroupNamed: name)
        closings[returnTimesOf: group] = returnTimes
    }

    /// Restores a node that was watched in an earlier run.
    ///
    /// The time between the runs is not silence. The node has the time that it had left from `soonest` on, the instant by
    /// which it can have reconnected, and the present silence is not learned. The verdict has not changed, so events
    /// are emitted only for levels that have not published it yet, such as levels that the earlier run did not have.
    ///
    /// - Parameters:
    ///   - bytes: What was learned of the node. Without it, or if it is unreadable, the node must be heard by `latest`.
    ///   - version: The version of `bytes`.
    ///   - verdicts: The last published verdict per level; nil for a level without one.
    ///   - last: The last published verdict at any level, including levels that no longer exist; nil if it is among
    ///     `verdicts`.
    ///   - incarnation: The incarnation of these verdicts.
    ///   - life: The node's last published life, and how often it had been started again; 0 if it was not.
    ///   - lastHeard: When an earlier run last heard the node. Nil if unknown: its silence then counts from `now`, as a
    ///     minimum.
    ///   - persistedArrival: The last arrival that was persisted with `bytes`, on the present clock.
    ///   - isExpected: Whether this run expects the node.
    ///   - timeouts: Those of the published verdicts, per level. They shorten the time until `latest`.
    /// - Returns: False if `bytes` could not be read, so that the node starts without learned state.
    @discardableResult
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package mutating func restore(
        _ identity: NodeIdentity, key: NodeKey, bytes: [UInt8]?, version: String = Self.persistedVersion,
        verdicts: [Verdict?],
        last: Verdict? = nil, incarnation: UInt32, life: (number: UInt32, restarts: UInt32) = (0, 0),
        lastHeard: Instant? = nil, persistedArrival: Instant? = nil, isExpected: Bool = false, soonest: Instant,
        latest: Instant, timeouts: @autoclosure () -> [Int64?] = [],
        at now: Instant,
        into events: inout [Event]
    ) -> Bool {
        guard !knows(key), let slot = addNode(key, at: now, into: &events) else { return true }
        name(slot, identity)
        let stored = bytes.flatMap { restore($0, of: version, slot) }
        nodes[slot].lastArrival = now.nanoseconds
        nodes[slot].lastSent = nil
        nodes[slot].senderLate = nil
        nodes[slot].flags = isExpected || stored?.node.flags.contains(.kept) == true ? [.exempt, .kept] : .exempt
        // A node that was started again after its state was persisted has begun its numbers anew.
        let isSameLife = stored != nil && life.number <= nodes.coldStates[slot].life
        if !isSameLife { (nodes[slot].incarnation, nodes[slot].sequence) = (incarnation, 0) }
        nodes.coldStates[slot].restoreLife(life.number, restarts: life.restarts)
        nodes.coldStates[slot].silentSince = startOfSilence((lastHeard ?? now).nanoseconds, slot)
        let wasHeard = nodes[slot].confirmations > 0 || nodes[slot].incarnation > 0
        var known = Array(verdicts.prefix(levelCount))
        // A new event log has no verdicts. Most nodes get theirs within seconds. But the next run of a job may be weeks away, and a
        // node that has said goodbye would be suspected.
        if let state = stored?.node.state, nodes[slot].isJob || state.phase == .left, last == nil,
            known.allSatisfy({ $0 == nil })
        {
            known = (0..<levelCount).map(state.verdict(atLevel:))
        }
        nodes[slot].state = Self.state(
            emitted: known, last: last, wasHeard: wasHeard,
            hadLeft: isSameLife && stored?.node.state.phase == .left, levels: levelCount,
            heard: &nodes[slot].confirmations)
        if nodes[slot].state.phase != .new, nodes.coldStates[slot].life == 0 {
            nodes.coldStates[slot].beginLife(above: highestFormerLife)
        }
        restoreDeadlines(slot, soonest: soonest.nanoseconds, latest: latest.nanoseconds, published: timeouts)
        if let stored, let countdown = stored.countdown {
            nodes.coldStates[slot].disprovedHold = countdown.disprovedHold?.shifted(by: now.nanoseconds)
            nodes.coldStates[slot].wasAwayInPause = countdown.wasAwayInPause
            let stopped = min(persistedArrival?.nanoseconds.addingSaturated(countdown.silence) ?? .max, now.nanoseconds)
            if nodes[slot].isJob { resumeJob(countdown, of: stored.node, slot, stopped: stopped, soonest: soonest) }
            // After a kill, the events may show that the persisted silence has ended.
            if !hasDeadlinesOfJob(slot), isSameLife, nodes[slot].state.continues(stored.node.state) {
                nodes.coldStates[slot].spared.wasRenewed = stored.wasRenewed
                resume(countdown, slot, stopped: stopped, soonest: soonest.nanoseconds)
            }
        }
        configureJob(slot, notBefore: soonest.nanoseconds)
        rearm(slot)
        emitMissingVerdicts(slot, emitted: verdicts, at: now, into: &events)
        if !isExpected, nodes[slot].flags.contains(.kept) { expectNoLonger(key, at: now, into: &events) }
        return bytes == nil || stored != nil
    }

    /// The runs of a job keep to the wall clock, so the downtime counts unless it may hide one.
    /// - Parameter stopped: When the node was persisted, as far as its last arrival shows that.
    private mutating func resumeJob(
        _ countdown: Countdown, of stored: WatchedNode, _ slot: Int, stopped: Int64, soonest: Instant
    ) {
        let wallTime = countdown.wallTime ?? stopped.addingSaturated(wallOffset)
        let lastRun = wallTime.subtractingSaturated(countdown.silence)
        if countdown.wallTime == nil {
            // Version 0.3.0 stored how much of its timeout the job had used. In a pause, that clock stood still.
            let used = stored.flags.contains(.paused) ? nil : countdown.used.first
            let postponement = max(0, countdown.silence.subtractingSaturated(used ?? .max))
            nodes.coldStates[slot].job?.place(
                since: lastRun, hasSucceeded: stored.state.phase != .new, postponement: postponement)
        }
        guard hasDeadlinesOfJob(slot) else { return }
        nodes.coldStates[slot].silentSince = startOfSilence(lastRun.subtractingSaturated(wallOffset), slot)
        endDowntimeOfJob(slot, from: wallTime, to: soonest.nanoseconds)
    }

    /// A restored node whose retention time is over is forgotten now, and not in the past.
    func startOfSilence(_ lastHeard: Int64, _ slot: Int) -> Int64 {
        max(lastHeard, nodes[slot].lastArrival.subtractingSaturated(retention(slot) ?? .max))
    }

    /// Gives a restored node its full time.
    private mutating func restoreDeadlines(_ slot: Int, soonest: Int64, latest: Int64, published: () -> [Int64?]) {
        nodes.coldStates[slot].spared.countsFrom = soonest
        let hasLeft = nodes[slot].state.phase == .left
        for level in 0..<levelCount {
            let time = hasLeft || nodes[slot].isJob ? allowance(slot, level) : timeout(slot, level)
            var deadline = time.map { soonest.addingSaturated(max(0, $0)) }
            if deadline == nil, !hasLeft, let timeout = published().dropFirst(level).first ?? nil {
                deadline = min(latest, soonest.addingSaturated(max(0, timeout)))
            }
            schedule.set(slot, level, to: deadline ?? (hasLeft ? DeadlineSchedule.none : latest))
        }
    }

    /// Emits a restored node's verdict at levels that published none, or an earlier one.
    private mutating func emitMissingVerdicts(
        _ slot: Int, emitted verdicts: [Verdict?], at now: Instant, into events: inout [Event]
    ) {
        for level in 0..<levelCount {
            let from = (level < verdicts.count ? verdicts[level] : nil) ?? .new
            let to = nodes[slot].state.verdict(atLevel: level)
            guard from != to, to != .new else { continue }
            var evidence = evidence(slot, silence: 0, ownLate: 0)
            evidence.cause = .restored
            transition(slot, level, from: from, to: to, now, evidence, &events)
        }
    }

    /// Restores what was learned of a node with the same key. Returns what the bytes say of its silence; nil if they cannot be read.
    private mutating func restore(
        _ bytes: [UInt8], of version: String, _ slot: Int
    ) -> (node: WatchedNode, countdown: Countdown?, wasRenewed: Bool)? {
        guard let layout = Self.layout(of: version) else { return nil }
        var reader = BinaryReader(bytes)
        reader.layout = layout
        do throws(CorruptData) {
            let countdown: Countdown? = try layout >= StateLayout.countdowns ? reader.state() as Countdown : nil
            let stored: WatchedNode = try reader.state()
            let storedDetails: NodeColdState = try reader.state()
            let model = try Model(configuration.model, from: &reader)
            guard stored.key == nodes[slot].key else { return nil }
            var (restored, isNew, infeasibleLevels): ([Model.LevelState], Bool, UInt8) = ([], false, 0)
            for level in 0..<levelCount {
                if reader.isAtEnd {  // this level is new
                    restored.append(Model.levelState(of: threshold(slot, level)))
                    isNew = true
                    continue
                }
                let _: Int64 = try reader.integer()  // a deadline on another clock
                let policy: Policy = try reader.state()
                let levelState: Model.LevelState = try reader.state()
                let isSame = policy == effectivePolicy(slot, level).policy
                restored.append(isSame ? levelState : Model.levelState(of: threshold(slot, level)))
                isNew = isNew || !isSame
                if isSame { infeasibleLevels |= stored.infeasibleLevels & 1 << UInt8(level) }
            }
            nodes.models[slot] = model
            for level in 0..<levelCount { nodes[slot, level] = restored[level] }
            (nodes[slot].incarnation, nodes[slot].sequence) = (stored.incarnation, stored.sequence)
            (nodes[slot].missing, nodes[slot].confirmations) = (stored.missing, stored.confirmations)
            nodes[slot].infeasibleLevels = infeasibleLevels  // published before
            nodes[slot].announcedInterval = stored.announcedInterval
            countInfeasibleBudgets(of: slot)
            nodes.coldStates[slot].discarded = storedDetails.discarded
            if let job = storedDetails.job { (nodes[slot].isJob, nodes.coldStates[slot].job) = (true, job) }
            nodes.coldStates[slot].restoreLife(storedDetails.life, restarts: storedDetails.restarts)
            // With its time, which `lastSent` does not keep. A node that the earlier run did not hear has it there already.
            let wasUnheard = storedDetails.spared.countsFrom != nil
            nodes.coldStates[slot].former = wasUnheard ? storedDetails.former : stored.newest
            // Earlier layouts have timeouts without the present bounds.
            let isOutdated = isNew || layout < StateLayout.initialBudgets
            if isOutdated, stored.state.phase != .new { updateLevels(slot, after: nil) }
            return (stored, countdown, storedDetails.spared.wasRenewed)
        } catch {
            return nil
        }
    }

    /// New nodes begin above the lives of nodes that an earlier run forgot. Call this before nodes are restored.
    package mutating func restoreFormerLife(_ life: UInt32) { highestFormerLife = max(highestFormerLife, life) }

    /// Restores a node's pause from an earlier run. A pause that is over ends with the next step. Only its end is
    /// reported.
    package mutating func restore(_ pause: Pause, of key: NodeKey) {
        guard let slot = nodes.slot(of: key) else { return }
        var pause = pause
        pause.life = nodes.coldStates[slot].life
        nodes.coldStates[slot].pause = pause
        nodes[slot].flags.formUnion([.paused, .exempt])
        rearm(slot)
    }

    /// Published verdicts override learned state, which may be older.
    ///
    /// A level that was missing for some runs has a verdict from before them. That verdict may be that the node left,
    /// but trust at another level overrides it.
    ///
    /// Static, because `self` is being changed in part, and access to it would copy the rest.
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
        } else if hadLeft, !emitted.isEmpty, emitted.allSatisfy({ $0 == .suspected }) {
            state.phase = .left
            for level in 0..<levels { state.suspect(atLevel: level) }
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
}
