import PhiAccrual

/// Nodes that are down for one cause: an incident of the kind `node` or `domain`.
struct Outage: Sendable {
    enum Cause: Hashable {
        case node(NodeIdentity)
        case domain(Domains.Key)
        /// Nodes that are too many for an incident each: those that stayed down after the repair of this subject, or, without a
        /// subject, those beyond the limit of open incidents.
        case rest(of: String?)
    }
    let cause: Cause
    /// When the cause last struck. Members that it has taken over may have failed earlier.
    var onset: Timestamp
    var members: Set<Fleet.Slot> = []
    /// How many members it has lost for each reason.
    var losses: [Incident.EndReason: Int] = [:]
    /// Why it lost the node that it is about.
    var endOfNode: Incident.EndReason?
    /// When a member was last heard again.
    var lastReturn: Instant?
    /// When it lost its cause, or last lost a member for good. The remaining members have their own timeout from then on.
    var lastProgress: Instant
    /// Whether a member came from another incident since the last finding.
    var hasTakenOver = false
    /// Why it has begun anew since the last finding; nil if it has not.
    var renewal: Finding.Renewal?
    /// When it opened, if that was in this run.
    var opening = Timestamp.distantPast
    /// When its newest member failed.
    var lastFailure = Timestamp.distantPast
    /// Whether a member that is no job has come back.
    var hasRecoveredServer = false
    /// Whether its cause was gone at some time.
    var hasLostCause = false
    /// Whether it has never had most of its domain. Nothing then shows a repair, so it lasts until its last member is back.
    var isPartial = false
    /// How many of its members other nodes have replaced.
    var replacements = 0
    /// Of an outage of the fleet: the narrower domains in which it has had members.
    private var narrowerDomains: Set<Domains.Key> = []

    init(_ cause: Cause, since onset: Timestamp, at now: Instant) {
        self.onset = onset
        self.cause = cause
        lastProgress = now
    }

    mutating func note(newMember slot: Fleet.Slot, in fleet: Fleet) {
        lastFailure = max(lastFailure, fleet.lastFailure(of: slot))
        if cause == .domain(.fleet) { narrowerDomains.formUnion(fleet.narrowerDomains(of: slot)) }
    }

    /// Whether there is evidence of a repair. Nodes that fail together after a repair are a new outage.
    var wasRepaired: Bool {
        if hasLostCause { return true }
        guard case .domain = cause else { return false }
        return losses[.recovered] ?? 0 >= DomainSearch.minNodes
    }

    /// Whether it explains the failure of a node of its domain. A few dead nodes do not explain why a carrier is silent.
    func explains(_ slot: Fleet.Slot, in fleet: Fleet) -> Bool {
        if isPartial, cause.carrier == nil, fleet.isDownWithCarrier(slot) { return false }
        return !isOutlived(by: slot, in: fleet)
    }

    /// Whether it is too old to explain the failure of a node.
    func isOutlived(by slot: Fleet.Slot, in fleet: Fleet) -> Bool {
        if isPartial, losses[.recovered] ?? 0 > members.count { return true }
        if isPartial, hasOnlyJobs(thatFailedUnlike: slot, in: fleet) { return true }
        if isFirstRunWithSameError(slot, in: fleet) { return false }
        if fleet.hasOutlived(slot, onset) { return true }
        if hasOnlyJobs(thatFailedLongBefore: slot, in: fleet) { return true }
        // Nodes that share only a moment explain no failure that comes after their page.
        if isPartial, cause == .domain(.fleet), fleet.lastFailure(of: slot) > max(opening, lastFailure) { return true }
        if cause == .domain(.fleet), fleet.isLaterDeath(slot, than: max(opening, lastFailure), in: narrowerDomains) {
            return true
        }
        // To be in a domain with most of the fleet says little about a node. So such an outage grows only while failures keep coming.
        guard let id = domain(in: fleet), 2 * fleet.domains[id].watched > fleet.domains[Domains.fleet].watched else {
            return false
        }
        return fleet.onsets[slot]?.wasHeard(IncidentTiming.lull, after: max(onset, lastFailure)) ?? false
    }

    /// The node that it is about, if that is a member.
    func root(in fleet: Fleet) -> Fleet.Slot? {
        guard case .node(let identity) = cause, let slot = fleet.slots[identity] else { return nil }
        return members.contains(slot) ? slot : nil
    }

