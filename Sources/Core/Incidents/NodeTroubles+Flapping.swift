import PhiAccrual
import PhiAlertTiming

// Nodes that fail again and again get a warning, unless they are down. Nothing here delays an alert.

extension NodeTroubles {
    mutating func countFailure(of slot: Slot, at now: Instant) {
        let isReplaceable = settings.isReplaceable(fleet[slot].identity)
        fleet.flapping[slot, default: Flapping(at: now)].fail(at: now, isReplaceable: isReplaceable)
    }

    /// A node gets no warning while an outage explains its trouble.
    mutating func warnIfFlapping(_ slot: Slot, at now: Instant) {
        guard fleet.isFlapping(slot, at: now), !outages.explains(slot, in: fleet) else { return }
        unstable.insert(slot, under: settings, in: fleet, at: now)
    }

    /// A node that is back before its timeout has failed too, unless its restart was planned.
    /// - Parameter overdue: For how long its next heartbeat had been overdue.
    mutating func noteRestart(of identity: NodeIdentity, labels: [String: String], overdue: Duration, at moment: Moment)
    {
        guard let slot = fleet.slots[identity] else { return }
        let now = moment.now
        let instant = fleet.alerts.instant(of: moment.time, at: now)
        let wasSuspected = fleet[slot].isSuspected
        if wasSuspected, fleet[clock: slot]?.isConcerned(byNoticeAt: instant) == true {
            fleet[clock: slot]?.noteRestart(at: instant)
        }
        confirmTrust(in: slot, at: now)
        let node = fleet[slot]
        if node.isHeard { relabel(identity, labels, at: now) }
        defer { setTimer(of: slot, at: now) }
        guard node.verdict != .left, node.cause != .notBack, !node.isPaused else { return }
        // A suspicion has been counted already.
        if !wasSuspected, !fleet.alerts.isReadWithLastReturn(slot, at: instant) {
            // This restart has reported no cause, and that of an earlier one would mislead.
            fleet.change(slot, at: now) { $0.failure = nil }
            countFailure(of: slot, lasting: overdue, until: instant, at: moment)
        }
        if fleet.isFlapping(slot, at: now) { unstable.noteRestart(of: slot) }
        if !fleet[slot].isDown { warnIfFlapping(slot, at: now) }
    }

    /// Counts an absence that was too short for a suspicion. If it shows that the node is down, it is treated as one.
    private mutating func countFailure(of slot: Slot, lasting absence: Duration, until end: Instant, at moment: Moment)
    {
        let node = fleet[slot]
        let wait = settings.after(for: node.identity)
        let down = fleet.alerts.debts[slot]?.absences.downAt(ifAwaySince: end - absence, wait: wait)
        guard node.isHeard, !node.isDown, !node.isJob, down ?? .never <= end else {
            countFailure(of: slot, at: moment.now)
            fleet.flapping[slot]?.recover(at: moment.now)
            return fleet.alerts.noteAbsence(of: slot, from: end - absence, to: end)
        }
        var verdict = NodeVerdict(node.identity, .suspected, since: moment.time, labels: node.labels)
        verdict.grounds = SuspicionGrounds(conclusiveAfter: absence)
        set(verdict, followsFirstLevel: false, at: moment.now)
        verdict.verdict = node.verdict
        set(verdict, followsFirstLevel: false, at: moment.now)
    }

    /// The detector will not trust the node for a while. The notice may come before or after its suspicion.
    mutating func noteWithheldTrust(in identity: NodeIdentity, at now: Instant) {
        guard let slot = fleet.slots[identity], !outages.contains(slot) else { return }
        if fleet.flapping[slot]?.isOver(at: now) ?? true { fleet.flapping[slot] = Flapping(at: now) }
        fleet.flapping[slot]?.noteWithheldTrust(at: now)
        unstable.insert(slot, under: settings, in: fleet, at: now)
        noteChange(of: slot, at: now)
    }

    /// Heartbeats arrive, and only `damping` or `trust_again_after` keeps the node suspected. If that lasts, the node is unstable.
    mutating func noteHeartbeats(of identity: NodeIdentity, at time: Timestamp, validFor span: Duration, _ now: Instant)
    {
        guard let slot = fleet.slots[identity], fleet[slot].verdict == .suspected else { return }
        let instant = fleet.alerts.instant(of: time, at: now)
        guard now < instant + span, fleet[clock: slot]?.began ?? instant <= instant else { return }
        if fleet[slot].isSuspected {
            noteReturn(of: slot, at: instant)
            followReturn(of: slot, at: now)
        } else if !fleet[slot].isPaused, !outages.contains(slot) {
            if fleet.isFlapping(slot, at: now) { fleet.flapping[slot]?.noteWithheldTrust(at: now) }
            unstable.insert(slot, under: settings, in: fleet, at: now)
        }
        fleet.change(slot, at: now) { $0.heardUntil = instant + span }
        noteChange(of: slot, at: now)
    }

    /// Such a node is no longer heard. That is a new suspicion.
    mutating func noteRenewedSilence(
        of identity: NodeIdentity, after silence: Duration, at time: Timestamp, _ now: Instant
    ) {
        guard let node = self[identity], node.heardUntil != nil else { return }
        var suspicion = NodeVerdict(identity, .suspected, since: time, labels: node.labels)
        suspicion.silence = silence
        suspicion.lastHeard = time.earlier(by: silence)
        if silence > .zero { suspicion.grounds = SuspicionGrounds(silence: silence.nanoseconds) }
        suspect(by: suspicion, followsFirstLevel: node.followsFirstLevel, at: now)
    }
}
