import PhiAccrual
import PhiRequests

/// What only the event publisher knows. It lends this to answers that need it; one that kept it would make the next event copy the log.
struct FeedState: ~Copyable {
    let log: EventLog
    /// That of the cluster, if the detector is in one.
    let verdicts: EventLog
    let levels: [Level]
    let mistakes: MistakeCount
    let incidents: OpenIncidents
    let downNodes: DownNodes
    /// Asking costs time in proportion to the alerts, so only an overview does it.
    let sources: ProblemSources

    func complete(_ node: inout NodesAnswer.Node) {
        verdicts.complete(&node, levels: levels)
    }

    func complete(_ answer: inout ExplainAnswer, of identity: NodeIdentity) {
        complete(&answer.node)
        for index in answer.levels.indices {
            answer.levels[index].since = answer.node.levels[answer.levels[index].name]?.since
        }
        answer.verdicts = verdicts.lastEvents(of: identity, limit: ExplainAnswer.verdictLimit)
        answer.alert = downNodes.outlook(of: identity, explainedBy: answer)
        guard answer.failure == nil, answer.job == nil else { return }
        // A program that has died does not repeat its reason after a restart of the detector.
        for case .transition(let change) in answer.verdicts where change.level == answer.levels.first?.name {
            answer.failure = change.failure
        }
    }
}
