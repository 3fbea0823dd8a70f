/// Decides when a silence is one of many, and for how long its suspicion then waits.
///
/// If most nodes fall silent together, the network has probably failed, and not the nodes. Counting all silent nodes would cost time
/// at each heartbeat. So the coordinator looks at a sample of other nodes only when a node's time is up, and `SilenceVerdict` judges
/// that sample. A hold is then checked a few times a second, until the nodes are heard again or its time is over.
///
/// A carrier that is silent needs no sample. All its nodes are held, whatever their groups and intervals are, until it is heard again.
///
/// The coordinator changes no node and no clock. It says which node waits until when, and which nodes are released.
struct HoldCoordinator: Sendable {
    typealias Hold = ActiveHolds.Hold
    typealias Scope = ActiveHolds.Scope

    /// What follows from the check of a hold.
    struct Outcome {
        var releases: [HoldRelease] = []
        /// Heartbeats that were delayed on their way arrive all at once, so gaps in this period must not be learned.
        var disturbance: (start: Instant, end: Instant)?

        func apply(
            to clocks: inout SilenceClocks, _ learner: inout Learner, in nodes: inout NodeTable, at now: Instant
        ) {
            if let disturbance { learner.noteDisturbance(from: disturbance.start, to: disturbance.end) }
            for release in releases {
                if release.reason != .undecided { nodes[release.slot].flags.insert(.exempt) }
                clocks.released(release, in: nodes, at: now)
            }
        }
    }

    private(set) var holds = ActiveHolds()
    private(set) var random: SplitMix64

    /// Nodes reconnect within this time after the path works again.
    private static var reconnectionTime: Int64 { SelfObservation.reconnectionTime.nanoseconds }

    /// Each active hold costs time at each check. If more carriers fail at once, that is a mass silence of groups or of all nodes.
    private static let maxHeldCarriers = 64

    @inline(__always) var isEmpty: Bool { holds.isEmpty }
    @inline(__always) var nextCheck: Instant { Instant(nanoseconds: holds.nextCheck) }

    /// The groups of the published holds, each once; nil stands for all nodes.
    func heldGroups(in nodes: NodeTable) -> [String?] {
        let names = holds.active.filter { $0.candidate == nil }.flatMap { $0.groups(in: nodes) }
        var seen: Set<String?> = []
        return names.filter { seen.insert($0).inserted }
    }

    /// Whether a published hold covers the node's group or its carrier.
    @inline(__always) func covers(_ slot: Int, in nodes: NodeTable) -> Bool {
        guard !holds.isEmpty else { return false }
        return holds.publishedSince(for: nodes.scopes(of: slot)) != nil
    }

    /// An arrival may settle an undecided hold.
    mutating func noteArrival(at now: Instant) { holds.recheckSoon(at: now.nanoseconds) }

    /// A time in which the detector could hear no node is no time of a hold.
    mutating func lengthen(by time: Duration) { holds.lengthen(by: max(0, time.nanoseconds)) }

    // MARK: Beginnings

    /// Until when the suspicion of a node whose time is up must wait; nil if its silence is its own.
    mutating func delay(of slot: Int, in fleet: SilentFleet, at due: Instant, into events: inout [Event])
        -> Instant?
    {
        let isHeld = fleet.clocks[slot].heldUntil != nil
        guard isHeld || beginHolding(slot, in: fleet, at: due.nanoseconds, into: &events) else { return nil }
        return Instant(nanoseconds: holds.heldUntil(fleet.nodes.scopes(of: slot)))
    }

    /// Whether a hold would delay the suspicion of a suspected node if it were trusted. This begins no hold, and changes no later sample.
    func wouldDelay(_ slot: Int, in fleet: SilentFleet, at due: Instant) -> Bool {
        guard let rule = fleet.nodes.rules(slot).hold, fleet.hasHoldTimeLeft(slot, at: due.nanoseconds),
            !fleet.fallsShort(slot), !fleet.isUnheld(slot, at: due.nanoseconds)
        else { return false }
        if covers(slot, in: fleet.nodes) { return true }
        guard fleet.isComparable(slot, under: rule) else { return false }
        var random = random
        let verdict = fleet.classify(slot, at: due.nanoseconds, mayWait: false, under: rule, using: &random)
        if case .massSilence = verdict { return true }
        return false
    }