    func domain(in fleet: Fleet) -> Domains.ID? {
        guard case .domain(let key) = cause else { return nil }
        return fleet.domains.id(of: key)
    }

    /// Whether its node is still down, or most of its domain. Nodes that died before, and have their own incidents, do not count.
    func hasCause(in fleet: Fleet) -> Bool {
        switch cause {
        case .node: return root(in: fleet) != nil
        case .rest: return true
        case .domain(.carrier): return domain(in: fleet) != nil || awaitsSteadiness(in: fleet)
        case .domain: return isPartial && !members.isEmpty || hasMostOfDomain(in: fleet)
        }
    }

    /// Whether most members are heard again, and stay because they flap.
    private func awaitsSteadiness(in fleet: Fleet) -> Bool {
        2 * members.count { fleet[$0].phase == .back } > members.count
    }

    /// The members that only wait for their return after a repair, and that its domain would not explain if it failed again.
    func formerMembersOfDomain(in fleet: Fleet) -> [Fleet.Slot] {
        guard hasLostCause, let id = domain(in: fleet) else { return [] }
        return members.sorted().filter { slot in
            fleet[slot].isSuspected && !fleet[slot].domains.contains(id) && fleet[slot].parent == nil
        }
    }

    /// How long a member may stay silent after the repair.
    func timeToReturn(of node: Fleet.Node, _ settings: IncidentSettings) -> Duration {
        settings.timeToReturn + .nanoseconds(awaitsReturn(of: node) ? node.timeout : 0)
    }

    func hasMostOfDomain(in fleet: Fleet) -> Bool {
        guard let id = domain(in: fleet) else { return false }
        return min(members.count, Int(fleet.domains[id].down)) > fleet.domains[id].up
    }
}

extension Outage.Cause {
    private static let restPrefix = "rest of "
    private static let surplusName = "others"

    var carrier: Carrier? { if case .domain(let key) = self { key.carrier } else { nil } }

    var subject: Subject {
        switch self {
        case .node(let identity): Subject(.node, node: identity)
        case .domain(.group(let name)): Subject(.domain, name, group: name)
        case .domain(let key): Subject(.domain, key.subject)
        case .rest(let name): Subject(.domain, name.map { Self.restPrefix + $0 } ?? Self.surplusName)
        }
    }

    /// Whether the subject of a domain with this label can be told from all other subjects.
    static func isDistinct(labelName name: String) -> Bool {
        !name.utf8.contains(UInt8(ascii: "=")) && !name.utf8.starts(with: restPrefix.utf8)
            && Carrier(writtenAs: name) == nil
    }

    /// The inverse of `subject`; nil if no cause has this subject.
    init?(_ subject: Subject) {
        if let node = subject.node {
            self = .node(node)
        } else if let group = subject.group {
            self = .domain(.group(group))
        } else if subject.name.hasPrefix(Self.restPrefix) {
            self = .rest(of: String(subject.name.dropFirst(Self.restPrefix.count)))
        } else if let carrier = Carrier(writtenAs: subject.name) {
            self = .domain(.carrier(carrier))
        } else if let separator = subject.name.utf8.firstIndex(of: UInt8(ascii: "=")) {
            let name = String(decoding: subject.name.utf8[..<separator], as: UTF8.self)
            let value = String(decoding: subject.name.utf8[separator...].dropFirst(), as: UTF8.self)
            self = .domain(.label(name: name, value: value))
        } else {
            self = subject.name == Self.surplusName ? .rest(of: nil) : .domain(.fleet)
        }
        guard self.subject == subject else { return nil }
    }
}

extension IncidentSettings {
    /// How long a node may stay silent after the repair of its cause, beside its own timeout.
    var timeToReturn: Duration { max(after, IncidentTiming.grace) }
}

extension Fleet {
    /// The node's domains, apart from the whole fleet.
    func narrowerDomains(of slot: Slot) -> [Domains.Key] {
        self[slot].domains.map { domains[$0].key }.filter { $0 != .fleet }
    }

    /// Whether the node was still alive when a page about these domains went out, and is in none of them.
    func isLaterDeath(_ slot: Slot, than page: Timestamp, in paged: Set<Domains.Key>) -> Bool {
        onsets[slot]?.wasHeard(.zero, after: page) == true && paged.isDisjoint(with: narrowerDomains(of: slot))
    }
}
