import PhiAccrual
import PhiEvents
import PhiRequests

/// A request that changes all nodes of a selection.
struct BulkChange: Sendable {
    enum Action: Sendable {
        case pause(PauseRequest, until: Instant)
        /// Pauses the nodes of some maintenance windows, which the plan has already.
        case windows(SelectionTable<Void>)
        /// Gives each node the pause of the plan, which another detector has changed.
        case follow
        case resume
        case forget
        /// Forgets the nodes of other shards.
        case release(keeping: Set<UInt8>)
    }
    let action: Action
    let selection: NodeSelection
    /// If given, only the nodes in one of these states are changed, and the answer names them.
    var states: Set<NodeStatus.State>?
    /// Who waits for the answer; nil for a maintenance window, and for a cluster.
    let sink: ReplySink?
    /// The nodes that are down, and that the detector no longer watches. They are changed last.
    var dropped: [NodeIdentity: DroppedNode] = [:]
    /// The slot of the next node.
    private var cursor = 0
    private(set) var hasBegun = false
    /// Number of nodes changed so far.
    private var count = 0
    private var forgotten: [ForgetAnswer] = []
    /// When the first of the paused nodes is watched again.
    private var firstEnd: Instant?
    /// Whether it has changed the pause of the selection itself, which new nodes get.
    private var hasChangedSelection = false
    /// The pauses of alerts before a `resume`. Only the plan has them, and that changes before the nodes are counted.
    private var formerAlertPauses: [AlertPause] = []

    /// Nodes that one step examines: a millisecond or two, in which no deadline is handled.
    private static let nodesPerStep = 500

    init(action: Action, selection: NodeSelection, sink: ReplySink?) {
        (self.action, self.selection, self.sink) = (action, selection, sink)
    }

    /// Changes the next nodes. Returns whether there are more.
    ///
    /// The pause of the selection changes before the first node does: a node that appears meanwhile may get a slot that was passed.
    mutating func proceed(in fleet: inout WatchedFleet, at now: Instant)
        throws(ControlError) -> Bool
    {
        if !exchange(&hasBegun, with: true), sink != nil, let shown = fleet.sharing?.nodes {
            for node in shown.nodes {
                dropped[node.identity] = fleet.unwatched(node, at: now)
            }
        }
        let (page, next) = fleet.detector.inspector.identities(from: cursor, limit: Self.nodesPerStep)
        let selected = selected(among: page, in: fleet, at: now)
        let selectedDropped = next == nil ? selectedDropped(in: fleet, at: now) : []
        switch action {
        // An operator's pause that matches no node is refused, and must leave an earlier one as it is.
        case .pause(let request, let until)
        where !hasChangedSelection && !(selected.isEmpty && selectedDropped.isEmpty):
            try fleet.pauses.add(request, until: until, at: now)
            hasChangedSelection = true
            guard cursor == 0 else {
                cursor = 0
                return true
            }
        case .resume where cursor == 0:
            formerAlertPauses = fleet.pauses.alertPauses(at: now).filter { $0.target == .all(selection) }
            hasChangedSelection = fleet.pauses.resume(selection, at: now)
        case .windows(let windows) where next == nil: fleet.pauses.completeWindows(of: windows.selections)
        case .pause, .windows, .follow, .resume, .forget, .release: break
        }
        for (key, node) in selected where apply(to: node, key, in: &fleet, at: now) { count += 1 }
        for (key, node) in page where fleet.pauses.presumesLabels(of: key) { fleet.updatePause(of: node, at: now) }
        for node in selectedDropped where apply(toDropped: node, in: &fleet, at: now) { count += 1 }
        cursor = next ?? cursor
        return next != nil
    }

    private func selected(
        among page: [(key: NodeKey, identity: NodeIdentity)], in fleet: borrowing WatchedFleet, at now: Instant
    ) -> [(key: NodeKey, identity: NodeIdentity)] {
        if case .windows(let windows) = action {
            return page.filter { !windows.selections(containing: $1, labels: fleet.labels[$1]).isEmpty }
        }
        guard let states else { return page.filter { fleet.isSelected($0.identity, by: selection) } }
        let glances = fleet.glances(from: cursor, limit: Self.nodesPerStep, at: now) {
            fleet.isSelected($0, by: selection)
        }
        return glances.page.filter { states.contains($0.state) }.map { ($0.key, $0.identity) }
    }

