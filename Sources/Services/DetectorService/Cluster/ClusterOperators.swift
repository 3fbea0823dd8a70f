import PhiAccrual
import PhiEvents
import PhiRequests

/// The requests of operators that wait for the detector's part in its cluster.
///
/// A change waits until the detector has all earlier changes of the cluster, and its reply waits until etcd has the change. So
/// commands that follow each other have the same effect at any detectors. An explanation waits for the votes.
struct ClusterOperators {
    private enum Stage {
        case synchronizing(DetectorRequest)
        case confirming(any Encodable & Sendable)
        case counting(ExplainAnswer, of: NodeIdentity)
    }

    private var waiting: [Ticket: (stage: Stage, sink: ReplySink)] = [:]
    private var lastNumber: UInt64 = 0

    mutating func synchronize(before request: DetectorRequest, for sink: ReplySink, into effects: inout Feed.Effects) {
        effects.mail.cluster.append(.synchronize(add(.synchronizing(request), sink)))
    }

    mutating func confirm(_ answer: any Encodable & Sendable, to sink: ReplySink, into effects: inout Feed.Effects) {
        effects.mail.cluster.append(.confirm(add(.confirming(answer), sink)))
    }

    mutating func addVotes(
        to answer: ExplainAnswer, of node: NodeIdentity, for sink: ReplySink, into effects: inout Feed.Effects
    ) {
        effects.mail.cluster.append(.votes(on: node, add(.counting(answer, of: node), sink)))
    }

    mutating func proceed(after answer: ClusterLink.Answer, into effects: inout Feed.Effects) {
        guard let (stage, sink) = waiting.removeValue(forKey: answer.ticket) else { return }
        switch (stage, answer.problem) {
        case (.synchronizing(let request), nil): effects.mail.detection.append(.request(.control(request, sink)))
        case (.synchronizing, let problem?):
            let text = "nothing was changed, because the other detectors would not learn of it: \(problem)"
            effects.replies.append(Reply(ControlError(.refused, text), to: sink))
        case (.confirming(let result), nil): effects.replies.append(Reply(encoding: result, to: sink))
        case (.confirming, let problem?):
            let text = "only this detector has the change so far, and passes it on if it runs until etcd works"
            effects.replies.append(Reply(ControlError(.refused, "\(text): \(problem)"), to: sink))
        case (.counting(var explanation, let node), _):
            explanation.votes = answer.votes
            effects.chores.append(.explain(explanation, of: node, to: sink))
        }
    }

    private mutating func add(_ stage: Stage, _ sink: ReplySink) -> Ticket {
        lastNumber += 1
        let ticket = Ticket(number: lastNumber)
        waiting[ticket] = (stage, sink)
        return ticket
    }
}
