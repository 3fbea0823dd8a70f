import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiRequests

/// A snapshot of the verdicts that a detector of a cluster shows, for the answers of the detector loop.
package struct ShownFleet: Sendable {
    package var count = 0
    /// A node keeps its slot until it is forgotten. Some slots are empty.
    package var slotCount = 0
    package var slot: @Sendable (NodeIdentity) -> Int? = { _ in nil }
    package var node: @Sendable (_ slot: Int) -> ShownNode? = { _ in nil }

    package init() {}

    subscript(identity: NodeIdentity) -> ShownNode? { slot(identity).flatMap(node) }
    var nodes: some Sequence<ShownNode> { (0..<slotCount).lazy.compactMap(node) }
}

/// What a detector of a cluster shows of one node.
package struct ShownNode: Sendable {
    package struct AtLevel: Sendable {
        package var verdict = Verdict.new
        package var since: Timestamp?
        /// In seconds.
        package var timeout: Double?

        package init() {}
    }

    package let identity: NodeIdentity
    package var labels: [String: String] = [:]
    package var incarnation: UInt32 = 0
    package var life: UInt32?
    package var levels: [AtLevel]

    package init(_ identity: NodeIdentity, levels: Int) {
        self.identity = identity
        self.levels = Array(repeating: AtLevel(), count: levels)
    }

    var key: NodeKey { NodeKey(of: identity) }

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

    /// For a detector that does not watch the node.
    fileprivate func description(inState own: NodeStatus.State, levels names: [String]) -> NodesAnswer.Node {
        let described = levels.map {
            NodesAnswer.Node.AtLevel(
                state: own.rawValue, verdict: $0.verdict.rawValue, secondsLeft: nil, thresholdSeconds: $0.timeout)
        }
        return NodesAnswer.Node(
            group: identity.group, node: identity.name, key: key.description, state: own.rawValue, late: false,
            incarnation: incarnation, life: life, restarts: nil, sequence: nil, phi: nil, silenceSeconds: nil,
            expectedSeconds: nil, missing: 0, discarded: 0, samples: 0, labels: labels,
            levels: Dictionary(uniqueKeysWithValues: zip(names, described)))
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
    func glances(from cursor: Int, limit: Int, at now: Instant, where isWanted: (NodeIdentity) -> Bool = { _ in true })
        -> (page: [NodeGlance], next: Int?)
    {
        var (page, next) = detector.inspector.glances(from: cursor, limit: limit, at: now, where: isWanted)
        guard let common = sharing?.nodes else { return (page, next) }
        guard cursor >= NodeGlance.firstForeignSlot else {
            for (index, glance) in page.enumerated() {
                page[index].state = common[glance.identity]?.state(atLevel: 0, own: glance.state) ?? glance.state
            }
            return (page, next ?? NodeGlance.firstForeignSlot)
        }
        let slots = (0..<common.slotCount).dropFirst(cursor - NodeGlance.firstForeignSlot).prefix(limit)
        for (index, slot) in slots.enumerated() {
            guard let node = common.node(slot), isWanted(node.identity), !detector.hasName(node.key) else { continue }
            let state = node.state(
                atLevel: 0, own: pauses.pause(of: node.identity, labels: node.labels, at: now) == nil ? .new : .paused)
            let timeout = node.levels[0].timeout.map { Int64(saturating: $0 * 1e9) }
            page.append(
                NodeGlance(
                    elsewhere: node.identity, key: node.key, slot: cursor + index, state: state, timeout: timeout))
        }
        return (page, slots.count < limit ? nil : cursor + limit)
    }

    /// Nil if neither this detector nor its cluster knows the node.
    func describe(_ identity: NodeIdentity, key: NodeKey, at now: Instant) -> NodesAnswer.Node? {
        if let status = detector.status(of: key, at: now) { return describe(status, at: now) }
        guard let common = sharing?.nodes[identity] else { return nil }
        let pause = pauses.pause(of: common.identity, labels: common.labels, at: now)
        let own: NodeStatus.State = pause == nil ? .new : .paused
        let names = detector.levels.map(\.name)
        var node = common.description(inState: own, levels: names)
        node.pause = NodesAnswer.Pause(pause, at: now)
        node.alertPause = NodesAnswer.Pause(pauses.alertPause(of: identity, labels: common.labels, at: now), at: now)
        common.overrule(&node, levels: names)
        return node
    }

    /// Nil unless only other detectors watch the node.
    func explain(foreign identity: NodeIdentity, at now: Instant) -> ExplainAnswer? {
        let key = NodeKey(of: identity)
        guard !detector.knows(key), let node = describe(identity, key: key, at: now) else { return nil }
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
        return common[node]?.labels ?? [:]
    }

    /// An operator's request treats a node of other detectors as it treats one that this detector has dropped.
    func unwatched(_ node: ShownNode, at now: Instant) -> DroppedNode? {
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

extension ExplainAnswer {
    /// In a cluster, the verdicts that the detector shows may not be its own. Its own suspicion then says nothing about the process.
    mutating func followShownVerdicts() {
        for (index, level) in levels.enumerated() where level.state != node.levels[level.name]?.state {
            levels[index].state = node.levels[level.name]?.state
            levels[index].secondsLeft = nil
        }
        if node.state == NodeStatus.State.trusted.rawValue { host = nil }
    }
}
