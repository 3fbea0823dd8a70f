import PhiAccrual

/// Incidents of nodes that restart or flap again and again.
struct UnstableNodes: Sendable {
    typealias Ticket = IncidentBook.Ticket

    /// So many restarts, or so many short suspicions, within the window make a node unstable.
    private static let minCount = 5
    private static let window = Duration.seconds(300)
    /// A node is stable again after three times its longest calm, within these bounds.
    private static let calm = Duration.seconds(60)...Duration.seconds(900)
    /// So many unstable nodes of a group share one incident.
    private static let minShared = 3
    private static let retryInterval = Duration.milliseconds(250)

    /// Restarts or suspicions of one node.
    struct Series {
        var count = 0
        /// From the first to the last.
        var span = Duration.zero
        /// Those within the window, until the node is unstable.
        fileprivate var instants: [Instant] = []

        init(count: Int = 0, span: Duration = .zero) { (self.count, self.span) = (count, span) }

        fileprivate mutating func add(at now: Instant, isUnstable: Bool) {
            if isUnstable {
                span = .nanoseconds(span.nanoseconds.addingSaturated((now - (instants.last ?? now)).nanoseconds))
                (count, instants) = (count + 1, [now])
            } else {
                instants = instants.filter { now - $0 < UnstableNodes.window } + [now]
                (count, span) = (instants.count, now - (instants.first ?? now))
            }
        }
    }
    struct History {
        var restarts = Series()
        var flaps = Series()
        var labels: [String: String] = [:]
        fileprivate var last: Instant?
        fileprivate var longestCalm = Duration.zero
        fileprivate var longestSuspicion = Duration.zero
        fileprivate var isUnstable = false
        /// Whether the detector may suspect it although its heartbeats arrive.
        fileprivate var isDamped = false
        fileprivate var ticket: Ticket?

        init() {}

        fileprivate var worst: Series { restarts.count >= flaps.count - 1 && restarts.count > 0 ? restarts : flaps }
    }
    private enum Scope: Hashable {
        case node(NodeIdentity)
        case group(String)
        case all
    }
    private struct Entry {
        var scope: Scope
        var members: Set<NodeIdentity> = []
        /// Why it lost its last member.
        var fate = Incident.EndReason.recovered
    }
    private enum Timer: Hashable {
        case due(NodeIdentity)
        case calm(NodeIdentity)
    }

    private(set) var histories: [NodeIdentity: History] = [:]
    /// By group, the unstable nodes that share no incident.
    private var singles: [String: Set<NodeIdentity>] = [:]
    private var entries: [Ticket: Entry] = [:]
    private var tickets: [Scope: Ticket] = [:]
    private var changed: Set<Ticket> = []
    private var timers = Timers<Timer>()

    var hasChanges: Bool { !changed.isEmpty }
    var nextDeadline: Instant? { timers.next }

    func ticket(of node: NodeIdentity) -> Ticket? { histories[node]?.ticket }

