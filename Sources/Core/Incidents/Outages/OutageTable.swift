import PhiAccrual

/// Which outage each node belongs to. A node belongs to at most one.
struct OutageTable: Sendable {
    typealias Slot = Fleet.Slot
    typealias Cause = Outage.Cause

    private(set) var outages: [Cause: Outage] = [:]
    private(set) var causes: [Slot: Cause] = [:]
    /// The outages that have changed since their last finding.
    var changed: Set<Cause> = []
    /// The outages that have only got better since then, and are not over. Their findings can wait.
    var improved: Set<Cause> = []
    /// Why nodes have left their outages since this was last emptied.
    var departures: [NodeKey: Incident.EndReason] = [:]

    /// Adds an outage for these nodes, unless the cause has one that explains them. Otherwise the cause begins anew, with the members
    /// that were left.
    mutating func begin(_ cause: Cause, for nodes: [Slot], in fleet: Fleet, at now: Instant) {
        var outage = Outage(cause, since: nodes.map(fleet.lastFailure).min() ?? .distantPast, at: now)
        outage.opening = fleet.alerts.lastMoment.time(of: now)
        if case .domain = cause { outage.isPartial = true }
        if let earlier = outages[cause] {
            guard earlier.wasRepaired || nodes.contains(where: { earlier.isOutlived(by: $0, in: fleet) }) else {
                return
            }
            outage.members = earlier.members
            outage.renewal = earlier.wasRepaired ? .relapse : .laterFailure
        }
        outages[cause] = outage
    }

    /// Moves nodes into an outage, together with the nodes that are down because of them.
    ///
    /// - Returns: All nodes that it has moved.
    mutating func add(_ nodes: [Slot], to cause: Cause, in fleet: Fleet, at now: Instant) -> [Slot] {
        guard var outage = outages.removeValue(forKey: cause) else { return [] }
        var queue = nodes
        var moved: [Slot] = []
        while let slot = queue.popLast() {
            guard outage.members.insert(slot).inserted else { continue }
            if causes[slot] != nil { outage.hasTakenOver = true }
            remove(slot, .merged, in: fleet, at: now)
            causes[slot] = cause
            outage.note(newMember: slot, in: fleet)
            moved.append(slot)
            // A child that failed much earlier than its parent has another cause.
            let limit = fleet[slot].since.unixNanoseconds.subtractingSaturated(
                IncidentTiming.together.upperBound.nanoseconds)
            let children = fleet.downChildren(of: slot).filter {
                fleet[$0].since.unixNanoseconds >= limit && !fleet.isWaiting($0, at: now)
            }
            guard !children.isEmpty else { continue }
            queue += children.filter { !isInDomainOutage($0) }
            let childSet = Set(children)
            queue += membersOfDomainOutages(
                Set(children.compactMap { causes[$0] }), in: fleet, within: childSet.contains)
        }
        if outage.hasMostOfDomain(in: fleet) { outage.isPartial = false }
        outages[cause] = outage
        changed.insert(cause)
        return moved
    }

    /// The domains that have an outage and are still mostly down.
    func failingDomains(in fleet: Fleet, includingRepaired: Bool) -> [Domains.ID: Cause] {
        var failing: [Domains.ID: Cause] = [:]
        for outage in outages.values where includingRepaired || !outage.wasRepaired {
            if let id = outage.domain(in: fleet), outage.hasCause(in: fleet) { failing[id] = outage.cause }
        }
        return failing
    }

    /// The open outage that explains a node: that of its parent, of its carrier, or of its smallest failing domain.
    func explanation(of slot: Slot, among failing: [Domains.ID: Cause], in fleet: Fleet) -> Cause? {
        if let parent = fleet.downParent(of: slot), let cause = causes[parent] { return cause }
        guard !failing.isEmpty else { return nil }
        let domains = fleet[slot].domains.filter { id in
            failing[id].flatMap { outages[$0] }?.explains(slot, in: fleet) == true
        }
        let carrier = domains.first { fleet.domains[$0].key.carrier != nil }
        let smallest = domains.min { fleet.domains[$0].watched < fleet.domains[$1].watched }
        return (carrier ?? smallest).flatMap { failing[$0] }
    }

    private func isInDomainOutage(_ slot: Slot) -> Bool { if case .domain? = causes[slot] { true } else { false } }

    /// The members of those outages of domains that lie wholly within a wider cause. The wider cause replaces them.
    func membersOfDomainOutages(_ candidates: some Sequence<Cause>, in fleet: Fleet, within isInside: (Slot) -> Bool)
        -> [Slot]
    {
        candidates.flatMap { cause -> [Slot] in
            guard case .domain = cause, let outage = outages[cause], outage.hasCause(in: fleet) else { return [] }
            let members = outage.members
            let isWhole = members.allSatisfy { isInside($0) || fleet.downParent(of: $0).map(members.contains) == true }
            return isWhole ? Array(members) : []
        }.sorted()
    }

    /// - Parameter heardAt: When the node was heard again, if that is the reason and was earlier.
    mutating func remove(
        _ slot: Slot, _ reason: Incident.EndReason, heardAt: Instant? = nil, in fleet: Fleet, at now: Instant
    ) {
        guard let cause = causes.removeValue(forKey: slot), var outage = outages.removeValue(forKey: cause) else {
            return
        }
        outage.members.remove(slot)
        outage.losses[reason, default: 0] += 1
        if reason != .merged { outage.lastProgress = now }
        if reason == .recovered { outage.lastReturn = max(outage.lastReturn ?? heardAt ?? now, heardAt ?? now) }
        if reason == .recovered { outage.noteRecovery(of: fleet[slot]) }
        if cause == .node(fleet[slot].identity) {
            outage.endOfNode = reason
            if reason != .merged { outage.hasLostCause = true }
        }
        outages[cause] = outage
        departures[fleet[slot].member.key] = reason
        if reason == .recovered, !outage.members.isEmpty { improved.insert(cause) } else { changed.insert(cause) }
    }

    /// All is well for this node, but that is no sign of a repair.
    mutating func removeReplaced(_ slot: Slot, in fleet: Fleet, at now: Instant) {
        guard let cause = causes.removeValue(forKey: slot) else { return }
        outages[cause]?.members.remove(slot)
        outages[cause]?.replacements += 1
        outages[cause]?.lastProgress = now
        departures[fleet[slot].member.key] = .recovered
        changed.insert(cause)
    }

    mutating func noteLossOfCause(_ cause: Cause, at now: Instant) {
        guard outages[cause]?.hasLostCause == false else { return }
        outages[cause]?.hasLostCause = true
        outages[cause]?.lastProgress = now
    }

    mutating func noteTakeover(by cause: Cause) { outages[cause]?.hasTakenOver = true }

    /// A cause that flaps strikes again and again, so it also explains nodes that were heard in between.
    mutating func noteFlapping(of cause: Cause, at time: Timestamp) { outages[cause]?.onset = time }

    /// Returns an outage for its finding. An outage without members is over then.
    mutating func report(_ cause: Cause) -> Outage? {
        guard let outage = outages[cause] else { return nil }
        outages[cause]?.hasTakenOver = false
        outages[cause]?.renewal = nil
        if outage.members.isEmpty { outages[cause] = nil }
        return outage
    }

    /// - Returns: False if one of the nodes is in another outage.
    mutating func restore(_ outage: Outage) -> Bool {
        guard outage.members.allSatisfy({ causes[$0] == nil }) else { return false }
        outages[outage.cause] = outage
        for slot in outage.members { causes[slot] = outage.cause }
        return true
    }
}
