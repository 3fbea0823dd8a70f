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
        var sweep = ThresholdSweep<Model>(
            Model.thresholds(for: policies), group: Model.makeGroupState(parameters), blocks: counts.count + 1)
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

extension ServiceConfiguration {
    /// What the policies of all nodes mean for a new node with one heartbeat per second, in sentences. Empty for baseline
    /// detectors, whose parameters say it.
    ///
    /// Computing it takes some milliseconds.
    package var timeoutForecast: [String] {
        guard let parameters = model.parameters as? AdaptiveModel.Parameters else { return [] }
        let policies = levels.map(\.policy)
        let timeouts = TimeoutForecast(AdaptiveModel.self, parameters, policies, on: .quiet, after: [1, 100, 10_000])
            .timeouts
        let timeout = timeouts.map(\.[0].inTenths)
        var sentences = [
            "level \(levels[0].name): a new node is suspected after \(timeout[0]) intervals of silence; after 100 "
                + "heartbeats, the timeout is \(timeout[1]) intervals, and after 10,000 about \(timeout[2])"
        ]
        // Closings are never decisive within a second, which is one interval here.
        switch onClose {
        case .intervals(let intervals):
            sentences[0] += "; a killed process is suspected after \(max(1, intervals).inTenths) intervals"
        case .time(let time):
            let shortest = TimeoutBound.time(max(time, 1_000_000_000))
            sentences[0] += "; a killed process is suspected after \(shortest)"
        case .never: break
        }
        let complete = TimeoutRule.completePolicies(policies)
        for (index, level) in levels.enumerated() {
            guard let maximum = complete[index].within else { continue }
            if let phi = level.policy.phi, maximum.isReached(by: timeouts[2][index]) {
                sentences.append(
                    "level \(level.name): even after 10,000 heartbeats of a node, \(Policy.phi(phi)) is not reached before "
                        + "the maximum timeout within=\(maximum), which decides")
            }
            if case .intervals(let intervals) = maximum, intervals < 2 {
                sentences.append(
                    "level \(level.name): within=\(maximum) is below two intervals, so one lost heartbeat causes a false "
                        + "suspicion")
            }
        }
        return sentences
    }

    /// The timeouts that the policies of `levels`, and those of single groups and nodes, give a new node with one heartbeat per
    /// second, in one sentence for each policy. Empty for baseline detectors.
    ///
    /// Computing it takes some hundredths of a second for each policy.
    package var timeoutTable: [String] {
        guard let parameters = model.parameters as? AdaptiveModel.Parameters else { return [] }
        func timeouts(_ policies: [Policy]) -> [[[Double]]] {
            SimulatedLink.allCases.map {
                TimeoutForecast(AdaptiveModel.self, parameters, policies, on: $0, after: [10, 100, 1000, 10_000])
                    .timeouts
            }
        }
        func sentence(_ name: String, _ timeouts: [[[Double]]], _ index: Int) -> String {
            let links = zip(SimulatedLink.allCases, timeouts).map { link, timeouts in
                let intervals = timeouts.map(\.[index].inTenths).joined(separator: ", ")
                return "\(intervals) on a \(link.rawValue) link"
            }
            return "\(name): \(links.joined(separator: "; "))"
        }
        let common = timeouts(levels.map(\.policy))
        var sentences = ["timeouts in intervals after 10, 100, 1,000, and 10,000 heartbeats of a node:"]
        sentences += levels.enumerated().map { sentence("\($1.name) at \($1.policy)", common, $0) }
        var shown = Set(levels.map(\.policy))
        for override in policies.entries where shown.insert(override.policy).inserted {
            sentences.append(sentence("\(override.policy)", timeouts([override.policy]), 0))
        }
        return sentences
    }
}

extension TimeoutBound {
    /// Whether a timeout is as long as this bound, up to rounding.
    /// - Parameter timeout: In intervals of one second.
    fileprivate func isReached(by timeout: Double) -> Bool {
        switch self {
        case .time(let time): timeout * 1e9 >= 0.999 * Double(time)
        case .intervals(let intervals): timeout >= 0.999 * intervals
        case .never: false
        }
    }
}

extension Double {
    /// Rounded to a tenth: `6.5`, or `2`.
    fileprivate var inTenths: String {
        let tenths = Int((self * 10).rounded())
        return tenths % 10 == 0 ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)"
    }
}
