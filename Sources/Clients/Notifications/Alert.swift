import PhiAccrual
import PhiIncidents

/// One incident at one receiver: what the receiver should know, beside what it has acknowledged.
struct Alert: Sendable {
    enum Phase: String, Codable, Sendable {
        case firing, silenced, ended

        init(of incident: Incident) {
            if incident.ended != nil {
                self = .ended
            } else {
                self = incident.isSilenced ? .silenced : .firing
            }
        }
    }
    struct ID: Hashable, Sendable {
        let incident: String
        /// The group of its nodes, if the receiver gets one alert for each group.
        let group: String?
        /// The name of its only node, if that has its own alert within a wider incident.
        var node: String?
    }
    /// What people take an alert to be about. Successive incidents of one node have the same topic.
    struct Topic: Hashable {
        let kind: Incident.Kind
        let subject: String
        let group: String?

        init(_ incident: Incident, group: String?) {
            kind = incident.kind
            subject = incident.subject
            self.group = group
        }
    }
    /// What a message has told, or is about to tell.
    private struct Knowledge {
        var nodes: Set<NodeKey>
        var severity: Int

        func includes(_ other: Knowledge) -> Bool { other.severity <= severity && other.nodes.isSubset(of: nodes) }
    }

    private(set) var record: AlertRecord
    /// Its place in the queue.
    let number: Int
    /// All its nodes. Nil after a restart, until the incident is described again.
    private var nodes: Set<NodeKey>?
    /// Those of its nodes that need a person.
    private(set) var unpausedNodes: Set<NodeKey>?
    /// What the last acknowledged message said; nil unless that was firing.
    private var told: Knowledge?
    /// What the last attempt said, which may have arrived.
    private var offered: Knowledge?
    private var phaseSince: Instant
    /// When it first differed from the acknowledged version.
    private var changedAt: Instant?
    /// When it got news for people: a node that they were not told of, or a worse state.
    private var newsAt: Instant?
    /// Nil also after a restart.
    private var acknowledgedAt: Instant?
    var retries = Retries()

    /// Alertmanager keeps nothing over a restart, so it gets an end again for this long.
    private static let endRepeats = Duration.seconds(300)

    init(_ record: AlertRecord, number: Int, at now: Instant) {
        self.record = record
        self.number = number
        phaseSince = now
        changedAt = now
        nodes = record.takenOverNodes.map { Set($0.map(NodeKey.init)) }
        unpausedNodes = nodes
    }

    var id: ID { record.id }
    var topic: Topic { Topic(record.incident, group: record.group) }
    private var largest: Incident { record.largest ?? record.incident }

    /// Whether a wider incident has taken its nodes, and it goes on firing beside that incident's alert.
    var isTakenOver: Bool { record.takenOverNodes != nil }

    /// The nodes that need a person, and of which the receiver has not been told. Nil if a message is due but its nodes are not
    /// known, as after a restart.
    var untoldNodes: Set<NodeKey>? {
        guard record.phase == .firing, !isTakenOver, record.isPending || record.hasNews else { return [] }
        guard let unpausedNodes, !unpausedNodes.isEmpty else { return nil }
        return record.isPending ? unpausedNodes : unpausedNodes.subtracting(told?.nodes ?? [])
    }

    /// Whether it may have told of one of these nodes.
    func mayCover(anyOf others: Set<NodeKey>) -> Bool {
        guard let nodes, !nodes.isEmpty else { return true }
        return [nodes, told?.nodes, offered?.nodes].contains { $0?.isDisjoint(with: others) == false }
    }

    // MARK: What the receiver should know

    mutating func follow(_ view: AlertView, departures: [NodeKey: Incident.EndReason], at now: Instant, time: Timestamp)
    {
        let phase = record.phase
        var incident = view.incident
        incident.revision = record.incident.revision
        // A summary also counts nodes that this receiver does not select. If only those change, the alert has not changed.
        let keepsItsNodes =
            view.nodes == nodes && incident.labels == record.incident.labels && incident.runs == record.incident.runs
        let isSame =
            view.isWhole ? !incident.differs(from: record.incident) : keepsItsNodes && Phase(of: incident) == phase
        if let nodes {
            for node in nodes where !view.nodes.contains(node) { noteDeparture(of: node, departures[node]) }
        }
        if nodes == nil { recallKnowledge(from: view, at: now) }
        if !isSame || view.severity != record.severity {
            if record.wasSent {
                incident.advanceRevision()
                record.changed = time
            }
            changedAt = changedAt ?? now
        }
        record.largest = incident.count < largest.count ? largest : nil
        record.incident = incident
        record.end = nil
        record.takenOverNodes = nil
        record.severity = view.severity
        record.digest = view.digest
        nodes = view.nodes
        unpausedNodes = view.unpausedNodes
        if record.phase != phase { phaseSince = now }
        noteNews(at: now)
    }

