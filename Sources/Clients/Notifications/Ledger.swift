import PhiAccrual
import PhiIncidents

/// The alerts of one receiver. The difference between what they should be and what the receiver has acknowledged is what it must
/// be sent.
///
/// Four rules decide when a message is due:
///
/// 1. The beginning of an alert, its silence, and its end are due at once.
/// 2. A node that the receiver has not been told of is news, and so is a worse state. News is due after `changeDelay`, or after a restart.
/// 3. An alert whose nodes have gone to another alert ends only after the receiver has been told of them there.
/// 4. The last message about a subject says what is true now. If the end of an earlier incident had to come late, the alert that is
///    firing is sent again.
///
/// An alert stays until the receiver has acknowledged its end. It has one entry, however often it changes meanwhile.
struct Ledger: Sendable {
    private let traits: Traits
    private(set) var selection: Selection
    private var every: Duration
    private var alerts: [Alert.ID: Alert] = [:]
    private var lastNumber = 0
    private var pruneAt = BacklogLimits.maxUnannounced
    private(set) var dropped = 0

    init(_ receiver: Receiver) {
        traits = receiver.kind.traits
        selection = Selection(filters: [])
        every = receiver.every
    }

    var pending: Int { alerts.values.count(where: \.record.isPending) }
    var saved: [AlertRecord] { alerts.values.sorted { $0.number < $1.number }.map(\.record) }
    var incidentIDs: [String] { alerts.keys.map(\.incident) }
    var hasFailedPages: Bool { alerts.values.contains { $0.retries.failures > 0 && $0.record.phase == .firing } }
    var hasRefusedAlerts: Bool { alerts.values.contains(where: \.retries.isRefused) }
    /// Whether a message waits that the receiver would take if it worked.
    var hasAcceptableMessages: Bool { alerts.values.contains { $0.record.isPending && !$0.retries.isRefused } }

    /// By the id of each incident that is firing, whether the receiver lacks it and has failed to take it.
    ///
    /// - Parameter isAway: Whether the receiver takes nothing, so that an alert need not have been tried.
    func firingIncidents(isAway: Bool) -> [(id: String, hasFailed: Bool)] {
        openRecords(isAway: isAway).filter { $0.record.phase == .firing }.map { ($0.record.incident.id, $0.hasFailed) }
    }

    /// The alerts that have not ended, and whether the receiver has failed to take each.
    func openRecords(isAway: Bool) -> [(record: AlertRecord, hasFailed: Bool)] {
        alerts.values.filter { $0.record.end == nil }.map { alert in
            (alert.record, alert.record.isPending && (isAway || alert.retries.failures > 0))
        }
    }

    // MARK: Inputs

    /// Continues the records of an earlier run, or of a receiver that this one replaces.
    mutating func restore(_ records: [AlertRecord], at now: Instant) {
        for var record in records {
            if record.isPending { record.noteAttempt() }  // perhaps after the last save
            record.addFormerKey(for: traits)
            if alerts[record.id]?.record.wasSent != true { add(record, at: now) }
        }
    }

    /// Leaves alerts to another sender, without a message.
    mutating func abandon(where isLeft: (Incident) -> Bool) {
        alerts = alerts.filter { !isLeft($0.value.record.incident) }
    }

    /// Give it all open incidents next, so that the new selection takes effect.
    mutating func change(to receiver: Receiver, selecting selection: Selection) {
        self.selection = selection
        every = receiver.every
        for index in alerts.indices { alerts.values[index].retries.notBefore = nil }
    }