    func members(of ticket: Ticket) -> [NodeIdentity] {
        (entries[ticket]?.members ?? []).map { ($0.description, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// How long a suspicion must last to be more than another flap.
    func patience(with node: NodeIdentity) -> Duration {
        guard let history = histories[node], history.isUnstable else { return .zero }
        return history.isDamped ? Self.window : min(history.longestSuspicion * 2, Self.window)
    }

    enum Upset {
        case restart
        /// A suspicion ended after this time.
        case flap(Duration)
        /// The detector found the node to be flapping, and will not trust it for a while.
        case damped
    }

    mutating func note(
        _ upset: Upset, of node: NodeIdentity, labels: [String: String], after: Duration, at now: Instant
    ) {
        var history = histories[node] ?? History()
        history.labels = labels
        history.longestCalm = max(history.longestCalm, now - (history.last ?? now))
        history.last = now
        switch upset {
        case .restart: history.restarts.add(at: now, isUnstable: history.isUnstable)
        case .flap(let time):
            history.isDamped = false
            history.flaps.add(at: now, isUnstable: history.isUnstable)
            if time < Self.window { history.longestSuspicion = max(history.longestSuspicion, time) }
        case .damped: history.isDamped = true
        }
        if !history.isUnstable, history.isDamped || max(history.restarts.count, history.flaps.count) >= Self.minCount {
            history.isUnstable = true
            singles[node.group, default: []].insert(node)
            timers[.due(node)] = now + min(after, Self.calm.lowerBound / 2)  // others may follow
        }
        let calm = min(max(history.longestCalm * 3, Self.calm.lowerBound), Self.calm.upperBound)
        timers[.calm(node)] = now + (history.isUnstable ? calm : Self.window)
        histories[node] = history
    }

    mutating func notePause(of node: NodeIdentity) { if let ticket = ticket(of: node) { changed.insert(ticket) } }

    mutating func remove(_ node: NodeIdentity, _ reason: Incident.EndReason) {
        guard histories[node] != nil else { return }
        detach(node, reason)
        histories[node] = nil
        timers[.due(node)] = nil
        timers[.calm(node)] = nil
    }

    /// - Returns: False if another incident has this subject, or one of these nodes.
    mutating func restore(
        _ incident: Incident, _ members: [(node: NodeIdentity, history: History)], as ticket: Ticket, at now: Instant
    ) -> Bool {
        let scope = incident.identity.map(Scope.node) ?? incident.group.map(Scope.group) ?? .all
        guard tickets[scope] == nil, members.allSatisfy({ histories[$0.node] == nil }) else { return false }
        tickets[scope] = ticket
        entries[ticket] = Entry(scope: scope)
        for (node, history) in members {
            histories[node] = history
            histories[node]?.isUnstable = true
            timers[.calm(node)] = now + Self.window
        }
        add(members.map(\.node), to: ticket)
        return true
    }

    mutating func advance(to moment: Moment, fleet: Fleet, outages: Outages, book: inout IncidentBook) {
        while let timer = timers.popDue(at: moment.now) {
            switch timer {
            case .due(let node): if ticket(of: node) == nil { place(node, at: moment, fleet, &book) }
            case .calm(let node):
                // A node that is down stays here until another incident has it.
                if ticket(of: node) != nil, let due = fleet.slots[node].flatMap(outages.dueTime) {
                    timers[.calm(node)] = max(
                        min(due, moment.now + Self.calm.lowerBound), moment.now + Self.retryInterval)
                    continue
                }
                let verdict = fleet.slots[node].map { fleet[$0].verdict }
                remove(node, verdict == .suspected ? .merged : verdict == .left ? .left : .recovered)
            }
        }
        for ticket in changed.sorted() {
            guard let entry = entries[ticket] else { continue }
            if entry.members.isEmpty {
                entries[ticket] = nil
                tickets[entry.scope] = nil
                book.close(ticket, entry.fate, Self.ending(of: entry), at: moment)
            } else if (book[ticket]?.count, book[ticket]?.isSilenced) != (entry.members.count, isSilenced(entry, fleet))
            {
                // That the loop goes on is no news.
                book.note(ticket, count: entry.members.count, isSilenced: isSilenced(entry, fleet), at: moment.now)
            }
        }
        changed = []
    }

    func draft(_ ticket: Ticket, in fleet: Fleet) -> Incident? {
        guard let entry = entries[ticket] else { return nil }
        let verbs = entry.members.count == 1 ? "restarts or flaps" : "restart or flap"
        let nodes = counted(entry.members.count, "node")
        var incident: Incident
        switch entry.scope {
        case .node(let node):
            incident = Incident(.unstable, about: node.description, "\(node) \(Self.symptom(histories[node]))")
            (incident.group, incident.node) = (node.group, node.name)
        case .group(let name):
            incident = Incident(.unstable, about: name, "\(nodes) of group \(name) \(verbs) again and again")
            incident.group = name
        case .all: incident = Incident(.unstable, about: "all", "\(nodes) of several groups \(verbs) again and again")
        }
        incident.setNodes(members(of: ticket).map { ($0, histories[$0]?.labels ?? [:]) })
        incident.isSilenced = isSilenced(entry, fleet)
        return incident
    }

    private func isSilenced(_ entry: Entry, _ fleet: Fleet) -> Bool {
        entry.members.allSatisfy { fleet.slots[$0].map { fleet[$0].isPaused } ?? false }
    }

    private mutating func place(_ node: NodeIdentity, at moment: Moment, _ fleet: Fleet, _ book: inout IncidentBook) {
        let isShared = tickets[.group(node.group)] != nil || singles[node.group]?.count ?? 0 >= Self.minShared
        var scope = isShared ? Scope.group(node.group) : .node(node)
        let nodes = isShared ? Array(singles[node.group] ?? []) : [node]
        if tickets[scope] == nil, entries.count >= IncidentBook.maxOpen { scope = .all }
        if let ticket = tickets[scope] {
            if nodes.contains(where: { self.ticket(of: $0) != nil }) { book.noteTakeover(by: ticket, at: moment.now) }
            for node in nodes {
                book.noteMember(of: ticket, group: node.group, labels: histories[node]?.labels ?? [:], at: moment.now)
            }
            return add(nodes, to: ticket)
        }
        let ticket = book.newTicket()
        tickets[scope] = ticket
        entries[ticket] = Entry(scope: scope)
        add(nodes, to: ticket)
        guard var incident = draft(ticket, in: fleet), let history = histories[node] else { return }
        incident.began = moment.time(of: (history.last ?? moment.now) - history.worst.span)
        book.open(incident, as: ticket, origin: (node.description, incident.began))
    }

    private mutating func add(_ nodes: [NodeIdentity], to ticket: Ticket) {
        for node in nodes {
            detach(node, .merged)
            histories[node]?.ticket = ticket
            entries[ticket]?.members.insert(node)
            if entries[ticket]?.scope == .node(node) { singles[node.group, default: []].insert(node) }
        }
        changed.insert(ticket)
    }

    private mutating func detach(_ node: NodeIdentity, _ reason: Incident.EndReason) {
        singles[node.group]?.remove(node)
        if singles[node.group]?.isEmpty == true { singles[node.group] = nil }
        guard let ticket = ticket(of: node) else { return }
        entries[ticket]?.members.remove(node)
        entries[ticket]?.fate = reason
        changed.insert(ticket)
    }

    private static func symptom(_ history: History?) -> String {
        guard let history, history.worst.count > 1 else { return "is flapping" }
        let verb = history.worst.count == history.restarts.count ? "restarted" : "was suspected"
        return "\(verb) \(history.worst.count) times in \(history.worst.span.nanoseconds.seconds.formattedDuration)"
    }

    private static func ending(of entry: Entry) -> String {
        let subject =
            switch entry.scope {
            case .node(let node): node.description
            case .group(let name): "The last unstable node of group \(name)"
            case .all: "The last unstable node"
            }
        return switch entry.fate {
        case .left: "\(subject) said goodbye"
        case .forgotten: "\(subject) is no longer watched"
        case .merged: "\(subject) is still in trouble, in another incident"
        case .recovered, .reconfigured: "\(subject) is stable again"
        }
    }
}

extension Incident {
    /// The node that it is about.
    var identity: NodeIdentity? { node.flatMap { try? NodeIdentity(group: group ?? "", name: $0) } }
}
