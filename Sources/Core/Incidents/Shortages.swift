import PhiAccrual

/// Incidents of groups with fewer trusted nodes than their minimum.
struct Shortages: Sendable {
    /// How long nodes get to connect to a detector that has just started.
    private static let timeToConnect = Duration.seconds(10)
    /// How much longer an incident waits for nodes that are heard, but not trusted yet.
    private static let timeToLearn = Duration.seconds(60)

    private var tickets: [String: IncidentBook.Ticket] = [:]
    private var shortSince: [String: Instant] = [:]
    private var timers = Timers<String>()
    private var changed: Set<String> = []
    private var reconfigured: Set<String> = []
    private var minimums: [String: Int]
    private var after: Duration
    private var earliestOpening = Instant(nanoseconds: .min)

    init(_ settings: IncidentSettings) { (minimums, after) = (settings.minTrusted, settings.after) }

    var hasChanges: Bool { !changed.isEmpty }
    var nextDeadline: Instant? { timers.next }

    func ticket(of group: String) -> IncidentBook.Ticket? { tickets[group] }

    mutating func noteChange(in group: String) { if minimums[group] != nil { changed.insert(group) } }

    /// - Parameter isFirst: Whether the verdicts are the first of their detector that the observer sees.
    mutating func noteSnapshot(isFirst: Bool, at now: Instant) {
        if isFirst { earliestOpening = now + Self.timeToConnect }
        changed.formUnion(minimums.keys)
    }

    mutating func change(_ settings: IncidentSettings) {
        reconfigured.formUnion(tickets.keys.filter { settings.minTrusted[$0] != minimums[$0] })
        changed.formUnion(Array(minimums.keys) + settings.minTrusted.keys)
        (minimums, after) = (settings.minTrusted, settings.after)
    }

    /// - Returns: False if the group has an incident already.
    mutating func restore(_ group: String, as ticket: IncidentBook.Ticket) -> Bool {
        changed.insert(group)
        return tickets.updateValue(ticket, forKey: group) == nil
    }

    mutating func advance(to moment: Moment, fleet: Fleet, book: inout IncidentBook) {
        while let group = timers.popDue(at: moment.now) { changed.insert(group) }
        for name in changed.sorted() { review(name, at: moment, fleet, &book) }
        (changed, reconfigured) = ([], [])
    }

    func draft(_ name: String, in fleet: Fleet) -> Incident {
        let group = fleet.groups[name] ?? Fleet.Group()
        let summary = "\(name) has \(group.trusted) of \(counted(minimums[name] ?? 0, "node"))"
        var incident = Incident(.group, about: name, summary)
        let member = { (slot: Fleet.Slot) in (fleet[slot].identity, fleet[slot].labels) }
        incident.setNodes(
            fleet.chronological(group.missing).reversed().map(member), concerning: group.labelled.map(member))
        incident.group = name
        incident.groups = [name]
        incident.isSilenced = isSilenced(name, group)
        return incident
    }

    private func isSilenced(_ name: String, _ group: Fleet.Group) -> Bool {
        group.trusted + group.excused >= minimums[name] ?? 0
    }

    private mutating func review(
        _ name: String, at moment: Moment, _ fleet: Fleet, _ book: inout IncidentBook
    ) {
        let (group, minimum) = (fleet.groups[name] ?? Fleet.Group(), minimums[name] ?? 0)
        timers[name] = nil
        guard group.trusted < minimum else {
            shortSince[name] = nil
            guard let ticket = tickets.removeValue(forKey: name) else { return }
            let nodes = counted(group.trusted, "node")
            if minimum == 0 || reconfigured.contains(name) {
                return book.close(ticket, .reconfigured, "\(name) has \(nodes), and needs no more now", at: moment)
            }
            return book.close(ticket, .recovered, "\(name) has \(nodes) again", at: moment)
        }
        if let ticket = tickets[name] {
            return book.note(ticket, count: group.missing.count, isSilenced: isSilenced(name, group), at: moment.now)
        }
        let since = shortSince[name] ?? moment.now
        let due =
            max(since + after, earliestOpening) + (group.trusted + group.learning >= minimum ? Self.timeToLearn : .zero)
        guard moment.now >= due else {
            shortSince[name] = since
            timers[name] = due
            return
        }
        var incident = draft(name, in: fleet)
        incident.began = moment.time(of: since)
        if group.trusted + group.learning == 0, fleet.areUnheard(group.missing) { incident.concernAllLabels() }
        let ticket = book.newTicket()
        tickets[name] = ticket
        book.open(incident, as: ticket, origin: (name, group.missing.map { fleet[$0].since }.max() ?? incident.began))
    }
}
