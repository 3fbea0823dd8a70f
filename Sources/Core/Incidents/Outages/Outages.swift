import PhiAccrual

/// Gives each node that is down the incident of its cause.
///
/// The problem: a rack's failure arrives as forty suspicions, spread over seconds, and perhaps mixed with an unrelated crash. A
/// person should get one page for the rack and one for the crash. After the repair the nodes return one by one, some only with
/// their next slow heartbeat, and some never. None of them may be without an incident meanwhile.
///
/// The rules:
///
/// 1. A suspected node waits until its `AlertClock` is due. Most false suspicions end in that time, and the node's neighbours fail too.
/// 2. Then the node joins an open outage that explains it: that of its parent, or of one of its domains. An outage
///    explains no node that has outlived it, so that an old incident cannot hide a new failure.
/// 3. Otherwise `DomainSearch` looks for a domain among all nodes that failed recently. While a domain is still failing, its nodes
///    wait a little longer. A node that nothing explains gets its own outage, as soon as its silence can no longer
///    be a stall.
/// 4. Silence is no evidence against a node while its cause is down. So after a repair each node gets its own timeout again.
///    Only then does it need a cause of its own, by the rules 2 and 3. Cron does not repeat a run, so a job gets that time
///    only if it runs again soon.
/// 5. A cause that fails again after its repair is a new incident, even if the old one still waits for its last nodes.
///
/// The alternative, to regroup all nodes that are down at each change, needs less state. But then an incident would change its
/// subject while nodes return, and each new subject would page someone.
struct Outages: Sendable {
    typealias Slot = Fleet.Slot
    typealias Cause = Outage.Cause

    /// What has become of the nodes that were due.
    struct Placement {
        var joined: [Slot] = []
        /// Their clocks have got a reason to wait longer.
        var waiting: [Slot] = []
        /// They are due, but the domain of an ancestor is still failing.
        var blocked: [Slot] = []
    }

    var table = OutageTable()
    var settings: IncidentSettings
    /// The nodes that have no outage yet, or that can still become part of a wider one.
    private var recent: Set<Slot> = []
    private var due: Set<Slot> = []
    /// When the remaining members of outages whose cause is gone have had their time.
    private var repairTimers = Timers<Cause>()
    /// After a search among many nodes, the next one waits, so that searching takes a bounded share of the CPU time.
    private var nextSearch = Instant(nanoseconds: .min)
    private var placement = Placement()

    init(_ settings: IncidentSettings) { self.settings = settings }

    var nextDeadline: Instant? { earliest(repairTimers.next, due.isEmpty ? nil : nextSearch) }

    func contains(_ slot: Slot) -> Bool { table.causes[slot] != nil }

    /// Whether the node is in an outage, or would join one if it were down.
    func explains(_ slot: Slot, in fleet: Fleet) -> Bool {
        let failing = table.failingDomains(in: fleet, includingRepaired: false)
        return contains(slot) || table.explanation(of: slot, among: failing, in: fleet) != nil
    }

    // MARK: Inputs

    mutating func noteSuspicion(of slot: Slot) { recent.insert(slot) }

    /// The node has been suspected for long enough to be part of an outage.
    mutating func noteDue(_ slot: Slot) { due.insert(slot) }

    /// Continues an outage of an earlier run, or of another observer. Later failures are grouped with it as they would have been there.
    /// - Returns: False if one of its nodes is in another outage.
    mutating func restore(_ saved: Outage, in fleet: Fleet) -> Bool {
        var outage = saved
        for slot in outage.members { outage.note(newMember: slot, in: fleet) }
        guard table.restore(outage) else { return false }
        if let root = outage.root(in: fleet), fleet.onsets[root] != nil { recent.insert(root) }
        return true
    }

    /// The node is no longer down.
    mutating func clear(
        _ slot: Slot, _ reason: Incident.EndReason, heardAt: Instant, in fleet: inout Fleet, at now: Instant
    ) {
        if reason == .recovered, let cause = table.causes[slot] {
            fleet.change(slot, at: now) { $0.repairedAt = heardAt }
            if case .domain(let key) = cause, table.outages[cause]?.isPartial == false {
                fleet.domains.noteRepair(of: key, at: heardAt)
            }
        }
        table.remove(slot, reason, heardAt: heardAt, in: fleet, at: now)
        recent.remove(slot)
        due.remove(slot)
    }

