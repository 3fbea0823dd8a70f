import PhiAccrual

/// Decides which incident each node that is down belongs to.
struct Outages: Sendable {
    typealias Slot = Fleet.Slot
    typealias Ticket = IncidentBook.Ticket

    /// For how long after its own incident is due a node still fails “together” with others. A long timeout extends it.
    private static let together = Duration.seconds(20)...Duration.seconds(600)
    /// A domain is still failing until none of its nodes has failed for this long.
    private static let settling = Duration.seconds(3)
    private static let maxWaitForSettling = Duration.seconds(10)
    private static let retryInterval = Duration.milliseconds(250)
    /// The minimum time that the last nodes of an incident get to follow the others back.
    private static let minGrace = Duration.seconds(10)
    /// More nodes than these stay in their incident when its cause is gone.
    private static let maxStragglers = 10
    /// A child that failed so much earlier than its parent has another cause.
    private static let maxLeadOfChild = Duration.seconds(600)

    private struct Suspicion {
        var at: Instant
        var due: Instant
        var ticket: Ticket?
        /// Whether an id may have been made of it already.
        var wasReported = false
    }
    private enum Timer: Hashable {
        case due(Slot)
        case ages(Slot)
        case dissolves(Ticket)
    }

    private(set) var outages: [Ticket: Outage] = [:]
    private var tickets: [Outage.Cause: Ticket] = [:]
    private var suspicions: [Slot: Suspicion] = [:]
    /// Nodes that failed a short time ago, and that no domain explains.
    private var recent: Set<Slot> = []
    private var due: [Slot] = []
    private var changed: Set<Ticket> = []
    private var timers = Timers<Timer>()
    /// Searches among many nodes keep a distance, so that they take a bounded share of the time.
    private var nextSearch = Instant(nanoseconds: .min)
    private var after: Duration

    init(after: Duration) { self.after = after }

    var hasChanges: Bool { !changed.isEmpty }
    var nextDeadline: Instant? { earliest(timers.next, due.isEmpty ? nil : nextSearch) }

    func ticket(of slot: Slot) -> Ticket? { suspicions[slot]?.ticket }

    /// When a node that is down and has no incident is due for one.
    func dueTime(of slot: Slot) -> Instant? { suspicions[slot].flatMap { $0.ticket == nil ? $0.due : nil } }

    /// Whether a domain or a parent is the cause.
    func explains(_ slot: Slot, in fleet: Fleet) -> Bool {
        ticket(of: slot).map { outages[$0]?.cause != .node(fleet[slot].identity) } ?? false
    }

    // MARK: Inputs

    /// - Parameter patience: The minimum time before its incident opens.
    mutating func suspect(_ slot: Slot, silence: Duration, patience: Duration, in fleet: Fleet, at now: Instant) {
        let due = now + max(after, patience)
        suspicions[slot] = Suspicion(at: now, due: due)
        if let ticket = openOutage(for: slot, in: fleet) { return add([slot], to: ticket, in: fleet) }
        recent.insert(slot)
        timers[.due(slot)] = due
        timers[.ages(slot)] = due + min(max(silence, Self.together.lowerBound), Self.together.upperBound)
    }

    /// Gives a node that is down, and has no incident yet, at least this time since its suspicion.
    mutating func extendPatience(with slot: Slot, to patience: Duration) {
        guard let suspicion = suspicions[slot], suspicion.ticket == nil else { return }
        let due = max(suspicion.due, suspicion.at + patience)
        suspicions[slot]?.due = due
        timers[.due(slot)] = due
    }

    /// - Returns: For how long the node was suspected.
    mutating func clear(_ slot: Slot, _ reason: Incident.EndReason, in fleet: Fleet, at now: Instant) -> Duration {
        detach(slot, reason, in: fleet)
        recent.remove(slot)
        timers[.due(slot)] = nil
        timers[.ages(slot)] = nil
        return suspicions.removeValue(forKey: slot).map { now - $0.at } ?? .zero
    }

    /// Call it after any change of a node.
    mutating func noteChange(of slot: Slot, in fleet: Fleet) {
        guard !outages.isEmpty else { return }
        if let ticket = ticket(of: slot) {
            changed.insert(ticket)
            outages[ticket]?.news.insert(slot)
        }
        for id in fleet[slot].domains { if let ticket = tickets[.domain(id)] { changed.insert(ticket) } }
    }

