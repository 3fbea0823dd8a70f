import HeartbeatProtocol
import Incidents
import OrderedCollections
import PhiAccrual
import Synchronization

/// The cluster's verdicts on all its nodes, for the answers of the detector loop.
final class CommonNodes: Sendable {
    struct Node: Sendable {
        struct AtLevel: Sendable {
            var verdict = Verdict.new
            var since: Timestamp?
            var timeout: Double?
        }
        let identity: NodeIdentity
        let key: NodeKey
        var labels: [String: String] = [:]
        var incarnation: UInt32 = 0
        var life: UInt32?
        var levels: [AtLevel]
    }
    private let levels: [String]
    private let nodes = Mutex<OrderedDictionary<NodeKey, Node>>([:])

    init(levels: [String]) { self.levels = levels }

    var count: Int { nodes.withLock { $0.count } }

    subscript(key: NodeKey) -> Node? { nodes.withLock { $0[key] } }

    func page(from index: Int, limit: Int) -> [Node] {
        nodes.withLock { Array($0.values.elements.dropFirst(index).prefix(limit)) }
    }

    func hasNodes(in scope: PolicyScope) -> Bool { nodes.withLock { $0.values.contains { scope.covers($0.identity) } } }

    func apply(_ event: EventMessage) {
        guard let identity = event.node else { return }
        let key = NodeKey(of: identity)
        nodes.withLock { nodes in
            guard case .transition(let change) = event, let level = levels.firstIndex(of: change.level) else {
                guard let present = PresentLife(event) else { return }
                nodes[key]?.labels = event.labels
                if let incarnation = present.incarnation { nodes[key]?.incarnation = incarnation }
                if let life = present.life { nodes[key]?.life = life }
                return
            }
            guard change.to != .forgotten else {
                // To remove any but the last one takes linear time.
                guard let index = nodes.index(forKey: key) else { return }
                nodes.swapAt(index, nodes.count - 1)
                nodes.removeLast()
                return
            }
            var node = nodes[key] ?? Node(identity: identity, key: key, levels: levels.map { _ in Node.AtLevel() })
            if !change.labels.isEmpty || change.to == .trusted { node.labels = change.labels }
            node.incarnation = change.incarnation
            node.life = change.life
            node.levels[level] = Node.AtLevel(
                verdict: change.to, since: change.place.at, timeout: change.threshold.seconds)
            nodes[key] = node
        }
    }
}

extension CommonNodes.Node {
    /// The state that people see. A detector's own state only adds what the cluster does not vote on.
    func state(atLevel level: Int, own: NodeStatus.State) -> NodeStatus.State {
        switch levels[level].verdict {
        case .left: .left
        case _ where own == .paused: .paused
        case .suspected: .suspected
        case .trusted: own == .held ? .held : .trusted
        case .new, .learning, .forgotten: own
        }
    }

    func overrule(_ node: inout NodesAnswer.Node, levels names: [String]) {
        for (level, name) in names.enumerated() {
            guard let own = (node.levels[name]?.state).flatMap(NodeStatus.State.init(rawValue:)) else { continue }
            let state = state(atLevel: level, own: own)
            if level == 0 { node.state = state.rawValue }
            guard state != own else { continue }
            node.levels[name]?.state = state.rawValue
            node.levels[name]?.verdict = levels[level].verdict.rawValue
            node.levels[name]?.since = levels[level].since
            node.levels[name]?.secondsLeft = nil
        }
    }
}

// The whole fleet in the answers of one detector: first the nodes that it watches, and then those of the others.

