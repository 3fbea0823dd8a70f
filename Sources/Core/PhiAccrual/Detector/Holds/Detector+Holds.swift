// Mass silence: holds on suspicions.

extension Detector {
    /// Groups whose suspicions are held at present; nil stands for all nodes.
    package var heldGroups: [String?] {
        guard !holds.isEmpty else { return [] }
        return holds.active.filter { $0.candidate == nil }.map { $0.scope.map { nodes.groups.names[Int($0)] } }
    }

    /// Decides at the deadline of a node whether mass silence postpones its suspicion. Begins a hold if the silence is not its
    /// own, or an undecided hold if the sample cannot show it yet.
    mutating func checkMassSilence(of slot: Int, at due: Int64, into events: inout [Event]) {
        let node = nodes[slot]
        guard let rule = rules(slot).hold, node.state.isWatched, node.flags.isDisjoint(with: [.held, .wasHeld]),
            !isClosingDecisive(slot, at: due), isComparable(slot, under: rule)
        else { return }
        guard !isUnheld(slot, at: due) else {
            if !node.state.isSuspectedAnywhere,
                case .young(let scope, let found) = classify(slot, at: due, mayWait: false, under: rule)
            {
                emitOmission(scope, found, slot, at: due, under: rule, into: &events)
            }
            return
        }
        guard !node.state.isSuspectedAnywhere else {
            // The first nodes of a mass silence may be suspected before it shows. Their later levels are held with the others.
            let time = timeout(slot, 0) ?? 0
            if holds.isSilent(node, sinceTheBeginningOfOneWithin: time) { nodes[slot].flags.insert(.held) }
            return
        }
        if !holds.isEmpty, isCovered(slot, at: due) {
            nodes[slot].flags.insert(.held)
            return
        }
        switch classify(slot, at: due, under: rule) {
        case .single: return
        case .young(let scope, let found): return emitOmission(scope, found, slot, at: due, under: rule, into: &events)
        case .massSilence(let scope, let found): begin(scope, found, slot, at: due, under: rule, into: &events)
        case .undecided(let scope):
            let time = undecidedTime(slot, under: rule)
            guard time > 0, !holds.isActive(scope) else { return }
            let until = due.addingSaturated(time)
            holds.begin(
                ActiveHolds.Hold(
                    scope: scope, began: due, silentSince: node.lastArrival, until: until,
                    nextCheck: min(due.addingSaturated(ActiveHolds.undecidedCheckInterval), until), heard: 0,
                    sampledNodes: [],
                    candidate: ActiveHolds.SampledNode(slot: Int32(slot), key: node.key), rule: rule))
        }
        nodes[slot].flags.insert(.held)
    }

    /// For how long a hold has kept the first level from suspecting a node in this silence; nil if none has.
    func heldTime(_ slot: Int, in silence: Int64) -> Int64? {
        let node = nodes[slot]
        guard !node.flags.isDisjoint(with: [.held, .wasHeld]), node.state.isWatched,
            !node.state.isSuspected(atLevel: 0),
            let timeout = timeout(slot, 0), silence > timeout
        else { return nil }
        return silence - timeout
    }

    /// When the candidate's next heartbeat would arrive, every node with the same interval is either overdue or heard.
    private func undecidedTime(_ slot: Int, under rule: HoldRule) -> Int64 {
        min(nodes.models[slot].expectedGap ?? 0, rule.maxDuration)
    }

    /// Whether an active hold explains the silence of the node. A hold of all nodes does not if the path to its own group
    /// works all the time.
    private mutating func isCovered(_ slot: Int, at due: Int64) -> Bool {
        let group = nodes[slot].group
        if group > 0, holds.isActive(group) { return true }
        guard let began = holds.began(nil) else { return false }
        // Not only as of the last check: a queue that is emptied delivers much of a fleet between two checks.
        if group == 0 || holds.active.contains(where: { $0.scope == nil && isRecovering($0) }) { return true }
        // When a cut ends, a node may be heard once before its connection is replaced. Then the hold covers it unless its group was
        // heard since the hold began.
        let isReturned = nodes[slot].lastArrival >= began
        let own =
            isReturned
            ? SilenceSampler(expectedAt: began, now: due).sample(group, of: &self) : sample(group, for: slot, at: due)
        return !own.isHeard
    }

