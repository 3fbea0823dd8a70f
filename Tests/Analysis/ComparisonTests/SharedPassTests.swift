import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiComparison

/// The promise: a value costs exactly what a detector that was configured with it costs. The converse: no value needs a pass of its own.
@Suite struct `The values of a baseline that share a pass` {
    @Test(arguments: seeds(12, quickly: 3), DetectorRegistry.compared.map(\.name))
    func `cost exactly what each detector costs alone`(seed: UInt64, name: String) throws {
        var random = SplitMix64(seed: seed)
        let recording = RecordedArrivals(nodes: [1, 3, 12][Int(seed % 3)], heartbeats: 1500, using: &random)
        let plan = BootstrapBlocks(recording, warmUp: .random(in: 0...60, using: &random))
        let entry = try #require(DetectorRegistry.entry(named: name))
        let last = Double(try #require(entry.sweep(interval: 1e9)).values.count - 1)
        let places = [0, last] + (0..<5).map { _ in Double.random(in: 0...last, using: &random) }
        let window = entry.windows[.random(in: entry.windows.indices, using: &random)]
        let sweep = try #require(entry.sweep(interval: recording.medianInterval, window: window, at: places))

        let costs = sweep.run(over: SweepTrace(recording, judgedBy: plan).forSeparateNodes).costs
        #expect(costs.contains { $0.deadlines > 0 })
        for (index, value) in sweep.values.enumerated() {
            let shared = plan.blocks.indices.map { costs[$0 * places.count + index] }
            #expect(shared == costsAlone(of: value.spec.parameters, value.policy, recording, plan), "\(value.label)")
        }
    }

    @Test func `cost the same if nodes share their blocks`() throws {
        var random = SplitMix64(seed: 1)
        let recording = RecordedArrivals(nodes: 2 * BootstrapBlocks.maxClusters + 9, heartbeats: 20_000, using: &random)
        let plan = BootstrapBlocks(recording, warmUp: 2)
        let sweep = try #require(DetectorRegistry.entry(named: "chen")?.sweep(interval: 1e9, at: [7]))
        let costs = sweep.run(over: SweepTrace(recording, judgedBy: plan).forSeparateNodes).costs
        #expect(costs == costsAlone(of: sweep.values[0].spec.parameters, .phi(8), recording, plan))
    }

    @Test(arguments: [0, 5]) func `need one pass for each window, over the nodes that are judged`(shortLived: Int) {
        let recording = RecordedArrivals.taking(turns: [300, 250] + Array(repeating: 150, count: shortLived))
        var runner = SweepRunner(trace: recording, DetectorRegistry.compared) { _ in }
        for entry in DetectorRegistry.compared { runner.run(entry) }
        #expect(runner.learnedHeartbeats == DetectorRegistry.compared.flatMap(\.windows).count * (301 + 251))
    }

    @Test func `need no pass if nothing is judged`() {
        let recording = RecordedArrivals.taking(turns: Array(repeating: DetectorComparison.warmUp, count: 20))
        let entries = [DetectorRegistry.adaptive] + DetectorRegistry.compared
        var runner = SweepRunner(trace: recording, entries) { _ in }
        for entry in entries { runner.run(entry) }
        #expect(runner.learnedHeartbeats == 0 && runner.plan.blocks.isEmpty)
    }

    /// Runs one model for each node, made with these parameters, through the whole recording in order of time.
    private func costsAlone<Parameters: DetectorParameters>(
        of parameters: Parameters, _ policy: Policy, _ recording: RecordedArrivals, _ plan: BootstrapBlocks
    ) -> [SweepCost] {
        typealias Model = Parameters.Model
        let rule = Model.levelRule(for: policy)
        var group = Model.makeGroupState(parameters)
        var models = Array(repeating: Model(parameters), count: recording.nodes.count)
        var deadlines = [Int64?](repeating: nil, count: models.count)
        var judges = Array(repeating: MistakeRule(), count: models.count)
        var costs = Array(repeating: SweepCost(), count: plan.blocks.count)
        for (heartbeat, block) in zip(recording.heartbeats, plan.blockOfHeartbeat) {
            let node = heartbeat.node
            if let arrival = heartbeat.arrival, let deadline = deadlines[node] {
                let punctuality = judges[node].receive(at: arrival.gap, after: 0, deadline: deadline)
                let cost = SweepCost(
                    mistakes: punctuality == .mistake ? 1 : 0, late: punctuality.isLate ? 1 : 0, deadlines: 1,
                    timeouts: Double(max(0, deadline)) / 1e9)
                if let block { costs[Int(block)] += cost }
            }
            if let arrival = heartbeat.arrival {
                models[node].observe(arrival, in: &group)
            } else {
                models[node].beginLife(interval: 0)
            }
            deadlines[node] = models[node].timeout(under: rule, in: Model.levelState(of: rule))
            judges[node].setDeadline(deadlines[node], at: 0)
        }
        return costs
    }
}

extension RecordedArrivals {
    /// Nodes of unlike activity, with jitter, stalls, losses, and heartbeats that arrive together.
    fileprivate init(nodes count: Int, heartbeats: Int, using random: inout SplitMix64) {
        self.init(name: "generated", nodes: (0..<count).map { "node-\($0)" })
        let step = [1e3, 1e7, 1e9][.random(in: 0..<3, using: &random)]
        var sequences = [Int64](repeating: 0, count: count)
        var now: Int64 = 0
        for _ in 0..<heartbeats {
            let node = Swift.min(Int.random(in: 0..<count, using: &random), Int.random(in: 0..<count, using: &random))
            let stall = random.chance(0.02) ? 40.0 : 1
            if !random.chance(0.05) { now += Int64(step * stall * Double.random(in: 0.8...1.2, using: &random)) }
            sequences[node] += random.chance(0.05) ? 3 : 1
            append(sequences[node], at: now, node: node)
        }
    }
}