    /// Returns whether a hold covers the node. Begins one if its silence is one of many, or if the sample cannot show that yet.
    private mutating func beginHolding(
        _ slot: Int, in fleet: SilentFleet, at due: Int64, into events: inout [Event]
    ) -> Bool {
        let node = fleet.nodes[slot]
        guard let rule = fleet.nodes.rules(slot).hold, node.state.isWatched, fleet.hasHoldTimeLeft(slot, at: due),
            !fleet.isClosingDecisive(slot), !fleet.fallsShort(slot)
        else { return false }
        if let isHeld = holdWithCarrier(slot, in: fleet, at: due, under: rule, into: &events) { return isHeld }
        guard fleet.isComparable(slot, under: rule) else { return false }
        let mayBeHeld = !fleet.isUnheld(slot, at: due)
        guard !node.state.isSuspectedAnywhere else {
            // The first nodes of a mass silence may be suspected before it shows. Their later levels are held with the others.
            return mayBeHeld && holds.isSilent(node, sinceTheBeginningOfOneWithin: fleet.nodes.timeout(slot, 0) ?? 0)
        }
        if mayBeHeld, isCovered(slot, in: fleet, at: due) { return true }
        let mayWait = mayBeHeld && !fleet.clocks[slot].wasHeld
        switch fleet.classify(slot, at: due, mayWait: mayWait, under: rule, using: &random) {
        case .young(let scope, let found):
            if holds.mayReportOmission(in: scope, at: due, under: rule) {
                events.append(.hold(fleet.omission(in: scope, found, slot, at: due)))
            }
            return false
        case .massSilence(let scope, let found) where mayBeHeld:
            begin(scope, found, slot, in: fleet, at: due, heldSince: due, under: rule, into: &events)
            return true
        case .undecided(let scope) where mayWait:
            let until = due.addingSaturated(fleet.undecidedTime(slot, under: rule))
            guard until > due, !holds.isActive(scope) else { return false }
            holds.begin(
                Hold(
                    scope: scope, began: due, silentSince: node.lastArrival, until: until,
                    nextCheck: min(due.addingSaturated(ActiveHolds.undecidedCheckInterval), until), heard: 0,
                    sampledNodes: [], candidate: ActiveHolds.SampledNode(slot: Int32(slot), key: node.key), rule: rule))
            return true
        case .single, .massSilence, .undecided: return false
        }
    }

    /// Returns whether the hold of the node's carrier covers it, and begins that hold if needed. Nil if no silent carrier decides that.
    private mutating func holdWithCarrier(
        _ slot: Int, in fleet: SilentFleet, at due: Int64, under rule: HoldRule, into events: inout [Event]
    ) -> Bool? {
        let now = Instant(nanoseconds: due)
        guard let number = fleet.nodes.carriers.number(of: slot), let entry = fleet.carrier(cuttingOff: slot, at: now),
            let foundSilentAt = entry.foundSilentAt
        else { return nil }
        if holds.isActive(number) { return true }
        guard holds.active.count(where: { $0.carrier != nil }) < Self.maxHeldCarriers else { return nil }
        // A slow node may time out long after the others. It needs no second hold.
        let until = foundSilentAt.nanoseconds.addingSaturated(rule.maxDuration)
        guard due < until, !fleet.nodes[slot].state.isSuspectedAnywhere else { return false }
        let witnesses = fleet.witnesses(against: entry, at: now)
        guard witnesses.count >= Carrier.minWitnesses else { return nil }
        let hold = Hold(
            scope: number, began: due, silentSince: entry.lastHeard.nanoseconds, until: until,
            nextCheck: min(due.addingSaturated(ActiveHolds.checkInterval), until), heard: 0,
            sampledNodes: witnesses, rule: rule, carrier: fleet.heldNodes(of: entry))
        holds.begin(hold)
        events += fleet.events(.begins, of: hold, at: due)
        return true
    }

    /// Whether an active hold explains the silence of the node. A hold of all nodes does not if the path to its own group
    /// works all the time.
    private mutating func isCovered(_ slot: Int, in fleet: SilentFleet, at due: Int64) -> Bool {
        let group = fleet.nodes[slot].group
        if group > 0, holds.isActive(group) { return true }
        guard let began = holds.began(nil) else { return false }
        // Not only as of the last check: a queue that is emptied delivers much of a fleet between two checks.
        if group == 0 || holds.active.contains(where: { $0.scope == nil && fleet.isRecovering(from: $0) }) {
            return true
        }
        // When a cut ends, a node may be heard once before its connection is replaced. Then the hold covers it unless its group was
        // heard since the hold began.
        let hasReturned = fleet.nodes[slot].lastArrival >= began
        let sampler = hasReturned ? SilenceSampler(expectedAt: began, now: due) : fleet.sampler(for: slot, at: due)
        return !sampler.sample(group, of: fleet, using: &random).isHeard
    }