    /// - Parameter changed: Incidents that opened, changed, or ended. One of them may be the successor of another.
    /// - Returns: Whether a record has changed.
    mutating func update(
        _ changed: [OpenIncident], departures: [NodeKey: Incident.EndReason], at now: Instant, time: Timestamp
    ) -> Bool {
        var hasChanged = false
        var seen: Set<Alert.ID> = []
        var added: [String: [Alert.ID]] = [:]  // by `topicInKey`
        let views = changed.filter { $0.state.incident.ended == nil }.flatMap {
            selection.views(of: $0, isOpen: isOpen)
        }
        for view in views {
            let id = view.alertID
            let before = alerts[id]?.record
            if before == nil {
                let record = AlertRecord(incident: view.incident, group: view.group, node: view.node)
                add(record, at: now)
                added[record.topicInKey, default: []].append(id)
            }
            alerts[id]?.follow(view, departures: departures, at: now, time: time)
            hasChanged = hasChanged || alerts[id]?.record != before
            seen.insert(id)
        }
        let states = Dictionary(changed.map { ($0.state.incident.id, $0.state) }) { $1 }
        let ending = alerts.filter { id, alert in
            guard alert.record.end == nil, !alert.isTakenOver, let state = states[id.incident] else { return false }
            return state.incident.ended != nil || !seen.contains(id)
        }
        for id in ending.values.sorted(by: { $0.number < $1.number }).map(\.id) {
            guard let state = states[id.incident], let alert = alerts[id] else { continue }
            let namesake = added[alert.record.topicInKey]?.first { continues(alert, as: $0) }
            if let successor = namesake ?? successor(of: alert, among: states, departures: departures) {
                alerts[successor]?.inheritKey(of: alert)
                alerts[id] = nil
            } else {
                end(id, of: state, departures: departures, at: now, time: time)
            }
        }
        let hasEnded = endTakenOverAlerts(departures: departures, at: now, time: time)
        return hasChanged || !ending.isEmpty || hasEnded
    }

    private func isOpen(_ id: Alert.ID) -> Bool { alerts[id].map { $0.record.end == nil } ?? false }

    /// Whether a node keeps its own alert while it moves to another incident. That is no news for the receiver.
    private func continues(_ alert: Alert, as namesake: Alert.ID) -> Bool {
        guard alert.record.node != nil || namesake.node != nil, alert.id.group == namesake.group else { return false }
        return alert.record.wasSent && alert.record.phase == .firing && alerts[namesake]?.record.phase == .firing
    }

    private mutating func end(
        _ id: Alert.ID, of state: IncidentState, departures: [NodeKey: Incident.EndReason], at now: Instant,
        time: Timestamp
    ) {
        guard var alert = alerts[id] else { return }
        if alert.record.key?.isFormer == true, state.incident.ended == nil {
            let summary = "continues in a new alert: \(state.incident.summary)"
            alert.end(.merged, summary, quoting: state.incident, at: now, time: time)
        } else if traits.announcesEachEnd, alert.isBeingTakenOver(in: state, departures: departures) {
            alert.noteTakeover()
        } else {
            let isUnfiltered = selection.filters.contains(where: \.selectsAll) && !selection.splitsByGroup
            alert.end(with: state.incident, departures: departures, isUnfiltered: isUnfiltered, at: now, time: time)
        }
        keep(alert, at: now)
    }

    /// The new alert of a failure that has just spread. It updates the first page, unless the receiver knows alerts by their labels,
    /// which must keep saying what an alert is about.
    private func successor(
        of alert: Alert, among states: [String: IncidentState], departures: [NodeKey: Incident.EndReason]
    ) -> Alert.ID? {
        guard traits.keepsAlerts, !traits.ignoresUpdates, alert.record.key?.isFormer == false,
            let state = states[alert.id.incident], state.incident.kind != .unstable,
            alert.isBeingTakenOver(in: state, departures: departures), let nodes = alert.unpausedNodes
        else { return nil }
        return alerts.values.first {
            states[$0.id.incident]?.hasSpread == true && !$0.record.wasSent && $0.record.phase == .firing
                && $0.unpausedNodes?.isSuperset(of: nodes) == true
        }?.id
    }

    /// An alert that was taken over fires as long as all its nodes need a person.
    ///
    /// - Returns: Whether one has ended.
    private mutating func endTakenOverAlerts(
        departures: [NodeKey: Incident.EndReason], at now: Instant, time: Timestamp
    ) -> Bool {
        let takenOver = alerts.values.filter(\.isTakenOver)
        guard !takenOver.isEmpty else { return false }
        var down: Set<NodeKey> = []
        for alert in alerts.values where alert.record.phase == .firing && !alert.isTakenOver {
            guard let nodes = alert.unpausedNodes else { return false }
            down.formUnion(nodes)
        }
        let ending = takenOver.filter { $0.unpausedNodes?.isSubset(of: down) != true }
        for var alert in ending {
            alert.end(with: nil, departures: departures, isUnfiltered: false, at: now, time: time)
            keep(alert, at: now)
        }
        return !ending.isEmpty
    }

