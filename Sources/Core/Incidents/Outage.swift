import PhiAccrual

/// Nodes that are down for one cause: an incident of the kind `node` or `domain`.
struct Outage: Sendable {
    enum Cause: Hashable {
        case node(NodeIdentity)
        case domain(Domains.ID)
    }
    let cause: Cause
    var members: Set<Fleet.Slot> = []
    /// How many members it lost for each reason.
    var losses: [Incident.EndReason: Int] = [:]
    /// Why it lost the node that it is about.
    private var fateOfNode: Incident.EndReason?
    var hasLostMember = false
    /// Members that joined or changed since the last review.
    var news: Set<Fleet.Slot> = []
    /// Whether one of them came from another incident.
    var hasTakenOver = false
    /// Since when its cause has been gone, while members remain.
    var recovering: Instant?
    /// Whether it stays open without its cause, because its members are too many for an incident each.
    var isLingering = false

    /// One loss of these kinds forbids to claim a recovery. The first weighs more.
    static let lossesOfDeadNodes = [Incident.EndReason.merged, .forgotten]

    init(_ cause: Cause) { self.cause = cause }

    /// Swift 6.3.1 crashes when it optimises a caller into which this is inlined.
    @inline(never) var domain: Domains.ID? { if case .domain(let id) = cause { id } else { nil } }

    /// The node that it is about, if that is a member.
    func root(in fleet: Fleet) -> Fleet.Slot? {
        guard case .node(let identity) = cause, let slot = fleet.slots[identity] else { return nil }
        return members.contains(slot) ? slot : nil
    }

    func hasCause(in fleet: Fleet) -> Bool { domain.map { fleet.domains[$0].isMostlyDown } ?? (root(in: fleet) != nil) }

    func isSilenced(in fleet: Fleet) -> Bool {
        root(in: fleet).map { fleet[$0].isPaused } ?? members.allSatisfy { fleet[$0].isPaused }
    }

    mutating func lose(_ slot: Fleet.Slot, _ identity: NodeIdentity, _ reason: Incident.EndReason) {
        members.remove(slot)
        news.remove(slot)
        losses[reason, default: 0] += 1
        hasLostMember = true
        if cause == .node(identity) { fateOfNode = reason }
    }

    func draft(in fleet: Fleet) -> Incident {
        let root = root(in: fleet)
        let ordered = fleet.chronological(members)
        let isCore = { slot in domain.map { fleet.domains[$0].down.contains(slot) } ?? (slot == root) }
        let (core, dependents) = (ordered.filter(isCore), ordered.filter { !isCore($0) })
        var incident: Incident
        switch cause {
        case .node(let identity):
            let fact =
                root.map { "is down: \(fleet[$0].failure ?? Self.reason(fleet[$0].cause))" } ?? "is no longer down"
            incident = Incident(.node, about: identity.description, "\(identity) \(fact)")
            (incident.group, incident.node) = (identity.group, identity.name)
        case .domain(let id):
            let domain = fleet.domains[id]
            let share = "\(domain.down.count) of \(counted(domain.watched, "node"))\(domain.key.phrase)"
            incident = Incident(.domain, about: domain.key.subject, "\(share) \(Self.be(domain.down.count)) down")
            if case .group(let name) = domain.key { incident.group = name }
        }
        if !dependents.isEmpty {
            incident.summary += "; \(counted(dependents.count, "dependent node")) \(Self.be(dependents.count)) down"
        }
        incident.setNodes((core + dependents).map { (fleet[$0].identity, fleet[$0].labels) })
        incident.labels = Incident.shared(by: core.lazy.map { fleet[$0].labels })
        incident.isSilenced = isSilenced(in: fleet)
        if let first = ordered.first { incident.began = fleet[first].since }
        return incident
    }

    /// How it ended, once it has no members.
    ///
    /// - Parameter time: How long it lasted.
    func ending(after time: String, in fleet: Fleet) -> (reason: Incident.EndReason, summary: String) {
        // At a tie the later one wins, so that a recovery is never claimed lightly.
        let mostFrequent = Incident.EndReason.allCases.reversed().max { losses[$0] ?? 0 < losses[$1] ?? 0 }
        let reason = fateOfNode ?? mostFrequent ?? .recovered
        let objection = reason == .recovered ? Self.lossesOfDeadNodes.first { losses[$0] != nil } : nil
        var summary: String
        switch cause {
        case .node(let identity): summary = "\(identity) \(Self.fate(reason, count: 1))"
        case .domain(let id):
            summary =
                "\(objection == nil ? "The" : "Some") nodes\(fleet.domains[id].key.phrase) \(Self.fate(reason, count: 2))"
        }
        if reason == .recovered || reason == .left { summary += " after \(time)" }
        for other in [Incident.EndReason.left, .forgotten, .merged] where other != reason {
            guard let count = losses[other] else { continue }
            summary +=
                "; \(counted(count, domain == nil ? "dependent node" : "node")) \(Self.fate(other, count: count))"
        }
        return (objection ?? reason, summary)
    }

    private static func be(_ count: Int) -> String { count == 1 ? "is" : "are" }

    private static func fate(_ reason: Incident.EndReason, count: Int) -> String {
        switch reason {
        case .recovered: "\(be(count)) back"
        case .left: "said goodbye"
        case .forgotten: "did not come back and \(be(count)) no longer watched"
        case .merged: "\(be(count)) still down, in \(count == 1 ? "another incident" : "other incidents")"
        case .reconfigured: "\(be(count)) not suspected at the level that counts now"
        }
    }

    private static func reason(_ cause: Evidence.Cause?) -> String {
        switch cause {
        case .connectionClosed: "its connection closed"
        case .failureReported: "its failure was reported"
        case .joinTimeout: "it was not heard in time"
        case .notBack: "it said goodbye, and did not come back"
        default: "its heartbeats stopped"
        }
    }
}
