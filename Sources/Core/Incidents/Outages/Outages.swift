import PhiAccrual
import PhiTuning

/// Gives each node that is down the incident of its cause.
///
/// The problem: a rack's failure arrives as forty suspicions, spread over seconds, and perhaps mixed with an unrelated crash. A
/// person should get one page for the rack and one for the crash. After the repair the nodes return one by one, some only with
/// their next slow heartbeat, and some never. None of them may be without an incident meanwhile.
///
/// The rules:
///
/// 1. A suspected node waits for `incidents.after`. Most false suspicions end in that time, and the node's neighbours fail too.
///    The wait counts from the true beginning of the suspicion, also if that comes to light late. A probed node also waits for its next result.
/// 2. Then the node joins an open outage that explains it: that of its parent, or of one of its domains. An outage
///    explains no node that has outlived it, so that an old incident cannot hide a new failure.
/// 3. Otherwise `DomainSearch` looks for a domain among all nodes that failed recently. While a domain is still failing, its nodes
///    wait a little longer. A node that nothing explains gets its own outage, unless `AlertWaits` says that its silence may still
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

    /// How soon nodes that wait for their domain are examined again.
    private static let retryInterval = Duration.milliseconds(250)

    var table = OutageTable()
    private var recent: [Slot: RecentSuspicion] = [:]
    private var dueTimers = Timers<Slot>()
    private var due: [Slot] = []
    /// When the remaining members of outages whose cause is gone have had their time.
    private var repairTimers = Timers<Cause>()
    /// After a search among many nodes, the next one waits, so that searching takes a bounded share of the CPU time.
    private var nextSearch = Instant(nanoseconds: .min)
    private var settings: IncidentSettings
    private var newMembers: [Slot] = []
    private var newWaits: [Slot] = []

    init(_ settings: IncidentSettings) { self.settings = settings }

    var nextDeadline: Instant? { earliest(dueTimers.next, repairTimers.next, due.isEmpty ? nil : nextSearch) }

    func contains(_ slot: Slot) -> Bool { table.causes[slot] != nil }

    // MARK: Inputs

    /// - Parameter minDelay: The least time before the node needs an outage, if that is more than `incidents.after`.
    mutating func suspect(
        _ slot: Slot, _ verdict: NodeVerdict, minDelay: Duration, in fleet: inout Fleet, at now: Instant
    ) {
        let whole = settings.after(for: verdict.node)
        let rest = whole - fleet.timeUnnoticed(of: slot, verdict, at: now)
        // Other suspicions that have come to light with this one may have the same cause.
        let wait = max(rest, min(whole, IncidentTiming.settling), fleet.timeForNextRun(of: slot, verdict, at: now))
        let due = now + max(wait, minDelay)
        if wait > settings.after {
            fleet.waits[slot] = now + wait
            newWaits.append(slot)
        }
        recent[slot] = RecentSuspicion(
            suspectedAt: now, silence: verdict.silence,
            expectedAt: verdict.isSilence ? now - verdict.silence + verdict.interval : nil, due: due,
            trueEndOfWait: rest < whole && minDelay == .zero ? now + rest : nil)
        dueTimers[slot] = due
    }

    /// Until when a suspicion that has come to light late must stay, so that it gets its outage. Nil if it was too short for one.
    /// - Parameter end: When the suspicion has truly ended.
    func timeToReport(_ slot: Slot, endedAt end: Instant) -> Instant? {
        guard !contains(slot), let suspicion = recent[slot], let endOfWait = suspicion.trueEndOfWait, end >= endOfWait
        else { return nil }
        return suspicion.due + IncidentTiming.grace
    }

    /// Continues an outage of an earlier run, or of another observer. Later failures are grouped with it as they would have been there.
    /// - Returns: False if one of its nodes is in another outage.
    mutating func restore(_ saved: Outage, in fleet: Fleet, at moment: Moment) -> Bool {
        var outage = saved
        outage.lastFailure = outage.members.map(fleet.lastFailure).max() ?? .distantPast
        guard table.restore(outage) else { return false }
        if let root = outage.root(in: fleet), let onset = fleet.onsets[root] {
            let suspectedAt = min(moment.now, moment.instant(of: onset.time))
            recent[root] = RecentSuspicion(
                suspectedAt: suspectedAt, silence: onset.silence,
                due: suspectedAt + settings.after(for: fleet[root].identity))
        }
        return true
    }

    /// Lets a node join an open outage that explains it, without waiting. A node that flaps might never be down for long enough.
    mutating func joinOpenOutage(_ slot: Slot, in fleet: Fleet, at now: Instant) {
        guard !fleet.isWaiting(slot, at: now) else { return }
        let failing = table.failingDomains(in: fleet, includingRepaired: false)
        if let cause = table.explanation(of: slot, among: failing, in: fleet) {
            add([slot], to: cause, in: fleet, at: now)
        }
    }

    /// Gives a suspected node that has no outage yet at least this time since its suspicion.
    mutating func delay(_ slot: Slot, by time: Duration) {
        guard !contains(slot), let suspicion = recent[slot] else { return }
        setDue(slot, max(suspicion.due, suspicion.suspectedAt + time))
    }

    /// The node is no longer down.
    mutating func clear(_ slot: Slot, _ reason: Incident.EndReason, in fleet: inout Fleet, at now: Instant) {
        if reason == .recovered, let cause = table.causes[slot] {
            let heardAt = fleet[slot].isAwaitingSteadiness ? fleet.flapping[slot]?.lastChange ?? now : now
            fleet.change(slot, at: now) { $0.repairedAt = heardAt }
            if case .domain(let key) = cause, table.outages[cause]?.isPartial == false {
                fleet.domains.noteRepair(of: key, at: heardAt)
            }
            table.remove(slot, reason, heardAt: heardAt, in: fleet, at: now)
        } else {
            table.remove(slot, reason, in: fleet, at: now)
        }
        recent[slot] = nil
        dueTimers[slot] = nil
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

    mutating func change(_ new: IncidentSettings, in fleet: inout Fleet) {
        let old = exchange(&settings, with: new)
        for (slot, suspicion) in recent.sorted(by: { $0.key < $1.key }) where !contains(slot) {
            let node = fleet[slot].identity
            guard new.waits.stated(for: node) != old.waits.stated(for: node) else { continue }
            let wait = new.after(for: node)
            fleet.waits[slot] = wait > new.after ? suspicion.suspectedAt + wait : nil
            setDue(slot, suspicion.suspectedAt + wait)
        }
    }

    private mutating func setDue(_ slot: Slot, _ instant: Instant) {
        recent[slot]?.due = instant
        dueTimers[slot] = instant
    }

    // MARK: Stalls

    /// There is new evidence against a node that has no outage yet.
    mutating func reconsiderWait(of slot: Slot) {
        if let suspicion = recent[slot] { dueTimers[slot] = suspicion.due }
    }

    mutating func endWait(of slot: Slot, at now: Instant) { setDue(slot, min(now, recent[slot]?.due ?? now)) }

    /// Whether the node would have an outage by now, if its group had no stalls.
    func isSparedAsStall(_ slot: Slot, in fleet: Fleet, at moment: Moment) -> Bool {
        guard !contains(slot), let suspicion = recent[slot] else { return false }
        return suspicion.isSparedAsStall(fleet[slot].identity, fleet.silences, settings.waits, at: moment)
    }

    // MARK: Time

    /// - Returns: The nodes that have joined an outage.
    mutating func advance(to moment: Moment, in fleet: inout Fleet) -> [Slot] {
        let now = moment.now
        // A long wait must not begin anew at each restart.
        for slot in exchange(&newWaits, with: []) {
            guard let end = fleet.waits[slot], let suspicion = recent[slot], suspicion.due == end, !contains(slot)
            else { continue }
            let due = max(now + settings.after, moment.instant(of: fleet[slot].since) + (end - suspicion.suspectedAt))
            fleet.waits[slot] = min(end, due)
            setDue(slot, min(end, due))
        }
        while let slot = dueTimers.popDue(at: now) { due.append(slot) }
        if !due.isEmpty, now >= nextSearch {
            placeDueNodes(dequeueDueNodes(in: &fleet, at: now), in: fleet, at: moment)
        }
        while let cause = repairTimers.popDue(at: now) { releaseStragglers(of: cause, in: fleet, at: now) }
        return exchange(&newMembers, with: [])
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

    private mutating func dequeueDueNodes(in fleet: inout Fleet, at now: Instant) -> [Slot] {
        exchange(&due, with: []).filter { slot in
            guard !contains(slot), let suspicion = recent[slot], suspicion.due <= now else { return false }
            // A prober that is silent sends no further result.
            if fleet.isDownWithCarrier(slot) { return true }
            let end = fleet.probeWaits.wait(for: slot, dueAt: suspicion.lastDue(at: now), at: now)
            if let end { dueTimers[slot] = end }
            return end == nil
        }
    }

    private mutating func placeDueNodes(_ dueNodes: [Slot], in fleet: Fleet, at moment: Moment) {
        let now = moment.now
        guard !dueNodes.isEmpty else { return }
        recent = recent.filter { !contains($0.key) || now < $0.value.due + $0.value.together }
        if recent.count > 256 { nextSearch = now + .microseconds(20 * recent.count) }
        let failing = table.failingDomains(in: fleet, includingRepaired: false)
        var waiting: [Slot] = []
        for slot in dueNodes where !contains(slot) {
            if let cause = table.explanation(of: slot, among: failing, in: fleet) {
                add([slot], to: cause, in: fleet, at: now)
            } else if !excuseSilence(of: slot, in: fleet, at: now) {
                waiting.append(slot)
            }
        }
        let postponed = openDomains(for: roots(of: waiting, in: fleet), besides: failing, in: fleet, at: now)
        let stalling = endsOfStalls(of: waiting.filter { !postponed.contains($0) }, in: fleet, at: moment)
        for (slot, end) in stalling { recent[slot]?.stallEnd = end }
        let overdue = roots(of: waiting.filter { stalling[$0] == nil }, in: fleet)
        place(overdue.map(\.root).filter { !postponed.contains($0) }, in: fleet, at: now)
        for slot in waiting where !contains(slot) { dueTimers[slot] = stalling[slot] ?? now + Self.retryInterval }
    }

    /// Those of the nodes that may only be stalling, each with the instant at which its silence is too long for that.
    private func endsOfStalls(of slots: [Slot], in fleet: Fleet, at moment: Moment) -> [Slot: Instant] {
        var ends: [Slot: Instant] = [:]
        for slot in slots where !fleet.isDownWithFamily(slot) {
            ends[slot] = recent[slot]?.endOfStall(fleet[slot].identity, fleet.silences, settings.waits, at: moment)
        }
        return ends
    }

    /// If a heartbeat was due while the node's parent or domain was down, the node gets its own timeout from the repair. This
    /// happens once in a silence, so that a rack that fails again and again cannot hide a dead node.
    private mutating func excuseSilence(of slot: Slot, in fleet: Fleet, at now: Instant) -> Bool {
        guard let expectedAt = recent[slot]?.expectedAt else { return false }
        recent[slot]?.expectedAt = nil
        let ofParent = fleet.parent(of: slot).flatMap { fleet[$0].repairedAt }
        let repairs = fleet[slot].domains.map { fleet.domains[$0].repairedAt } + [ofParent]
        guard let repair = repairs.compactMap(\.self).max(), repair > expectedAt else { return false }
        let due = repair + settings.timeToReturn + .nanoseconds(fleet[slot].timeout)
        if due > now { setDue(slot, due) }
        return due > now
    }

    /// Opens an outage for each domain that explains a due node and has stopped failing.
    ///
    /// - Returns: The nodes of domains that are still failing.
    private mutating func openDomains(
        for roots: [(root: Slot, due: Instant)], besides failing: [Domains.ID: Cause], in fleet: Fleet, at now: Instant
    ) -> Set<Slot> {
        guard !roots.isEmpty else { return [] }
        let dueSince = Dictionary(roots.map { ($0.root, $0.due) }, uniquingKeysWith: min)
        let newest = roots.map(\.root).max { fleet.lastFailure(of: $0) < fleet.lastFailure(of: $1) } ?? roots[0].root
        let wave = wave(around: newest, failing, in: fleet, at: now)
        let candidates = recent.keys.filter { slot in
            let isEarlierFailure = contains(slot) && fleet.hasOutlived(newest, fleet.lastFailure(of: slot))
            return !isEarlierFailure && fleet.downParent(of: slot) == nil
                && table.explanation(of: slot, among: failing, in: fleet) == nil
        }
        var postponed: Set<Slot> = []
        for match in DomainSearch.matches(among: candidates.sorted(), wave: wave, in: fleet, at: now) {
            guard let firstDue = match.nodes.compactMap({ dueSince[$0] }).min() else { continue }
            let lastFailure = match.nodes.compactMap { recent[$0]?.suspectedAt }.max() ?? now
            if match.mayWait,
                now < min(lastFailure + min(IncidentTiming.settling, settings.after), firstDue + IncidentTiming.grace)
            {
                postponed.formUnion(match.nodes)
            } else if match.isConclusive {
                open(match, in: fleet, at: now)
            }
        }
        return postponed
    }

    private func wave(around slot: Slot, _ failing: [Domains.ID: Cause], in fleet: Fleet, at now: Instant) -> Wave {
        var wave = Wave(time: fleet.lastFailure(of: slot), now: now)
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
        let nodes = match.nodes.filter { !fleet.isWaiting($0, at: now) }
        guard !nodes.isEmpty else { return }
        regroup(table.outages[cause]?.formerMembersOfDomain(in: fleet) ?? [], of: cause, in: fleet, at: now)
        open(cause, with: nodes, in: fleet, at: now)
        guard table.outages[cause]?.isPartial == false else { return }
        let others = table.outages.keys.filter { $0 != cause }
        let narrower = table.membersOfDomainOutages(others, in: fleet) { fleet[$0].domains.contains(match.domain) }
        if table.outages[cause] != nil { add(narrower, to: cause, in: fleet, at: now) }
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
            newMembers.append(slot)
            dueTimers[slot] = nil
            if cause != .node(fleet[slot].identity) { recent[slot] = nil }
        }
    }

    /// For each node, its last ancestor that is down and has no outage. Each node is passed once, so cycles end.
    private func roots(of nodes: [Slot], in fleet: Fleet) -> [(root: Slot, due: Instant)] {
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
            return (root, recent[slot]?.due ?? Instant(nanoseconds: 0))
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
            place(roots(of: stragglers, in: fleet).map(\.root), in: fleet, at: now)
            stragglers.removeAll(where: contains)
        }
        for successor in Set(released.compactMap { table.causes[$0] }) { table.noteTakeover(by: successor) }
    }
}
