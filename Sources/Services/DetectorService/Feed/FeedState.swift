import PhiAccrual
import PhiEvents
import PhiNotifications
import PhiRequests

/// What answers need to know of the rest of the service. Asking costs time in proportion to the alerts.
protocol ServiceFacts {
    var health: ServiceHealth { get }
    var alerting: Alerting.View { get }

    /// The open incidents, each with the receivers that get it.
    func addingReceipts(to incidents: [Incident]) -> [Incident]
    /// Adds what only the sockets and files of the service know.
    func complete(_ status: inout StatusAnswer)
}

/// What only the feed knows. It lends this to answers that need it; one that kept it would make the next event copy the log.
struct FeedState: ~Copyable {
    let log: EventLog
    /// That of the cluster, if the detector is in one.
    let verdicts: EventLog
    let levels: [Level]
    let mistakes: MistakeCount
    let started: Instant
    let service: any ServiceFacts

    func describe(_ status: DetectorStatus) -> StatusAnswer {
        let health = service.health
        let issues = health.issues + status.issues
        var answer = StatusAnswer(
            epoch: log.epoch, sequence: log.lastSequence, uptimeSeconds: (health.now - started).nanoseconds.seconds,
            levels: status.levelPolicies, nodes: status.nodes, heartbeats: status.heartbeats,
            malformed: status.malformed, timestampUncertaintySeconds: status.timestampUncertaintySeconds,
            endpoints: [:], limits: health.limits, holds: health.detection.holds, overrides: status.policies.overrides,
            gossip: status.gossip, cluster: health.cluster)
        answer.openIncidents = health.alerting.open?.count
        answer.receivers = health.receivers.isEmpty ? nil : health.receivers
        answer.maintenance = status.maintenance.isEmpty ? nil : status.maintenance
        answer.alertPauses = status.alertPauses.isEmpty ? nil : status.alertPauses
        answer.problems = health.problems
        answer.silentCarriers = health.detection.silentCarriers
        let advice = issues.advice
        answer.advice = advice.isEmpty ? nil : advice
        for (index, limit) in health.limits.enumerated() {
            let kind = ServiceLimit(rawValue: limit.name)?.healthKind
            answer.limits?[index].unwatched = issues.first { $0.kind == kind }?.sentence
        }
        service.complete(&answer)
        return answer
    }

    func complete(_ node: inout NodesAnswer.Node) {
        verdicts.complete(&node, levels: levels)
    }

    func complete(_ answer: inout ExplainAnswer, of identity: NodeIdentity) {
        complete(&answer.node)
        for index in answer.levels.indices {
            answer.levels[index].since = answer.node.levels[answer.levels[index].name]?.since
        }
        answer.verdicts = verdicts.lastEvents(of: identity, limit: ExplainAnswer.verdictLimit)
        answer.alert = service.alerting.outlook(of: identity, explainedBy: answer)
        if answer.failure == nil, answer.job == nil { answer.failure = publishedFailure(of: identity) }
    }

    /// The last reason that events give for a node's present verdict. A program that has died does not repeat its reason after a
    /// restart of the detector.
    func publishedFailure(of node: NodeIdentity) -> String? {
        let topic = FeedTopic(level: levels[0].name, group: node.group, node: node.name)
        guard let last = verdicts.lastTransition(on: topic),
            case .transition(let change)? = try? EventMessage(last.unpacked)
        else { return nil }
        for case .notice(let notice) in verdicts.lastEvents(of: node, limit: ExplainAnswer.verdictLimit).reversed() {
            guard change.to == .suspected, notice.place.sequence > last.sequence else { break }
            let isReport = notice.meaning == .failureReported || notice.meaning == .probeFailed
            if isReport, let reason = notice.reason { return reason }
        }
        return change.failure
    }
}