    /// Samples other nodes to classify the silence of one node.
    /// - Parameter mayWait: Whether the decision can be left to a later sample.
    private mutating func classify(
        _ slot: Int, at due: Int64, mayWait: Bool = true, under rule: HoldRule
    ) -> SilenceVerdict {
        let expectedAt = expectedArrival(of: slot)
        let isAnyHeard = nodes.groups.isAnyHeard(since: expectedAt)
        // Nodes whose name is unknown, and nodes of groups beyond the limit, belong to no group.
        let group = nodes[slot].group
        guard group != 0, nodes.groups.memberCount(of: group) < nodeCount else {
            return SilenceVerdict(
                all: sample(nil, for: slot, at: due), isAnyHeard: isAnyHeard, mayWait: mayWait, under: rule)
        }
        let own = sample(group, for: slot, at: due)
        let all = own.isHeard ? SilenceSample() : sample(nil, for: slot, at: due)
        return SilenceVerdict(
            own: own, of: group, all: all, isGroupHeard: nodes.groups.isHeard(group, since: expectedAt),
            isAnyHeard: isAnyHeard, mayWait: mayWait, under: rule)
    }

    func expectedArrival(of slot: Int) -> Int64 {
        nodes[slot].lastArrival.addingSaturated(nodes.models[slot].expectedGap ?? 0)
    }

    private mutating func begin(
        _ scope: ActiveHolds.Scope, _ found: SilenceSample, _ slot: Int, at now: Int64, heldSince start: Int64? = nil,
        under rule: HoldRule, into events: inout [Event]
    ) {
        // Two samples may disagree. A hold that is active covers the node.
        guard !holds.isActive(scope) else { return }
        let closed = countClosings(in: scope, explaining: found, under: rule)
        let duration = closed > 0 ? rule.reconnectionTime : rule.maxDuration
        let until = max(now, (start ?? now).addingSaturated(duration))
        let hold = ActiveHolds.Hold(
            scope: scope, began: now, silentSince: max(found.silentSince, nodes[slot].lastArrival), until: until,
            nextCheck: min(now.addingSaturated(ActiveHolds.checkInterval), until), heard: found.heard,
            sampledNodes: found.overdue, rule: rule, closed: closed)
        holds.begin(hold)
        emit(.begins, of: hold, at: now, into: &events)
    }

    /// Number of the nodes of a scope that closed their own connections, if that explains a mass silence: the path works, and the
    /// nodes only need time to reconnect. 0 if the other silent nodes are enough for a hold.
    private mutating func countClosings(
        in scope: ActiveHolds.Scope, explaining found: SilenceSample, under rule: HoldRule
    ) -> Int {
        let open = found.overdue.count { closing(of: Int($0.slot)) != .own }
        guard rule.reconnectionTime < rule.maxDuration, open < rule.minExcess, 2 * open < found.overdue.count else {
            return 0
        }
        var count = 0
        forEachMember(of: scope) { detector, slot in
            let state = detector.nodes[slot].state
            if state.isWatched, !state.isSuspectedAnywhere, detector.closing(of: slot) == .own { count += 1 }
        }
        return count
    }

    // MARK: Checks

    /// Checks every hold whose check is due.
    mutating func checkHolds(at now: Int64, into events: inout [Event]) {
        stepCount &+= 1
        while var hold = holds.dequeueDue(at: now) {
            if let candidate = hold.candidate {
                decide(hold, about: candidate, at: now, into: &events)
                continue
            }
            if hold.recoveredAt == nil, isRecovering(hold) { hold.recoveredAt = now }
            if now >= hold.until {
                end(hold, .expired, at: now, into: &events)
            } else if isOver(hold, at: now) {
                end(hold, .released, at: now, into: &events)
            } else {
                hold.nextCheck = min(now.addingSaturated(ActiveHolds.checkInterval), hold.until)
                holds.reschedule(hold)
            }
        }
    }

    /// Whether enough of the overdue nodes were heard again to show that the path works.
    private func isRecovering(_ hold: ActiveHolds.Hold) -> Bool {
        let needed = max(1, min(3, (hold.sampledNodes.count + 1) / 2))
        return hold.recoveredAt != nil || hold.sampledNodes.count { isHeardSince(hold.began, $0) } >= needed
    }
    /// Nodes reconnect within this time after the path works again.
    private static var reconnectionTime: Int64 { SelfObservation.reconnectionTime.nanoseconds }