    /// Ends the alerts of incidents that their source has lost. It may find them again soon, so their ends wait.
    ///
    /// - Returns: Whether there were any.
    mutating func endAll(but open: Set<String>, at now: Instant, time: Timestamp) -> Bool {
        let lost = alerts.values.filter { $0.record.end == nil && !$0.isTakenOver && !open.contains($0.id.incident) }
        // The former sender of a cluster may have grouped the same nodes in another way.
        let continued = alerts.values.filter { $0.record.phase == .firing && open.contains($0.id.incident) }
        let reported = Set(continued.flatMap(\.record.incident.nodes))
        for var alert in lost {
            let incident = alert.record.incident
            if incident.count > 0, incident.nodes.count(where: reported.contains) == incident.count {
                alert.end(.merged, "continues in a new alert: \(incident.summary)", at: now, time: time)
            } else {
                alert.end(.forgotten, "no longer reported after a restart: \(incident.summary)", at: now, time: time)
            }
            alert.retries.notBefore = now + IncidentTiming.changeDelay
            keep(alert, at: now)
        }
        let hasEnded = endTakenOverAlerts(departures: [:], at: now, time: time)
        return !lost.isEmpty || hasEnded
    }

    /// Leaves only the ends of what the receiver knows. An alert that may have arrived gets one too, since it would stay open.
    mutating func retire(at now: Instant, time: Timestamp) {
        let known = alerts.values.filter { $0.record.acknowledged != nil || $0.record.wasSent && traits.keepsAlerts }
        alerts = [:]
        for var alert in known {
            alert.assumeKnown()
            if alert.record.end == nil {
                alert.end(
                    .forgotten, "no longer reported to this receiver: \(alert.record.incident.summary)", at: now,
                    time: time)
            }
            keep(alert, at: now)
        }
    }

    private mutating func keep(_ alert: Alert, at now: Instant) {
        alerts[alert.id] = alert.isDone(traits, at: now) ? nil : alert
    }

    private mutating func add(_ record: AlertRecord, at now: Instant) {
        lastNumber += 1
        alerts[record.id] = Alert(record, number: lastNumber, at: now)
        if alerts.count > pruneAt { prune() }
    }

    private mutating func prune() {
        drop(BacklogLimits.surplus(among: alerts.values))
        pruneAt = alerts.count + max(alerts.count, BacklogLimits.maxUnannounced) / 4
    }

    private mutating func drop(_ ids: [Alert.ID]) {
        for id in ids where alerts.removeValue(forKey: id)?.record.isPending == true { dropped += 1 }
    }

    // MARK: The difference

    /// The alerts that need a message now, the most urgent first; and when the next one will.
    func queue(at now: Instant) -> (due: [QueueEntry], next: Instant?) {
        let waiting = alertsAwaitingSuccessors()
        let pages = Set(alerts.values.lazy.filter { $0.record.phase == .firing && $0.record.isPending }.map(\.topic))
        var due: [QueueEntry] = []
        var next: Instant?
        for (id, alert) in alerts where !waiting.contains(id) {
            guard let earliest = alert.dueTime(traits, every: every) else { continue }
            let time = max(earliest, alert.retries.notBefore ?? earliest)
            if time <= now { due.append(QueueEntry(alert, pages: pages)) } else { next = min(time, next ?? time) }
        }
        return (due.sorted(), next)
    }

    func reminder(every interval: Duration) -> Reminder? { Reminder(of: alerts.values, every: interval) }