    /// Call it when the labels, the pause, or the flapping of a node have changed.
    mutating func noteChange(of slot: Slot) { if let cause = table.causes[slot] { table.changed.insert(cause) } }

    /// Call it when a node has become a healthy member of its domains. A rack may be repaired with nodes that have new names.
    mutating func noteNewcomer(_ slot: Slot, in fleet: Fleet) {
        guard !table.outages.isEmpty else { return }
        for id in fleet[slot].domains where fleet.domains[id].down > 0 {
            let cause = Cause.domain(fleet.domains[id].key)
            if table.outages[cause] != nil { table.improved.insert(cause) }
        }
    }

    // MARK: Time

    mutating func advance(to now: Instant, in fleet: inout Fleet) -> Placement {
        if !due.isEmpty, now >= nextSearch { placeDueNodes(in: &fleet, at: now) }
        while let cause = repairTimers.popDue(at: now) { releaseStragglers(of: cause, in: fleet, at: now) }
        return exchange(&placement, with: Placement())
    }

    /// What there is to say about an outage; nil if the cause has none.
    mutating func finding(about cause: Cause, since began: Timestamp?, in fleet: Fleet, at moment: Moment) -> Finding? {
        scheduleRelease(of: cause, in: fleet, at: moment.now)
        guard let outage = table.report(cause) else { return nil }
        let report = OutageReport(outage: outage, fleet: fleet, moment: moment)
        guard !outage.members.isEmpty else { return .end(report.end(since: began ?? moment.time)) }
        let trouble = report.trouble
        if trouble.hasFlappingNodes { table.noteFlapping(of: cause, at: moment.time) }
        return .trouble(trouble)
    }

    // MARK: Finding causes

    private mutating func placeDueNodes(in fleet: inout Fleet, at now: Instant) {
        let dueNodes = fleet.chronological(exchange(&due, with: []))
        recent = recent.filter { !contains($0) || now < Self.endOfRegrouping($0, in: fleet) }
        if recent.count > 256 { nextSearch = now + .microseconds(20 * recent.count) }
        let failing = table.failingDomains(in: fleet, includingRepaired: false)
        var unexplained: [Slot] = []
        for slot in dueNodes where !contains(slot) && fleet.isDue(slot, asPartOfOutage: true, at: now) {
            if let cause = table.explanation(of: slot, among: failing, in: fleet) {
                add([slot], to: cause, in: fleet, at: now)
                continue
            }
            Self.noteRepairs(around: slot, in: &fleet)
            if fleet.isDue(slot, asPartOfOutage: true, at: now) { unexplained.append(slot) }
        }
        let postponed = openDomains(for: roots(of: unexplained, in: fleet), besides: failing, in: &fleet, at: now)
        let overdue = unexplained.filter { fleet.isDue($0, asPartOfOutage: false, at: now) }
        place(roots(of: overdue, in: fleet).filter { !postponed.contains($0) }, in: fleet, at: now)
        placement.waiting += dueNodes.filter { !contains($0) }
        placement.blocked += overdue.filter { !contains($0) }
    }

    /// Until when a node that has its own outage can still become part of a wider one.
    private static func endOfRegrouping(_ slot: Slot, in fleet: Fleet) -> Instant {
        let silence = fleet.onsets[slot]?.silence ?? .zero
        let span = min(
            max(silence, IncidentTiming.spreading - IncidentTiming.grace), IncidentTiming.together.upperBound)
        return (fleet[clock: slot]?.endOfWaits(fleet.rules(for: slot).withoutStalls).until ?? .earliest) + span
    }

    /// Tells the node's clock when its parent or one of its domains was last repaired.
    private static func noteRepairs(around slot: Slot, in fleet: inout Fleet) {
        let ofParent = fleet.parent(of: slot).flatMap { fleet[$0].repairedAt }
        let repairs = fleet[slot].domains.map { fleet.domains[$0].repairedAt } + [ofParent]
        let timeout = Duration.nanoseconds(fleet[slot].timeout)
        fleet[clock: slot]?.noteRepair(at: repairs.compactMap(\.self).max(), timeout: timeout)
    }

