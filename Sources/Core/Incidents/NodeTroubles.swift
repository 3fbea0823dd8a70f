import PhiAccrual
import PhiAlertTiming

/// Follows each node from verdict to verdict, and tells the kinds of incident what that means for them.
///
/// Only evidence ends a node's trouble: a heartbeat, a goodbye, or an operator who forgets the node. If a detector merely drops a
/// node that is down, at the end of its retention or with its state, the node stays down here. A healthy node that a detector loses
/// must be heard again, or it is down too.
struct NodeTroubles: Sendable {
    typealias Slot = Fleet.Slot

    /// So many dropped nodes are always kept.
    static let maxDropped = 10_000
    /// Further dropped nodes are forgotten so many at a time, because choosing them takes a look at all.
    private static let maxExcess = 1000
    /// How soon a node is examined again that is due, and waits for the domain of its parent.
    private static let retryInterval = Duration.milliseconds(250)

    var fleet: Fleet
    var outages: Outages
    var unstable = UnstableNodes()
    var shortages: Shortages
    var replacements = Replacements()
    private(set) var settings: IncidentSettings
    /// A node may be paused before its first verdict.
    private(set) var pauses = NodePauses()
    /// When the detector dropped each node that is still followed here.
    private(set) var dropped = Timers<NodeIdentity>()
    /// Rises whenever the dropped nodes, or their pauses, change.
    private(set) var droppedRevision = 0
    /// By when each healthy node that the detector has lost must be heard again.
    private var rejoinTimers = Timers<NodeIdentity>()
    /// For each node, when its clock or its flapping next calls for a decision.
    var timers = Timers<Slot>()
    /// While a later level counts: from when on the first level has more than silence against a node.
    var evidenceOfFirstLevel: [NodeIdentity: Instant] = [:]

    init(_ settings: IncidentSettings, at moment: Moment) {
        fleet = Fleet(settings, at: moment)
        outages = Outages(settings)
        shortages = Shortages(settings)
        self.settings = settings
    }

    var nextDeadline: Instant? {
        earliest(
            pauses.nextEnd, timers.next, rejoinTimers.next, outages.nextDeadline, unstable.nextDeadline,
            shortages.nextDeadline, fleet.alertPauses.nextEnd, fleet.hosts.due)
    }

    var stopRules: StopRules { StopRules(settings: settings) }

    subscript(identity: NodeIdentity) -> Fleet.Node? { fleet.slots[identity].map { fleet[$0] } }

    mutating func change(_ settings: IncidentSettings, at now: Instant) {
        self.settings = settings
        fleet.change(domainNames: settings.domains)
        fleet.alerts.waits = settings.waits
        for slot in Set(fleet.alerts.clocks.keys).union(fleet.stops.starts.keys).sorted() {
            setTimer(of: slot, at: now)
        }
        outages.settings = settings
        outages.table.changed.formUnion(outages.table.outages.keys)
        shortages.change(settings, in: fleet)
        for slot in replacements.replaced.filter(settings.isReplaceable).compactMap({ fleet.slots[$0] }).sorted() {
            retire(slot, at: now)
        }
    }

    /// - Parameter canHear: Whether the observer would learn of a node that is heard now.
    mutating func advance(to moment: Moment, canHear: Bool) {
        let now = moment.now
        while let identity = rejoinTimers.popDue(at: now) {
            guard canHear else {
                rejoinTimers[identity] = timeToRejoin(identity).map { now + $0 }
                continue
            }
            let cause = Evidence.Cause.joinTimeout.rawValue
            let labels = self[identity]?.labels ?? [:]
            setDropped(NodeVerdict(identity, .suspected, since: moment.time, cause: cause, labels: labels), at: now)
        }
        while let node = pauses.popEnded(at: now) { resume(node, at: now) }
        while let slot = timers.popDue(at: now) { examine(slot, at: moment) }
        for pair in replacements.match(in: fleet) where settings.isReplaceable(fleet[pair.dead].identity) {
            replace(pair, at: now)
        }
        let placement = outages.advance(to: now, in: &fleet)
        for slot in placement.waiting { awaitNextChange(of: slot, at: now) }
        for slot in placement.blocked { timers[slot] = now + Self.retryInterval }
        for slot in placement.joined { noteOpening(of: slot, at: now) }
        unstable.advance(to: now, in: fleet)
        shortages.advance(to: now)
    }

