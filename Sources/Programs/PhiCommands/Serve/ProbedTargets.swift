import PhiDetectorService
import PhiProbes
import Synchronization

/// Tells the other detectors of a cluster what the prober of this process probes.
final class ProbedTargets: Sendable {
    private let state = Mutex<(plan: ProbePlan, cluster: ClusterLink?)>((ProbePlan(), nil))

    func note(_ plan: ProbePlan) {
        state.withLock { state in
            guard plan != state.plan else { return }
            state.plan = plan
            state.cluster?.note(targets: TargetList(plan))
        }
    }

    func share(with cluster: ClusterLink?) {
        state.withLock { state in
            state.cluster = cluster
            cluster?.note(targets: TargetList(state.plan))
        }
    }
}

extension TargetList {
    fileprivate init(_ plan: ProbePlan) {
        let targets = plan.targets.map { ($0.identity.description, $0.digest) }
        // The answers of DNS may differ for a while, so only the question is compared.
        let discoveries = plan.discoveries.map { ("\($0.query.name) for \($0.template.identity)", $0.template.digest) }
        self.init(Dictionary(targets + discoveries) { first, _ in first })
    }
}
