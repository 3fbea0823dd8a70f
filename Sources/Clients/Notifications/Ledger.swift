import HeartbeatProtocol

/// The incidents of one receiver beside what it has acknowledged of them. The difference is what it must be sent.
///
/// An incident stays until the receiver has acknowledged its end. It has one entry, however often it changes meanwhile.
struct Ledger: Sendable {
    enum Phase: String, Codable, Sendable {
        case firing, silenced, ended
        init(of incident: Incident) {
            self = incident.ended != nil ? .ended : incident.isSilenced ? .silenced : .firing
        }
    }

    /// The part of an entry that outlasts a restart.
    struct Record: Codable, Hashable, Sendable {
        struct Acknowledgement: Codable, Hashable, Sendable {
            /// Nil after an attempt to send another one, which may have arrived.
            var phase: Phase?
            var revision: Int
            var count: Int
        }
        /// The last open version.
        var incident: Incident
        var end: Incident?
        /// Whether anything was sent. It may have arrived without an acknowledgement.
        var wasSent = false
        var acknowledged: Acknowledgement?

        var phase: Phase { end == nil ? Phase(of: incident) : .ended }
        /// A silenced incident is news only to a receiver that may know it.
        var isPending: Bool { acknowledged?.phase != phase && (wasSent || phase != .silenced) }

        mutating func noteAttempt() {
            wasSent = true
            if isPending { acknowledged?.phase = nil }
        }
    }

    private struct Entry {
        var record: Record
        /// Its place in the queue.
        let number: Int
        var phaseSince: Instant
        /// When it first differed from the acknowledged version.
        var changedAt: Instant?
        /// Nil also after a restart.
        var acknowledgedAt: Instant?
        var rejections = 0
        var notBefore: Instant?
    }

    private let kind: Receiver.Kind
    private var every: Duration
    private var entries: [String: Entry] = [:]
    private var lastNumber = 0
    private var pruneAt = Self.maxUnannounced
    private(set) var dropped = 0

    /// A change waits this long, since more of them or the end often follow.
    private static let settling = Duration.seconds(10)
    /// Minimum time from one message about an incident to the next that only brings it up to date.
    private static let changeInterval = Duration.seconds(30)
    /// Alertmanager keeps nothing over a restart, so it gets an end again for this long.
    private static let endRepeats = Duration.seconds(300)
    /// How many ended incidents wait for a receiver that has not acknowledged their beginning.
    static let maxUnannounced = 1000
    /// The same for those that it has. They are no more than can be open at once, unless it rejects only ends.
    private static let maxAnnounced = 10_000

    init(_ receiver: Receiver) { (kind, every) = (receiver.kind, receiver.every) }

    private var knowsBySubject: Bool { kind == .alertmanager || kind == .pagerduty }
    var pending: Int { entries.values.count(where: \.record.isPending) }
    var hasRejections: Bool { entries.values.contains { $0.rejections > 0 } }
    var saved: [Record] { entries.values.sorted { $0.number < $1.number }.map(\.record) }

    // MARK: Inputs

    /// Continues the records of an earlier run, or of a receiver that this one replaces.
    mutating func restore(_ records: [Record], at now: Instant) {
        for var record in records where entries[record.incident.id]?.record.wasSent != true {
            if record.isPending { record.noteAttempt() }  // perhaps after the last save
            add(record, at: now)
        }
    }

    /// What the receiver may know stays, even if its new filter excludes it: it must get the end.
    mutating func change(to receiver: Receiver, at now: Instant) {
        every = receiver.every
        entries = entries.filter { $0.value.record.wasSent || receiver.wants($0.value.record.incident) }
        for index in entries.indices { entries.values[index].notBefore = nil }
    }

