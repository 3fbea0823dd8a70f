import DequeModule
import PhiAccrual
import PhiEvents
import PhiRequests

/// The requests of a `Feed`: it answers those that the log can answer, passes the others on, and knows who waits for what.
struct FeedRequests {
    /// A request for incidents, which waits for `Alerting`.
    private struct IncidentRequest {
        let sink: ReplySink
        /// Nil unless it asks for the ended ones.
        var past: (cursor: Int?, limit: Int)?
    }

    private let levels: [Level]
    private var subscribers = WaitingSubscribers()
    private var subscribersOfCluster = WaitingSubscribers()
    private var members: MemberRequests
    private var operators = ClusterOperators()
    private var incidentRequests: Deque<IncidentRequest> = []

    init(levels: [Level]) {
        self.levels = levels
        members = MemberRequests(levels: levels.map(\.name))
    }

    var hasNewSubscribers: Bool { subscribers.hasNewRequests || subscribersOfCluster.hasNewRequests }

    /// Answers the waiting subscribers for which there are events.
    mutating func answerWaiting(from log: EventLog, _ journal: ClusterJournal?, into effects: inout Feed.Effects) {
        effects.replies += subscribers.answer(from: log, isTimeUp: false)
        if let journal { effects.replies += subscribersOfCluster.answer(from: journal.log, isTimeUp: false) }
        members.answer(from: journal?.log ?? log)
        effects.replies += members.dequeueReplies()
    }

    mutating func answerAll(
        from log: EventLog, _ journal: ClusterJournal?, after beacon: Beacon, heldPausedGroups: [String],
        into effects: inout Feed.Effects
    ) {
        effects.replies += subscribers.answer(from: log, isTimeUp: true)
        if let journal { effects.replies += subscribersOfCluster.answer(from: journal.log, isTimeUp: true) }
        members.answerAll(from: journal?.log ?? log, after: beacon, heldPausedGroups: heldPausedGroups)
        effects.replies += members.dequeueReplies()
    }

    mutating func answer(
        _ input: Feed.Input.Answered, from log: EventLog, _ journal: ClusterJournal?, _ condition: Feed.Condition,
        at time: Timestamp, into effects: inout Feed.Effects
    ) {
        switch input {
        case .request(let received):
            do { try answer(received, from: log, journal, condition, into: &effects) } catch {
                effects.replies.append(Reply(error, to: received.sink))
            }
        case .reply(let reply): effects.replies.append(reply)
        case .reading(let read): effects.chores.append(.reading(read))
        case .past(let question, let sink): effects.chores.append(.past(question, to: sink))
        case .change(let answer, let sink) where journal != nil: operators.confirm(answer, to: sink, into: &effects)
        case .change(let answer, let sink):
            let isPersisted = condition.storeLoss == nil
            effects.replies.append(Reply(encoding: ChangeAnswer(answer: answer, isPersisted: isPersisted), to: sink))
        case .explanation(let answer, let node, let sink) where condition.scope == .cluster:
            operators.addVotes(to: answer, of: node, for: sink, into: &effects)
        case .explanation(let answer, let node, let sink): effects.chores.append(.explain(answer, of: node, to: sink))
        case .cluster(let answer): operators.proceed(after: answer, into: &effects)
        case .incidents(let answer, let json, let count): pass(answer, json, toRequests: count, into: &effects)
        case .pings(let answers): effects.pingAnswers.append(answers)
        case .caughtUp: effects.mail.cluster.append(.caughtUp)
        case .restartLoop(let isInLoop): members.isInRestartLoop = isInLoop
        case .snapshot: effects.mail.alerting += log.snapshotForAlerting(at: time)
        case .eventsOfUnwatchedNodes(let since):
            effects.mail.alerting += log.eventsOfUnwatchedNodes(since: since, at: time)
        }
    }

