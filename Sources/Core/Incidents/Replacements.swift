import PhiAccrual

/// Finds out which new node has taken the place of which dead node.
///
/// No heartbeat says whom a pod replaces, so this type counts the places of each group. A node that dies leaves a vacancy, and the next
/// newcomer fills it. In a rolling deploy, the newcomer comes first. It is then a spare, which can take the place of an older node
/// that dies soon after. A goodbye needs a newcomer too, or a clean deploy would leave spares that hide a real death.
///
/// It goes by the times in the verdicts, because a pause or a late level can delay a suspicion until long after the successor came.
struct Replacements: Sendable {
    typealias Slot = Fleet.Slot

    struct Pair {
        let dead: Slot
        /// Nil if it is gone too.
        let successor: Slot?
    }
    private struct Entry {
        let slot: Slot
        /// When the node appeared, or was suspected. It also shows whether the slot still has that node in that state.
        let time: Timestamp
    }
    private enum Change {
        case arrival(Entry)
        case death(Entry, earliestSuccessor: Timestamp)
        case goodbye
    }
    /// In each list, the newest is last.
    private struct Places {
        var spares: [Entry] = []
        var vacancies: [Entry] = []
        var goodbyes: [Timestamp] = []
    }

    /// How long a node and its successor may overlap. Kubernetes gives an old pod 30 s to end.
    private static let overlap = Duration.seconds(60)
    /// For so long after a cluster has forgotten a node, a member that was away may report its death again.
    private static let memory = Duration.seconds(600)

    private var groups: [String: Places] = [:]
    private var changes: [(time: Timestamp, group: String, change: Change)] = []
    /// The dead nodes that have a successor, and that their detector still reports.
    var replaced: Set<NodeIdentity> = []
    /// Until when each replaced node is remembered that no detector reports any more.
    private var forgotten = Timers<NodeIdentity>()

    var hasChanges: Bool { !changes.isEmpty }

    mutating func forget(_ node: NodeIdentity, at now: Instant) {
        guard replaced.remove(node) != nil else { return }
        while forgotten.popDue(at: now) != nil {}
        forgotten[node] = now + Self.memory
    }

    /// A forgotten node stays replaced if it is suspected again without having been heard.
    mutating func recall(_ verdict: NodeVerdict, at now: Instant) {
        guard verdict.verdict != .forgotten, let end = forgotten[verdict.node] else { return }
        forgotten[verdict.node] = nil
        let isExpected = verdict.cause == Evidence.Cause.joinTimeout.rawValue
        if verdict.verdict == .suspected, !isExpected, now < end { replaced.insert(verdict.node) }
    }

    /// Call it after the node has got the verdict.
    mutating func note(_ verdict: NodeVerdict, on slot: Slot, before: Fleet.Node, in fleet: Fleet) {
        let node = fleet[slot]
        guard node.canReplaceOrBeReplaced else { return }
        if node.isHeard, before.verdict == .new, verdict.isFirstTrust {
            changes.append((node.appeared, node.identity.group, .arrival(Entry(slot: slot, time: node.appeared))))
        } else if node.isSuspected, !before.isSuspected {
            let lastHeard = verdict.lastHeard ?? verdict.since
            let appeared = before.verdict == .new ? lastHeard.earlier(by: verdict.learnedSpan) : before.appeared
            noteDeath(of: slot, lastHeard: lastHeard, appeared: appeared, in: fleet)
        } else if node.verdict == .left, before.verdict != .left {
            changes.append((verdict.since, node.identity.group, .goodbye))
        }
    }

    mutating func noteDeath(of slot: Slot, lastHeard: Timestamp, appeared: Timestamp, in fleet: Fleet) {
        // Nodes that have started together do not replace each other.
        let age = Duration.nanoseconds(lastHeard.unixNanoseconds.subtractingSaturated(appeared.unixNanoseconds))
        let lead = min(Self.overlap, max(.nanoseconds(-1), (age - IncidentTiming.settling) / 2))
        let death = Change.death(
            Entry(slot: slot, time: fleet[slot].since), earliestSuccessor: lastHeard.earlier(by: lead))
        changes.append((lastHeard, fleet[slot].identity.group, death))
    }

    /// The replacements that the changes since the last call have brought.
    mutating func match(in fleet: Fleet) -> [Pair] {
        var pairs: [Pair] = []
        for (time, group, change) in exchange(&changes, with: []).sorted(by: { $0.time < $1.time }) {
            var places = groups.removeValue(forKey: group) ?? Places()
            if let pair = apply(change, to: &places, at: time, in: fleet) {
                replaced.insert(fleet[pair.dead].identity)
                pairs.append(pair)
            }
            prune(&places, to: fleet.groups[group]?.slots.count ?? 0, in: fleet)
            groups[group] = places
        }
        if groups.count > 2 * fleet.groups.count { groups = groups.filter { fleet.groups[$0.key] != nil } }
        return pairs
    }

    private func apply(_ change: Change, to places: inout Places, at time: Timestamp, in fleet: Fleet) -> Pair? {
        let recently = time.earlier(by: Self.overlap)
        switch change {
        case .arrival(let newcomer):
            if let goodbye = places.goodbyes.last,
                goodbye >= max(time.earlier(by: IncidentTiming.grace), places.vacancies.last?.time ?? .distantPast)
            {
                places.goodbyes.removeLast()
                return nil
            }
            // The newest vacancy comes first: an older one has paged already.
            while let vacancy = places.vacancies.popLast() {
                if isOpen(vacancy, in: fleet) {
                    return Pair(dead: vacancy.slot, successor: slot(of: newcomer, in: fleet))
                }
            }
            if places.goodbyes.popLast() ?? .distantPast < recently { places.spares.append(newcomer) }
        case .death(let vacancy, let earliest):
            guard isOpen(vacancy, in: fleet) else { return nil }
            // A spare that has died since counts too, because it leaves a vacancy of its own.
            let first = places.spares.partitioningIndex { $0.time >= earliest }
            if first < places.spares.count {
                return Pair(dead: vacancy.slot, successor: slot(of: places.spares.remove(at: first), in: fleet))
            }
            places.vacancies.append(vacancy)
        case .goodbye:
            if places.spares.last?.time ?? .distantPast >= recently {
                places.spares.removeLast()
            } else {
                places.goodbyes.append(time)
            }
        }
        return nil
    }

    private func slot(of spare: Entry, in fleet: Fleet) -> Slot? {
        fleet[spare.slot].isHeard && fleet[spare.slot].appeared == spare.time ? spare.slot : nil
    }

    private func isOpen(_ vacancy: Entry, in fleet: Fleet) -> Bool {
        let node = fleet[vacancy.slot]
        return node.isSuspected && node.since == vacancy.time && !replaced.contains(node.identity)
    }

    /// Keeps the lists in proportion to the group.
    private func prune(_ places: inout Places, to size: Int, in fleet: Fleet) {
        if places.spares.count > 2 * size { places.spares = places.spares.suffix(size) }
        if places.goodbyes.count > 2 * size { places.goodbyes = places.goodbyes.suffix(size) }
        guard places.vacancies.count > 2 * size else { return }
        var seen: Set<Slot> = []
        places.vacancies = places.vacancies.filter { isOpen($0, in: fleet) && seen.insert($0.slot).inserted }
    }
}