    /// - Returns: Whether anything changed.
    mutating func update(_ incident: Incident, isWanted: Bool, at now: Instant) -> Bool {
        guard var entry = entries[incident.id] else {
            guard isWanted, incident.ended == nil else { return false }
            add(Record(incident: incident), at: now)
            return true
        }
        let before = entry.record
        if incident.ended == nil {
            (entry.record.incident, entry.record.end) = (incident, nil)
        } else {
            entry.record.end = incident
        }
        guard entry.record != before else { return false }
        if entry.record.phase != before.phase { entry.phaseSince = now }
        entry.changedAt = entry.changedAt ?? now
        let isMoot = incident.ended != nil && (before.incident.isSilenced || incident.endReason == .merged)
        entries[incident.id] = isMoot && !before.wasSent ? nil : entry
        return true
    }

    /// Leaves only the ends of what the receiver knows. An alert that may have arrived gets one too, since it would stay open.
    mutating func retire(at now: Instant, time: Timestamp) {
        entries = entries.filter { $0.value.record.acknowledged != nil || $0.value.record.wasSent && knowsBySubject }
        for index in entries.indices where entries.values[index].record.acknowledged == nil {
            entries.values[index].record.acknowledged = .init(phase: nil, revision: 0, count: 0)
        }
        _ = endAll(but: [], as: "no longer reported to this receiver", at: now, time: time)
    }

    /// Ends incidents of which nothing more will be heard, as after their source lost its state.
    /// - Returns: Whether there were any.
    mutating func endAll(but open: Set<String>, as words: String, at now: Instant, time: Timestamp) -> Bool {
        let lost = entries.values.filter { $0.record.end == nil && !open.contains($0.record.incident.id) }
        for var incident in lost.map(\.record.incident) {
            (incident.ended, incident.endReason) = (max(time, incident.began), .forgotten)
            incident.summary = "\(words): \(incident.summary)"
            _ = update(incident, isWanted: true, at: now)
        }
        return !lost.isEmpty
    }

    private mutating func add(_ record: Record, at now: Instant) {
        lastNumber += 1
        entries[record.incident.id] = Entry(record: record, number: lastNumber, phaseSince: now, changedAt: now)
        if entries.count > pruneAt { prune() }
    }

    /// Drops the oldest ended incidents: first those whose end has arrived, and last those of which something may have.
    private mutating func prune() {
        let ended = entries.filter { $0.value.record.end != nil }.map { id, entry in
            let record = entry.record
            let worth = !record.isPending ? 0 : !record.wasSent ? 1 : record.acknowledged == nil ? 2 : 3
            return (worth: worth, number: entry.number, id: id)
        }.sorted { ($0.worth, $0.number) < ($1.worth, $1.number) }
        let surplus =
            ended.filter { $0.worth < 3 }.dropLast(Self.maxUnannounced)
            + ended.filter { $0.worth == 3 }.dropLast(Self.maxAnnounced)
        for entry in surplus { entries[entry.id] = nil }
        dropped += surplus.count { $0.worth > 0 }
        pruneAt = entries.count + max(entries.count, Self.maxUnannounced) / 4
    }

    // MARK: The difference

    /// The ids of the incidents that need a message now, the most urgent first; and when the next one will.
    mutating func due(at now: Instant) -> (ids: [String], next: Instant?) {
        if knowsBySubject { dropSuperseded() }
        var due: [(rank: (Int, Int, Int, Int), id: String)] = []
        var next: Instant?
        for (id, entry) in entries {
            guard let time = dueTime(of: entry).map({ max($0, entry.notBefore ?? $0) }) else { continue }
            if time <= now { due.append((Self.rank(of: entry), id)) } else { next = min(time, next ?? time) }
        }
        return (due.sorted { $0.rank < $1.rank }.map(\.id), next)
    }

    /// In a storm, a rack or a blind detector does not wait behind single nodes.
    private static func rank(of entry: Entry) -> (Int, Int, Int, Int) {
        let isSingle = entry.record.incident.kind == .node || entry.record.incident.kind == .unstable
        return (entry.rejections, entry.record.isPending ? 0 : 1, isSingle ? 1 : 0, entry.number)
    }