    private mutating func noteDeparture(of node: NodeKey, _ reason: Incident.EndReason?) {
        record.noteLoss(reason)
        guard reason != .merged else { return }
        // The trouble of this node is over. If it fails again, that is news.
        told?.nodes.remove(node)
        offered?.nodes.remove(node)
    }

    /// A record does not list its nodes. If they are still the same, it says whether the receiver was told of all of them.
    private mutating func recallKnowledge(from view: AlertView, at now: Instant) {
        guard record.wasSent else { return }
        // If each start began the delay of news anew, a detector that keeps restarting would never send them.
        if record.hasNews { endDelay(at: now) }
        let isSame = record.digest.map { $0 == view.digest } ?? (view.incident.count <= record.acknowledged?.count ?? 0)
        let isTold = isSame && !record.hasNews && record.acknowledged?.phase == .firing
        // Version 0.3 did not keep the severity.
        let severity = record.digest == nil ? view.severity : record.severity
        told = Knowledge(nodes: isTold ? view.unpausedNodes : [], severity: isTold ? severity : -1)
        offered = record.acknowledged?.phase == .silenced ? nil : told
        // Its first message may have arrived. If nothing has changed since, the next one is a retry, and no second page.
        if isSame, record.acknowledged == nil, record.changed == nil {
            offered = Knowledge(nodes: view.unpausedNodes, severity: severity)
        }
    }

    private var present: Knowledge? { unpausedNodes.map { Knowledge(nodes: $0, severity: record.severity) } }

    private mutating func noteNews(at now: Instant) {
        guard let present else { return }
        record.hasNews = told?.includes(present) != true
        newsAt = record.hasNews ? newsAt ?? now : nil
    }

    /// Whether all its nodes have just gone to a wider incident.
    func isBeingTakenOver(in state: IncidentState, departures: [NodeKey: Incident.EndReason]) -> Bool {
        guard record.wasSent, record.phase == .firing, !state.wasRepaired, let nodes, !nodes.isEmpty else {
            return false
        }
        return nodes.allSatisfy { departures[$0] == .merged }
    }

    /// The receiver has an open alert under that key, so this alert needs an end even if it is never sent.
    mutating func inheritKey(of first: Alert) {
        record.key = first.record.key
        record.key?.inheritedTopic = first.record.key?.inheritedTopic ?? first.record.topicInKey
        record.noteAttempt()
    }

    /// Lets it go on firing without its incident.
    mutating func noteTakeover() {
        record.takenOverNodes = unpausedNodes?.map(\.rawValue).sorted()
        record.loss = nil
        record.hasNews = false
        newsAt = nil
    }

    /// Ends it, because its incident has ended, or has no node left that the receiver selects.
    ///
    /// - Parameters:
    ///   - incident: The present version of the whole incident; nil if that ended long ago.
    ///   - isUnfiltered: Whether the receiver sees whole incidents.
    mutating func end(
        with incident: Incident?, departures: [NodeKey: Incident.EndReason], isUnfiltered: Bool, at now: Instant,
        time: Timestamp
    ) {
        let reasonOfRest = incident.map { $0.endReason ?? .reconfigured } ?? .merged
        for node in nodes ?? [] { record.noteLoss(departures[node] ?? reasonOfRest) }
        if nodes?.isEmpty != false { record.noteLoss(reasonOfRest) }
        let reason = record.loss ?? reasonOfRest
        if let incident, let ended = incident.ended, let endReason = incident.endReason,
            isUnfiltered || reason == endReason
        {
            end(endReason, incident.summary, at: now, time: ended)
        } else {
            end(reason, summaryOfEnd(reason), at: now, time: time)
        }
    }

    /// - Parameter quoted: The incident whose summary is part of this one.
    mutating func end(
        _ reason: Incident.EndReason, _ summary: String, quoting quoted: Incident? = nil, at now: Instant,
        time: Timestamp
    ) {
        var last = largest
        last.times.all += (quoted ?? record.incident).times.all
        last.revision = record.incident.revision
        last.isSilenced = record.incident.isSilenced
        last.pause = record.incident.pause
        record.incident = last
        record.largest = nil
        record.end = last.ended(reason, summary: summary, at: time)
        record.takenOverNodes = nil
        if reason == .merged { record.noteLoss(.merged) }
        phaseSince = now
    }

    private func summaryOfEnd(_ reason: Incident.EndReason) -> String {
        let subject = largest.subject.escapingControls
        guard largest.kind != .group, largest.count > 0 else { return "\(subject) no longer concerns this receiver" }
        let nodes = largest.count == 1 ? largest.nodes.first ?? "1 node" : counted(largest.count, "node")
        let verb = largest.count == 1 ? "concerns" : "concern"
        let predicate =
            reason == .reconfigured ? "no longer \(verb) this receiver" : reason.predicate(of: largest.count)
        return "\(nodes) \(predicate)" + (nodes == subject ? "" : " (incident about \(subject))")
    }

    /// Makes it news that is due at once, although the receiver knows it.
    mutating func tellAgain(at now: Instant) {
        record.incident.advanceRevision()
        record.hasNews = true
        told = nil
        endDelay(at: now)
    }