    private func selectedDropped(in fleet: borrowing WatchedFleet, at now: Instant) -> [DroppedNode] {
        dropped.filter { node, facts in
            if case .windows(let windows) = action {
                return !windows.selections(containing: node, labels: facts.labels).isEmpty
            }
            guard selection.contains(group: facts.group, node: facts.node, labels: facts.labels) else { return false }
            guard let states else { return true }
            // In a cluster, another detector may watch it.
            let isPaused = facts.pausedUntil != nil
            let shown = fleet.sharing?.nodes[node]?.state(atLevel: 0, own: isPaused ? .paused : .new)
            return states.contains(shown ?? (isPaused ? .paused : .suspected))
        }.map(\.value)
    }

    /// - Returns: Whether the node was changed.
    private mutating func apply(
        to node: NodeIdentity, _ key: NodeKey, in fleet: inout WatchedFleet, at now: Instant
    ) -> Bool {
        switch action {
        case .pause(let request, _) where request.isAlertsOnly: break
        case .pause, .windows, .follow: note(end: fleet.updatePause(of: node, at: now))
        case .resume: return fleet.resume(node, at: now) || hadPausedAlerts(node, labels: fleet.labels[node])
        case .release(let shards) where shards.contains(key.firstByte): return false
        case .forget:
            let isSending = fleet.detector.status(of: key, at: now)?.isSending == true
            forgotten.append(
                ForgetAnswer(node: node.description, isExpected: fleet.isConfigured(node), isSending: isSending))
            fleet.forget(key, at: now)
        case .release: fleet.release(key, at: now)
        }
        return true
    }

    private mutating func apply(toDropped dropped: DroppedNode, in fleet: inout WatchedFleet, at now: Instant) -> Bool {
        guard let node = try? NodeIdentity(group: dropped.group, name: dropped.node),
            !fleet.detector.knows(NodeKey(of: node))
        else { return false }
        switch action {
        case .pause(let request, _) where request.isAlertsOnly: break
        case .follow where fleet.pauses.pause(of: node, labels: dropped.labels, at: now) == nil:
            fleet.reportEndOfPause(of: node, dropped: dropped)
        case .windows, .follow:
            // The plan does not know the pauses that an earlier version gave such nodes.
            let planned = fleet.pauses.pause(of: node, labels: dropped.labels, at: now)?.until ?? now
            if let end = dropped.pausedUntil, end >= fleet.civilTime(of: planned) { return false }
            fallthrough
        case .pause: note(end: fleet.updatePause(of: node, dropped: dropped, at: now))
        case .resume:
            return fleet.resume(node, dropped: dropped, at: now) || hadPausedAlerts(node, labels: dropped.labels)
        case .forget:
            forgotten.append(ForgetAnswer(node: node.description))
            fleet.forget(unwatched: node, labels: dropped.labels, at: now)
        case .release: return false
        }
        return true
    }

    private func hadPausedAlerts(_ node: NodeIdentity, labels: [String: String]) -> Bool {
        formerAlertPauses.contains { $0.covers(node, labels: labels) }
    }

    private mutating func note(end: Instant?) {
        if let end { firstEnd = min(end, firstEnd ?? end) }
    }

    /// The answer, after the last step.
    func answer(in fleet: borrowing WatchedFleet) throws(ControlError) -> SelectionAnswer {
        guard count > 0 || hasChangedSelection else {
            let reason = states.map {
                "none of \(selection) is \($0.map(\.rawValue).sorted().joined(separator: " or "))"
            }
            throw ControlError(.noMatch, "\(reason ?? "no node matches \(selection)"), so nothing was changed")
        }
        var answer = SelectionAnswer(nodes: count)
        if case .pause(_, let until) = action { answer.until = fleet.civilTime(of: firstEnd ?? until) }
        if case let sending = forgotten.count(where: { $0.sending == true }), sending > 0 { answer.sending = sending }
        if case let expected = forgotten.count(where: { $0.expected == true }), expected > 0 {
            answer.expected = expected
        }
        if states != nil { answer.removed = forgotten }
        return answer
    }
}