    /// What there is to say about a subject at present.
    mutating func finding(about subject: Subject, open: Incident?, at moment: Moment) -> Finding? {
        switch subject.kind {
        case .node, .domain:
            guard let cause = Outage.Cause(subject) else { return nil }
            return outages.finding(about: cause, since: open?.began, in: fleet, at: moment)
        case .unstable: return unstable.finding(about: subject, in: fleet, at: moment)
        case .group:
            defer { for slot in exchange(&shortages.excused, with: []) { timers[slot] = moment.now } }
            return shortages.finding(about: subject.name, hasIncident: open != nil, in: &fleet, at: moment)
        case .blind: return nil
        }
    }

    // MARK: Verdicts

    /// - Parameter endReason: Why the node leaves its incident if this verdict trusts it.
    mutating func set(
        _ verdict: NodeVerdict, followsFirstLevel: Bool, endReason: Incident.EndReason = .recovered, at now: Instant
    ) {
        guard verdict.verdict != .new else { return }
        let verdict = stopRules.suspicion(replacing: verdict, in: fleet, at: now) ?? verdict
        if settings.isReplaceable(verdict.node) { replacements.recall(verdict, at: now) }
        if replacements.replaced.contains(verdict.node) {
            if verdict.verdict == .suspected, settings.isReplaceable(verdict.node) { return }
            if verdict.isTrust || verdict.verdict == .left { replacements.replaced.remove(verdict.node) }
        }
        guard verdict.verdict != .forgotten else { return follow(forgetting: verdict, at: now) }
        noteWatched(verdict.node)
        let slot = fleet.slot(for: verdict.node)
        let before = fleet[slot]
        let isAbsent = pauses[verdict.node] != nil
        if verdict.verdict == .suspected {
            fleet.noteFailure(of: slot, verdict)
            noteSuspicion(verdict, of: slot, at: now)
            if !before.isSuspected, !isAbsent, !before.hasPausedAlerts { countFailure(of: slot, at: now) }
            if !before.isDown { outages.noteSuspicion(of: slot) }
        }
        let reason = verdict.isRetraction ? .reconfigured : endReason
        let awaySince = before.isSuspected ? fleet[clock: slot]?.awaySince : nil
        if verdict.verdict == .left, before.isDown { endTrouble(of: slot, .left, at: now) }
        fleet.change(slot, at: now) { node in
            node.adopt(verdict)
            node.followsFirstLevel = followsFirstLevel
            node.isAbsent = isAbsent
            node.isBackInPause = isAbsent && (before.isDown || before.isBackInPause)
        }
        if verdict.isTrust, before.isSuspected {
            fleet.change(slot, at: now) { $0.endReason = reason }
            if verdict.isRetraction { endTrouble(of: slot, reason, at: now) }
            noteTrust(verdict, in: slot, at: now)
            followReturn(of: slot, at: now)
        }
        replacements.note(verdict, on: slot, before: before, in: fleet)
        if fleet[slot].isHeard, !before.isHeard || before.labels != fleet[slot].labels {
            outages.noteNewcomer(slot, in: fleet)
        }
        if stopRules.counts(verdict) {
            stopRules.begin(verdict, of: slot, before: before, awaySince: awaySince, in: &fleet, at: now)
        } else {
            endStop(of: slot, by: verdict, at: now)
        }
        noteChange(of: slot, at: now)
        // The warning about a trust that was withheld may be over.
        if before.heardUntil != nil { timers[slot] = now }
    }

