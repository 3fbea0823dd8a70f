import HeartbeatProtocol
import PhiAccrual

/// A request that changes all nodes of a selection.
struct BulkChange: Sendable {
    enum Action: Sendable {
        case pause(SelectionPause)
        case resume
        case forget
        /// Forgets the nodes of other shards.
        case release(keeping: Set<UInt8>)
    }
    let action: Action
    let selection: NodeSelection
    /// Who waits for the answer; nil for a maintenance window, and for a cluster.
    let sink: ReplySink?
    /// The nodes that are down, and that the detector no longer watches. They are changed last.
    var dropped: [NodeIdentity: DroppedNode] = [:]
    /// The slot of the next node.
    private var cursor = 0
    /// Number of nodes changed so far.
    private var count = 0
    /// Number of forgotten nodes that the configuration expects.
    private var expected = 0
    /// Whether it has changed the pause of the selection itself, which new nodes get.
    private var hasChangedSelection = false

    /// Nodes that one step examines: a millisecond or two, in which no deadline is handled.
    private static let nodesPerStep = 500

    init(action: Action, selection: NodeSelection, sink: ReplySink?) {
        (self.action, self.selection, self.sink) = (action, selection, sink)
    }

    /// Changes the next nodes. Returns whether there are more.
    ///
    /// The pause of the selection changes before the first node does: a node that appears meanwhile may get a slot that was passed.
    mutating func proceed<Model>(in fleet: inout WatchedFleet<Model>, civilOffset: Int64, at now: Instant)
        throws(ControlError) -> Bool
    {
        let (page, next) = fleet.detector.inspector.identities(from: cursor, limit: Self.nodesPerStep)
        let selected = page.filter { fleet.isSelected($0.1, by: selection) }
        let selectedDropped =
            next != nil
            ? [] : dropped.values.filter { selection.contains(group: $0.group, node: $0.node, labels: $0.labels) }
        switch action {
        // An operator's pause that matches no node is refused, and must leave an earlier one as it is.
        case .pause(let announced)
        where !hasChangedSelection && (sink == nil || !selected.isEmpty || !selectedDropped.isEmpty):
            if sink != nil { try fleet.pauses.makeRoom(for: selection, at: now) }
            fleet.pauses.add(announced, civilOffset: civilOffset)
            hasChangedSelection = true
            guard cursor == 0 else {
                cursor = 0
                return true
            }
        case .resume where cursor == 0: hasChangedSelection = fleet.pauses.resume(selection)
        case .pause, .resume, .forget, .release: break
        }
        for (key, _) in selected where apply(to: key, in: &fleet, at: now) { count += 1 }
        if case .forget = action { expected += selected.count { fleet.isConfigured($0.identity) } }
        for node in selectedDropped where apply(toDropped: node, in: &fleet, at: now) { count += 1 }
        cursor = next ?? cursor
        return next != nil
    }

    /// - Returns: Whether the node was changed.
    private func apply<Model>(to key: NodeKey, in fleet: inout WatchedFleet<Model>, at now: Instant) -> Bool {
        switch action {
        case .pause(let announced):
            // Operators may shorten a pause; a window that overlaps with it does not.
            if sink == nil, let pause = fleet.detector.status(of: key, at: now)?.pause,
                pause.until >= announced.until - .seconds(1)  // clocks are slewed
            {
                return false
            }
            fleet.pause(key, announced.request, until: announced.until, at: now)
        case .resume:
            guard fleet.detector.status(of: key, at: now)?.pause != nil else { return false }
            fleet.apply(.resumption(key, at: now))
        case .release(let shards) where shards.contains(key.firstByte): return false
        case .forget, .release: fleet.apply(.forgetting(key, at: now))
        }
        return true
    }

    private func apply<Model>(toDropped node: DroppedNode, in fleet: inout WatchedFleet<Model>, at now: Instant) -> Bool
    {
        guard let identity = try? NodeIdentity(group: node.group, name: node.node),
            !fleet.detector.knows(NodeKey(of: identity))
        else { return false }
        let change: NodeNotice.Change
        switch action {
        case .pause(let announced):
            if sink == nil, let end = node.pausedUntil, end >= fleet.civilTime(of: announced.until) { return false }
            change = .paused(announced.until - now, reason: announced.request.reason)
        case .resume where node.pausedUntil != nil: change = .resumed
        case .forget: change = .forgotten
        case .resume, .release: return false
        }
        fleet.report(change, of: identity, labels: node.labels)
        return true
    }

    /// The answer, after the last step.
    func answer<Model>(in fleet: borrowing WatchedFleet<Model>) throws(ControlError) -> SelectionAnswer {
        guard count > 0 || hasChangedSelection else {
            throw ControlError(.noMatch, "no node matches \(selection), so nothing was changed")
        }
        var answer = SelectionAnswer(nodes: count)
        if case .pause(let announced) = action { answer.until = fleet.civilTime(of: announced.until) }
        if expected > 0 { answer.expected = expected }
        return answer
    }
}
