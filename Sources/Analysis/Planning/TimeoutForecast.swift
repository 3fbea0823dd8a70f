import PhiAccrual

/// The timeouts of a new node, computed by running the heartbeats of a simulated link through the detector.
package struct TimeoutForecast {
    /// For each number of heartbeats the timeout of each level, in intervals: the mean over the last tenth of the heartbeats,
    /// because a budget lets timeouts take turns.
    package let timeouts: [[Double]]
    /// False suspicions of each level among all heartbeats.
    package let mistakes: [Int]

    /// - Parameters:
    ///   - policies: Of all levels, from the least certain level to the most certain one.
    ///   - counts: Numbers of heartbeats after which the timeouts are computed.
    ///   - known: Number of nodes of the same group that were heard a hundred times each before the node appears.
    package init<Model: ArrivalModel>(
        _ model: Model.Type, _ parameters: Model.Parameters, _ policies: [Policy], on link: SimulatedLink,
        after counts: [Int], inGroupOf known: Int = 0
    ) {
        // One block for each of the counts, and a last one for all other arrivals.
        let others = Int32(counts.count)
        var sweep = PolicySweep<Model>(
            Model.levelRules(for: policies), group: Model.makeGroupState(parameters), blocks: counts.count + 1)
        func run(_ heartbeats: [RecordedHeartbeat], ofNodes nodes: Int, blocks: [Int32?]) {
            sweep.run(
                heartbeats, ofNodes: nodes, with: Model(parameters), announcedInterval: 1_000_000_000, unit: 1e9,
                blocks: blocks)
        }
        if known > 0 {
            let lives = (0..<known).map { link.arrivals(99, seed: 100 + UInt64($0)) }
            var heartbeats = lives.indices.map { RecordedHeartbeat(node: $0, arrival: nil) }
            for number in 0..<99 {
                heartbeats += lives.indices.map { RecordedHeartbeat(node: $0, arrival: lives[$0][number]) }
            }
            run(heartbeats, ofNodes: known, blocks: heartbeats.map { _ in nil })
        }
        let arrivals = link.arrivals(counts.max() ?? 0, seed: 1)
        // The arrival that follows n heartbeats shows the timeout after n.
        let blocks: [Int32?] = arrivals.indices.map { index in
            counts.firstIndex { ($0 - ($0 - 1) / 10...$0).contains(index + 1) }.map { Int32($0) } ?? others
        }
        run(
            [RecordedHeartbeat(node: known, arrival: nil)]
                + arrivals.map { RecordedHeartbeat(node: known, arrival: $0) },
            ofNodes: known + 1, blocks: [nil] + blocks)
        let costs = sweep.costs
        timeouts = counts.indices.map { block in
            policies.indices.map { costs[block * policies.count + $0].meanTimeout ?? 0 }
        }
        mistakes = policies.indices.map { level in
            (0...counts.count).reduce(0) { $0 + costs[$1 * policies.count + level].mistakes }
        }
    }
}
