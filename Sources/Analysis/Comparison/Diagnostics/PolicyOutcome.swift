import PhiAccrual
import PhiEvaluation

/// What a policy that you could deploy gives on a trace, after the warm-up of a comparison. Unlike the points of a `ParetoCurve`, it has the default
/// bounds of its timeout.
package struct PolicyOutcome: Sendable {
    package let policy: Policy
    package let isDefault: Bool
    package let quality: QualityReport

    /// The default, and then budgets from fast to careful.
    static func all(on trace: RecordedArrivals) -> [PolicyOutcome] {
        let standard = Level.standard[0].policy
        let budgets = ["mistakes=1/1000hb", "mistakes=1/1h", "mistakes=1/1d", "mistakes=1/30d,within=100x"]
            .compactMap { try? Policy(parsing: $0) }
        return ([standard] + budgets.filter { $0 != standard }).map { PolicyOutcome(of: $0, on: trace) }
    }

    private init(of policy: Policy, on trace: RecordedArrivals) {
        isDefault = policy == Level.standard.first?.policy
        var (recorder, previous) = (QualityRecorder(warmUp: DetectorComparison.warmUp), Int64?.none)
        DetectorRun(
            policy: policy, model: .adaptive(), laterLevels: isDefault ? Array(Level.standard.dropFirst()) : []
        ).run(trace) { step, detector in
            previous = step.endsOutage ? nil : detector.deadline(of: step.key)?.nanoseconds
        } after: { step, detector in
            recorder.record(
                JudgedArrival(
                    node: step.node, at: step.now, step: step.sequenceStep, delay: nil, phi: nil,
                    previousDeadline: previous,
                    deadline: detector.deadline(of: step.key)?.nanoseconds))
        }
        (self.policy, quality) = (policy, recorder.report())
    }
}