    private func dueTime(of entry: Entry) -> Instant? {
        let record = entry.record
        if record.isPending { return entry.phaseSince }
        guard let acknowledged = record.acknowledged else { return nil }
        if kind == .alertmanager {
            guard let last = entry.acknowledgedAt else { return entry.phaseSince }
            guard record.phase == .firing || last - entry.phaseSince < Self.endRepeats else { return nil }
            // At whole multiples, so that all repeats share their requests.
            let step = max(1, every.nanoseconds)
            return Instant(nanoseconds: last.nanoseconds - last.nanoseconds % step) + every
        }
        // A program gets every change. People are disturbed again only if the trouble has doubled.
        let isNews =
            kind == .webhook || record.phase == .firing && record.incident.count / 2 >= max(1, acknowledged.count)
        guard isNews, record.incident.revision != acknowledged.revision, let changedAt = entry.changedAt else {
            return nil
        }
        return max(
            changedAt + Self.settling, (entry.acknowledgedAt ?? changedAt - Self.changeInterval) + Self.changeInterval)
    }

    /// Successive incidents about one subject are one alert, so the end of an earlier one would end the present one. That one
    /// inherits the duty to end the alert.
    private mutating func dropSuperseded() {
        let quiet = entries.values.filter { $0.record.phase != .firing }
        guard !quiet.isEmpty else { return }
        let firing = Dictionary(
            entries.values.lazy.map(\.record).filter { $0.phase == .firing }.map {
                ($0.incident.alertKey, $0.incident.id)
            },
            uniquingKeysWith: min)
        for entry in quiet {
            guard let heir = firing[entry.record.incident.alertKey] else { continue }
            var fresh = Entry(
                record: Record(incident: entry.record.incident), number: entry.number, phaseSince: entry.phaseSince)
            fresh.changedAt = entry.changedAt
            entries[entry.record.incident.id] = entry.record.end == nil ? fresh : nil
            if entry.record.wasSent { entries[heir]?.record.wasSent = true }
        }
    }

    /// The messages for these incidents, which count as sent from now on.
    mutating func begin(_ ids: some Sequence<String>) -> [IncidentChange] {
        ids.compactMap { id in
            entries[id]?.record.noteAttempt()
            guard let record = entries[id]?.record else { return nil }
            // These formats can say in one message that something began and ended.
            let isWhole = kind == .alertmanager || kind == .slack || kind == .ntfy
            if let end = record.end, isWhole || record.acknowledged != nil { return IncidentChange(.closed, end) }
            return IncidentChange(record.acknowledged == nil ? .opened : .changed, record.incident)
        }
    }

    /// - Returns: Whether it was more than a repeat.
    mutating func acknowledge(_ change: IncidentChange, at now: Instant) -> Bool {
        let incident = change.incident
        guard var entry = entries[incident.id] else { return false }
        let before = entry.record.acknowledged
        entry.record.acknowledged = .init(
            phase: Phase(of: incident), revision: incident.revision, count: incident.count)
        (entry.acknowledgedAt, entry.rejections, entry.notBefore) = (now, 0, nil)
        if incident == entry.record.incident { entry.changedAt = nil }
        let isDone =
            entry.record.phase == .ended && !entry.record.isPending
            && (kind != .alertmanager || now - entry.phaseSince >= Self.endRepeats)
        entries[incident.id] = isDone ? nil : entry
        return isDone || entry.record.acknowledged != before
    }

    /// Lets other incidents pass one that the receiver rejects.
    /// - Parameter until: Is given the number of rejections in a row.
    mutating func postpone(_ id: String, until: (Int) -> Instant) {
        guard var entry = entries[id] else { return }
        entry.rejections += 1
        entry.notBefore = until(entry.rejections)
        entries[id] = entry
    }
}

extension Incident {
    /// What Alertmanager and PagerDuty know it by. Unlike its id, this is the same at redundant senders, and after a lost state.
    var alertKey: String { "\(kind.rawValue)/\(subject)" }
}