    private mutating func begin(
        _ scope: Scope, _ found: SilenceSample, _ slot: Int, in fleet: SilentFleet, at now: Int64,
        heldSince start: Int64, under rule: HoldRule, into events: inout [Event]
    ) {
        // Two samples may disagree. A hold that is active covers the node.
        guard !holds.isActive(scope) else { return }
        let closed = fleet.countClosings(in: scope, explaining: found, under: rule)
        let duration = closed > 0 ? rule.reconnectionTime : rule.maxDuration
        assert(duration <= rule.maxDuration, "closed connections only shorten a hold")
        let until = max(now, start.addingSaturated(duration))
        let hold = Hold(
            scope: scope, began: now, silentSince: max(found.silentSince, fleet.nodes[slot].lastArrival), until: until,
            nextCheck: min(now.addingSaturated(ActiveHolds.checkInterval), until), heard: found.heard,
            sampledNodes: found.overdue, rule: rule, closed: closed)
        holds.begin(hold)
        events += fleet.events(.begins, of: hold, at: now)
    }

    // MARK: Checks

    /// Checks the hold whose check is next. Apply the outcome before the next call.
    mutating func checkNext(in fleet: SilentFleet, into events: inout [Event]) -> Outcome {
        let now = holds.nextCheck
        guard var hold = holds.dequeueDue(at: now) else { return Outcome() }
        if let candidate = hold.candidate { return decide(hold, about: candidate, in: fleet, at: now, into: &events) }
        if hold.recoveredAt == nil, fleet.isRecovering(from: hold) { hold.recoveredAt = now }
        if now >= hold.until { return end(hold, .expired, in: fleet, at: now, into: &events) }
        if isOver(hold, in: fleet, at: now) { return end(hold, .released, in: fleet, at: now, into: &events) }
        hold.nextCheck = min(now.addingSaturated(ActiveHolds.checkInterval), hold.until)
        holds.reschedule(hold)
        return Outcome()
    }

    /// Whether a hold has no reason any more: few nodes of its scope are overdue, or those that are had time to reconnect.
    private mutating func isOver(_ hold: Hold, in fleet: SilentFleet, at now: Int64) -> Bool {
        guard fleet.nodes.settings.rules.usesHolds else { return true }
        if hold.carrier != nil { return hold.scope.flatMap { fleet.nodes.carriers[$0]?.foundSilentAt } == nil }
        if let recoveredAt = hold.recoveredAt, now.subtractingSaturated(recoveredAt) >= Self.reconnectionTime {
            return true
        }
        let found = SilenceSampler(expectedAt: hold.began, now: now).sample(hold.scope, of: fleet, using: &random)
        return found.heard > 0 && !hold.rule.isShareReached(overdue: found.overdue.count, heard: found.heard)
    }

    /// Samples again for an undecided hold.
    private mutating func decide(
        _ hold: Hold, about candidate: ActiveHolds.SampledNode, in fleet: SilentFleet, at now: Int64,
        into events: inout [Event]
    ) -> Outcome {
        holds.end(hold)
        let slot = Int(candidate.slot)
        if fleet.isPresent(candidate), let rule = fleet.nodes.rules(slot).hold, fleet.nodes[slot].state.isWatched,
            fleet.nodes[slot].lastArrival < hold.began
        {
            switch fleet.classify(slot, at: now, mayWait: now < hold.until, under: rule, using: &random) {
            case .massSilence(let scope, let found):
                // Pauses of the detector have moved its end, and do not count as time of the hold.
                let start = hold.until.subtractingSaturated(fleet.undecidedTime(slot, under: rule))
                begin(scope, found, slot, in: fleet, at: now, heldSince: start, under: rule, into: &events)
                return Outcome()
            case .undecided where now < hold.until:
                var hold = hold
                hold.nextCheck = min(now.addingSaturated(ActiveHolds.undecidedCheckInterval), hold.until)
                holds.begin(hold)
                return Outcome()
            case .undecided, .single, .young: break
            }
        }
        var outcome = Outcome()
        fleet.forEachNode(in: hold.scope) { member in
            guard fleet.clocks[member].heldUntil != nil, holds.heldUntil(fleet.nodes.scopes(of: member)) <= now else {
                return
            }
            // Only the candidate was judged. The other nodes get samples of their own.
            outcome.releases.append(HoldRelease(member, from: hold, reconnectsBy: now, countsAsHeld: member == slot))
        }
        return outcome
    }