    private mutating func answer(
        _ received: ReceivedRequest, from log: EventLog, _ journal: ClusterJournal?, _ condition: Feed.Condition,
        into effects: inout Feed.Effects
    ) throws(ControlError) {
        let sink = received.sink
        let rights = received.sender?.rights
        switch try received.request.get() {
        case .events(var query):
            let common = query.prefix.hasPrefix(EventQuery.clusterPrefix) ? journal : nil
            try common?.requireVerdicts()
            if common != nil { query.prefix = String(query.prefix.trimmingPrefix(EventQuery.clusterPrefix)) }
            if query.selection != .news {
                effects.replies.append(Reply(try (common?.log ?? log).answer(query, for: rights), to: sink))
            } else if common != nil {
                try subscribersOfCluster.add(query, rights: rights, sink: sink)
            } else {
                try subscribers.add(query, rights: rights, sink: sink)
            }
        case .members(let query):
            try journal?.requireVerdicts()
            members.scope = condition.scope
            try members.add(query, rights: rights, sink: sink, log: journal?.log ?? log)
            effects.replies += members.dequeueReplies()
        case .history(let request): effects.chores.append(.history(try request.checked(against: levels), to: sink))
        case .incidents: try ask(IncidentRequest(sink: sink), into: &effects)
        case .pastIncidents(let cursor, let limit):
            try ask(IncidentRequest(sink: sink, past: (cursor, limit)), into: &effects)
        case .availability(let request): effects.chores.append(.past(.availability(request), to: sink))
        case .backup(let id, let offset): effects.chores.append(.backup(copy: id, offset: offset, received))
        case .detector(let request):
            guard condition.backlog < Detection.Input.maxPending else { throw .tooManyRequests }
            if journal != nil, request.isChange {
                operators.synchronize(before: request, for: sink, into: &effects)
            } else {
                effects.mail.detection.append(.request(.control(request, sink)))
            }
            if received.sender == nil { effects.chores.append(.log(request, from: received.address)) }
        }
    }

    private mutating func ask(_ request: IncidentRequest, into effects: inout Feed.Effects) throws(ControlError) {
        guard incidentRequests.count < Detection.Input.maxPending else { throw .tooManyRequests }
        incidentRequests.append(request)
        effects.mail.alerting.append(.request)
    }

    /// The ended incidents are looked up after the open ones, so that one that ends meanwhile is not missing.
    private mutating func pass(
        _ answer: IncidentsAnswer, _ json: Result<[UInt8], any Error>, toRequests count: Int,
        into effects: inout Feed.Effects
    ) {
        for request in incidentRequests.prefix(count) {
            guard let past = request.past else {
                effects.replies.append(Reply(content: .answer { try json.get() }, sink: request.sink))
                continue
            }
            let question = AvailabilityLink.Question.pastIncidents(
                before: past.cursor, limit: past.limit, present: answer)
            effects.chores.append(.past(question, to: request.sink))
        }
        incidentRequests.removeFirst(count)
    }
}

/// The answer to a change, with `"persisted":false` if the state store does not have that change.
private struct ChangeAnswer: Encodable, Sendable {
    private enum CodingKeys: CodingKey { case persisted }

    let answer: any Encodable & Sendable
    let isPersisted: Bool

    func encode(to encoder: any Encoder) throws {
        try answer.encode(to: encoder)
        var object = encoder.container(keyedBy: CodingKeys.self)
        if !isPersisted { try object.encode(false, forKey: .persisted) }
    }
}

extension Feed.Chore {
    static func explain(_ answer: ExplainAnswer, of node: NodeIdentity, to sink: ReplySink) -> Self {
        .reading { feed in
            var answer = answer
            feed.complete(&answer, of: node)
            Reply(encoding: answer, to: sink).deliver()
            return nil
        }
    }
}

extension DetectorRequest {
    /// Whether it changes what the state store keeps.
    fileprivate var isChange: Bool {
        switch self {
        case .tune, .pause, .resume, .forget: true
        default: false
        }
    }
}
