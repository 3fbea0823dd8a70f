/// One fresh heartbeat of a recording.
package struct RecordedHeartbeat: Hashable, Sendable {
    /// Index of its node, from 0.
    package var node: Int
    /// The arrival; nil for a node's first heartbeat, which has no predecessor.
    package var arrival: Arrival?

    package init(node: Int, arrival: Arrival?) { (self.node, self.arrival) = (node, arrival) }
}

/// The cost of some arrivals under one policy, by `MistakeRule`.
package struct SweepCost: Hashable, Sendable {
    /// Number of arrivals that revealed a mistake.
    package var mistakes = 0
    /// Number of arrivals after their deadline. It exceeds `mistakes` only where a deadline may lie before the arrival
    /// that sets it.
    package var late = 0
    /// Number of arrivals that had a deadline.
    package var deadlines = 0
    /// Sum of the timeouts of these arrivals, in units.
    package var timeouts = 0.0

    /// Mean over the arrivals that had a deadline, in units; nil if there are none.
    package var meanTimeout: Double? { deadlines > 0 ? timeouts / Double(deadlines) : nil }

    package init() {}
    package init(mistakes: Int, late: Int, deadlines: Int, timeouts: Double) {
        (self.mistakes, self.late, self.deadlines, self.timeouts) = (mistakes, late, deadlines, timeouts)
    }

    package static func += (sum: inout SweepCost, other: SweepCost) {
        sum.mistakes += other.mistakes
        sum.late += other.late
        sum.deadlines += other.deadlines
        sum.timeouts += other.timeouts
    }
}

/// The heartbeats of several nodes that form a group, in order of time, and how a sweep judges them.
package struct SweepPass {
    fileprivate let heartbeats: [RecordedHeartbeat]
    fileprivate let nodeCount: Int
    fileprivate let announcedInterval: Nanoseconds
    fileprivate let unit: Double
    fileprivate let blocks: [Int32?]
}

extension ArrivalModel {
    package func run(_ pass: SweepPass, in sweep: inout PolicySweep<Self>) { sweep.evaluate(pass, with: self) }
}