    mutating func change(after: Duration) {
        guard after != self.after else { return }
        self.after = after
        for (slot, suspicion) in suspicions.filter({ $0.value.ticket == nil }).sorted(by: { $0.key < $1.key }) {
            suspicions[slot]?.due = suspicion.at + after
            timers[.due(slot)] = suspicion.at + after
            timers[.ages(slot)] = suspicion.at + after + Self.together.lowerBound
        }
    }

    /// - Returns: False if another incident has this cause, or one of these nodes.
    mutating func restore(
        _ cause: Outage.Cause, _ members: [Slot], losses: [Incident.EndReason: Int], as ticket: Ticket, at now: Instant
    ) -> Bool {
        guard tickets[cause] == nil, members.allSatisfy({ suspicions[$0] == nil }) else { return false }
        tickets[cause] = ticket
        outages[ticket] = Outage(cause)
        outages[ticket]?.members = Set(members)
        outages[ticket]?.losses = losses
        for slot in members { suspicions[slot] = Suspicion(at: now, due: now, ticket: ticket, wasReported: true) }
        changed.insert(ticket)
        return true
    }

    // MARK: Time

    mutating func advance(to moment: Moment, fleet: inout Fleet, book: inout IncidentBook) {
        while let timer = timers.popDue(at: moment.now) {
            switch timer {
            case .due(let slot): due.append(slot)
            case .ages(let slot): age(slot, at: moment.now)
            case .dissolves(let ticket): dissolve(ticket, in: fleet, at: moment.now)
            }
        }
        if !due.isEmpty, moment.now >= nextSearch { placeDueNodes(at: moment, &fleet, &book) }
        for ticket in changed.sorted() { review(ticket, at: moment, &fleet, &book) }
        changed = []
    }

    private mutating func age(_ slot: Slot, at now: Instant) {
        if ticket(of: slot) == nil { timers[.ages(slot)] = now + Self.together.lowerBound } else { recent.remove(slot) }
    }

    /// Finds a cause for each node that has been suspected long enough.
    private mutating func placeDueNodes(at moment: Moment, _ fleet: inout Fleet, _ book: inout IncidentBook) {
        let now = moment.now
        let waiting = due.filter { suspicions[$0].map { $0.ticket == nil && $0.due <= now } ?? false }
        due = []
        guard !waiting.isEmpty else { return }
        if recent.count > 256 { nextSearch = now + .microseconds(20 * recent.count) }
        let roots = roots(of: waiting, in: fleet)
        let dueSince = Dictionary(roots.map { ($0.root, $0.due) }, uniquingKeysWith: min)
        var postponed: Set<Slot> = []
        let orphans = recent.filter { fleet.downParent(of: $0) == nil }.sorted()
        for finding in DomainSearch.findings(among: orphans, in: fleet, at: now) {
            guard let firstDue = finding.nodes.compactMap({ dueSince[$0] }).min() else { continue }
            let lastFailure = finding.nodes.compactMap { suspicions[$0]?.at }.max() ?? now
            if now < min(lastFailure + min(Self.settling, after), firstDue + Self.maxWaitForSettling) {
                postponed.formUnion(finding.nodes)
            } else if finding.isConclusive {
                open(.domain(finding.domain), with: finding.nodes, at: moment, &fleet, &book)
            }
        }
        place(roots.map(\.root).filter { !postponed.contains($0) }, at: moment, &fleet, &book)
        // A node that has had an incident is never without one. Each turn places at least one more node.
        var left = waiting.filter { suspicions[$0]?.wasReported == true }
        while !left.isEmpty {
            left.removeAll { ticket(of: $0) != nil }
            place(self.roots(of: left, in: fleet).map(\.root), at: moment, &fleet, &book)
        }
        for slot in waiting where ticket(of: slot) == nil { timers[.due(slot)] = now + Self.retryInterval }
    }