    private mutating func endStop(of slot: Slot, by verdict: NodeVerdict, at now: Instant) {
        if verdict.verdict == .left { unstable.remove(slot, .left, in: fleet) }
        if stopRules.end(stopOf: slot, by: verdict, in: &fleet, at: now) {
            if fleet.isFlapping(slot, at: now) { unstable.noteRestart(of: slot) }
            warnIfFlapping(slot, at: now)
        }
    }

    /// Suspects a node without a verdict of its detector.
    mutating func suspect(by suspicion: NodeVerdict, followsFirstLevel: Bool = false, at now: Instant) {
        let isDropped = dropped[suspicion.node] != nil
        set(suspicion, followsFirstLevel: followsFirstLevel, at: now)
        if isDropped { drop(suspicion.node, at: now) }
    }

    private mutating func follow(forgetting verdict: NodeVerdict, at now: Instant) {
        // Only an operator forgets a node without a cause.
        guard let cause = verdict.cause else { return forget(verdict.node, at: now) }
        guard cause == Evidence.Cause.displaced.rawValue, let node = self[verdict.node], node.isHeard else {
            return drop(verdict.node, at: now)
        }
        // Only a dead node is displaced. A cluster has no time to vote on the suspicion of a later level.
        setDropped(NodeVerdict(verdict.node, .suspected, since: verdict.since, labels: node.labels), at: now)
    }

    /// Goes through a suspicion of a job that is over, unless the job was paused at its end, or has been since.
    mutating func set(
        past suspicion: NodeVerdict, endedBy trust: NodeVerdict, followsFirstLevel: Bool, at moment: Moment
    ) {
        guard let slot = fleet.slots[suspicion.node], !fleet[slot].isSuspected, pauses[suspicion.node] == nil,
            fleet.resumptions[slot].map({ $0 < moment.instant(of: trust.since) }) ?? true
        else { return }
        set(suspicion, followsFirstLevel: followsFirstLevel, at: moment.now)
        noteSuccess(of: suspicion.node, time: nil, at: moment.now)
        set(trust, followsFirstLevel: false, at: moment.now)
    }

    /// The node is no longer down. If it flaps, it is unstable from now on.
    mutating func endTrouble(of slot: Slot, _ reason: Incident.EndReason, at now: Instant) {
        let heardAt = min(now, fleet[clock: slot]?.backAt ?? now)
        fleet.flapping[slot]?.recover(at: now)
        outages.clear(slot, reason, heardAt: heardAt, in: &fleet, at: now)
        fleet.change(slot, at: now) { node in
            node.phase = .up
            node.cause = nil
            node.carrier = nil
        }
        if reason != .left, !fleet[slot].isPaused { warnIfFlapping(slot, at: now) }
        // Failures in a pause do not count, so the node may have become steady while it was suspected.
        if unstable.contains(slot), !fleet.isFlapping(slot, at: now) { timers[slot] = now }
    }

    private mutating func noteWatched(_ identity: NodeIdentity) {
        guard dropped.count > 0 || rejoinTimers.count > 0 else { return }
        rejoinTimers[identity] = nil
        if dropped[identity] != nil { droppedRevision += 1 }
        dropped[identity] = nil
    }

    mutating func noteChange(of slot: Slot, at now: Instant) {
        setTimer(of: slot, at: now)
        outages.noteChange(of: slot)
        unstable.noteChange(of: slot)
        shortages.noteChange(in: fleet[slot].identity.group, of: fleet)
    }

    /// The detector no longer watches a node, and no operator asked for that.
    mutating func drop(_ identity: NodeIdentity, at now: Instant) {
        guard dropped[identity] == nil else { return }
        let timeToRejoin = timeToRejoin(identity)
        guard let slot = fleet.slots[identity],
            fleet[slot].isDown || unstable.contains(slot) || fleet.awaitsStop(of: slot) || timeToRejoin != nil
        else { return forget(identity, at: now) }
        noteWatched(identity)
        if fleet[slot].isSuspected { fleet[clock: slot]?.noteRelapse() }
        rejoinTimers[identity] = timeToRejoin.map { now + $0 }
        dropped[identity] = now
        droppedRevision += 1
        guard dropped.count >= Self.maxDropped + Self.maxExcess else { return }
        for node in excessOfDroppedNodes { forget(node, at: now) }
    }

