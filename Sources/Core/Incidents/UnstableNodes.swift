import PhiAccrual

/// Incidents of nodes that flap so quickly that they are never down for `incidents.after`: they restart, or are suspected briefly.
/// A node is also unstable while most of its probes fail.
///
/// A node leaves its incident when it is steady again, or when it has become part of an outage.
struct UnstableNodes: Sendable {
    typealias Slot = Fleet.Slot

    /// So many unstable nodes of a group share one incident.
    private static let minShared = 3
    private static let severalGroups = Subject(.unstable, "all")

    private struct Entry {
        var members: Set<Slot> = []
        /// What its only node did until it opened. That the node goes on is no news.
        var symptom: String?
        /// Why it lost its last member.
        var endReason = Incident.EndReason.recovered
        var hasTakenOver = false
    }

    private var entries: [Subject: Entry] = [:]
    private var subjects: [Slot: Subject] = [:]
    /// By group, the unstable nodes that share no incident.
    private var singles: [String: Set<Slot>] = [:]
    /// When nodes get their incident. They wait for others of their group.
    private var dueTimers = Timers<Slot>()
    /// The nodes that have restarted while they were flapping.
    private var restarting: Set<Slot> = []
    /// Until when nodes are unstable because of their probes.
    private var probeTimers = Timers<Slot>()
    /// The incidents that have changed since their last finding.
    var changed: Set<Subject> = []
    /// Why nodes have left their incidents since this was last emptied.
    var departures: [NodeKey: Incident.EndReason] = [:]

    var nextDeadline: Instant? { earliest(dueTimers.next, probeTimers.next) }

    func contains(_ slot: Slot) -> Bool { subjects[slot] != nil || dueTimers[slot] != nil }
    func subject(of slot: Slot) -> Subject? { subjects[slot] }
    func members(of subject: Subject) -> [Slot] { entries[subject]?.members.sorted() ?? [] }

    mutating func noteRestart(of slot: Slot) { restarting.insert(slot) }

    mutating func noteFailingProbes(of slot: Slot, until end: Instant) { probeTimers[slot] = end }

    mutating func noteSteadyProbes(of slot: Slot, at now: Instant) {
        if probeTimers[slot] != nil { probeTimers[slot] = now }
    }

    /// The node no longer flaps.
    mutating func noteSteadiness(of slot: Slot, in fleet: Fleet) {
        if probeTimers[slot] == nil { remove(slot, fleet[slot].verdict == .left ? .left : .recovered, in: fleet) }
    }

    mutating func insert(_ slot: Slot, under settings: IncidentSettings, in fleet: Fleet, at now: Instant) {
        guard !contains(slot) else { return }
        singles[fleet[slot].identity.group, default: []].insert(slot)
        // The node must not be steady again before it has an incident, unless it was given a longer wait of its own.
        let wait = settings.after(for: fleet[slot].identity)
        dueTimers[slot] = now + (wait > settings.after ? wait : min(wait, Flapping.steadyTimes.lowerBound / 2))
    }

    /// Adds a node whose predecessors kept dying. Their names change, so the incident is that of the group.
    mutating func insertSuccessor(_ slot: Slot, in fleet: Fleet) {
        let group = fleet[slot].identity.group
        add([slot], to: Subject(.unstable, group, group: group), in: fleet)
    }

    mutating func remove(_ slot: Slot, _ reason: Incident.EndReason, in fleet: Fleet) {
        restarting.remove(slot)
        probeTimers[slot] = nil
        if contains(slot) { detach(slot, reason, in: fleet) }
    }

    /// Call it when the labels or the pause of a node have changed.
    mutating func noteChange(of slot: Slot) { if let subject = subjects[slot] { changed.insert(subject) } }

    mutating func advance(to now: Instant, in fleet: Fleet) {
        while let slot = probeTimers.popDue(at: now) {
            if fleet[slot].isSuspected {
                probeTimers[slot] = now + Flapping.steadyTimes.lowerBound
            } else if !fleet.isFlapping(slot, at: now) {
                remove(slot, .recovered, in: fleet)
            }
        }
        while let slot = dueTimers.popDue(at: now) {
            let node = fleet[slot].identity
            let ofGroup = Subject(.unstable, node.group, group: node.group)
            let isShared = entries[ofGroup] != nil || singles[node.group]?.count ?? 0 >= Self.minShared
            var subject = isShared ? ofGroup : Subject(.unstable, node: node)
            if entries[subject] == nil, entries.count >= IncidentBook.maxOpen { subject = Self.severalGroups }
            add(isShared ? Array(singles[node.group] ?? [slot]) : [slot], to: subject, in: fleet)
            let symptom = subject.node == nil ? nil : symptom(of: slot, in: fleet)
            entries[subject]?.symptom = symptom
        }
    }