    /// Gives each node an incident: one that explains it, its own, or the shared one.
    private mutating func place(_ roots: [Slot], at moment: Moment, _ fleet: inout Fleet, _ book: inout IncidentBook) {
        var surplus: [Slot] = []
        for root in roots where ticket(of: root) == nil {
            if let ticket = openOutage(for: root, in: fleet) {
                add([root], to: ticket, in: fleet)
            } else if outages.count < IncidentBook.maxOpen {
                open(.node(fleet[root].identity), with: [root], at: moment, &fleet, &book)
            } else {
                surplus.append(root)
            }
        }
        if !surplus.isEmpty { open(.domain(Domains.fleet), with: surplus, at: moment, &fleet, &book) }
    }

    /// For each node, its last ancestor that is down and has no incident. Each node is passed once, so cycles end.
    private func roots(of nodes: [Slot], in fleet: Fleet) -> [(root: Slot, due: Instant)] {
        var passed: Set<Slot> = []
        return nodes.compactMap { slot in
            guard let due = suspicions[slot]?.due, !passed.contains(slot) else { return nil }
            var (root, path) = (slot, Set([slot]))
            defer { passed.formUnion(path) }
            while let parent = fleet.downParent(of: root), ticket(of: parent) == nil, path.insert(parent).inserted {
                guard !passed.contains(parent) else { return nil }
                root = parent
            }
            return (root, due)
        }
    }

    private mutating func open(
        _ cause: Outage.Cause, with nodes: [Slot], at moment: Moment, _ fleet: inout Fleet, _ book: inout IncidentBook
    ) {
        let isFull = outages.count >= IncidentBook.maxOpen && tickets[cause] == nil
        let cause = isFull ? .domain(Domains.fleet) : cause
        if let ticket = tickets[cause] { return add(nodes, to: ticket, in: fleet) }
        // The earliest node, and of equals the first by name, is the same for all observers.
        let since = nodes.map { fleet[$0].since }.min() ?? moment.time
        let first = nodes.filter { fleet[$0].since == since }.map { (fleet[$0].identity.description, $0) }.min(by: <)
        guard let (name, slot) = first else { return }
        let origin = (name, suspicions[slot]?.wasReported == true ? moment.time : since)
        let ticket = book.newTicket()
        tickets[cause] = ticket
        outages[ticket] = Outage(cause)
        add(nodes, to: ticket, in: fleet)
        if case .domain(let id) = cause {
            _ = fleet.domains.retain(fleet.domains[id].key)
            let down = isFull ? [] : Array(fleet.domains[id].down)
            add(wholeDomains(among: down, but: ticket, in: fleet), to: ticket, in: fleet)
        }
        guard var draft = outages[ticket]?.draft(in: fleet) else { return }
        if draft.labelValues.isEmpty, fleet.areUnheard(nodes) { draft.concernAllLabels() }
        book.open(draft, as: ticket, origin: origin)
    }

    /// The open incident that explains a node: its own, its parent's, or that of its smallest domain.
    private func openOutage(for slot: Slot, in fleet: Fleet) -> Ticket? {
        if let own = tickets[.node(fleet[slot].identity)] { return own }
        if let parents = fleet.downParent(of: slot).flatMap(ticket(of:)) { return parents }
        let open = fleet[slot].domains.filter { tickets[.domain($0)].flatMap { outages[$0] }?.isLingering == false }
        return open.min { fleet.domains[$0].watched < fleet.domains[$1].watched }.flatMap { tickets[.domain($0)] }
    }

    /// Moves nodes into an incident, and all that depend on them.
    private mutating func add(_ nodes: [Slot], to ticket: Ticket, in fleet: Fleet) {
        var queue = nodes
        while let slot = queue.popLast() {
            guard self.ticket(of: slot) != ticket else { continue }
            detach(slot, .merged, in: fleet)
            suspicions[slot]?.ticket = ticket
            if suspicions[slot]?.wasReported == true { outages[ticket]?.hasTakenOver = true }
            suspicions[slot]?.wasReported = true
            outages[ticket]?.members.insert(slot)
            outages[ticket]?.news.insert(slot)
            timers[.due(slot)] = nil
            if explains(slot, in: fleet) { recent.remove(slot) }
            let limit = fleet[slot].since.unixNanoseconds.subtractingSaturated(Self.maxLeadOfChild.nanoseconds)
            let children = fleet.downChildren(of: slot).filter { fleet[$0].since.unixNanoseconds >= limit }
            guard !children.isEmpty else { continue }
            queue += children.filter { domainOutage(of: $0) == nil }
            queue += wholeDomains(among: children, but: ticket, in: fleet)
        }
        changed.insert(ticket)
    }

