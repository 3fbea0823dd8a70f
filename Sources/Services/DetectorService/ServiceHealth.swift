import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiRequests

/// What is wrong with a detector at one instant. It is made from views, so it needs no thread that may be stuck.
struct ServiceHealth: Sendable {
    let now: Instant
    /// As of `now`.
    let detection: Detection.View
    let alerting: Alerting.View
    var cluster: ClusterStatus?
    var receivers: [ReceiverStatus] = []
    var limits: [StatusAnswer.LimitStatus] = []
    var storeLoss: String?
    /// What the doors and files of the service have found.
    var outside: [HealthIssue] = []

    var issues: [HealthIssue] {
        var all = outside + alerting.advice + alerting.health.filter { $0.kind.rule.problem != nil }
        all += detection.issues + detection.issuesOfTurn(at: now)
        all.add(.stateStore, storeLoss.map { "persistence disabled: \($0)" })
        for limit in limits where ServiceLimit(rawValue: limit.name)?.healthKind != nil {
            all.add(.refusingLimit, limit.refusal)
        }
        if let cluster, cluster.scope == .local, let reason = cluster.problem {
            all.add(.cluster, "this detector takes no part in its cluster: \(reason)")
        }
        all += ((cluster?.problems ?? []) + (cluster?.differences ?? [])).map { HealthIssue(.cluster, $0) }
        return all
            + receivers.filter { $0.failure != nil }.map { HealthIssue(.receiver, "the receiver \($0.name) fails") }
    }

    var problems: [Problem] { issues.problems.listed(with: alerting.worst.worst) }

    /// The sentences above a view of the fleet.
    var warnings: [String] {
        let recovery = "The detector was paused or has just started. Timeouts are extended while nodes connect."
        let shown = problems.filter { !$0.hasOwnView }.map(\.sentence)
        let limit = 5
        let rest = shown.count > limit ? ["'phi status' lists \(counted(shown.count - limit, "further problem"))."] : []
        let doubts = issues.doubts.map { $0.summary + "." }
        return (detection.listening == .recovering ? [recovery] : []) + shown.prefix(limit) + rest + doubts
    }
}

extension Alerting.View {
    /// Whether a node that failed now would get its incident.
    /// - Parameter cluster: Nil outside a cluster.
    func canJudge(in cluster: ClusterStanding?, at now: Instant) -> Bool {
        guard isRunning(at: now) else { return false }
        if let cluster, cluster.isBehind(at: now), !cluster.isAlone(at: now) { return false }
        return cluster?.isCovered(at: now) == true || hasVerdicts(at: now)
    }

    /// The input `health` of a detector. Its holds, overloads, and losses of the state store come with the events instead.
    /// - Parameter outside: What the doors and files of the service have found.
    func nextHealth(of detection: Detection.View, outside: [HealthIssue]) -> Alerting.Input {
        var issues = (detection.issues + outside).filter { $0.kind.rule.incident != nil }
        // The node that an earlier run has refused is still not watched, even if it tries again only tomorrow.
        if detection.isFullSinceStart, !issues.contains(where: { $0.kind == .nodesLimit }) {
            let subject = HealthIssue.Kind.nodesLimit.rule.incident?.name
            issues.add(.nodesLimit, open?.first { $0.healthRule?.name == subject }?.summary)
        }
        return .health(issues)
    }
}
