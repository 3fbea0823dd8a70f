import PhiAccrual
import PhiNetworkProfiles

/// What settings cost on one trace, in a form that can be averaged over unlike traces: timeouts are in intervals of their node.
package struct SettingCosts: Sendable {
    /// What a user can set, and a `OneSettingTable` has a row for.
    package enum Setting: Hashable, Sendable {
        /// The first of the default levels.
        case standard
        /// The adaptive detector with this policy as its only level.
        case policy(Policy)
        case fixed(intervals: Int)

        /// The default, the named policies, and the usual fixed timeouts.
        static func all(with policies: [Policy]) -> [Setting] {
            var named: [Setting] = []
            for policy in policies where !named.contains(.policy(policy)) { named.append(.policy(policy)) }
            return [.standard] + named + [3, 5, 15].map(Setting.fixed)
        }

        /// The notation of the policy. A fixed timeout has none: it knows the interval in hindsight, as the baselines do.
        package var notation: String {
            switch self {
            case .standard: Level.standard[0].policy.description
            case .policy(let policy): policy.description
            case .fixed(let intervals): "fixed \(intervals)x"
            }
        }
    }

    package let trace: String
    let settings: [Setting]
    /// One for each setting.
    package let points: [ParetoCurve.Point]
    /// The nth point of a curve has the same parameter on every trace, counted in intervals.
    let baselines: [ParetoCurve]
    /// With further points, at the rates of the settings. Nil unless the trace is compared alone.
    var tunedBaselines: [ParetoCurve]?
}

extension SettingCosts {
    /// - Parameters:
    ///   - units: The interval of each node, in nanoseconds, above 0.
    ///   - baselines: With timeouts in intervals.
    init(
        _ trace: RecordedArrivals, _ plan: BootstrapBlocks, units: [Double], policies: [Policy],
        baselines: [ParetoCurve]
    ) {
        let samples = Double(plan.heartbeats(counting: plan.whole))
        let judged = zip(trace.heartbeats, plan.blockOfHeartbeat)
        // One block for each node, since each has its own unit.
        let blocks = judged.map { heartbeat, block in block.map { _ in Int32(heartbeat.node) } }

        func cost(ofFirst levels: [Policy]) -> (mistakes: Int, timeout: Double) {
            let parameters = AdaptiveModel.Parameters(profile: NetworkProfile.any?.lateness)
            var sweep = PolicySweep<AdaptiveModel>(
                AdaptiveModel.levelRules(for: levels), group: AdaptiveModel.makeGroupState(parameters),
                blocks: units.count)
            sweep.run(trace.heartbeats, ofNodes: units.count, with: AdaptiveModel(parameters), unit: 1, blocks: blocks)
            let costs = units.indices.map { sweep.costs[$0 * levels.count] }
            return (
                costs.reduce(0) { $0 + $1.late }, zip(costs, units).reduce(0) { $0 + $1.0.timeouts / $1.1 } / samples
            )
        }
        func cost(of setting: Setting) -> (mistakes: Int, timeout: Double) {
            switch setting {
            case .standard: return cost(ofFirst: Level.standard.map(\.policy))
            case .policy(let policy): return cost(ofFirst: [policy])
            case .fixed(let intervals):
                let late = judged.count { heartbeat, block in
                    block != nil && Double(heartbeat.arrival?.gap ?? 0) > Double(intervals) * units[heartbeat.node]
                }
                return (late, Double(intervals))
            }
        }
        self.trace = trace.name
        self.baselines = baselines
        settings = Setting.all(with: policies)
        points = settings.map { setting in
            let (mistakes, timeout) = cost(of: setting)
            return .init(
                parameter: setting.notation, mistakes: mistakes, rate: Double(mistakes) / samples, timeout: timeout)
        }
    }

    /// The fixed timeouts, in intervals, than which the default is both slower and more often wrong, by more than a tenth each.
    package var fixedBetterThanDefault: [Int] {
        zip(settings, points).compactMap { setting, fixed in
            guard case .fixed(let intervals) = setting else { return nil }
            return points[0].timeout > 1.1 * fixed.timeout && points[0].rate > 1.1 * fixed.rate ? intervals : nil
        }
    }
}
