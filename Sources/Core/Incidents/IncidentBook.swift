import PhiAccrual

/// What has been published about incidents. It gives them their ids, and decides when a change is worth a message.
struct IncidentBook: Sendable {
    /// Counts the incidents of a run in the order of their opening.
    typealias Ticket = Int
    /// Of each kind. Further nodes share an incident.
    static let maxOpen = 1000
    static let maxClosed = 200
    /// How long a change waits for more changes, or for the end.
    private static let changeDelay = Duration.seconds(30)
    private static let maxChangeDelay = Duration.seconds(600)

    private struct Entry {
        var incident: Incident
        var maxCount: Int
        var lastCount: Int
        /// For changes that bring no more nodes than it has had. It doubles with each message.
        var delay = IncidentBook.changeDelay
        /// The latest instant for the update that is waiting.
        var limit: Instant?
        /// When further receivers must learn of it.
        var urgentUpdate: Instant?
        /// Such updates keep a distance, which doubles up to the usual delay.
        var nextUrgentUpdate = Instant(nanoseconds: .min)
        var urgentDistance = Duration.seconds(1)
    }
    private var entries: [Ticket: Entry] = [:]
    private(set) var closed: [Incident] = []
    /// Of the open and the recently closed incidents.
    private var ids: Set<String> = []
    private var lastTicket = 0
    private var updates = Timers<Ticket>()
    private var changes: [IncidentChange] = []

    var tickets: [Ticket] { entries.keys.sorted() }
    var nextDeadline: Instant? { updates.next }

    subscript(ticket: Ticket) -> Incident? { entries[ticket]?.incident }

    /// For an incident that is not published yet.
    mutating func newTicket() -> Ticket {
        lastTicket += 1
        return lastTicket
    }

    /// - Parameter origin: The name and the time that the id is made of. Observers of the same events then agree on it.
    mutating func open(_ draft: Incident, as ticket: Ticket, origin: (name: String, at: Timestamp)) {
        var incident = draft
        // FNV-1a
        let hash = origin.name.utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        var random = SplitMix64(seed: hash ^ UInt64(truncatingIfNeeded: origin.at.unixNanoseconds))
        repeat {
            incident.id = "\(draft.kind.rawValue)-\(NodeKey(rawValue: random.next()))"
        } while ids.contains(incident.id)
        incident.summary = draft.summary.escapingControls
        restore(incident, as: ticket)
        changes.append(IncidentChange(.opened, incident))
    }

    mutating func restore(_ incident: Incident, as ticket: Ticket) {
        ids.insert(incident.id)
        entries[ticket] = Entry(incident: incident, maxCount: incident.count, lastCount: incident.count)
    }

    mutating func restore(closed incident: Incident) {
        ids.insert(incident.id)
        closed.append(incident)
        if closed.count > Self.maxClosed { ids.remove(closed.removeFirst().id) }
    }

    /// Schedules an update of an incident that may have changed.
    mutating func note(_ ticket: Ticket, count: Int, isSilenced: Bool, at now: Instant) {
        guard let entry = entries[ticket] else { return }
        let limit = entry.limit ?? now + Self.maxChangeDelay
        entries[ticket]?.lastCount = count
        entries[ticket]?.limit = limit
        if isSilenced != entry.incident.isSilenced {
            updates[ticket] = now
        } else if count > entry.maxCount {
            updates[ticket] = earliest(updates[ticket], now + Self.changeDelay)
        } else if count < entry.lastCount {
            updates[ticket] = min(now + entry.delay, limit)  // while nodes come back, the end may be near
        } else if updates[ticket] == nil {
            updates[ticket] = now + entry.delay
        }
        updates[ticket] = earliest(updates[ticket], entry.urgentUpdate)
    }

    /// Hastens the update of an incident if this node of it concerns receivers that do not have it.
    mutating func noteMember(of ticket: Ticket, group: String, labels: [String: String], at now: Instant) {
        guard let entry = entries[ticket], entry.urgentUpdate == nil,
            !entry.incident.concerns(group: group) || !entry.incident.concerns(labels: labels)
        else { return }
        let due = max(now, entry.nextUrgentUpdate)
        entries[ticket]?.nextUrgentUpdate = due + entry.urgentDistance
        entries[ticket]?.urgentDistance = min(entry.urgentDistance * 2, Self.changeDelay)
        hasten(ticket, to: due)
    }

    /// An incident that takes nodes from another says so before the other ends.
    mutating func noteTakeover(by ticket: Ticket, at now: Instant) { hasten(ticket, to: now) }

    private mutating func hasten(_ ticket: Ticket, to due: Instant) {
        guard entries[ticket] != nil else { return }
        entries[ticket]?.urgentUpdate = due
        updates[ticket] = earliest(updates[ticket], due)
    }

    mutating func popDueUpdate(at now: Instant) -> Ticket? { updates.popDue(at: now) }

    /// Publishes the draft if it says something new.
    mutating func update(_ ticket: Ticket, to draft: Incident) {
        entries[ticket]?.limit = nil
        entries[ticket]?.urgentUpdate = nil
        guard var entry = entries[ticket] else { return }
        var incident = entry.incident.updated(to: draft)
        guard incident != entry.incident else { return }
        incident.revision = min(incident.revision, .max - 1) + 1
        entry.incident = incident
        entry.maxCount = max(entry.maxCount, incident.count)
        entry.delay = min(entry.delay * 2, Self.maxChangeDelay)
        entries[ticket] = entry
        changes.append(IncidentChange(.changed, incident))
    }

    mutating func close(_ ticket: Ticket, _ reason: Incident.EndReason, _ summary: String, at moment: Moment) {
        guard var incident = entries.removeValue(forKey: ticket)?.incident else { return }
        updates[ticket] = nil
        incident.revision = min(incident.revision, .max - 1) + 1
        incident.ended = max(moment.time, incident.began)
        incident.endReason = reason
        incident.summary = summary.escapingControls
        restore(closed: incident)
        changes.append(IncidentChange(.closed, incident))
    }

    /// Ends come last, so that a node that moves between incidents is never without one.
    mutating func drainChanges() -> [IncidentChange] {
        defer { changes = [] }
        return changes.filter { $0.step != .closed } + changes.filter { $0.step == .closed }
    }
}