    /// Opens an outage for each domain that explains a due node and has stopped failing.
    ///
    /// - Returns: The nodes of domains that are still failing.
    private mutating func openDomains(
        for roots: [Slot], besides failing: [Domains.ID: Cause], in fleet: inout Fleet, at now: Instant
    ) -> Set<Slot> {
        guard let newest = roots.max(by: { fleet.lastFailure(of: $0) < fleet.lastFailure(of: $1) }) else { return [] }
        let wave = wave(around: newest, failing, in: fleet, at: now)
        let candidates = recent.filter { slot in
            let isEarlierFailure = contains(slot) && fleet.hasOutlived(newest, fleet.lastFailure(of: slot))
            return !isEarlierFailure && fleet.downParent(of: slot) == nil
                && table.explanation(of: slot, among: failing, in: fleet) == nil
        }
        let dueRoots = Set(roots)
        var postponed: Set<Slot> = []
        for match in DomainSearch.matches(among: candidates.sorted(), wave: wave, in: fleet, at: now) {
            let dueNodes = match.nodes.filter(dueRoots.contains)
            guard !dueNodes.isEmpty else { continue }
            let lastFailure = match.nodes.compactMap { fleet[clock: $0]?.knownAt }.max() ?? now
            let settled = match.mayWait ? lastFailure + min(IncidentTiming.settling, settings.after) : now
            for slot in dueNodes { fleet[clock: slot]?.noteFailingDomain(settlingAt: settled) }
            if dueNodes.allSatisfy({
                fleet[clock: $0]?.awaitsDomain(fleet.rules(for: $0).withoutStalls, at: now) == true
            }) {
                postponed.formUnion(match.nodes)
            } else if match.isConclusive {
                open(match, in: fleet, at: now)
            }
        }
        return postponed
    }

    private func wave(around slot: Slot, _ failing: [Domains.ID: Cause], in fleet: Fleet, at now: Instant) -> Wave {
        var wave = Wave(time: fleet.lastFailure(of: slot), now: now)
        wave.due = recent.filter { fleet.isNearlyDue($0, at: now) }
        for (id, cause) in failing.sorted(by: { $0.key < $1.key }) {
            guard cause.carrier == nil, let outage = table.outages[cause], wave.includes(outage.onset),
                !fleet.hasOutlived(slot, outage.onset)
            else { continue }
            wave.outages.append(DomainSearch.Match(domain: id, nodes: outage.members.sorted(), isConclusive: true))
        }
        return wave
    }

    private mutating func open(_ match: DomainSearch.Match, in fleet: Fleet, at now: Instant) {
        let cause = Cause.domain(fleet.domains[match.domain].key)
        var nodes = match.nodes.filter { !fleet.isWaiting($0, at: now) }
        if cause == .domain(.fleet), hasLaterDeath(among: nodes, than: nodes.filter(contains), in: fleet) {
            nodes.removeAll(where: contains)
            guard nodes.count >= DomainSearch.minNodes else { return }
        }
        guard !nodes.isEmpty else { return }
        let newNodes = nodes.filter { !contains($0) }
        regroup(table.outages[cause]?.formerMembersOfDomain(in: fleet) ?? [], of: cause, in: fleet, at: now)
        open(cause, with: nodes, in: fleet, at: now)
        guard table.outages[cause]?.isPartial == false else { return }
        let others = table.outages.keys.filter { $0 != cause }
        let narrower = table.membersOfDomainOutages(others, in: fleet) { fleet[$0].domains.contains(match.domain) }
        if cause == .domain(.fleet), hasLaterDeath(among: newNodes, than: narrower, in: fleet) { return }
        if table.outages[cause] != nil { add(narrower, to: cause, in: fleet, at: now) }
    }

    /// Whether one of the nodes has died after the page about some others, and shares no domain with them. It needs a page of its own.
    private func hasLaterDeath(among nodes: [Slot], than paged: [Slot], in fleet: Fleet) -> Bool {
        guard let opening = paged.compactMap({ fleet[clock: $0]?.openedAt }).min() else { return false }
        let page = fleet.alerts.lastMoment.time(of: opening)
        let domains = Set(paged.flatMap(fleet.narrowerDomains))
        return nodes.contains { fleet.isLaterDeath($0, than: page, in: domains) }
    }

