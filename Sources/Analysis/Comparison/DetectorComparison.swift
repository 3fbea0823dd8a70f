import PhiAccrual
import PhiEvaluation

/// All detectors on one trace, each over the range of its one free parameter.
///
/// `DetectorRegistry` says which parameter each detector varies. The adaptive detector varies only its price.
package struct DetectorComparison: Sendable {
    /// Fresh heartbeats per node that all detectors learn from before judging begins.
    package static let warmUp = 200

    /// Name of the recording.
    package let name: String
    package let adaptive: ParetoCurve
    package let baselines: [ParetoCurve]
    /// Calibration of the adaptive φ, where it is significant.
    package let calibration: [Calibration]
    package let cells: [ComparisonCell]
    package let holdOut: [HoldOutCell]
    /// Number of judged heartbeats.
    package let samples: Int
    /// Number of all fresh heartbeats.
    package let heartbeats: Int
    /// Nil if the trace has too few heartbeats, or no interval.
    package let settings: SettingCosts?

    /// - Parameters:
    ///   - policies: What `settings` has besides the default and fixed timeouts.
    ///   - isAlone: Whether no other trace shares its settings. The baselines are then tuned for the rates of these too.
    ///   - onProgress: Called after each pass over the recording with the completed share, 0 ... 1.
    package init(
        _ trace: RecordedArrivals, policies: [Policy] = [], isAlone: Bool = false,
        onProgress: @escaping (Double) -> Void = { _ in }
    ) {
        // The parameters of baselines are multiples of the trace's median interval. Where that does not fit every node, one setting for
        // all would be unfair to them, so they run a second time, on gaps in each node's own interval.
        let median = trace.medianInterval
        let intervals = trace.nodes.filter { $0.arrivals > Self.warmUp }.map(\.interval).filter { $0 > 0 }
        let areAlike = intervals.allSatisfy { abs($0 / median - 1) <= 0.05 }
        var runner = SweepRunner(trace: trace, [DetectorRegistry.adaptive] + DetectorRegistry.compared) {
            onProgress(areAlike ? $0 : $0 / 2)
        }
        let passes = runner.run(DetectorRegistry.adaptive, recordingPhi: true)
        let adaptive = runner.costs(of: DetectorRegistry.adaptive)
        let rates = ComparisonCell.rates(for: passes[0].samples)
        var baselines: [BlockCosts] = []
        for entry in DetectorRegistry.compared {
            runner.run(entry)
            runner.tune(entry, for: rates)
            baselines.append(runner.costs(of: entry))
        }
        let plan = runner.plan
        name = trace.name
        samples = passes[0].samples
        heartbeats = trace.heartbeats.count
        calibration = Calibration.significant(passes[0].phis)
        self.adaptive = adaptive.curve(plan, counting: plan.whole)
        self.baselines = baselines.map { $0.curve(plan, counting: plan.whole) }
        cells = ComparisonCell.cells(trace: name, samples: samples, adaptive: self.adaptive, baselines: self.baselines)
            .resampled(plan, adaptive: adaptive, baselines: baselines)
        holdOut = HoldOutCell.cells(trace: name, plan, adaptive: adaptive, baselines: baselines)

        guard samples >= ComparisonCell.minSamples, !intervals.isEmpty else {
            settings = nil
            return
        }
        let units = trace.nodes.map { areAlike || $0.interval == 0 ? median : $0.interval }
        if !areAlike {
            runner = SweepRunner(trace: trace.scaled(from: units), DetectorRegistry.compared) {
                onProgress((1 + $0) / 2)
            }
            for entry in DetectorRegistry.compared { runner.run(entry) }
        }
        var costs = SettingCosts(
            trace, plan, units: units, policies: policies, baselines: runner.curvesInIntervals(isTuned: false))
        if isAlone {
            let rates = costs.points.filter { Double($0.mistakes) >= ComparisonCell.minMistakes }.map(\.rate)
            for entry in DetectorRegistry.compared { runner.tune(entry, for: rates) }
            costs.tunedBaselines = runner.curvesInIntervals(isTuned: true)
        }
        settings = costs
    }
}

extension RecordedArrivals {
    /// One pass over all nodes, which form one group. Timeouts are in seconds.
    func sweep<Model: ArrivalModel>(
        _ plan: BootstrapBlocks, _ model: Model.Type, _ parameters: Model.Parameters, _ policies: [Policy],
        recordingPhi: Bool = false
    ) -> PolicySweep<Model> {
        var sweep = PolicySweep<Model>(
            policies.map(Model.levelRule(for:)), group: Model.makeGroupState(parameters), blocks: plan.blocks.count,
            recordingPhi: recordingPhi)
        sweep.run(
            heartbeats, ofNodes: nodes.count, with: Model(parameters), unit: 1e9, blocks: plan.blockOfHeartbeat)
        return sweep
    }
}
