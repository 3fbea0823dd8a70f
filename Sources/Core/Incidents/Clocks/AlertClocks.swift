import PhiAccrual
import PhiAlertTiming

/// The `AlertClock` of each node that is down, and what nodes and groups keep from one suspicion to the next.
struct AlertClocks: Sendable {
    typealias Slot = Fleet.Slot

    var waits: AlertWaits
    var stalls = GroupStalls()
    /// It relates the times of events to instants.
    var lastMoment: Moment
    /// The nodes whose next failed probe the detector must be asked for.
    var awaitedProbes = AwaitedProbes()
    /// The nodes that the detector refuses, as far as an incident about that refusal speaks for them.
    var refused: Set<NodeIdentity> = []
    /// That of this run, or of the last one until this run has its verdicts.
    var grace: StartGrace?
    /// While the first snapshot is applied: since when observers have known its suspicions.
    var snapshotKnownSince: Instant?
    var clocks: [Slot: AlertClock] = [:]
    private(set) var debts: [Slot: SilenceDebt] = [:]
    /// Rises with each change that a later run must know, and that changes no incident.
    var revision = 0

    init(_ waits: AlertWaits, at moment: Moment) {
        self.waits = waits
        lastMoment = moment
    }

    /// No event is from the future, whatever the clock of its machine says.
    func instant(of time: Timestamp, at now: Instant) -> Instant { min(now, lastMoment.instant(of: time)) }

    /// Keeps what the silence teaches about the node and its group.
    mutating func noteReturn(of slot: Slot, at instant: Instant, in group: String, _ rules: AlertRules) {
        clocks[slot]?.noteReturn(at: instant)
        debts[slot] = clocks[slot]?.debt
        if debts[slot]?.absences.ended.isEmpty == false { revision += 1 }
        if clocks[slot]?.isStall(rules) == true { stalls.note(stallIn: group, at: lastMoment.time(of: instant)) }
    }

    /// Restarts that have waited in a queue, as for a detector that hung, may be hours apart and long over. So they count as one.
    func isReadWithLastReturn(_ slot: Slot, at instant: Instant) -> Bool {
        guard let last = debts[slot]?.absences.ended.last else { return false }
        return max(instant, last.upperBound) - min(instant, last.upperBound) < IncidentTiming.sameReading
    }

    /// Keeps an absence that has had no clock.
    mutating func noteAbsence(of slot: Slot, from start: Instant, to end: Instant) {
        debts[slot, default: .none].absences.add(from: start, to: end)
        revision += 1
    }

    /// The node continues the absences of another one, or its own from an earlier run.
    mutating func adopt(_ absences: RecentAbsences, for slot: Slot) { debts[slot, default: .none].absences = absences }

    mutating func forget(_ slot: Slot) {
        clocks[slot] = nil
        debts[slot] = nil
    }
}

extension Fleet {
    subscript(clock slot: Slot) -> AlertClock? {
        get { alerts.clocks[slot] }
        _modify { yield &alerts.clocks[slot] }
    }

    func rules(for slot: Slot) -> AlertRules {
        let node = self[slot].identity
        let sinceStall = alerts.stalls.timeSinceStall(in: node.group, at: alerts.lastMoment.time)
        var rules = alerts.waits.rules(for: node, sinceStall: sinceStall)
        if rules.hasStalls, isDownWithFamily(slot) { rules.hasStalls = false }
        rules.awaitsProbes = !isDownWithCarrier(slot)
        return rules
    }

    /// Whether the node's alert is due. A node can become part of a common outage before its minute is over.
    func isDue(_ slot: Slot, asPartOfOutage: Bool, at now: Instant) -> Bool {
        guard !isOnlyRefused(slot) else { return false }
        let rules = rules(for: slot)
        return self[clock: slot].map { $0.opening(asPartOfOutage ? rules.withoutStalls : rules).until <= now } ?? false
    }

    /// Whether the node is silent because the detector refuses it, and people are told of that instead.
    func isOnlyRefused(_ slot: Slot) -> Bool {
        alerts.refused.contains(self[slot].identity) && self[clock: slot]?.openedAt == nil
    }

    /// Whether the node has a longer wait than others. No wider outage takes it in before that is over.
    func isWaiting(_ slot: Slot, at now: Instant) -> Bool {
        guard let clock = self[clock: slot], clock.openedAt == nil else { return false }
        let end = clock.lasted(rules(for: slot)).until
        return now < end && end > clock.began + (alerts.waits.stated[.everyone] ?? AlertWaits.usual)
    }

    /// Whether the node's own alert is open, or is near. The minute of a stall must be almost over.
    func isNearlyDue(_ slot: Slot, at now: Instant) -> Bool {
        guard let clock = self[clock: slot], clock.openedAt == nil else { return true }
        let wait = clock.endOfWaits(rules(for: slot))
        return wait.until <= now + (wait.reason == .stalls ? IncidentTiming.settling : AlertWaits.usual)
    }

    /// Asks the detector for the next failed probe of a node, unless one has failed since this instant.
    /// - Returns: Until when that result is awaited; nil if it is not.
    @discardableResult
    mutating func awaitProbe(of slot: Slot, after instant: Instant, at now: Instant) -> Instant? {
        guard instant <= now, let end = self[clock: slot]?.resultOfProbe(after: instant), now < end else { return nil }
        alerts.awaitedProbes.ofSuspected.append(self[slot].identity)
        return end
    }
}
