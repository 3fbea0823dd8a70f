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
    /// Nil if the trace has too few heartbeats, or no interval.
    package let settings: SettingCosts?

    /// - Parameters:
    ///   - policies: What `settings` has besides the default and fixed timeouts.
    ///   - onProgress: Called after each pass over the recording with the completed share, 0 ... 1.
    package init(
        _ trace: RecordedArrivals, policies: [Policy] = [], onProgress: @escaping (Double) -> Void = { _ in }
    ) {
        // The parameters of baselines are multiples of the trace's median interval. Where that does not fit every node, one setting for
        // all would be unfair to them, so they run a second time, on gaps in each node's own interval.
        let median = trace.medianInterval
        let intervals = trace.nodes.filter { $0.arrivals > Self.warmUp }.map(\.interval).filter { $0 > 0 }
        let areAlike = intervals.allSatisfy { abs($0 / median - 1) <= 0.05 }
        var runner = Runner(trace: trace, [DetectorRegistry.adaptive] + DetectorRegistry.compared) {
            onProgress(areAlike ? $0 : $0 / 2)
        }
        let (adaptive, passes) = runner.costs(DetectorRegistry.adaptive, recordingPhi: true)
        let baselines = DetectorRegistry.compared.map { runner.costs($0).costs }
        let plan = runner.plan
        name = trace.name
        samples = passes[0].samples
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
        var curves = self.baselines
        if !areAlike {
            runner = Runner(trace: trace.scaled(from: units), DetectorRegistry.compared) { onProgress((1 + $0) / 2) }
            curves = DetectorRegistry.compared.map { runner.costs($0).costs.curve(plan, counting: plan.whole) }
        }
        let unit = runner.trace.medianInterval / 1e9
        for curve in curves.indices {
            for point in curves[curve].points.indices { curves[curve].points[point].timeout /= unit }
        }
        settings = SettingCosts(trace, plan, units: units, policies: policies, baselines: curves)
    }
}

/// Runs one detector after another over a recording.
private struct Runner {
    let trace: RecordedArrivals
    let plan: BootstrapBlocks
    let onProgress: (Double) -> Void
    private let sweeps: [String: [ParameterSweep]]
    private var passes = 0
    private let allPasses: Int

    init(trace: RecordedArrivals, _ entries: [DetectorRegistry.Entry], onProgress: @escaping (Double) -> Void) {
        self.trace = trace
        self.onProgress = onProgress
        plan = BootstrapBlocks(trace)
        sweeps = entries.reduce(into: [:]) { sweeps, entry in
            sweeps[entry.name] = entry.windows.compactMap { entry.sweep(interval: trace.medianInterval, window: $0) }
        }
        allPasses = sweeps.values.joined().reduce(0) { $0 + $1.passes.count }
    }

    /// The costs of one detector for each value of its parameter, and the passes that they are from.
    mutating func costs(_ entry: DetectorRegistry.Entry, recordingPhi: Bool = false)
        -> (costs: BlockCosts, passes: [Pass.Outcome])
    {
        guard let sweeps = sweeps[entry.name] else {
            preconditionFailure("\(entry.name) has no parameter to compare by")
        }
        var outcomes: [Pass.Outcome] = []
        for (spec, policies) in sweeps.flatMap(\.passes) {
            var pass = Pass(trace: trace, plan: plan, policies: policies, recordsPhi: recordingPhi)
            guard let outcome = try? spec.open(&pass) else { preconditionFailure("a pass never throws") }
            outcomes.append(outcome)
            passes += 1
            onProgress(min(1, Double(passes) / Double(allPasses)))
        }
        let windows = zip(sweeps, entry.windows).flatMap { sweep, window in sweep.labels.map { _ in window } }
        return (
            BlockCosts(entry.name, sweeps.flatMap(\.labels), plan, outcomes.map(\.costs), windows: windows), outcomes
        )
    }
}

/// One pass over a recording, under one or more policies.
private struct Pass: ModelVisitor {
    /// The results of a `ThresholdSweep`.
    struct Outcome {
        var costs: [SweepCost]
        var samples: Int
        var phis: [Double]
    }
    let trace: RecordedArrivals
    let plan: BootstrapBlocks
    let policies: [Policy]
    let recordsPhi: Bool

    func visit<Model: ArrivalModel>(_ model: Model.Type, _ parameters: Model.Parameters) -> Outcome {
        let sweep = trace.sweep(plan, model, parameters, policies, recordingPhi: recordsPhi)
        return Outcome(costs: sweep.costs, samples: sweep.samples, phis: sweep.phis)
    }
}

extension RecordedArrivals {
    /// One pass over all nodes, which form one group. Timeouts are in seconds.
    func sweep<Model: ArrivalModel>(
        _ plan: BootstrapBlocks, _ model: Model.Type, _ parameters: Model.Parameters, _ policies: [Policy],
        recordingPhi: Bool = false
    ) -> ThresholdSweep<Model> {
        var sweep = ThresholdSweep<Model>(
            policies.map(Model.threshold(for:)), group: Model.makeGroupState(parameters), blocks: plan.blocks.count,
            recordingPhi: recordingPhi)
        sweep.run(
            heartbeats, ofNodes: nodes.count, with: Model(parameters), unit: 1e9, blocks: plan.blockOfHeartbeat)
        return sweep
    }
}
