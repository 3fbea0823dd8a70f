import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual

/// Each node in a table behaves as a model of its own would, whether it is gone, and whatever happens to other nodes and plans.
/// Conversely, nodes share exactly what their group learns, and a new node or a new group inherits nothing.
@Suite struct `A table of models` {
    @Test(.slow, arguments: DetectorRegistry.all.map(\.name), seeds(12, quickly: 3))
    func `gives each node the answers of a model of its own`(name: String, seed: UInt64) throws {
        try compare(DetectorSpec(parsing: name).parameters, seed: seed)
    }

    private func compare(_ parameters: some DetectorParameters, seed: UInt64) throws {
        var twins = try Twins(parameters, seed: seed)
        for number in 0..<3000 {
            try twins.takeStep()
            for (slot, node) in twins.nodes {
                try #require(twins.table[slot].expectedGap == node.model.expectedGap, "step \(number)")
                try #require(twins.table.outlook(slot).firstTimeout == node.timeouts[0], "step \(number)")
                try #require((0..<2).map { twins.table.timeoutOfPolicy(slot, $0) } == node.timeouts, "step \(number)")
                try #require(twins.table.models.history(slot).samples == node.model.samples, "step \(number)")
            }
        }
    }

    @Test func `lets a group that takes the number of another start anew`() throws {
        var table = NodeTable(.init(levels: Level.standard, model: .adaptive()))
        let added = table.add(NodeKey(rawValue: 1))
        let slot = try #require(added)
        func bytes(ofGroup number: UInt16?) -> [UInt8] {
            var writer = BinaryWriter()
            table.models.writeGroup(number, to: &writer)
            return writer.bytes
        }
        table.move(slot, toGroupNamed: "1")
        for _ in 0..<10 { _ = table.learn(Arrival(gap: .seconds(1), step: 1), slot, timestampUncertainty: 0) }
        #expect(bytes(ofGroup: 1) != bytes(ofGroup: nil))
        for number in 2..<GroupLimit.count { table.move(slot, toGroupNamed: "\(number)") }
        let number = table.reassignGroupNumber(to: "new") { $0 != 1 }
        #expect(number == 1 && bytes(ofGroup: 1) == bytes(ofGroup: nil))
    }
}

/// A table, and beside it a separate model for each of its nodes.
private struct Twins<Parameters: DetectorParameters> {
    typealias Model = Parameters.Model

    struct Node {
        var model: Model
        var rules: [Model.LevelRule]
        var levels: [Model.LevelState]
        var group = ""

        var timeouts: [Int64?] { zip(rules, levels).map { model.timeout(under: $0, in: $1) } }
    }

    private(set) var table: NodeTable
    private(set) var nodes: [Int: Node] = [:]
    private var groups: [String: Model.GroupState] = [:]
    private let parameters: Parameters
    private var random: SplitMix64

    init(_ parameters: Parameters, seed: UInt64) throws {
        self.parameters = parameters
        random = SplitMix64(seed: seed)
        let levels = [Level.suspect(.phi(2)), try Level(name: "evict", policy: .phi(5))]
        table = NodeTable(.init(levels: levels, model: DetectorSpec(parameters)))
    }

    mutating func takeStep() throws {
        let slot = nodes.keys.sorted().randomElement(using: &random)
        guard let slot, var node = nodes[slot], nodes.count > 5 || !random.chance(0.02) else { return try add() }
        var group = groups[node.group] ?? Model.makeGroupState(parameters)
        let nameOfGroup = node.group
        switch Int.random(in: 0..<100, using: &random) {
        case 0:
            table.free(slot)
            return nodes[slot] = nil
        case 1:
            node.group = ["a", "b", "c"].randomElement(using: &random) ?? ""
            table.move(slot, toGroupNamed: node.group)
        case 2: try changePlan(of: &node, slot)
        case 3:
            table.forgetModel(slot)
            node.model = Model(parameters)
            node.levels = node.rules.map(Model.levelState(of:))
        case 4: try readAgain(slot)
        case 5: table.leave(slot)
        case 6: table[slot].confirm()
        default: hear(&node, slot, in: &group)
        }
        nodes[slot] = node
        groups[nameOfGroup] = group
    }

    private mutating func add() throws {
        let added = table.add(NodeKey(rawValue: random.next()))
        let rules = Model.levelRules(for: table.settings.plans.policies.levels.map(\.policy))
        nodes[try #require(added)] = Node(
            model: Model(parameters), rules: rules, levels: rules.map(Model.levelState(of:)))
    }

    /// The other nodes keep their plans.
    private mutating func changePlan(of node: inout Node, _ slot: Int) throws {
        let first = Policy.phi(Double(Int.random(in: 1...4, using: &random)))
        table.replace(PolicyTable(levels: [.suspect(first), try Level(name: "evict", policy: .phi(5))]))
        let former = table[slot].plan
        let plan = table.retainPlan(for: nil)
        table.move(slot, toPlan: plan, changedLevels: [0])
        table.settings.releasePlan(former)
        node.rules = Model.levelRules(for: [first, .phi(5)])
        node.levels[0] = Model.levelState(of: node.rules[0])
    }

    /// Truncated bytes change nothing, and whole ones bring back what was forgotten.
    private mutating func readAgain(_ slot: Int) throws {
        var writer = BinaryWriter()
        table.writeModel(slot, to: &writer)
        var truncated = BinaryReader(Array(writer.bytes.dropLast()))
        let levels = try? table.readModel(slot, from: &truncated)
        #expect(levels == nil)
        guard random.chance(0.5) else { return }
        table.forgetModel(slot)
        var reader = BinaryReader(writer.bytes)
        let read = try table.readModel(slot, from: &reader)
        #expect(read.kept == 0b11 && reader.isAtEnd)
    }

    private mutating func hear(_ node: inout Node, _ slot: Int, in group: inout Model.GroupState) {
        let gap = Int64.random(in: 900...(random.chance(0.05) ? 9000 : 1100), using: &random) * .milliseconds(1)
        let arrival = Arrival(gap: gap, step: 1)
        var learned: Arrival?
        let step: ModelStep
        switch Int.random(in: 0..<40, using: &random) {
        case 0:
            step = .beginLife(interval: gap)
            node.model.beginLife(interval: gap)
        case 1:
            step = .begin(announcedInterval: gap)
            node.model.begin(announcedInterval: gap)
        case 2:
            step = .announce(gap)
            node.model.announce(gap)
        case 3:
            step = .skip(arrival)
            node.model.skip(arrival)
        case 4:
            step = .noteSharedSilence(arrival)
            node.model.noteSharedSilence(arrival, in: &group)
        default:
            step = .observe(arrival)
            node.model.observe(arrival, in: &group)
            learned = arrival
        }
        let rules = node.rules
        var levels = node.levels
        var span = levels.mutableSpan
        node.model.updateLevels(rules.span, &span, after: learned, timestampUncertainty: 0, in: &group)
        node.levels = levels

        if learned != nil, random.chance(0.5) {
            _ = table.learn(arrival, slot, timestampUncertainty: 0)
        } else {
            table.apply(step, to: slot)
            table.apply(.updateLevels(after: learned, timestampUncertainty: 0), to: slot)
        }
    }
}
