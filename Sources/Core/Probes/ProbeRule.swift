import PhiAccrual

/// What the results of one target's probes mean for a detector.
///
/// > A target works after `successThreshold` successes in a row, and has failed after `failureThreshold` failures in a row. Until it
/// > has failed, each answer is a heartbeat. But only a success can end a suspicion.
///
/// The first sentence is kubelet's rule (Kubernetes, pkg/kubelet/prober/worker.go, `doProbe`). By the second, errors leave no gap that
/// the detector could suspect or learn, so it judges only the silence of a target that stops answering. The third needs
/// `provisionalHeartbeat`, because a prober does not know the detector's verdict.
///
/// A slot is a heartbeat too if the prober decides not to judge it: in the mode `fixed`, in the initial delay, and while the probe
/// before has time left and keeps the next one from beginning.
///
/// Kubelet starts the container, and so knows its first state and its age. A prober knows neither. So a target does not work until
/// it has passed its probe, and it is probed during the initial delay, where only successes count.
package struct ProbeRule: Hashable, Sendable {
    package enum Mode: Hashable, Sendable {
        /// The detector judges probes without an answer.
        case adaptive
        /// The detector's verdict is that of kubelet.
        case fixed
    }
    package enum Report: Hashable, Sendable {
        case heartbeat
        /// It counts only if the detector trusts the target.
        case provisionalHeartbeat
        case failure
        /// It counts as a failure only for a detector that lacks the target's last heartbeat, and so has no silence to judge.
        /// Other detectors conclude that the present silence is an outage, and do not learn it.
        case failureIfUnheard
    }
    private enum State: Hashable {
        /// It has not worked since the prober took it up.
        case unheard
        case working
        /// It has worked, and then failed.
        case failed
    }

    private let probe: Probe
    private let mode: Mode
    private let isReadiness: Bool
    /// Nil once it has succeeded.
    private var startup: Probe?
    private var state = State.unheard
    /// In a row.
    private var successes = 0
    /// Since the target last worked: one that never gets enough successes in a row has failed, too.
    private var failures = 0
    /// The probes that have begun since the last answer that was a heartbeat.
    private var unanswered = 0

    /// One timeout, and the probe after it. After more, the detector may suspect the target.
    private static let maxUnanswered = 2

    package init(_ target: ProbeTarget, mode: Mode) {
        probe = target.probe
        startup = target.startup
        isReadiness = target.isReadiness
        self.mode = mode
    }

    /// The probe that runs now.
    package var present: Probe { startup ?? probe }
    /// Whether the target works, and its last probe succeeded. Only then may it say goodbye, which would end a suspicion.
    package var isSound: Bool { state == .working && successes > 0 }
    /// Whether failures count against the target that were not reported yet.
    var isFailing: Bool { failures > 0 && !hasFailed }
    /// Whether only further successes are missing for the first heartbeat. To wait periods for them would look like silence.
    var isPromising: Bool { state == .unheard && failures == 0 }
    var isStarting: Bool { startup != nil }
    /// Whether a probe may begin while an earlier one waits. Two copies of a program could disturb each other.
    var allowsOverlap: Bool { mode == .adaptive && !isStarting && probe.check.port != nil }
    /// The most answers that a target can give until it works or has failed.
    var maxUndecidedAnswers: Int { present.failureThreshold * probe.successThreshold + probe.successThreshold }

    private var hasFailed: Bool { failures >= present.failureThreshold }

    /// - Parameter age: Time since the prober took up the target.
    func isInDelay(_ age: Duration) -> Bool { age < present.initialDelay && !(isReadiness && state != .unheard) }

    /// - Parameter isBlocked: Whether earlier probes keep the probe of this slot from beginning.
    package func reachedSlot(age: Duration, isBlocked: Bool = false) -> Report? {
        guard state == .working else { return nil }
        if isInDelay(age) { return .heartbeat }
        switch mode {
        case .fixed: return unanswered <= probe.failureThreshold ? .heartbeat : nil
        case .adaptive: return isBlocked && unanswered <= Self.maxUnanswered ? .heartbeat : nil
        }
    }

    package mutating func began() { unanswered += 1 }

    /// Counts the outcomes in the order in which their probes began.
    ///
    /// - Parameters:
    ///   - age: When the probe began.
    ///   - isExtra: Whether it ran between the slots. Its failure does not count, or a target would get less time than from kubelet.
    package mutating func count(_ outcome: ProbeOutcome, age: Duration, isExtra: Bool = false) {
        guard !outcome.isSuccess else { return countSuccess() }
        // If the prober cannot ask a target that has worked, the detector sees the silence.
        if case .unknown = outcome, state != .unheard { return }
        successes = 0
        guard !isExtra, !isInDelay(age) else {
            unanswered = 0
            return
        }
        failures += 1
        if hasFailed, state == .working { state = .failed }
    }

    private mutating func countSuccess() {
        guard !isStarting else {
            // That it has started does not say that it works.
            startup = nil
            failures = 0
            return
        }
        successes += 1
        guard state == .working || successes >= probe.successThreshold else { return }
        state = .working
        failures = 0
        unanswered = 0
    }

    /// What to report about the newest outcome. It need not be counted yet.
    package mutating func report(_ outcome: ProbeOutcome) -> Report? {
        let isAnswer = outcome.isSuccess || outcome.isDefiniteError
        guard !hasFailed else {
            if outcome.isSuccess { return nil }
            return isAnswer || mode == .fixed || state == .unheard ? .failure : .failureIfUnheard
        }
        guard isAnswer else { return nil }
        guard state == .working, unanswered <= Self.maxUnanswered else { return .provisionalHeartbeat }
        unanswered = 0
        return .heartbeat
    }
}
