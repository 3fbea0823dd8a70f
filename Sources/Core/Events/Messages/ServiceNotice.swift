import PhiAccrual

/// A notice that the service makes, and not its detector. Most are about the service itself.
package enum ServiceNotice: Hashable, Sendable {
    /// The service started, after so much time without it; nil for the first start, and without a state store.
    case started(away: Duration?)
    /// The service was stopped in order.
    case stopped
    /// What the detector observed about its own listening and its clocks.
    case observed(SelfObservation.Finding)
    /// The detector was paused this often, and this long in all, since the last such notice.
    case pausedRepeatedly(count: Int, Duration)
    /// Heartbeats arrive with so many more keys whose names were not announced.
    case unnamed(count: Int)
    /// A limit refused so much since the last such notice.
    case limitReached(ServiceLimit, refused: Int64)
    /// A socket was closed, and bound anew, because its peers filled the memory.
    case socketReset(String)
    /// Events are published so much later than the detector decided them.
    case feedBehind(Duration)
    /// Events are published in time again, after so much time.
    case feedCaughtUp(Duration)
    /// Events and learned state are no longer persisted.
    case stateStoreLost(String)
    /// They are persisted again, after so much time.
    case stateStoreRecovered(Duration)
    /// Inputs are no longer recorded.
    case recordingStopped(String)
    /// A policy was set, or removed if it is nil, while the service runs.
    case tuned(level: String, scope: PolicyScope, Policy?, effectivePolicy: PolicyTable.EffectivePolicy)
    /// The configuration was reloaded.
    case reloaded(String)
    /// Another agent of the cluster is up under the name of this one.
    case duplicateAgent(NodeIdentity)
    case access(AccessNotice)
    case node(NodeNotice)
    case host(HostNotice)
    /// The detector takes part in the verdicts of the cluster with this name.
    case clusterJoined(String)
    /// It does not, for this reason.
    case clusterLost(String)

    /// A hold for one group, or for all groups, was active when the service ended.
    case holdReleased(group: String?)

    /// The delay that a notice about the feed reports.
    fileprivate var time: Duration? {
        switch self {
        case .feedBehind(let time), .feedCaughtUp(let time): time
        default: nil
        }
    }

    /// The nodes concerned.
    var scope: PolicyScope {
        switch self {
        case .tuned(_, let scope, _, _): scope
        case .holdReleased(let group?): .group(group)
        case .duplicateAgent(let identity): .node(identity)
        case .access(let notice): notice.scope
        case .node(let notice): .node(notice.node)
        case .host(let notice): notice.node.map(PolicyScope.node) ?? .everyone
        default: .everyone
        }
    }
}