    /// A node that the detector has dropped is followed only for as long as it is in trouble, or may still rejoin.
    mutating func forgetIfOnlyDropped(_ slot: Slot, at now: Instant) {
        let identity = fleet[slot].identity
        guard dropped.count > 0, dropped[identity] != nil, rejoinTimers[identity] == nil else { return }
        if !fleet[slot].isDown, !fleet.isFlapping(slot, at: now), !fleet.awaitsStop(of: slot) {
            forget(identity, at: now)
        }
    }

    /// Counts a node as down that no detector watches.
    mutating func setDropped(_ suspicion: NodeVerdict, at now: Instant) {
        set(suspicion, followsFirstLevel: false, at: now)
        drop(suspicion.node, at: now)
    }

    /// Nil unless the node is healthy, and its timeout is known. A quorum needs three heartbeats until it trusts the node again.
    private func timeToRejoin(_ identity: NodeIdentity) -> Duration? {
        guard let node = self[identity], node.isHeard, node.timeout > 0 else { return nil }
        return .nanoseconds(node.timeout) * 2 + IncidentTiming.rejoining
    }

    mutating func forget(_ identity: NodeIdentity, _ reason: Incident.EndReason = .forgotten, at now: Instant) {
        noteWatched(identity)
        replacements.forget(identity, at: now)
        pauses.remove(identity)
        evidenceOfFirstLevel[identity] = nil
        guard let slot = fleet.slots[identity] else { return }
        outages.clear(slot, reason, heardAt: now, in: &fleet, at: now)
        unstable.remove(slot, reason, in: fleet)
        shortages.noteChange(in: identity.group, of: fleet)
        timers[slot] = nil
        fleet.remove(slot)
    }

    /// The successor continues the series of failures, so that a crash loop shows under ever new names too.
    private mutating func replace(_ pair: Replacements.Pair, at now: Instant) {
        if let successor = pair.successor, var series = fleet.flapping[pair.dead] {
            series.recover(at: now)
            fleet.flapping[successor] = series
            if var clock = fleet[clock: pair.dead] {
                clock.noteReturn(at: fleet.alerts.instant(of: fleet[successor].appeared, at: now))
                fleet.alerts.adopt(clock.debt?.absences ?? RecentAbsences(), for: successor)
            }
            if series.isFlapping(at: now), !outages.contains(successor) {
                unstable.insertSuccessor(successor, in: fleet)
            }
            noteChange(of: successor, at: now)
        }
        retire(pair.dead, at: now)
    }

    private mutating func retire(_ slot: Slot, at now: Instant) {
        let identity = fleet[slot].identity
        let isStillReported = dropped[identity] == nil
        outages.table.removeReplaced(slot, in: fleet, at: now)
        forget(identity, at: now)
        if isStillReported { replacements.replaced.insert(identity) }
    }

    // MARK: Runs without a verdict

    /// A node that is suspected already has said why its run failed.
    mutating func noteFailure(_ reason: String, output: String?, of identity: NodeIdentity, at moment: Moment) {
        guard let slot = fleet.slots[identity], fleet[slot].isSuspected else { return }
        fleet.change(slot, at: moment.now) { $0.failure = reason }
        fleet.failedRuns[slot]?.noteFurtherFailure(reason, output: output, at: moment.time)
        if fleet[clock: slot]?.isConcerned(byNoticeAt: fleet.alerts.instant(of: moment.time, at: moment.now)) == true {
            fleet[clock: slot]?.noteFurtherFailedRun()
        }
        noteChange(of: slot, at: moment.now)
    }