    /// Gives each of these nodes an outage that explains it, or else its own.
    private mutating func place(_ roots: [Slot], in fleet: Fleet, at now: Instant) {
        let failing = table.failingDomains(in: fleet, includingRepaired: true)
        for root in roots where !contains(root) {
            if let cause = table.explanation(of: root, among: failing, in: fleet) {
                add([root], to: cause, in: fleet, at: now)
            } else {
                open(.node(fleet[root].identity), with: [root], in: fleet, at: now)
            }
        }
    }

    private mutating func open(_ wanted: Cause, with nodes: [Slot], in fleet: Fleet, at now: Instant) {
        let isFull = table.outages.count >= IncidentBook.maxOpen && table.outages[wanted] == nil
        let cause = isFull ? .rest(of: nil) : wanted
        table.begin(cause, for: nodes, in: fleet, at: now)
        add(nodes, to: cause, in: fleet, at: now)
    }

    private mutating func add(_ nodes: [Slot], to cause: Cause, in fleet: Fleet, at now: Instant) {
        for slot in table.add(nodes, to: cause, in: fleet, at: now) {
            placement.joined.append(slot)
            if cause != .node(fleet[slot].identity) { recent.remove(slot) }
        }
    }

    /// For each node, its last ancestor that is down and has no outage. Each node is passed once, so cycles end.
    private func roots(of nodes: [Slot], in fleet: Fleet) -> [Slot] {
        var passed: Set<Slot> = []
        return nodes.compactMap { slot in
            guard passed.insert(slot).inserted else { return nil }
            var root = slot
            var path: Set<Slot> = []
            while let parent = fleet.downParent(of: root), !contains(parent), parent != slot, !path.contains(parent) {
                guard passed.insert(parent).inserted else { return nil }
                path.insert(parent)
                root = parent
            }
            return root
        }
    }

    // MARK: After a repair

    private mutating func scheduleRelease(of cause: Cause, in fleet: Fleet, at now: Instant) {
        repairTimers[cause] = nil
        guard let outage = table.outages[cause], !outage.hasCause(in: fleet) else { return }
        let times = outage.members.map { outage.timeToReturn(of: fleet[$0], settings) }
        guard let shortest = times.min() else { return }
        table.noteLossOfCause(cause, at: now)
        // Nodes with similar timeouts wait for each other, so that they can share their next incident.
        let time = times.filter { $0 <= shortest + IncidentTiming.together.lowerBound }.max() ?? shortest
        repairTimers[cause] = (table.outages[cause]?.lastProgress ?? now) + time
    }

    /// Finds new causes for the members that have had their time since the repair. They are never without an outage.
    private mutating func releaseStragglers(of cause: Cause, in fleet: Fleet, at now: Instant) {
        // A member may have come back since the timer was set. The next finding sets it again.
        let isUpToDate = table.changed.insert(cause).inserted && !table.improved.contains(cause)
        guard isUpToDate, let outage = table.outages[cause], !outage.hasCause(in: fleet) else { return }
        let stragglers = outage.members.filter {
            outage.lastProgress + outage.timeToReturn(of: fleet[$0], settings) <= now
        }
        regroup(stragglers.sorted(), of: cause, in: fleet, at: now)
    }

    private mutating func regroup(_ released: [Slot], of cause: Cause, in fleet: Fleet, at now: Instant) {
        guard !released.isEmpty else { return }
        var stragglers = released
        for slot in stragglers { table.remove(slot, .merged, in: fleet, at: now) }
        let failing = table.failingDomains(in: fleet, includingRepaired: true)
        let orphans = stragglers.filter {
            fleet.downParent(of: $0) == nil && table.explanation(of: $0, among: failing, in: fleet) == nil
        }
        for match in DomainSearch.matches(among: orphans, in: fleet, at: now) where match.isConclusive {
            open(match, in: fleet, at: now)
        }
        let unexplained = orphans.filter { !contains($0) }
        if unexplained.count >= DomainSearch.minNodes {
            open(.rest(of: cause.subject.name), with: unexplained, in: fleet, at: now)
        }
        // Each turn places at least one more node.
        while !stragglers.isEmpty {
            place(roots(of: stragglers, in: fleet), in: fleet, at: now)
            stragglers.removeAll(where: contains)
        }
        for successor in Set(released.compactMap { table.causes[$0] }) { table.noteTakeover(by: successor) }
    }
}