extension NoticeMessage {
    package init(_ notice: ServiceNotice, at place: EventPosition) {
        self.place = place
        switch notice.scope {
        case .everyone: break
        case .group(let name): group = name
        case .node(let identity): (group, node) = (identity.group, identity.name)
        }
        numbers = notice.time.map { ["seconds": $0.nanoseconds.seconds] } ?? [:]
        switch notice {
        case .started(let away):
            meaning = .detectorStarted(awaySeconds: away?.nanoseconds.seconds)
            explanation =
                away.map { "The detector started; it was away for \(Explanation.formatted($0.nanoseconds))." }
                ?? "The detector started."
        case .stopped: (meaning, explanation) = (.detectorStopped, "The detector was stopped.")
        case .observed(let finding): (meaning, explanation) = Self.describe(finding)
        case .pausedRepeatedly(let count, let time):
            meaning = .detectorPaused(seconds: time.nanoseconds.seconds, count: count)
            explanation =
                "The detector was paused \(counted(count, "more time")), for \(Explanation.formatted(time.nanoseconds)) in all; "
                + "node timeouts are extended."
        case .unnamed(let count):
            code = Notice.Code.unnamed.rawValue
            numbers["count"] = Double(count)
            explanation =
                "Heartbeats with \(counted(count, "more key")) arrived within a minute, and their nodes have not announced their names. "
                + "They are watched; their events are published once their names are known."
        case .limitReached(let reached, let refused):
            code = "limit-reached"
            limit = reached.rawValue
            numbers["refused"] = Double(refused)
            explanation =
                "The detector \(reached.action(refused)), because the limit '\(reached.rawValue)' is reached. \(reached.advice)"
        case .socketReset(let port):
            code = "socket-reset"
            explanation =
                "The detector closed the socket for \(port) and opens it again, because its connections filled the memory. "
                + "Peers reconnect; no node is suspected because of it."
        case .feedBehind(let time):
            code = "feed-behind"
            explanation =
                "Events are published with a delay of \(Explanation.formatted(time.nanoseconds)). None is lost."
        case .feedCaughtUp(let time):
            code = "feed-caught-up"
            explanation =
                "Events are published without delay again, after \(Explanation.formatted(time.nanoseconds)) of delays."
        case .stateStoreLost(let reason):
            meaning = .stateStoreLost
            explanation = "Persistence disabled: \(reason)"
        case .stateStoreRecovered(let time):
            meaning = .stateStoreRecovered
            explanation =
                "The detector persists its state again, after \(Explanation.formatted(time.nanoseconds)) in which it could not."
        case .recordingStopped(let reason):
            code = "recording-stopped"
            explanation = "Recording stopped: \(reason)"
        case .tuned(let level, let scope, let policy, let effectivePolicy):
            kind = .tune
            code = policy == nil ? "unset" : "set"
            explanation = Self.explainTuning(of: level, for: scope, to: policy, leaving: effectivePolicy)
        case .holdReleased(let group):
            kind = .hold
            meaning = .hold(.released)
            explanation = Self.explainReleaseAtRestart(of: group)
        case .duplicateAgent:
            code = Notice.Code.duplicateNode.rawValue
            explanation = "Another agent is up under the name of this one. Give each agent its own --node."
        case .access(let notice):
            (code, explanation, by) = (notice.code.rawValue, notice.explanation, notice.by)
            numbers["count"] = notice.count.map(Double.init)
        case .node(let notice): self = NoticeMessage(notice, at: place)
        case .host(let notice): self = NoticeMessage(notice, at: place)
        case .clusterJoined(let name):
            code = "cluster-joined"
            explanation = "The detector takes part in the verdicts of the cluster \(name)."
        case .clusterLost(let reason):
            code = "cluster-lost"
            explanation = "Verdicts are local until the cluster can be used: \(reason)."
        case .reloaded(let what):
            code = "reloaded"
            explanation = "Configuration reloaded: \(what)"
        }
    }

    /// - Parameter policy: Nil if the tuned policy was removed.
    private static func explainTuning(
        of level: String, for scope: PolicyScope, to policy: Policy?, leaving effective: PolicyTable.EffectivePolicy
    ) -> String {
        if let policy { return "Policy of level \(level) for \(scope) set to \(PolicyName.of(policy.description))." }
        return "The policy that 'phi tune' had set for \(scope) at level \(level) is removed; "
            + "\(PolicyName.of(effective.policy.description)) (\(effective.origin)) applies now."
    }

    private static func explainReleaseAtRestart(of group: String?) -> String {
        let scope = group.map { "group \($0)" } ?? "all groups"
        return "Suspicions in \(scope) are no longer held: the detector restarted, and all nodes get time to reconnect."
    }

    private static func describe(_ finding: SelfObservation.Finding) -> (meaning: NoticeMeaning, explanation: String) {
        let meaning: NoticeMeaning
        let explanation: String
        switch finding {
        case .paused(let time):
            meaning = .detectorPaused(seconds: time.nanoseconds.seconds)
            explanation =
                "The detector was paused for \(Explanation.formatted(time.nanoseconds)); node timeouts are extended."
        case .overloaded:
            meaning = .overloaded
            explanation =
                "Heartbeats arrive faster than the detector can process them. "
                + "No node is suspected until it has caught up."
        case .caughtUp(let time):
            meaning = .caughtUp(seconds: time.nanoseconds.seconds)
            explanation =
                "The detector caught up after \(Explanation.formatted(time.nanoseconds)) of overload. "
                + "Silent nodes can be suspected again."
        case .machineSuspended(let time):
            meaning = .machineSuspended(seconds: time.nanoseconds.seconds)
            explanation =
                "The detector's machine was suspended for \(Explanation.formatted(time.nanoseconds)); "
                + "node timeouts are extended."
        case .clockStepped(let time):
            meaning = .clockStepped(seconds: time.nanoseconds.seconds)
            let direction = time < .zero ? "back" : "forward"
            explanation =
                "The wall clock of the detector's machine was set \(direction) by "
                + "\(Explanation.formatted(abs(time.nanoseconds))). Verdicts do not depend on it."
        }
        return (meaning, explanation)
    }
}
