import PhiAccrual

/// What the results of one target's probes mean: the rule of kubelet, and what to report to a detector.
///
/// A target has failed after `failureThreshold` failures in a row, and works again after `successThreshold` successes in a row. Source:
/// Kubernetes, pkg/kubelet/prober/worker.go, `doProbe`.
///
/// Kubelet starts the container, and so knows its first state and its age. A prober knows neither. It sends no heartbeat until the
/// target has passed its probe, and it probes during the initial delay, where only successes count.
///
/// There are two ways to report:
/// - `adaptive`: the rule judges the answers, and the detector judges the silence of probes without an answer. So each answer is a
///   heartbeat until the rule says that the target has failed, and no definite error leaves a gap that could be learned.
/// - `fixed`: there is a heartbeat for each slot until the rule says that the target has failed, and then a report of the failure. So
///   the detector's verdict is that of the rule.
package struct ProbeRule: Hashable, Sendable {
    package enum Mode: Hashable, Sendable { case adaptive, fixed }
    package enum Report: Hashable, Sendable {
        case heartbeat
        case failure
        /// It counts as a failure only for a detector that lacks the target's last heartbeat, and so has no silence to judge.
        /// Other detectors conclude that the present silence is an outage, and do not learn it.
        case failureIfUnheard
    }
    private enum State: Hashable { case unknown, working, failed }

    private let probe: Probe
    /// Nil once it has succeeded.
    private var startup: Probe?
    private let mode: Mode
    private let isReadiness: Bool
    private var state = State.unknown
    private var hasWorked = false
    /// Whether the present probe ever failed.
    private var hasFailed = false
    /// In a row.
    private var successes = 0
    /// Since the target last worked: one that never gets enough successes in a row has failed, too.
    private var failures = 0
    /// Those of the failures that were definite errors.
    private var errors = 0
    /// Probes since the last success that the prober could not make.
    private var omissions = 0

    package init(_ target: ProbeTarget, mode: Mode) {
        (probe, startup, self.mode, isReadiness) = (target.probe, target.startup, mode, target.isReadiness)
    }

    /// The probe that runs now.
    package var present: Probe { startup ?? probe }
    /// Whether the target works, and its last probe succeeded. Only then may it say goodbye, which would end a suspicion.
    package var isSound: Bool { state == .working && successes > 0 }
    /// Whether failures count against the target that were not reported yet.
    var isFailing: Bool { state != .failed && failures > 0 && omissions == 0 }
    /// Whether the target has failed by not answering, which the detector judges.
    var hasTimedOut: Bool { state == .failed && mode == .adaptive && hasWorked && errors == 0 }
    /// Whether only further successes are missing for the first heartbeat. To wait periods for them would look like silence.
    var isPromising: Bool { state != .working && !hasFailed }

    /// A slot begins, whether or not the probe of an earlier one still runs.
    /// - Parameter age: Time since the prober took up the target.
    /// - Returns: What to report now.
    package func reachedSlot(age: Duration) -> Report? {
        guard state == .working, omissions < probe.failureThreshold else { return nil }
        return mode == .fixed || isInDelay(age) ? .heartbeat : nil
    }

    /// A probe ended.
    /// - Parameters:
    ///   - age: When it began.
    ///   - isExtra: Whether it ran between the slots. Its failure does not count, or a target would get less time than from kubelet.
    /// - Returns: What to report now.
    package mutating func ended(_ outcome: ProbeOutcome, age: Duration, isExtra: Bool = false) -> Report? {
        if case .unknown = outcome {
            omissions += 1
            // Without a heartbeat before, the detector would see no silence either.
            return !hasWorked && !isInDelay(age) && omissions >= present.failureThreshold ? .failure : nil
        }
        guard !outcome.isSuccess else { return succeeded() }
        (successes, hasFailed) = (0, true)
        guard !isExtra, !isInDelay(age) else { return nil }
        failures += 1
        if outcome.isDefiniteError { errors += 1 }
        guard failures >= present.failureThreshold else {
            // After a probe without an answer, the detector may suspect the target. An error must not end that suspicion.
            return mode == .adaptive && state == .working && errors == failures && omissions == 0 ? .heartbeat : nil
        }
        state = .failed
        return hasTimedOut ? .failureIfUnheard : .failure
    }

    private mutating func succeeded() -> Report? {
        omissions = 0
        guard startup == nil else {
            // That it has started does not say that it works.
            (startup, failures, hasFailed) = (nil, 0, false)
            errors = 0
            return nil
        }
        successes += 1
        guard state == .working || successes >= probe.successThreshold else { return nil }
        (state, hasWorked, failures) = (.working, true, 0)
        errors = 0
        return .heartbeat
    }

    private func isInDelay(_ age: Duration) -> Bool { age < present.initialDelay && !(isReadiness && hasWorked) }
}