    /// Ends the trouble of a job that is trusted already, or lets its next trust end it.
    /// - Parameter time: Nil if the run has just succeeded, whatever the clocks say.
    mutating func noteSuccess(of identity: NodeIdentity, time: Timestamp?, at now: Instant) {
        guard let slot = fleet.slots[identity], var failed = fleet.failedRuns[slot] else { return }
        failed.noteSuccess(at: time ?? failed.time)
        fleet.failedRuns[slot] = failed
        if failed.isFollowedBySuccess, fleet[clock: slot]?.backAt == nil { confirmTrust(in: slot, at: now) }
    }

    /// There is a sign of life of a node whose trust has been none.
    mutating func confirmTrust(in slot: Slot, at now: Instant) {
        guard fleet[slot].isTrusted, fleet[slot].isSuspected else { return }
        fleet.change(slot, at: now) { $0.endReason = .recovered }
        noteReturn(of: slot, at: now)
        followReturn(of: slot, at: now)
        noteChange(of: slot, at: now)
    }

    // MARK: Labels and pauses

    mutating func relabel(_ identity: NodeIdentity, _ labels: [String: String], at now: Instant) {
        guard let slot = fleet.slots[identity], fleet[slot].labels != labels else { return }
        fleet.change(slot, at: now) { $0.labels = labels }
        if fleet[slot].isHeard { outages.noteNewcomer(slot, in: fleet) }
        noteChange(of: slot, at: now)
    }

    mutating func pause(_ identity: NodeIdentity, _ pause: Incident.Pause, at moment: Moment) {
        if let slot = fleet.slots[identity] { fleet[clock: slot]?.notePause() }
        if pauses.set(pause, of: identity, at: moment) { notePause(of: identity, at: moment.now) }
    }

    mutating func resume(_ identity: NodeIdentity, at now: Instant) {
        pauses.remove(identity)
        if dropped[identity] != nil || self[identity]?.isAbsent == true { notePause(of: identity, at: now) }
    }

    private mutating func notePause(of identity: NodeIdentity, at now: Instant) {
        if dropped[identity] != nil { droppedRevision += 1 }
        guard let slot = fleet.slots[identity] else { return }
        let isAbsent = pauses[identity] != nil
        if fleet[slot].isAbsent != isAbsent {
            fleet.resumptions[slot] = now
            fleet.change(slot, at: now) { node in
                node.isAbsent = isAbsent
                node.isBackInPause = false
                // The silence of a pause does not count.
                node.heardUntil = node.heardUntil.map {
                    max($0, now + .nanoseconds(node.timeout) + IncidentTiming.grace)
                }
            }
        }
        noteChange(of: slot, at: now)
    }

    /// Replaces the pauses of all nodes that the detector watches.
    mutating func replacePauses(_ all: [NodeIdentity: Incident.Pause], at moment: Moment) {
        for node in pauses.nodes where all[node] == nil && dropped[node] == nil { resume(node, at: moment.now) }
        for (node, new) in all { pause(node, new, at: moment) }
    }

    // MARK: An earlier run

    /// Adds a node of an open incident. The first snapshot says what has become of it.
    mutating func restore(_ saved: SavedIncidents.Node, isDown: Bool, at moment: Moment) -> Slot {
        let slot = fleet.slot(for: saved.verdict.node)
        guard isDown || !fleet[slot].isDown else { return slot }
        var verdict = saved.verdict
        verdict.verdict = isDown ? .suspected : .learning
        if isDown {
            let began = fleet.alerts.instant(of: verdict.since, at: moment.now)
            let lastHeard = began - (saved.onset?.silence ?? AlertWaits.longestStall)
            fleet[clock: slot] = AlertClock(began: began, knownAt: began, lastHeard: lastHeard)
            fleet[clock: slot]?.noteOpening(at: began)
            fleet.onsets[slot] = saved.onset
            fleet.failedRuns[slot] = saved.failedRun
        }
        fleet.change(slot, at: moment.now) { $0.adopt(verdict) }
        fleet.flapping[slot] = Flapping(
            failures: saved.failures, longestPhase: saved.longestPhase, isFailing: isDown, at: moment.now)
        setTimer(of: slot, at: moment.now)
        if let kept = saved.pause { pause(verdict.node, kept, at: moment) }
        return slot
    }
}