    /// Whether a hold has no reason any more: few nodes of its scope are overdue, or those that are had time to reconnect.
    private mutating func isOver(_ hold: ActiveHolds.Hold, at now: Int64) -> Bool {
        guard configuration.rules.usesHolds else { return true }
        if let recoveredAt = hold.recoveredAt, now.subtractingSaturated(recoveredAt) >= Self.reconnectionTime {
            return true
        }
        let found = SilenceSampler(expectedAt: hold.began, now: now).sample(hold.scope, of: &self)
        return found.heard > 0 && !hold.rule.isShareReached(overdue: found.overdue.count, heard: found.heard)
    }

    /// Samples again for an undecided hold.
    private mutating func decide(
        _ undecidedHold: ActiveHolds.Hold, about candidate: ActiveHolds.SampledNode, at now: Int64,
        into events: inout [Event]
    ) {
        holds.end(undecidedHold)
        let slot = Int(candidate.slot)
        if isPresent(candidate), let rule = rules(slot).hold, nodes[slot].state.isWatched,
            nodes[slot].lastArrival < undecidedHold.began
        {
            switch classify(slot, at: now, mayWait: now < undecidedHold.until, under: rule) {
            case .massSilence(let scope, let found):
                // Pauses of the detector have moved its end, and do not count as time of the hold.
                let start = undecidedHold.until.subtractingSaturated(undecidedTime(slot, under: rule))
                begin(scope, found, slot, at: now, heldSince: start, under: rule, into: &events)
                return
            case .undecided where now < undecidedHold.until:
                var undecidedHold = undecidedHold
                undecidedHold.nextCheck = min(
                    now.addingSaturated(ActiveHolds.undecidedCheckInterval), undecidedHold.until)
                holds.begin(undecidedHold)
                return
            default: break
            }
        }
        // Deadlines that passed in the meantime take effect now, not at their own instants: no event lies in the past.
        forEachMember(of: undecidedHold.scope) { detector, slot in
            guard detector.nodes[slot].flags.contains(.held), detector.holds.heldUntil(detector.nodes[slot]) <= now
            else {
                return
            }
            // The others get checks of their own.
            if slot == Int(candidate.slot) { detector.nodes[slot].flags.insert(.wasHeld) }
            detector.endHold(slot, undecidedHold, until: now, at: now)
        }
    }

    // MARK: Ends

    private mutating func end(
        _ hold: ActiveHolds.Hold, _ phase: HoldChange.Phase, at now: Int64, into events: inout [Event]
    ) {
        holds.end(hold)
        emit(phase, of: hold, at: now, into: &events)
        // Heartbeats that were delayed on their way arrive all at once.
        suspendLearning(from: hold.silentSince, to: now.addingSaturated(ActiveHolds.checkInterval))
        // Where none of the silent nodes returns while others are heard, the silence was their own: there is nothing to wait for.
        let isReconnecting = phase == .released && hold.sampledNodes.contains { isHeardSince(hold.began, $0) }
        forEachMember(of: hold.scope) { detector, slot in
            let node = detector.nodes[slot]
            // A silence that an earlier hold covered gets no further time.
            let isSilent =
                !node.flags.contains(.wasHeld) && node.lastArrival < hold.began && node.state.isTrusted
                && detector.rules(slot).hold != nil && detector.isOverdue(slot, at: now)
                && !detector.isUnheld(slot, at: now)
            guard isSilent || node.flags.contains(.held) else { return }
            var until = isReconnecting ? detector.reconnected(slot, hold, at: now) : now
            // Another hold may still cover the node, but no silence is held for longer than the first of them may last. Otherwise
            // holds of its group and of all nodes could take turns for ever.
            let covered = detector.holds.heldUntil(node)
            if phase != .expired, covered > now {
                let began = detector.holds.began(hold.scope == nil ? node.group : nil) ?? .min
                guard node.flags.contains(.held), began > hold.began else { return }
                until = max(until, min(covered, hold.until))
            }
            detector.nodes[slot].flags.formUnion([.exempt, .wasHeld])
            detector.endHold(slot, hold, until: until, at: now)
        }
    }

