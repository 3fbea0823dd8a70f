import PhiAccrual
import PhiAlertTiming

/// What a stop means for its node.
///
/// A detector does not suspect a node that was stopped. For incidents, such a node still counts as suspected in two cases: it has been
/// stopped again and again, and is away for most of the time; or its prober was stopped, and stays away. `Shortages` has the third case,
/// in which stops leave a group without a node.
struct StopRules {
    typealias Slot = Fleet.Slot

    let settings: IncidentSettings

    /// Whether the verdict is a stop that counts against its node.
    func counts(_ verdict: NodeVerdict) -> Bool { verdict.isStop && !settings.mayBeStopped(verdict.node.group) }

    /// A stop does not end the alert of a node that flaps, because the next start may fail too.
    /// - Returns: The suspicion that takes the place of such a stop; nil for any other verdict.
    func suspicion(replacing verdict: NodeVerdict, in fleet: Fleet, at now: Instant) -> NodeVerdict? {
        guard counts(verdict), let slot = fleet.slots[verdict.node], let clock = fleet[clock: slot] else { return nil }
        guard fleet[slot].isStopped || clock.openedAt != nil && fleet.isFlapping(slot, at: now) else { return nil }
        var suspicion = verdict
        suspicion.verdict = .suspected
        return suspicion
    }

    /// Call it after the node has got a verdict that `counts`.
    /// - Parameter awaySince: The beginning of the suspicion that the stop has ended, if it has ended one.
    func begin(
        _ stop: NodeVerdict, of slot: Slot, before: Fleet.Node, awaySince: Instant?, in fleet: inout Fleet,
        at now: Instant
    ) {
        guard before.verdict != .left else { return }
        let instant = fleet.alerts.instant(of: stop.since, at: now)
        let isJudged = before.verdict == .new && stop.since < fleet.stops.judgedUntil
        let deadline = isJudged ? nil : stop.timeToReturn.map { instant + $0 }
        fleet.stops.add(slot, of: stop.node.group, awaySince: awaySince ?? instant, deadline: deadline)
        if awaySince == nil, !fleet[slot].isPaused {
            fleet.flapping[slot, default: Flapping(at: instant)].fail(at: instant)
        }
    }

    /// Call it after the node has got any other verdict.
    /// - Returns: Whether the node is back from a stop that counts as an absence.
    func end(stopOf slot: Slot, by verdict: NodeVerdict, in fleet: inout Fleet, at now: Instant) -> Bool {
        guard let start = fleet.stops.starts[slot] else { return false }
        fleet.stops.remove(slot, of: verdict.node.group)
        guard verdict.verdict != .suspected else { return false }
        fleet.flapping[slot]?.recover(at: now)
        guard verdict.isTrust, !fleet[slot].isPaused else { return false }
        fleet.alerts.noteAbsence(of: slot, from: start, to: fleet.alerts.instant(of: verdict.since, at: now))
        return true
    }

    /// From when on a stopped node counts as suspected; nil if its stop is excused.
    func endOfExcuse(of slot: Slot, in fleet: Fleet) -> Instant? {
        guard let start = fleet.stops.starts[slot] else { return nil }
        let node = fleet[slot]
        guard !node.isPaused, !settings.mayBeStopped(node.identity.group) else { return nil }
        let wait = settings.after(for: node.identity)
        let ofLoop = fleet.alerts.debts[slot]?.absences.downAt(ifAwaySince: start, isStop: true, wait: wait)
        let ofProber = node.cause == .proberStopped ? fleet.stops.deadline(of: slot, in: node.identity.group) : nil
        return earliest(ofLoop, ofProber)
    }

    /// Nil unless the node was stopped, and its excuse is over.
    func suspicion(of slot: Slot, in fleet: Fleet, at moment: Moment) -> NodeVerdict? {
        guard endOfExcuse(of: slot, in: fleet) ?? .never <= moment.now, let start = fleet.stops.starts[slot] else {
            return nil
        }
        let node = fleet[slot]
        var suspicion = NodeVerdict(
            node.identity, .suspected, since: moment.time, cause: node.cause?.rawValue, labels: node.labels)
        suspicion.grounds = SuspicionGrounds(conclusiveAfter: moment.now - start)
        return suspicion
    }
}

extension Fleet {
    /// Whether the node was stopped, and that may still alert, or has.
    func awaitsStop(of slot: Slot) -> Bool { stops.deadline(of: slot, in: self[slot].identity.group) != nil }
}
