import PhiAccrual

/// How the adaptive detector performs on new nodes that announce their interval: mistakes and timeouts during the first
/// heartbeats. Each node has a group of its own.
package struct ColdStartTrial: Hashable, Sendable {
    /// Number of heartbeats, over all starts.
    package private(set) var heartbeats = 0
    private var cost = SweepCost()

    package var mistakes: Int { cost.mistakes }
    /// Mistakes per heartbeat.
    package var rate: Double { Double(mistakes) / Double(max(1, heartbeats)) }
    /// Mean timeout, in intervals of the node.
    package var timeout: Double { cost.meanTimeout ?? 0 }

    /// - Parameter profile: The initial state of groups.
    /// - Returns: One trial per policy.
    static func run(
        _ sample: ColdStartSample, under policies: [Policy], profile: LatenessProfile?
    ) -> [ColdStartTrial] {
        let parameters = AdaptiveModel.Parameters(profile: profile)
        let rules = policies.map(AdaptiveModel.levelRule(for:))
        var trials = Array(repeating: ColdStartTrial(), count: policies.count)
        for arrivals in sample.starts {
            var sweep = PolicySweep<AdaptiveModel>(rules, group: AdaptiveModel.makeGroupState(parameters))
            sweep.run(
                arrivals, with: AdaptiveModel(parameters), announcedInterval: Int64(ColdStartSample.interval),
                unit: ColdStartSample.interval, warmUp: 0)
            for (policy, cost) in sweep.costs.enumerated() {
                trials[policy].heartbeats += sweep.samples
                trials[policy].cost += cost
            }
        }
        return trials
    }
}