    /// Until when a node may reconnect after a hold. One silence is held for no longer than a hold may last.
    private func reconnected(_ slot: Int, _ hold: ActiveHolds.Hold, at now: Int64) -> Int64 {
        // Retransmission timeouts double (RFC 6298, section 5.5), so after a cut a connection may stay silent for as long again.
        let silence = (hold.recoveredAt ?? now).subtractingSaturated(hold.silentSince)
        let time = min(Self.reconnectionTime, max(silence, timeout(slot, 0) ?? Self.reconnectionTime))
        return max(now, min(now.addingSaturated(time), hold.until))
    }

    /// The silence of a node is not held any more. Its deadlines are at `instant` or later. A level whose deadline would pass
    /// before follows the level before it by one interval.
    private mutating func endHold(_ slot: Int, _ hold: ActiveHolds.Hold, until instant: Int64, at now: Int64) {
        nodes[slot].flags.remove(.held)
        var earliest = instant
        var (first, levels) = (instant, UInt8(0))
        for level in 0..<levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
            let deadline = schedule[slot, level]
            guard deadline != DeadlineSchedule.none, deadline < earliest else { continue }
            first = min(first, deadline)
            levels |= 1 << UInt8(level)
            schedule.set(slot, level, to: earliest)
            earliest = earliest.addingSaturated(nodes.models[slot].expectedGap ?? 0)
        }
        delayGrace(slot, until: now)
        rearm(slot)
        guard first < instant else { return }
        nodes.coldStates[slot].heldSilence = HeldSilence(
            began: Instant(nanoseconds: hold.began), reason: hold.reason, held: instant.subtractingSaturated(first),
            silentSince: Instant(nanoseconds: nodes[slot].lastArrival), levels: levels)
    }

    private func isHeardSince(_ instant: Int64, _ sampled: ActiveHolds.SampledNode) -> Bool {
        isPresent(sampled) && nodes[Int(sampled.slot)].lastArrival >= instant
    }

    /// Whether the node is still watched: a forgotten node is no evidence.
    private func isPresent(_ sampled: ActiveHolds.SampledNode) -> Bool {
        let slot = Int(sampled.slot)
        return nodes.slots.contains(slot) && nodes[slot].key == sampled.key && nodes.isInUse(slot)
    }

    // MARK: Members and events

    private mutating func forEachMember(of scope: ActiveHolds.Scope, _ body: (inout Self, Int) -> Void) {
        if let scope {
            for slot in nodes.groups.members(of: scope) { body(&self, Int(slot)) }
        } else {
            for slot in nodes.slots where nodes.isInUse(slot) { body(&self, slot) }
        }
    }

    /// Reports a mass silence that is not held.
    private mutating func emitOmission(
        _ scope: ActiveHolds.Scope, _ found: SilenceSample, _ slot: Int, at now: Int64, under rule: HoldRule,
        into events: inout [Event]
    ) {
        guard holds.mayReportOmission(in: scope, at: now, under: rule) else { return }
        events.append(
            .hold(
                HoldChange(
                    phase: .omitted, group: scope.map { nodes.groups.names[Int($0)] }, at: Instant(nanoseconds: now),
                    began: Instant(nanoseconds: now),
                    silentSince: Instant(nanoseconds: max(found.silentSince, nodes[slot].lastArrival)),
                    overdue: found.overdue.count + found.youngOverdue, heard: found.heard + found.youngHeard,
                    nodes: scope.map { nodes.groups.memberCount(of: $0) } ?? nodeCount, restarted: found.restarted)))
    }

    private func emit(_ phase: HoldChange.Phase, of hold: ActiveHolds.Hold, at now: Int64, into events: inout [Event]) {
        events.append(
            .hold(
                HoldChange(
                    phase: phase, group: hold.scope.map { nodes.groups.names[Int($0)] }, at: Instant(nanoseconds: now),
                    began: Instant(nanoseconds: hold.began), silentSince: Instant(nanoseconds: hold.silentSince),
                    overdue: hold.sampledNodes.count,
                    heard: phase == .begins ? hold.heard : hold.sampledNodes.count { isHeardSince(hold.began, $0) },
                    nodes: hold.scope.map { nodes.groups.memberCount(of: $0) } ?? nodeCount, closed: hold.closed)))
    }
}
