/// What the results of one target's probes mean: the rule of kubelet, and what to report to a detector.
///
/// Kubelet counts results of the same kind in a row. A target has failed after `failureThreshold` failures, and works again after
/// `successThreshold` successes. Source: Kubernetes, pkg/kubelet/prober/worker.go, `doProbe`.
///
/// There are two ways to report:
/// - `adaptive`: each success is a heartbeat, and the detector decides about the silence. Only a target that never succeeded is
///   reported as failed, since a detector knows nothing of it.
/// - `fixed`: there is a heartbeat for each slot until the rule says that the target has failed, and then a report of the failure. So
///   the detector's verdict is that of the rule.
package struct ProbeRule: Hashable, Sendable {
    package enum Mode: Hashable, Sendable { case adaptive, fixed }
    package enum Report: Hashable, Sendable { case heartbeat, failure }
    private enum State: Hashable { case unknown, working, failed }

    private let probe: Probe
    private let startup: Probe?
    private let mode: Mode
    private let isReadiness: Bool
    private var state: State
    /// Whether it ever succeeded.
    private var hasSucceeded = false
    private var isStarting: Bool
    private var last: Bool?
    /// Number of results like the last one, in a row.
    private var run = 0

    package init(_ target: ProbeTarget, mode: Mode) {
        (probe, startup, self.mode, isReadiness) = (target.probe, target.startup, mode, target.isReadiness)
        isStarting = target.startup != nil
        state = isStarting ? .unknown : target.isReadiness ? .failed : .working
    }

    /// The probe that runs now.
    package var present: Probe { isStarting ? startup ?? probe : probe }

    /// A slot begins, whether or not the probe of an earlier one still runs.
    /// - Returns: What to report now.
    package func reachedSlot() -> Report? { mode == .fixed && state == .working ? .heartbeat : nil }

    /// A probe ended.
    /// - Returns: What to report now.
    package mutating func ended(_ isSuccess: Bool) -> Report? {
        run = last == isSuccess ? run + 1 : 1
        last = isSuccess
        let present = present
        if run >= (isSuccess ? present.successThreshold : present.failureThreshold) {
            let wasWorking = state == .working
            state = isSuccess ? .working : .failed
            if isSuccess, isStarting {
                (isStarting, last, run) = (false, nil, 0)
                // It has started, and is not ready yet.
                if isReadiness {
                    state = .failed
                    return nil
                }
            }
            if mode == .fixed { return state == .failed ? .failure : wasWorking ? nil : .heartbeat }
        }
        guard mode == .adaptive else { return nil }
        if isSuccess, state == .working {
            hasSucceeded = true
            return .heartbeat
        }
        return !isSuccess && run >= present.failureThreshold && !hasSucceeded ? .failure : nil
    }
}