    // MARK: Ends

    /// A carrier is heard again.
    mutating func release(
        carrier number: CarrierTable.Number, in fleet: SilentFleet, at now: Instant, into events: inout [Event]
    ) -> Outcome {
        guard let hold = holds.dequeue(where: { $0.scope == number }) else { return Outcome() }
        return end(hold, .released, in: fleet, at: now.nanoseconds, into: &events)
    }

    private mutating func end(
        _ hold: Hold, _ phase: HoldChange.Phase, in fleet: SilentFleet, at now: Int64, into events: inout [Event]
    ) -> Outcome {
        holds.end(hold)
        events += fleet.events(phase, of: hold, at: now)
        let settled = Instant(nanoseconds: now.addingSaturated(ActiveHolds.checkInterval))
        var outcome = Outcome(disturbance: (Instant(nanoseconds: hold.silentSince), settled))
        // Where none of the silent nodes returns while others are heard, the silence was their own: there is nothing to wait for.
        let isReconnecting = phase == .released && (hold.carrier != nil || fleet.countReturned(from: hold) > 0)
        fleet.forEachNode(in: hold.scope) { slot in
            let scopes = fleet.nodes.scopes(of: slot)
            let isHeld = fleet.clocks[slot].heldUntil != nil
            guard isHeld || fleet.wouldBeHeld(slot, by: hold, at: now) else { return }
            var until = isReconnecting ? Self.reconnection(after: hold, fleet.nodes.timeout(slot, 0), at: now) : now
            // Another hold may still cover the node, but no silence is held for longer than the first of them may last. Otherwise
            // holds of its group and of all nodes could take turns for ever.
            let covered = holds.heldUntil(scopes)
            if phase != .expired, covered > now {
                guard isHeld, holds.heldSince(scopes) ?? .min > hold.began else { return }
                until = max(until, min(covered, hold.until))
            }
            assert(until <= max(now, hold.until), "no silence is held for longer than a hold may last")
            outcome.releases.append(HoldRelease(slot, from: hold, reconnectsBy: until, countsAsHeld: true))
        }
        return outcome
    }

    /// Until when a node with this timeout may reconnect after a hold.
    private static func reconnection(after hold: Hold, _ timeout: Int64?, at now: Int64) -> Int64 {
        // Retransmission timeouts double (RFC 6298, section 5.5), so after a cut a connection may stay silent for as long again.
        let silence = (hold.recoveredAt ?? now).subtractingSaturated(hold.silentSince)
        let time = min(reconnectionTime, max(silence, timeout ?? reconnectionTime))
        return max(now, min(now.addingSaturated(time), hold.until))
    }

    // MARK: Restarts of nodes

    /// A node that ends a held silence with a restart was down. So was one that is suspected instead of being held again.
    /// - Precondition: The heartbeat of the new start is not applied yet.
    func disproof(byRestartOf slot: Int, in fleet: SilentFleet, at now: Instant) -> DisprovedHold? {
        let node = fleet.nodes[slot]
        let silence = fleet.clocks[slot]
        guard node.state.isWatched, !node.isPaused else { return nil }
        let isHeld = holds.publishedSince(for: fleet.nodes.scopes(of: slot)).map {
            fleet.isOverdue(slot, at: $0) || silence.heldUntil != nil
        }
        let wasHeld = silence.heldSilence.map { $0.reason != .undecided }
        let wasRefused = node.state.isSuspectedAnywhere && fleet.isUnheld(slot, at: now.nanoseconds)
        guard isHeld == true || wasHeld == true || wasRefused else { return nil }
        return DisprovedHold(
            until: now.nanoseconds.addingSaturated(DisprovedHold.lifetime),
            hadSharedClosing: fleet.nodes.closing(of: slot) == .shared)
    }
}

/// The end of a hold for one node.
struct HoldRelease {
    let slot: Int
    let began: Instant
    let reconnectsBy: Instant
    /// When the hold has expired, or would have.
    let limit: Instant
    let reason: HeldSilence.Reason
    /// Whether the node's silence has now had its hold.
    let countsAsHeld: Bool

    fileprivate init(_ slot: Int, from hold: ActiveHolds.Hold, reconnectsBy: Int64, countsAsHeld: Bool) {
        self.slot = slot
        began = Instant(nanoseconds: hold.began)
        self.reconnectsBy = Instant(nanoseconds: reconnectsBy)
        limit = Instant(nanoseconds: hold.until)
        reason = hold.reason
        self.countsAsHeld = countsAsHeld
    }
}
