import PhiAccrual
import PhiEvents
import PhiRequests

/// Finds one page of the nodes that match a filter.
///
/// To describe a node costs many times as much as a glance. So it describes only the nodes that a glance cannot rule out.
struct NodeSearch: FleetSurvey {
    let filter: NodeFilter
    let limit: Int
    let sink: ReplySink
    private var found: [NodesAnswer.Node] = []
    /// By group.
    private var others: [String: StateCounts] = [:]

    init(filter: NodeFilter, limit: Int, sink: ReplySink) {
        self.filter = filter
        self.limit = limit
        self.sink = sink
    }

    func wants(_ node: NodeIdentity, in fleet: borrowing WatchedFleet) -> Bool {
        fleet.isSelected(node, by: filter.nodes)
    }

    mutating func add(_ page: [NodeGlance], from cursor: Int, in fleet: borrowing WatchedFleet, at now: Instant) -> Int?
    {
        var nameless = namelessNodes(from: cursor, in: fleet, at: now)[...]
        for glance in page where (filter.state ?? glance.state) == glance.state {
            while let first = nameless.first, first.slot < glance.slot {
                guard add(nameless.removeFirst().node) else { return first.slot }
            }
            if filter.having?.contains(where: { Self.mayHave($0, glance, in: fleet, at: now) }) == false {
                others[glance.identity.group, default: StateCounts()].add(glance.state)
            } else if let node = fleet.describe(glance.identity, key: glance.key, at: now) {
                guard add(node) else { return glance.slot }
            }
        }
        for (slot, node) in nameless where !add(node) { return slot }
        return nil
    }

    /// Only `having` finds them. A cluster knows its nodes by their names.
    private func namelessNodes(from cursor: Int, in fleet: borrowing WatchedFleet, at now: Instant)
        -> [(slot: Int, node: NodesAnswer.Node)]
    {
        guard filter.having != nil, filter.state == nil, fleet.sharing == nil,
            filter.nodes.contains(group: nil, node: nil, labels: [:])
        else { return [] }
        return fleet.detector.inspector.namelessNodes(from: cursor, limit: LongRequests.slotsPerPage).compactMap {
            slot, key in
            fleet.detector.status(of: key, at: now).map { (slot, fleet.describe($0, at: now)) }
        }
    }

    /// - Returns: False if the page has no room for the node.
    private mutating func add(_ node: NodesAnswer.Node) -> Bool {
        if filter.having?.contains(where: node.has) == false {
            let state = node.state.flatMap(NodeStatus.State.init(rawValue:)) ?? .new
            others[node.group ?? "", default: StateCounts()].add(state)
            return true
        }
        guard found.count < limit else { return false }
        found.append(node)
        return true
    }

    private static func mayHave(
        _ trait: NodeTrait, _ glance: NodeGlance, in fleet: borrowing WatchedFleet, at now: Instant
    ) -> Bool {
        switch (trait, glance.state) {
        // Only suspicions and holds differ between the levels.
        case (.state(let state), _): return [state, .suspected, .held].contains(glance.state)
        case (.attention, .left): return glance.isExpected
        case (.attention, .trusted), (.attention, .learning):
            guard let timeout = glance.timeout else { return true }
            return glance.silence ?? 0 > max(timeout / 2, glance.expected ?? 0)
        case (.attention, _), (.pause, .paused): return true
        case (.pause, _):
            guard !fleet.pauses.isEmpty else { return false }
            return fleet.pauses.covers(glance.identity, labels: fleet.presentLabels(of: glance.identity), at: now)
        }
    }

    func answer(
        endingAt cursor: Int?, in fleet: borrowing WatchedFleet, at now: Instant, _ effects: inout Detection.Effects
    ) {
        var answer = NodesAnswer(nodes: found, cursor: cursor)
        if filter.having != nil { answer.others = others.mapValues { $0.byName.filter { $0.value > 0 } } }
        effects.mail.feed.append(.nodes(answer, fields: filter.fields, to: sink))
    }
}