    /// Nil if the subject has no unstable nodes.
    mutating func finding(about subject: Subject, in fleet: Fleet, at moment: Moment) -> Finding? {
        guard let entry = entries[subject] else { return nil }
        guard !entry.members.isEmpty else {
            entries[subject] = nil
            return .end(Finding.End(reason: entry.endReason, summary: Self.endSummary(of: subject, entry.endReason)))
        }
        entries[subject]?.hasTakenOver = false
        let members = entry.members.map { fleet[$0].member }.sorted {
            $0.identity.description < $1.identity.description
        }
        let isAboutProbes = entry.members.allSatisfy { probeTimers[$0] != nil }
        var verbs = members.count == 1 ? "restarts or flaps" : "restart or flap"
        if isAboutProbes {
            verbs = members.count == 1 ? "fails probes" : "fail probes"
        }
        let place = subject.group.map { "group \($0)" } ?? "several groups"
        let summary = entry.symptom ?? "\(counted(members.count, "node")) of \(place) \(verbs) again and again"
        let began = moment.time(of: entry.members.compactMap { fleet.flapping[$0]?.firstFailure }.min() ?? moment.now)
        var trouble = Finding.Trouble(summary: summary, began: began, origin: (subject.name, began))
        trouble.members = members
        if entry.symptom != nil, isAboutProbes {
            for index in members.indices { trouble.members[index].isInSummary = true }
        }
        trouble.isSilenced = members.allSatisfy(\.isPaused)
        trouble.hasTakenOver = entry.hasTakenOver
        return .trouble(trouble)
    }

    /// - Returns: False if one of the nodes is in another incident of this kind.
    mutating func restore(_ incident: Incident, members: [Slot], in fleet: Fleet) -> Bool {
        guard !members.contains(where: contains) else { return false }
        let subject = Subject(of: incident)
        add(members, to: subject, in: fleet)
        if subject.node != nil { entries[subject]?.symptom = incident.summary }
        return true
    }

    private mutating func add(_ slots: [Slot], to subject: Subject, in fleet: Fleet) {
        if entries[subject] == nil { entries[subject] = Entry() }
        for slot in slots {
            if subjects[slot] != nil { entries[subject]?.hasTakenOver = true }
            detach(slot, .merged, in: fleet)
            subjects[slot] = subject
            entries[subject]?.members.insert(slot)
            if subject.node != nil { singles[fleet[slot].identity.group, default: []].insert(slot) }
        }
        changed.insert(subject)
    }

    private mutating func detach(_ slot: Slot, _ reason: Incident.EndReason, in fleet: Fleet) {
        let group = fleet[slot].identity.group
        singles[group]?.remove(slot)
        if singles[group]?.isEmpty == true { singles[group] = nil }
        dueTimers[slot] = nil
        guard let subject = subjects.removeValue(forKey: slot) else { return }
        entries[subject]?.members.remove(slot)
        entries[subject]?.endReason = reason
        departures[fleet[slot].member.key] = reason
        changed.insert(subject)
    }

    private func symptom(of slot: Slot, in fleet: Fleet) -> String {
        let node = fleet[slot].identity
        if probeTimers[slot] != nil, let failure = fleet[slot].failure { return "\(node) is unstable: \(failure)" }
        let isWithheld = fleet[slot].heardUntil != nil && fleet.flapping[slot]?.steadyAt == nil
        if isWithheld { return "\(node) is heard, but is not trusted yet" }
        guard let series = fleet.flapping[slot], series.lastChange > series.firstFailure else {
            return "\(node) is flapping"
        }
        let verb = restarting.contains(slot) ? "restarted" : "was suspected"
        let span = (series.lastChange - series.firstFailure).nanoseconds.seconds.formattedDuration
        let cause = fleet[slot].member.failure.map { ": \($0)" } ?? ""
        return "\(node) \(verb) \(series.failures) times in \(span)\(cause)"
    }

    private static func endSummary(of subject: Subject, _ reason: Incident.EndReason) -> String {
        let lastNode = subject.group.map { "The last unstable node of group \($0)" } ?? "The last unstable node"
        let node = subject.node?.description ?? lastNode
        return switch reason {
        case .left: "\(node) said goodbye"
        case .forgotten: "\(node) is no longer watched"
        case .merged: "\(node) is still in trouble, in another incident"
        case .recovered, .reconfigured: "\(node) is stable again"
        }
    }
}