    private mutating func endDelay(at now: Instant) {
        newsAt = now - IncidentTiming.changeDelay
        changedAt = newsAt
    }

    /// Treats it as known to the receiver, so that only its end is sent.
    mutating func assumeKnown() {
        record.acknowledged = record.acknowledged ?? .init(phase: nil, revision: 0, count: 0)
        record.opening = nil
    }

    // MARK: Messages

    /// When it needs a message; nil if it needs none.
    ///
    /// - Parameter every: The time between repeats, for a receiver that needs them.
    func dueTime(_ traits: Traits, every: Duration) -> Instant? {
        if record.isPending { return phaseSince }
        guard record.acknowledged != nil else { return nil }
        return [updateTime(traits), traits.needsRepeats ? repeatTime(every: every) : nil].compactMap(\.self).min()
    }

    private func updateTime(_ traits: Traits) -> Instant? {
        let hasChanged = record.incident.revision != record.acknowledged?.revision
        let since = traits.getsEachChange && hasChanged ? changedAt : record.phase == .firing ? newsAt : nil
        return record.phase == .ended ? nil : since.map { $0 + IncidentTiming.changeDelay }
    }

    private func repeatTime(every: Duration) -> Instant? {
        guard let last = acknowledgedAt else { return phaseSince }
        guard record.phase == .firing || last - phaseSince < Self.endRepeats else { return nil }
        // At whole multiples, so that all repeats share their requests.
        let step = max(1, every.nanoseconds)
        return Instant(nanoseconds: last.nanoseconds - last.nanoseconds % step) + every
    }

    /// Its next message, which counts as sent from now on.
    ///
    /// - Parameter key: Makes its key, if the receiver keeps alerts and it has none yet.
    mutating func nextMessage(_ traits: Traits, key: () -> AlertKey?, at now: Instant) -> Message {
        let isRepeat = !record.isPending && updateTime(traits).map { $0 > now } ?? true
        let isFirst = record.key == nil
        if isFirst { record.key = key() }
        if traits.deduplicates, record.acknowledged == nil, record.opening == nil { record.opening = record.incident }
        let isPresentVersion = record.opening.map { $0.revision == record.incident.revision } ?? true
        if !isRepeat, isPresentVersion, record.phase == .firing, let present {
            if traits.ignoresUpdates, !isFirst, offered?.includes(present) == false { record.key?.lastNumber += 1 }
            offered = present
        }
        var message = step(traits)
        message.group = record.group
        message.node = record.node
        message.key = record.key
        message.thread = record.thread
        message.isRepeat = isRepeat
        record.noteAttempt()
        return message
    }

    private func step(_ traits: Traits) -> Message {
        let isKnown = record.acknowledged != nil
        if let end = record.end, isKnown || traits.memory != .steps {
            var message = Message(.closed, end)
            message.wasMissed = !isKnown
            return message
        }
        guard isKnown else {
            var message = Message(.opened, record.opening ?? record.incident)
            message.wasMissed = record.end != nil
            return message
        }
        var message = Message(.changed, record.incident)
        message.time = record.changed ?? message.time
        message.isReopened = record.isPending && record.phase == .firing
        return message
    }

    /// Whether people know that it is firing, and it still is. After a restart, that is open until the incident is described again.
    var needsReminders: Bool { record.phase == .firing && !record.isPending && !isTakenOver && nodes != nil }

    /// - Parameter deliveryID: Begins the alert's thread, if it has none yet.
    mutating func acknowledge(_ message: Message, in deliveryID: String?, at now: Instant, time: Timestamp) {
        if !message.isRepeat { record.toldAt = time }
        guard !message.isReminder else { return }
        let incident = message.incident
        acknowledgedAt = now
        retries = Retries()
        guard !message.isRepeat else { return }
        record.acknowledged = .init(phase: message.phase, revision: incident.revision, count: incident.count)
        record.thread = record.thread ?? deliveryID
        // What has changed while an opening was retried has waited long enough.
        let wasRetried = record.opening.take() != nil
        if incident.revision == record.incident.revision {
            changedAt = nil
        } else if !wasRetried {
            changedAt = now
        }
        if message.phase != .firing { offered = nil }
        // A pause has ended all alerts of the incident at Alertmanager. After the pause, only the first one fires again.
        if message.phase == .silenced, let key = record.key { record.key?.lastNumber = key.firstNumber }
        told = offered
        record.hasNews = false
        newsAt = nil
        if !isTakenOver { noteNews(at: now) }
    }

    /// Whether the receiver needs nothing more about it.
    func isDone(_ traits: Traits, at now: Instant) -> Bool {
        guard record.phase == .ended else { return false }
        guard record.wasSent else {
            // What ended before its first message wakes no one. A chat or a program still learns of an outage that it missed.
            return traits.keepsAlerts || record.incident.isSilenced || record.end?.endReason == .merged
        }
        return !record.isPending && (!traits.needsRepeats || now - phaseSince >= Self.endRepeats)
    }
}