    /// The alerts that would end, or fall silent, while the receiver has not been told of their nodes elsewhere.
    private func alertsAwaitingSuccessors() -> Set<Alert.ID> {
        let leaving = alerts.values.filter {
            $0.record.loss == .merged && $0.record.phase != .firing && $0.record.isPending
        }
        guard !leaving.isEmpty else { return [] }
        var untold: Set<NodeKey> = []
        var hasUnknownNodes = false
        for alert in alerts.values {
            if let nodes = alert.untoldNodes { untold.formUnion(nodes) } else { hasUnknownNodes = true }
        }
        let waiting = leaving.filter { hasUnknownNodes || !untold.isEmpty && $0.mayCover(anyOf: untold) }
        return Set(waiting.map(\.id))
    }

    /// The messages for these alerts, which count as sent from now on.
    mutating func begin(_ ids: some Sequence<Alert.ID>, from origin: Origin, at now: Instant) -> [Message] {
        ids.compactMap { id in
            guard var alert = alerts[id] else { return nil }
            let record = alert.record
            let scope = origin.scope(of: record.incident)
            let message = alert.nextMessage(
                traits, key: { traits.keepsAlerts ? newKey(for: record, scope: scope) : nil }, at: now)
            alerts[id] = alert
            return message
        }
    }

    /// A key that no other alert at the receiver has, so that no alert can end another.
    private mutating func newKey(for record: AlertRecord, scope: String) -> AlertKey {
        var lastNumberInUse = 0
        let namesakes = alerts.values.filter { other in
            other.record.key?.inheritedTopic ?? other.record.topicInKey == record.topicInKey
                && other.record.group == record.group && other.record.key?.scope == scope
        }
        for other in namesakes {
            // Alertmanager has got that end, and its repeats would end the new alert.
            if other.record.phase == .ended, !other.record.isPending {
                alerts[other.id] = nil
            } else {
                lastNumberInUse = max(lastNumberInUse, other.record.key?.lastNumber ?? 0)
            }
        }
        return AlertKey(scope: scope, number: lastNumberInUse + 1)
    }

    /// - Returns: Whether a record has changed.
    mutating func acknowledge(_ delivery: Delivery, at now: Instant, time: Timestamp) -> Bool {
        let thread = traits.memory == .log ? delivery.id : nil
        var hasChanged = false
        for message in delivery.messages {
            guard var alert = alerts[message.alertID] else { continue }
            let before = alert.record
            alert.acknowledge(message, in: thread, at: now, time: time)
            keep(alert, at: now)
            hasChanged = hasChanged || alerts[alert.id]?.record != before
        }
        if !traits.keepsAlerts { repeatAlertsContradicted(by: delivery.messages, at: now) }
        for index in alerts.indices { alerts.values[index].retries.noteSuccessOfAnother() }
        return hasChanged
    }

    private mutating func repeatAlertsContradicted(by messages: [Message], at now: Instant) {
        let ends = messages.filter { $0.phase == .ended && $0.incident.endReason != .merged }
        let topics = Set(ends.map { Alert.Topic($0.incident, group: $0.group) })
        guard !topics.isEmpty else { return }
        for index in alerts.indices {
            let alert = alerts.values[index]
            guard alert.record.phase == .firing, !alert.record.isPending, topics.contains(alert.topic) else { continue }
            alerts.values[index].tellAgain(at: now)
        }
    }

    mutating func noteFailure(of messages: [Message]) {
        for message in messages where !message.isReminder { alerts[message.alertID]?.retries.noteFailure() }
    }

    mutating func notePendingPagesAsFailed() {
        for (id, alert) in alerts where alert.record.isPending && alert.record.phase == .firing {
            alerts[id]?.retries.noteFailure()
        }
    }

    /// Drops the ended alerts that the receiver keeps refusing while it takes others.
    ///
    /// - Returns: Whether there were any.
    mutating func giveUp(among messages: [Message], at time: Timestamp) -> Bool {
        let hopeless = messages.compactMap { alerts[$0.alertID] }.filter { BacklogLimits.isHopeless($0, at: time) }
        drop(hopeless.map(\.id))
        return !hopeless.isEmpty
    }

    /// Lets other alerts pass those of a request that has failed although the receiver works.
    ///
    /// - Parameter until: Is given the number of such failures in a row.
    mutating func postpone(_ ids: [Alert.ID], until: (Int) -> Instant) {
        for id in ids { alerts[id]?.retries.blame(inBatchOf: ids.count, until: until) }
    }
}