    private func domainOutage(of slot: Slot) -> Ticket? {
        ticket(of: slot).flatMap { outages[$0]?.domain == nil ? nil : $0 }
    }

    /// The members of those other incidents of domains that consist of these nodes and their dependents. A wider cause replaces
    /// such incidents, and leaves others alone.
    private func wholeDomains(among nodes: [Slot], but own: Ticket, in fleet: Fleet) -> [Slot] {
        let others = Set(nodes.compactMap(domainOutage)).subtracting([own])
        let covered = others.isEmpty ? [] : Set(nodes)
        return others.sorted().compactMap { outages[$0]?.members }.flatMap { members in
            let isWhole = members.allSatisfy {
                covered.contains($0) || fleet.downParent(of: $0).map(members.contains) == true
            }
            return isWhole ? members.sorted() : []
        }
    }

    private mutating func detach(_ slot: Slot, _ reason: Incident.EndReason, in fleet: Fleet) {
        guard let ticket = ticket(of: slot) else { return }
        outages[ticket]?.lose(slot, fleet[slot].identity, reason)
        suspicions[slot]?.ticket = nil
        changed.insert(ticket)
    }

    // MARK: Ends

    private mutating func review(_ ticket: Ticket, at moment: Moment, _ fleet: inout Fleet, _ book: inout IncidentBook)
    {
        guard var outage = outages.removeValue(forKey: ticket), let published = book[ticket] else { return }
        guard !outage.members.isEmpty else {
            let (reason, summary) = outage.ending(after: moment.elapsed(since: published.began), in: fleet)
            book.close(ticket, reason, summary, at: moment)
            if tickets[outage.cause] == ticket { tickets[outage.cause] = nil }
            timers[.dissolves(ticket)] = nil
            if let id = outage.domain { fleet.domains.release(id) }
            return
        }
        if outage.hasCause(in: fleet) {
            (outage.recovering, outage.isLingering) = (nil, false)
            timers[.dissolves(ticket)] = nil
        } else if outage.hasLostMember || outage.recovering == nil && !outage.isLingering {
            // Each node that comes back gives the others more time, but one that flaps must not do so forever.
            let (grace, since) = (max(after, Self.minGrace), outage.recovering ?? moment.now)
            outage.recovering = since
            timers[.dissolves(ticket)] = min(moment.now + grace, since + grace * 6)
        }
        if outage.hasTakenOver { book.noteTakeover(by: ticket, at: moment.now) }
        for slot in outage.news {
            book.noteMember(of: ticket, group: fleet[slot].identity.group, labels: fleet[slot].labels, at: moment.now)
        }
        (outage.hasLostMember, outage.hasTakenOver, outage.news) = (false, false, [])
        book.note(ticket, count: outage.members.count, isSilenced: outage.isSilenced(in: fleet), at: moment.now)
        outages[ticket] = outage
    }

    /// Lets the nodes that remain of an incident find causes of their own.
    private mutating func dissolve(_ ticket: Ticket, in fleet: Fleet, at now: Instant) {
        guard let outage = outages[ticket], !outage.hasCause(in: fleet), !outage.hasLostMember else { return }
        let members = outage.members.sorted()
        let orphans = members.filter { fleet.downParent(of: $0) == nil }
        let found = DomainSearch.findings(among: orphans, in: fleet, at: now).filter(\.isConclusive)
        let stragglers = orphans.count - found.reduce(0) { $0 + $1.nodes.count }
        let areTooMany =
            stragglers > Self.maxStragglers || outages.count + stragglers + found.count > IncidentBook.maxOpen
        // A label may have ceased to be a domain.
        if areTooMany, outage.domain.map({ !fleet.domains[$0].down.isEmpty }) ?? true {
            outages[ticket]?.isLingering = true
            outages[ticket]?.recovering = nil
            return
        }
        tickets[outage.cause] = nil
        nextSearch = now
        for slot in members {
            detach(slot, .merged, in: fleet)
            // They have waited long enough, also for their domains to settle.
            suspicions[slot]?.due = now - Self.maxWaitForSettling
            recent.insert(slot)
            timers[.ages(slot)] = now + Self.together.lowerBound
            due.append(slot)
        }
    }
}
