import PhiAccrual

/// Incidents of an observer that cannot judge.
struct BlindSpots: Sendable {
    /// How long a restored incident waits for its cause to be reported again.
    private static let timeToConfirm = Duration.seconds(10)

    private struct Spot {
        var summary: String
        var group: String?
        var since: Instant
        var ticket: IncidentBook.Ticket?
        /// Nil while the cause lasts.
        var ending: (reason: Incident.EndReason, summary: String)?
    }
    /// By subject.
    private var spots: [String: Spot] = [:]
    private var timers = Timers<String>()

    var nextDeadline: Instant? { timers.next }

    mutating func begin(_ cause: Blindness, _ summary: String, after: Duration, at now: Instant) {
        let subject = cause.subject
        guard let spot = spots[subject] else {
            guard spots.count < IncidentBook.maxOpen else { return }
            spots[subject] = Spot(summary: summary, group: cause.group, since: now)
            timers[subject] = now + cause.patience(after: after)
            return
        }
        guard spot.summary != summary || spot.ending != nil else { return }
        spots[subject]?.summary = summary
        spots[subject]?.ending = nil
        if spot.ticket != nil { timers[subject] = now }
    }

    mutating func end(_ cause: Blindness, at now: Instant) { end(cause.subject, .recovered, cause.relief, at: now) }

    /// Ends a hold whose nodes are suspected now, once their own incident is open.
    mutating func expireHold(of group: String?, at instant: Instant) {
        let summary = "The hold expired, and the nodes that are still silent are suspected"
        end(Blindness.hold(group: group).subject, .merged, summary, at: instant)
    }

    /// - Parameter groups: The holds that last; nil stands for all groups.
    mutating func endHolds(except groups: [String?], at now: Instant) {
        let holds = spots.filter { $0.key == Blindness.hold(group: $0.value.group).subject }
        for (_, spot) in holds.sorted(by: { $0.key < $1.key }) where !groups.contains(spot.group) {
            end(.hold(group: spot.group), at: now)
        }
    }

    /// - Returns: False if the cause has an incident already.
    mutating func restore(_ incident: Incident, as ticket: IncidentBook.Ticket, at now: Instant) -> Bool {
        var spot = Spot(summary: incident.summary, group: incident.group, since: now, ticket: ticket)
        spot.ending = (.recovered, "The observer was restarted, and can judge again")
        timers[incident.subject] = now + Self.timeToConfirm
        return spots.updateValue(spot, forKey: incident.subject) == nil
    }

    mutating func advance(to moment: Moment, book: inout IncidentBook) {
        while let subject = timers.popDue(at: moment.now) {
            guard let spot = spots[subject], var incident = draft(subject) else { continue }
            if let ticket = spot.ticket, let (reason, summary) = spot.ending {
                spots[subject] = nil
                book.close(ticket, reason, summary, at: moment)
            } else if let ticket = spot.ticket {
                book.note(ticket, count: 0, isSilenced: false, at: moment.now)
            } else {
                let ticket = book.newTicket()
                spots[subject]?.ticket = ticket
                incident.began = moment.time(of: spot.since)
                book.open(incident, as: ticket, origin: (subject, incident.began))
            }
        }
    }

    func draft(_ subject: String) -> Incident? {
        guard let spot = spots[subject] else { return nil }
        var incident = Incident(.blind, about: subject, spot.summary)
        incident.group = spot.group
        incident.groups = spot.group.map { [$0] } ?? []
        return incident
    }

    private mutating func end(_ subject: String, _ reason: Incident.EndReason, _ summary: String, at instant: Instant) {
        guard let spot = spots[subject], spot.ending == nil else { return }
        if spot.ticket == nil { spots[subject] = nil } else { spots[subject]?.ending = (reason, summary) }
        timers[subject] = spot.ticket == nil ? nil : instant
    }
}

extension Blindness {
    fileprivate var subject: String {
        switch self {
        case .hold(let group): group.map { "hold/\($0)" } ?? "hold"
        case .overload: "overload"
        case .stateStore: "state-store"
        case .stalled: "stalled"
        case .source(let name): "source/\(name)"
        }
    }

    fileprivate var group: String? { if case .hold(let group) = self { group } else { nil } }

    /// How long it must last. With the defaults, a hold expires earlier, and only its nodes make an incident.
    fileprivate func patience(after: Duration) -> Duration {
        switch self {
        case .stateStore: .zero
        case .stalled, .source: after
        case .hold, .overload: max(after, min(after * 4, .seconds(60)))
        }
    }

    fileprivate var relief: String {
        switch self {
        case .hold(let group): "Suspicions in \(group.map { "group \($0)" } ?? "all groups") are no longer held"
        case .overload: "The detector has caught up"
        case .stateStore: "The detector persists its state again"
        case .stalled: "The detector runs again"
        case .source(let name): "Verdicts arrive from \(name) again"
        }
    }
}
