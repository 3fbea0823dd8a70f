import PhiAccrual
import PhiCMath
import PhiEvaluation

/// Diagnostics of one trace beyond its Pareto curves: how the detectors with a φ behave along the trace.
///
/// Each detector runs with the policy of its curve whose mistake rate is nearest to `rate`. This makes the detectors
/// comparable.
package struct TraceDiagnostics: Sendable {
    package let name: String
    package let nodes: Int
    /// Number of judged heartbeats.
    package let samples: Int
    /// Median over the nodes of the mean gap per sequence step, in seconds.
    package let interval: Double
    /// The adaptive detector first, then the baselines.
    package let curves: [ParetoCurve]
    package let gaps: GapSurvival
    package let policies: [PolicyOutcome]
    /// The adaptive detector first.
    package let views: [View]
    /// Number of mistakes of the adaptive detector under the policy of its view.
    package let mistakes: Int
    /// An evenly spaced selection of these mistakes.
    package let episodes: [Episode]

    /// One detector's behaviour along the trace.
    package struct View: Sendable {
        package let detector: String
        /// The policy in the syntax of the command line.
        package let policy: String
        /// Mistakes per heartbeat under `policy`; nil if the detector makes no mistake under any policy.
        package let rate: Double?
        package let calibration: [Calibration]
        package let fit: GapFit
    }

    /// Mistake rate, per heartbeat, at which detectors are compared.
    package static let rate = 1e-3
    private static let maxEpisodes = 6

    /// - Parameter comparison: The comparison that was run on this trace.
    package init(of trace: RecordedArrivals, _ comparison: DetectorComparison) {
        (name, nodes, samples) = (trace.name, trace.nodes.count, comparison.samples)
        interval = trace.medianInterval / 1e9
        curves = [comparison.adaptive] + comparison.baselines
        gaps = GapSurvival(of: trace)
        policies = PolicyOutcome.all(on: trace)

        let chosen = curves.map { ChosenPoint(in: $0) }
        func run(_ name: String, _ model: DetectorSpec) -> DetectorRun {
            let policy = chosen.first { $0.detector == name }?.policy ?? .phi(8)
            return DetectorRun(policy: policy, model: model)
        }
        let adaptive = run("adaptive", .adaptive())
        var mistakes: [Mistake] = []
        adaptive.run(trace) { step, _ in
            guard step.isJudged, step.isLate else { return }
            mistakes.append(Mistake(node: step.node, last: step.last, now: step.now))
        }
        self.mistakes = mistakes.count
        let windows = mistakes.spread(Self.maxEpisodes).map { Window(around: $0, in: trace) }

        func observe(_ run: DetectorRun) -> Observation {
            Observation(of: run, trace, lengths: lengths, windows: windows)
        }
        let lengths = gaps.lengths
        let unit = trace.medianInterval
        let normal = DetectorRegistry.comparedParameters(NormalModel.Parameters.self, interval: unit)
        let exponential = DetectorRegistry.comparedParameters(ExponentialModel.Parameters.self, interval: unit)
        let observations = [
            ("adaptive", observe(adaptive)),
            ("normal", observe(run("normal", DetectorSpec(normal)))),
            ("exponential", observe(run("exponential", DetectorSpec(exponential)))),
        ]
        views = observations.map { name, observation in
            let point = chosen.first { $0.detector == name }
            return View(
                detector: name, policy: point?.policy.description ?? "", rate: point?.rate,
                calibration: Calibration.curve(observation.reached), fit: observation.fit)
        }
        episodes = windows.indices.map { number in
            Episode(windows[number], tracks: observations.map { ($0, $1.tracks[number]) })
        }
    }

    /// The point of a curve whose mistake rate is nearest to `TraceDiagnostics.rate`.
    private struct ChosenPoint {
        let detector: String
        private(set) var policy = Policy.phi(8)
        private(set) var rate: Double?

        init(in curve: ParetoCurve) {
            detector = curve.detector
            var least = Double.infinity
            for point in curve.points where point.mistakes > 0 {
                let distance = abs(log(point.rate / TraceDiagnostics.rate))
                // Detectors that follow no policy have another kind of parameter here. They are skipped.
                guard distance < least, let policy = try? Policy(parsing: point.parameter) else { continue }
                (least, self.policy, rate) = (distance, policy, point.rate)
            }
        }
    }
}
