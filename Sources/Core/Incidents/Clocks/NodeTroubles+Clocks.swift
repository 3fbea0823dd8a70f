import PhiAccrual
import PhiAlertTiming

// Events become the facts of a node's clock here, and the node's timer follows that clock.

extension NodeTroubles {
    // MARK: Facts

    /// Starts the node's clock, or lets the clock of an alert that is not over go on.
    mutating func noteSuspicion(_ verdict: NodeVerdict, of slot: Slot, at now: Instant) {
        let suspectedAt = fleet.alerts.instant(of: verdict.suspectedAt, at: now)
        let began = verdict.isJob ? fleet.startOfTrouble(ofJob: slot, verdict, suspectedAt: suspectedAt) : suspectedAt
        let debt = fleet.alerts.debts[slot] ?? .none
        let knownAt = max(began, fleet.alerts.snapshotKnownSince ?? now)
        var clock = verdict.grounds.clock(began: began, knownAt: knownAt, debt: debt, isJob: verdict.isJob)
        if verdict.isSilence { clock.noteMissedHeartbeat(dueAt: suspectedAt - verdict.silence + verdict.interval) }
        if let time = fleet.timeForNextRun(of: slot, verdict, at: now) {
            clock.noteNextRun(endingBy: suspectedAt + time)
        }
        if fleet[clock: slot] == nil { fleet[clock: slot] = clock }
        if fleet[clock: slot]?.backAt != nil { fleet[clock: slot]?.noteRelapse(as: clock) }
        if verdict.isProbed { fleet[clock: slot]?.noteFailedProbe(at: began) }
        let wasPaused = pauses[verdict.node] != nil || fleet.resumptions[slot] ?? .earliest > began - verdict.silence
        if wasPaused || fleet[slot].hasPausedAlerts { fleet[clock: slot]?.notePause() }
        let evidence = [verdict.grounds.timeOfEvidence(ifBegunAt: suspectedAt), evidenceOfFirstLevel[verdict.node]]
        for instant in evidence.compactMap(\.self) { fleet[clock: slot]?.noteEvidence(at: instant) }
    }

    /// Only the first level has the cause of a suspicion. Call it for each verdict of that level while a later one counts.
    mutating func follow(firstLevel verdict: NodeVerdict, at now: Instant) {
        let suspectedAt = fleet.alerts.instant(of: verdict.suspectedAt, at: now)
        let evidence = verdict.verdict == .suspected ? verdict.grounds.timeOfEvidence(ifBegunAt: suspectedAt) : nil
        evidenceOfFirstLevel[verdict.node] = evidence
    }

    /// The connection of a suspected node has closed, or its failure was reported.
    /// - Parameter isEarly: Whether the level that counts may suspect the node only later.
    mutating func note(evidence notice: NoticeMessage, against node: NodeIdentity, isEarly: Bool, at now: Instant) {
        guard case .evidence(let grace) = SuspicionChange(evidenceIn: notice.meaning), let slot = fleet.slots[node]
        else { return }
        let instant = fleet.alerts.instant(of: notice.place.at, at: now)
        if isEarly, evidenceOfFirstLevel[node] == nil { evidenceOfFirstLevel[node] = instant + .nanoseconds(grace) }
        guard fleet[slot].isSuspected, fleet[clock: slot]?.isConcerned(byNoticeAt: instant) == true else { return }
        fleet[clock: slot]?.noteEvidence(at: instant + .nanoseconds(grace))
        guard !outages.contains(slot) else { return }
        fleet.change(slot, at: now) { node in
            node.cause = notice.meaning == .failureReported ? .failureReported : .connectionClosed
            node.failure = notice.reason ?? node.failure
        }
        setTimer(of: slot, at: now)
    }

    /// Trust is not always a sign of life. So it may end the node's trouble only later, or not at all.
    mutating func noteTrust(_ trust: NodeVerdict, in slot: Slot, at now: Instant) {
        guard let clock = fleet[clock: slot] else { return }
        var backAt = fleet.alerts.instant(of: trust.since.earlier(by: trust.lateness), at: now)
        if let run = trust.run, let failed = fleet.failedRuns[slot] {
            // A detector that was restored from a backup trusts a job without knowing of its failure.
            guard failed.isEnded(by: run) else { return }
            // A hung run often reaches its limit seconds before the next run succeeds. Its alert must still go out.
            let hasHung = fleet[slot].cause == .runTimeout && run.followsUnfinished
            if hasHung { backAt = max(backAt, clock.began + settings.after) }
        } else if trust.cause == Evidence.Cause.restored.rawValue {
            // A new level begins by trusting a restored node that the old level suspected, and says nothing if the node is heard.
            // So the trust counts only when that level would have suspected a dead node long ago.
            backAt = clock.backAt ?? now + trust.timeout + IncidentTiming.together.upperBound
            fleet.change(slot, at: now) { $0.endReason = .reconfigured }
        }
        if let sender = trust.sender, let former = fleet[slot].sender, !sender.isSameLife(as: former) {
            fleet[clock: slot]?.noteRestart(at: backAt)
        }
        // A detector that has lost its cluster must not learn what the others do not.
        if trust.sender == nil || trust.isLocal { fleet[clock: slot]?.noteUntypical() }
        noteReturn(of: slot, at: backAt)
    }