/// The costs of the recorded arrivals of some nodes under each of many policies, from a single pass over them.
///
/// The verdicts are those of `Detector`, without its registry, timing wheel, and events. `MistakeRule` says what is a
/// mistake.
package struct PolicySweep<Model: ArrivalModel>: Sendable {
    /// One per block and rule, at index block · rules + rule.
    package private(set) var costs: [SweepCost]
    /// Number of arrivals evaluated.
    package private(set) var samples = 0
    /// φ at the instant of each evaluated arrival, if it was requested and is defined.
    package private(set) var phis: [Double] = []

    private let rules: [Model.LevelRule]
    private let recordsPhi: Bool
    private var group: Model.GroupState

    /// - Parameters:
    ///   - group: Initial state of the nodes' group.
    ///   - blocks: Number of parts of the arrivals with separate costs.
    package init(
        _ rules: [Model.LevelRule], group: Model.GroupState, blocks: Int = 1, recordingPhi recordsPhi: Bool = false
    ) {
        self.rules = rules
        self.group = group
        self.recordsPhi = recordsPhi
        costs = Array(repeating: SweepCost(), count: blocks * rules.count)
    }

    /// Runs the heartbeats of one node.
    ///
    /// - Parameters:
    ///   - model: Initial model of the node.
    ///   - unit: Unit of timeouts, in nanoseconds.
    ///   - warmUp: Number of arrivals before evaluation begins.
    package mutating func run(
        _ arrivals: [Arrival], with model: Model, announcedInterval: Nanoseconds = 0, unit: Double, warmUp: Int
    ) {
        let first = RecordedHeartbeat(node: 0, arrival: nil)
        run(
            [first] + arrivals.map { RecordedHeartbeat(node: 0, arrival: $0) }, ofNodes: 1, with: model,
            announcedInterval: announcedInterval, unit: unit,
            blocks: [nil] + arrivals.indices.map { $0 < warmUp ? nil : 0 })
    }

    /// Runs the heartbeats of several nodes that form a group, in order of time.
    ///
    /// - Parameters:
    ///   - count: Number of nodes.
    ///   - model: Initial model of every node.
    ///   - unit: Unit of timeouts, in nanoseconds.
    ///   - blocks: For each heartbeat the block in which it is evaluated; nil: the model only learns from it.
    package mutating func run(
        _ heartbeats: [RecordedHeartbeat], ofNodes count: Int, with model: Model, announcedInterval: Nanoseconds = 0,
        unit: Double, blocks: [Int32?]
    ) {
        precondition(heartbeats.count == blocks.count, "each heartbeat is judged in one block or not at all")
        let pass = SweepPass(
            heartbeats: heartbeats, nodeCount: count, announcedInterval: announcedInterval, unit: unit, blocks: blocks)
        model.run(pass, in: &self)
    }

    fileprivate mutating func evaluate(_ pass: SweepPass, with model: Model) {
        let count = pass.nodeCount
        let rules = rules  // a span of the property would prevent changes to `group`
        var models = Array(repeating: model, count: count)
        var isHeard = [Bool](repeating: false, count: count)
        // For each node and rule, at index node · rules + rule.
        var levelStates = (0..<count).flatMap { _ in rules.map(Model.levelState(of:)) }
        var judges = [MistakeRule](repeating: MistakeRule(), count: count * rules.count)
        // The costs of heartbeats that are not evaluated go to a further block, which is then dropped.
        let unjudged = costs.count
        costs += repeatElement(SweepCost(), count: rules.count)
        defer { costs.removeLast(rules.count) }
        for (heartbeat, block) in zip(pass.heartbeats, pass.blocks) {
            let node = heartbeat.node
            let levels = node * rules.count..<(node + 1) * rules.count
            if exchange(&isHeard[node], with: true) {
                let first = block.map { Int($0) * rules.count } ?? unjudged
                costs.withMutableSpan(first..<first + rules.count) { costs in
                    judges.withMutableSpan(levels) { judges in
                        Self.judge(
                            heartbeat.arrival?.gap, by: &models[node], rules.span, levelStates.span.extracting(levels),
                            &judges, adding: &costs, unit: pass.unit)
                    }
                }
            }
            if var arrival = heartbeat.arrival {
                arrival.announcedInterval = TimeSpan(wholeNanoseconds: pass.announcedInterval)
                if block != nil {
                    samples += 1
                    if recordsPhi, let phi = models[node].phi(after: arrival.gap) { phis.append(phi) }
                }
                models[node].observe(arrival, in: &group)
            } else {
                models[node].beginLife(interval: pass.announcedInterval)
                models[node].announce(pass.announcedInterval)
            }
            levelStates.withMutableSpan(levels) { own in
                models[node].updateLevels(
                    rules.span, &own, after: heartbeat.arrival, timestampUncertainty: 0, in: &group)
            }
        }
    }

    /// Judges the silence since a node's last heartbeat under each rule. A comparison spends most of its time in this loop.
    /// - Parameters:
    ///   - gap: Nil if the silence is no gap, because the node has begun anew.
    ///   - model: It has not learned the gap yet. It is not changed: `inout` saves a copy.
    @inline(never) private static func judge(
        _ gap: Nanoseconds?, by model: inout Model, _ rules: Span<Model.LevelRule>,
        _ levelStates: Span<Model.LevelState>, _ judges: inout MutableSpan<MistakeRule>,
        adding costs: inout MutableSpan<SweepCost>, unit: Double
    ) {
        precondition(levelStates.count == rules.count && judges.count == rules.count && costs.count == rules.count)
        for rule in rules.indices {
            // Times are relative to the node's last arrival.
            let deadline = model.timeout(under: rules[unchecked: rule], in: levelStates[unchecked: rule])
            judges[unchecked: rule].setDeadline(deadline, at: 0)
            guard let gap, let deadline else { continue }
            let punctuality = judges[unchecked: rule].receive(at: gap, after: 0, deadline: deadline)
            costs[unchecked: rule].deadlines &+= 1
            costs[unchecked: rule].timeouts += Double(MistakeRule.suspicionStart(deadline: deadline, last: 0)) / unit
            if punctuality.isLate { costs[unchecked: rule].late &+= 1 }
            if punctuality == .mistake { costs[unchecked: rule].mistakes &+= 1 }
        }
    }
}
