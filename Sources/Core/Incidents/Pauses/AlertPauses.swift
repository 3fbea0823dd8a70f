import PhiAccrual
import PhiRequests

/// The pauses that spare only people. The detector goes on suspecting their nodes, so its events say nothing about them. Instead the
/// observer gets the whole list, or the part about some nodes, whenever that changes.
struct AlertPauses: Sendable {
    /// The next list says that a pause is over, and whether a window follows it at once. A subscriber asks for that list every three
    /// seconds. If no list comes, the pause ends this much later by itself.
    private static let timeForNextList = Duration.seconds(5)

    private struct Entry {
        let pause: AlertPause
        let end: Instant

        init(_ pause: AlertPause, at now: Instant) {
            self.pause = pause
            end = now + Duration(bounding: pause.secondsLeft) + AlertPauses.timeForNextList
        }
    }

    /// The last list, without the times that change while it stays the same. It is nil once a part of it was replaced.
    private var listed: [AlertPause]? = []
    private var ofNodes: [NodeIdentity: [Entry]] = [:]
    private var ofSelections = SelectionTable<[Entry]>()
    /// No pause ends earlier. It is nil only if there is none.
    private(set) var nextEnd: Instant?

    /// Of the pauses that cover the node, the one that ends last.
    func pause(of node: NodeIdentity, labels: [String: String]) -> Incident.Pause? {
        guard nextEnd != nil else { return nil }
        let selecting = ofSelections.selections(containing: node, labels: labels).flatMap { ofSelections[$0] ?? [] }
        let covering = (selecting + ofNodes[node, default: []]).filter { !$0.pause.resumed.contains(node) }
        let last = covering.max { ($0.end, $0.pause.reason) < ($1.end, $1.pause.reason) }
        return last.map { Incident.Pause(until: $0.pause.until, reason: $0.pause.reason) }
    }

    /// - Returns: Whether anything has changed.
    mutating func replace(by pauses: [AlertPause], at now: Instant) -> Bool {
        var timeless = pauses
        for index in timeless.indices { timeless[index].secondsLeft = 0 }
        guard timeless != listed else { return false }
        listed = timeless
        keep(pauses.map { Entry($0, at: now) })
        return true
    }

    mutating func replace(ofNodes pauses: [NodeIdentity: [AlertPause]], at now: Instant) {
        listed = nil
        for (node, own) in pauses {
            let entries = own.map { Entry($0, at: now) }
            ofNodes[node] = entries.isEmpty ? nil : entries
            nextEnd = earliest(nextEnd, entries.map(\.end).min())
        }
    }

    /// - Returns: Whether a pause may have ended.
    mutating func removeEnded(at now: Instant) -> Bool {
        guard let nextEnd, nextEnd <= now else { return false }
        keep((Array(ofSelections.values.joined()) + ofNodes.values.joined()).filter { $0.end > now })
        return true
    }

    private mutating func keep(_ entries: [Entry]) {
        ofNodes = [:]
        ofSelections = SelectionTable()
        for entry in entries {
            switch entry.pause.target {
            case .node(let node): ofNodes[node, default: []].append(entry)
            case .all(let selection): ofSelections[selection] = (ofSelections[selection] ?? []) + [entry]
            }
        }
        nextEnd = entries.map(\.end).min()
    }
}

extension NodeTroubles {
    /// The pause that silences the node, and ends last.
    func pause(of slot: Slot, at moment: Moment) -> Incident.Pause? {
        let node = fleet[slot]
        let absence = pauses.present(of: node.identity, at: moment)
        let ofAlerts = fleet.alertPauses.pause(of: node.identity, labels: node.labels)
        guard let absence, let ofAlerts else { return absence ?? ofAlerts }
        return .later(absence, ofAlerts)
    }

    func addingPauses(to finding: Finding, at moment: Moment) -> Finding {
        guard case .trouble(var trouble) = finding else { return finding }
        for member in trouble.members where member.isPaused {
            trouble.pauses[member.key] = fleet.slots[member.identity].flatMap { pause(of: $0, at: moment) }
        }
        return .trouble(trouble)
    }

    /// Call it when `Fleet.alertPauses` has changed.
    /// - Parameter nodes: Those that the change may concern; nil for all.
    mutating func followAlertPauses(of nodes: [NodeIdentity]?, at now: Instant) {
        let slots = nodes?.compactMap { fleet.slots[$0] } ?? Array(fleet.slots.values)
        for slot in slots.sorted() {
            let node = fleet[slot]
            let isCovered = fleet.alertPauses.pause(of: node.identity, labels: node.labels) != nil
            guard isCovered || node.hasPausedAlerts else { continue }
            if isCovered != node.hasPausedAlerts { fleet.change(slot, at: now) { _ in } }
            fleet[clock: slot]?.noteUntypical()
            noteChange(of: slot, at: now)
        }
    }
}

extension Fleet {
    /// Whether the nodes with paused alerts are enough to explain a mass silence.
    /// - Parameter group: Nil for the whole fleet.
    func hasMostlyPausedAlerts(in group: String?) -> Bool {
        guard alertPauses.nextEnd != nil else { return false }
        let members = group.map { Array(groups[$0]?.slots ?? []) } ?? Array(slots.values)
        let watched = members.filter { self[$0].verdict != .left && !self[$0].isAbsent }
        return !watched.isEmpty && 2 * watched.count { self[$0].hasPausedAlerts } >= watched.count
    }
}