    mutating func noteReturn(of slot: Slot, at instant: Instant) {
        fleet.alerts.noteReturn(of: slot, at: instant, in: fleet[slot].identity.group, fleet.rules(for: slot))
    }

    /// A node that is let in again gets one more timeout to be heard.
    mutating func replaceRefusedNodes(by all: Set<NodeIdentity>, at now: Instant) {
        for node in exchange(&fleet.alerts.refused, with: all).subtracting(all) {
            guard let slot = fleet.slots[node], fleet[clock: slot] != nil, fleet[clock: slot]?.openedAt == nil else {
                continue
            }
            let deadline = now + .nanoseconds(fleet[slot].timeout)
            fleet[clock: slot]?.noteNextRun(endingBy: deadline)
            setTimer(of: slot, at: now)
        }
    }

    /// The node has become a member of an outage.
    mutating func noteOpening(of slot: Slot, at now: Instant) {
        let isOwn = outages.table.causes[slot] == .node(fleet[slot].identity)
        if !isOwn || fleet.isDownWithFamily(slot) { fleet[clock: slot]?.noteEvidence(at: .earliest) }
        if fleet[clock: slot]?.openedAt == nil, !fleet[slot].isPaused { fleet.flapping[slot]?.noteAlert() }
        fleet[clock: slot]?.noteOpening(at: now)
        unstable.remove(slot, .merged, in: fleet)
        setTimer(of: slot, at: now)
    }

    // MARK: The timer

    /// Call it when a fact about the node has changed.
    mutating func setTimer(of slot: Slot, at now: Instant) {
        // What a timer that is due was set for has not been done yet.
        guard timers[slot] ?? .never > now else { return }
        if let end = stopRules.endOfExcuse(of: slot, in: fleet), end <= now { return timers[slot] = now }
        guard let clock = fleet[clock: slot], clock.openedAt == nil else { return awaitNextChange(of: slot, at: now) }
        let due = clock.endOfWaits(fleet.rules(for: slot).withoutStalls).until
        timers[slot] = earliest(max(now, due), nextChange(of: slot, after: now))
    }

    /// Call it when the node has been examined.
    mutating func awaitNextChange(of slot: Slot, at now: Instant) { timers[slot] = nextChange(of: slot, after: now) }

    private func nextChange(of slot: Slot, after now: Instant) -> Instant? {
        var instants = [
            fleet.flapping[slot]?.steadyAt, fleet[slot].heardUntil, stopRules.endOfExcuse(of: slot, in: fleet),
        ]
        if let clock = fleet[clock: slot] {
            instants += [clock.backAt, clock.end(steadyAt: nil)]
            let rules = fleet.rules(for: slot)
            for rules in clock.openedAt == nil ? [rules.withoutStalls, rules] : [] {
                instants += [clock.endOfWaits(rules).until, clock.opening(rules).until]
            }
        }
        return instants.compactMap(\.self).filter { $0 > now }.min()
    }

    /// Does what is due for a node whose timer has fired.
    mutating func examine(_ slot: Slot, at moment: Moment) {
        let now = moment.now
        let identity = fleet[slot].identity
        if fleet[slot].heardUntil ?? .never <= now, !fleet[slot].isAbsent {
            noteRenewedSilence(of: identity, after: .zero, at: moment.time, now)
        }
        if let suspicion = stopRules.suspicion(of: slot, in: fleet, at: moment) { suspect(by: suspicion, at: now) }
        followReturn(of: slot, at: now)
        let isTrusted = !fleet[slot].isSuspected && fleet[slot].heardUntil == nil
        if isTrusted, !fleet.isFlapping(slot, at: now) { unstable.noteSteadiness(of: slot, in: fleet) }
        if let clock = fleet[clock: slot], clock.openedAt == nil {
            let rules = fleet.rules(for: slot)
            for rules in rules.awaitsProbes ? Set([rules.withoutStalls, rules]) : [] {
                fleet.awaitProbe(of: slot, after: clock.endOfWaits(rules).until, at: now)
            }
            if fleet.isDue(slot, asPartOfOutage: true, at: now) { outages.noteDue(slot) }
        }
        outages.noteChange(of: slot)
        awaitNextChange(of: slot, at: now)
        forgetIfOnlyDropped(slot, at: now)
    }

    /// Ends the trouble of a node that is back, as far as its clock allows.
    mutating func followReturn(of slot: Slot, at now: Instant) {
        guard let clock = fleet[clock: slot], let backAt = clock.backAt, backAt <= now else { return }
        if fleet[slot].isSuspected {
            fleet.flapping[slot]?.recover(at: now)
            fleet.change(slot, at: now) { $0.phase = .back }
            shortages.noteChange(in: fleet[slot].identity.group, of: fleet)
        }
        let end = clock.end(steadyAt: fleet.flapping[slot]?.steadyAt) ?? now
        let goesOn = outages.contains(slot) ? now < end : clock.provesFailure(fleet.rules(for: slot))
        if !goesOn || fleet[slot].isPaused || fleet.isOnlyRefused(slot) {
            endTrouble(of: slot, fleet[slot].endReason, at: now)
        }
    }
}
