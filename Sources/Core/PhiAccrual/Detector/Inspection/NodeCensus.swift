/// Totals of all nodes of a detector, and the status of some. It is collected in short steps, between which the detector goes on.
package struct NodeCensus: Sendable {
    /// The nodes of one group at one level.
    package struct Totals: Sendable {
        private var counts = InlineArray<7, Int>(repeating: 0)
        /// Nodes that cannot meet their budget.
        package fileprivate(set) var infeasible = 0
        /// False suspicions per second that the budgets in force allow.
        package fileprivate(set) var budget = 0.0

        package fileprivate(set) subscript(state: NodeStatus.State) -> Int {
            get { counts[state.index] }
            set { counts[state.index] = newValue }
        }
    }
    package struct Group: Sendable {
        package let name: String
        package fileprivate(set) var levels: [Totals]
        package fileprivate(set) var lateness = DurationHistogram()
    }
    /// Stands for the groups beyond the limit, and for nodes whose group is not known.
    package static let otherGroups = "other"
    /// Number of nodes that are described if there are too many for all.
    package static let worstCount = 100

    package fileprivate(set) var groups: [Group] = []
    /// All named nodes, or the worst ones.
    package fileprivate(set) var nodes: [NodeStatus] = []

    fileprivate let maxGroups, maxNodes: Int
    /// The index in `groups`, by the detector's number of a group.
    fileprivate var indices: [Int] = []
    fileprivate var cursor: Int? = 0
    fileprivate var wanted = 0
    /// The nodes to describe. Of equally bad ones the first stay, so that the choice of healthy nodes does not change.
    fileprivate var candidates: [(key: NodeKey, badness: Double)] = []
    fileprivate var minBadness = -1.0

    /// - Parameters:
    ///   - maxGroups: Number of groups that are counted under their own names.
    ///   - maxNodes: Up to this number of nodes, all are described.
    package init(maxGroups: Int, maxNodes: Int) { (self.maxGroups, self.maxNodes) = (maxGroups, maxNodes) }

    fileprivate mutating func dropCandidates() {
        guard candidates.count > wanted else { return }
        candidates.sort { $0.badness > $1.badness }
        candidates.removeLast(candidates.count - wanted)
        minBadness = candidates.last?.badness ?? .infinity
    }
}

extension Inspector {
    // About a tenth of a millisecond each.
    private static var countedPerStep: Int { 500 }
    private static var describedPerStep: Int { 50 }

    /// Does the next step of a census. A node that is present throughout counts exactly once.
    /// - Returns: Whether the census is complete.
    package func proceed(with census: inout NodeCensus, at now: Instant) -> Bool {
        if census.groups.isEmpty { begin(&census) }
        if let cursor = census.cursor {
            let (slots, next) = nodes.page(from: cursor, limit: Self.countedPerStep)
            for slot in slots { count(slot, in: &census, at: now) }
            census.dropCandidates()
            census.cursor = next
            return false
        }
        let keys = census.candidates.suffix(Self.describedPerStep).map(\.key)
        census.candidates.removeLast(keys.count)
        census.nodes += keys.compactMap { status(of: $0, at: now) }
        return census.candidates.isEmpty
    }

    private func begin(_ census: inout NodeCensus) {
        census.wanted = nodes.count <= census.maxNodes ? census.maxNodes : min(census.maxNodes, NodeCensus.worstCount)
        let levels = Array(repeating: NodeCensus.Totals(), count: nodes.levelCount)
        census.groups = [NodeCensus.Group(name: NodeCensus.otherGroups, levels: levels)]
        for (number, name) in nodes.groups.names.enumerated() {
            let isOther = number == 0 || number > census.maxGroups || name == NodeCensus.otherGroups
            if !isOther { census.groups.append(NodeCensus.Group(name: name, levels: levels)) }
            let index = isOther ? 0 : census.groups.count - 1
            census.indices.append(index)
            census.groups[index].lateness.merge(nodes.groups.lateness[number])
        }
    }

    private func count(_ slot: Int, in census: inout NodeCensus, at now: Instant) {
        let node = nodes[slot]
        let group = Int(node.group) < census.indices.count ? census.indices[Int(node.group)] : 0
        for level in 0..<nodes.levelCount {
            let state = state(slot, level, at: now)
            census.groups[group].levels[level][state] += 1
            if node.hasInfeasibleBudget(atLevel: level) { census.groups[group].levels[level].infeasible += 1 }
            if node.state.isWatched {
                census.groups[group].levels[level].budget += tolerableMistakes(slot, level)
            }
        }
        let badness = badness(slot, at: now)
        if badness > census.minBadness, nodes.coldStates[slot].identity != nil {
            census.candidates.append((NodeKey(rawValue: node.key), badness))
        }
    }

    func state(_ slot: Int, _ level: Int, at now: Instant) -> NodeStatus.State {
        NodeStatus.State(
            nodes[slot].state.verdict(atLevel: level), isPaused: nodes[slot].flags.contains(.paused),
            isHeld: heldSince(slot, level: level, at: now) != nil)
    }

    /// Per second; 0 without a budget.
    /// - Parameter provisional: Nil for the stated budget.
    func allowedMistakes(_ slot: Int, _ level: Int, under provisional: ProvisionalBudget?) -> Double {
        guard case .mistakes(let budget) = nodes.effectivePolicy(slot, level).policy.rule,
            let interval = nodes[slot].expectedGap, interval > 0
        else { return 0 }
        return (provisional?.mistakesPerHeartbeat ?? budget.rate.perHeartbeat(interval: Double(interval))) * 1e9
            / Double(interval)
    }

    /// Per second. A price has no budget, but a grown node should make no more mistakes than a young one may.
    private func tolerableMistakes(_ slot: Int, _ level: Int) -> Double {
        guard case .price(_, let initially?) = nodes.effectivePolicy(slot, level).policy.rule,
            let interval = nodes[slot].expectedGap, interval > 0
        else { return allowedMistakes(slot, level, under: nodes.provisionalBudget(slot, level)) }
        return initially.perHeartbeat(interval: Double(interval)) * 1e9 / Double(interval)
    }

    /// 0 for a node that needs no attention, up to 1 for one that missed a heartbeat, and above 1 for a suspected one.
    private func badness(_ slot: Int, at now: Instant) -> Double {
        let node = nodes[slot]
        guard !node.flags.contains(.paused) else { return 0 }
        let silence = Double(max(1, now.nanoseconds.subtractingSaturated(node.lastArrival)))
        // The latest suspicions come first: nodes that died long ago must not hide them.
        if node.state.isSuspectedAnywhere { return 1 + 1e9 / silence }
        guard node.state.isWatched, let expected = nodes[slot].expectedGap else { return 0 }
        return max(0, 1 - 2 * Double(expected) / silence)
    }
}

extension NodeStatus.State {
    /// Its place in `allCases`.
    package var index: Int {
        switch self {
        case .left: 0
        case .paused: 1
        case .suspected: 2
        case .held: 3
        case .learning: 4
        case .new: 5
        case .trusted: 6
        }
    }
}