extension WatchedFleet {
    func glances(from cursor: Int, limit: Int, at now: Instant) -> (page: [NodeGlance], next: Int?) {
        guard let common = sharing?.nodes else {
            return detector.inspector.glances(from: cursor, limit: limit, at: now)
        }
        guard cursor >= NodeGlance.firstForeignSlot else {
            var (page, next) = detector.inspector.glances(from: cursor, limit: limit, at: now)
            for (index, glance) in page.enumerated() {
                page[index].state = common[glance.key]?.state(atLevel: 0, own: glance.state) ?? glance.state
            }
            return (page, next ?? NodeGlance.firstForeignSlot)
        }
        let nodes = common.page(from: cursor - NodeGlance.firstForeignSlot, limit: limit)
        var page: [NodeGlance] = []
        for (index, node) in nodes.enumerated() where !detector.hasName(node.key) {
            let state = node.state(
                atLevel: 0, own: pauses.pause(of: node.identity, labels: node.labels, at: now) == nil ? .new : .paused)
            let timeout = node.levels[0].timeout.map { Int64(saturating: $0 * 1e9) }
            page.append(
                NodeGlance(
                    elsewhere: node.identity, key: node.key, slot: cursor + index, state: state, timeout: timeout))
        }
        return (page, nodes.count < limit ? nil : cursor + limit)
    }

    /// Nil if neither this detector nor its cluster knows the node.
    func describe(_ key: NodeKey, at now: Instant) -> NodesAnswer.Node? {
        if let status = detector.status(of: key, at: now) { return describe(status, at: now) }
        guard let common = sharing?.nodes[key] else { return nil }
        let pause = pauses.pause(of: common.identity, labels: common.labels, at: now)
        let own: NodeStatus.State = pause == nil ? .new : .paused
        let names = detector.levels.map(\.name)
        let levels = common.levels.map {
            NodesAnswer.Node.AtLevel(
                state: own.rawValue, verdict: $0.verdict.rawValue, secondsLeft: nil, thresholdSeconds: $0.timeout)
        }
        var node = NodesAnswer.Node(
            group: common.identity.group, node: common.identity.name, key: key.description, state: own.rawValue,
            late: false,
            incarnation: common.incarnation, life: common.life, restarts: nil, sequence: nil, phi: nil,
            silenceSeconds: nil, expectedSeconds: nil,
            missing: 0, discarded: 0, samples: 0, labels: common.labels,
            levels: Dictionary(uniqueKeysWithValues: zip(names, levels)))
        node.pause = pause.map {
            NodesAnswer.Pause(secondsLeft: ($0.until - now).nanoseconds.seconds, reason: $0.reason)
        }
        common.overrule(&node, levels: names)
        return node
    }

    /// Nil unless only other detectors watch the node.
    func explain(foreign identity: NodeIdentity, at now: Instant) -> ExplainAnswer? {
        let key = NodeKey(of: identity)
        guard !detector.knows(key), let node = describe(key, at: now) else { return nil }
        let policies = detector.policies
        let levels = policies.levels.enumerated().map { index, level in
            let effective = policies.effectivePolicy(identity, level: index)
            return LevelPolicyStatus(
                name: level.name, policy: effective.policy.description, origin: effective.origin.description,
                state: node.levels[level.name]?.state,
                thresholdSeconds: node.levels[level.name]?.thresholdSeconds)
        }
        var answer = ExplainAnswer(node: node, levels: levels, verdicts: [], at: civilTime(of: now), pause: node.pause)
        answer.isElsewhere = true
        return answer
    }

    func presentLabels(of node: NodeIdentity) -> [String: String] {
        guard let common = sharing?.nodes, !detector.hasName(NodeKey(of: node)) else { return labels[node] }
        return common[NodeKey(of: node)]?.labels ?? [:]
    }

    /// An operator's request treats a node of other detectors as it treats one that this detector has dropped.
    func unwatched(_ node: CommonNodes.Node, at now: Instant) -> DroppedNode? {
        guard !detector.knows(node.key) else { return nil }
        let end = pauses.pause(of: node.identity, labels: node.labels, at: now)?.until
        return DroppedNode(
            node.identity, labels: node.labels, since: node.levels[0].since ?? civilTime(of: now),
            pausedUntil: end.map { civilTime(of: $0) })
    }
}

extension NodeGlance {
    /// The slot of the first node that only other detectors watch.
    static let firstForeignSlot = 1 << 30

    var isForeign: Bool { slot >= NodeGlance.firstForeignSlot }
}
