import EventLoop
import HeartbeatProtocol
import PhiAccrual
import PhiConfiguration

/// A message to the detector loop.
enum DetectorLoopInput: Sendable {
    case request(DetectorRequest, ReplySink)
    /// A new configuration.
    case reload(Reload)
    /// The state store was lost: learned state is no longer persisted.
    case stateStoreLost
    /// Peers filled the memory of the socket to which nodes connect.
    case reset
    case census(PendingCensus)
    case overview(OverviewSurvey)
    case arrivals(ArrivalsRequest)
    case cluster([ClusterLink.Request], replies: Mailbox<ClusterLink.Report>)
}

extension DetectorLoopInput {
    /// Maximum number of requests that wait for the detector loop.
    static let maxPending = 1000
}

extension ControlError {
    static let tooManyRequests = ControlError(
        .refused, "too many requests: \(DetectorLoopInput.maxPending) are waiting for an answer; try again later")
}

extension DetectorLoop {
    mutating func answer(_ request: DetectorLoopInput) {
        let now = MonotonicClock.now
        var reply: EventPublisherInput?
        switch request {
        case .reload(let reload): apply(reload, at: now)
        case .stateStoreLost: learnedStateSchedule = nil
        case .overview(let survey): longRequests.append(.fleet(survey))
        case .arrivals(let request): do { try answer(request, at: now) } catch { request.deliver(.failure(error)) }
        case .cluster(let requests, let replies): for request in requests { apply(request, replies: replies, at: now) }
        case .reset, .census: break  // `receiveRequests` takes them out
        case .request(let request, let sink):
            do throws(ControlError) {
                reply = try perform(request, for: sink, at: now)
            } catch {
                reply = .refusal(error, to: sink)
            }
        }
        // A client may rely on a reply: what follows from its request is persisted first.
        publishEvents()
        if let reply { publisher.put(reply) }
    }

    /// - Returns: The reply; nil if it is sent later.
    private mutating func perform(
        _ request: DetectorRequest, for sink: ReplySink, at now: Instant
    ) throws(ControlError) -> EventPublisherInput? {
        switch request {
        case .status: return .status(status, to: sink)
        case .nodes(let cursor, let limit):
            let (page, next) = detector.detector.statuses(from: cursor, limit: min(limit, Self.maxDescribed), at: now)
            return .nodes(NodesAnswer(nodes: page.map { describe($0, at: now) }, cursor: next), to: sink)
        case .matchingNodes(let filter, let cursor, let limit):
            try begin(NodeSearch(filter: filter, limit: min(limit, Self.maxDescribed), sink: sink), from: cursor)
            return nil
        case .groups(let offset, let limit):
            try begin(GroupSurvey(offset: offset, limit: limit, sink: sink))
            return nil
        case .overview(let request):
            let survey = OverviewSurvey(request) { [publisher] overview, _ in
                publisher.answerInBackground([sink]) { try WireJSON.encode(overview) }
            }
            try begin(survey)
            return nil
        case .node(let identity):
            let status = try status(of: identity, at: now)
            return .nodes(NodesAnswer(nodes: [describe(status, at: now)], cursor: nil), to: sink)
        case .explain(let identity):
            return .explanation(explain(try status(of: identity, at: now), at: now), of: identity, to: sink)
        case .policies(nil):
            survey(to: sink)
            return nil
        case .policies(let identity?): return .answer(try policies(of: identity, at: now), to: sink)
        case .tune(let request):
            try tune(request, to: sink, at: now)
            return nil
        case .pause(let request):
            switch request.target {
            case .node(let identity): return .answer(try pause(identity, request, at: now), to: sink)
            case .all(let selection):
                pause(selection, request, to: sink, at: now)
                return nil
            }
        case .resume(.all(let selection)):
            longRequests.append(.change(BulkChange(action: .resume, selection: selection, sink: sink)))
            return nil
        case .forget(.all(let selection)):
            longRequests.append(.change(BulkChange(action: .forget, selection: selection, sink: sink)))
            return nil
        case .resume(.node(let identity)):
            let wasPaused = try status(of: identity, at: now).pause != nil
            detector.apply(.resumption(NodeKey(of: identity), at: now), into: &events)
            return .answer(ResumeAnswer(node: identity.description, wasPaused: wasPaused), to: sink)
        case .forget(.node(let identity)):
            _ = try status(of: identity, at: now)
            detector.apply(.forgetting(NodeKey(of: identity), at: now), into: &events)
            return .answer(ForgetAnswer(node: identity.description), to: sink)
        case .whatIf(let request):
            try whatIf(request, to: sink, at: now)
            return nil
        case .record(let isOn): return .answer(try record(isOn, at: now), to: sink)
        }
    }

    // MARK: Queries

    var status: DetectorStatus {
        DetectorStatus(
            nodes: detector.detector.nodeCount,
            heartbeats: Dictionary(
                uniqueKeysWithValues: HeartbeatOutcome.ofReceived.map {
                    ($0.name, detector.detector.heartbeatCounts[$0])
                }
            ),
            malformed: Dictionary(uniqueKeysWithValues: malformed.counts.map { ($0.rawValue, $1) }),
            timestampUncertaintySeconds: detector.detector.timestampUncertainty.seconds,
            policies: detector.detector.policies, gossip: gossip)
    }

    func status(of identity: NodeIdentity, at now: Instant) throws(ControlError) -> NodeStatus {
        guard let status = detector.detector.status(of: NodeKey(of: identity), at: now) else {
            throw ControlError(.unknownNode, "unknown node \(identity): 'phi status' lists the watched nodes")
        }
        return status
    }

    func explain(_ status: NodeStatus, at now: Instant) -> ExplainAnswer {
        let node = describe(status, at: now)
        return ExplainAnswer(
            node: node, levels: levelStatuses(status, at: now), verdicts: [],
            at: civilTime(of: now), disconnectedSeconds: status.disconnectedAt.map { (now - $0).nanoseconds.seconds },
            pause: node.pause, heldSeconds: status.heldSince.map { (now - $0).nanoseconds.seconds },
            discarded: status.discardedSinceArrival.map(TransitionMessage.Discarded.init))
    }

    func levelStatuses(_ status: NodeStatus, at now: Instant) -> [LevelPolicyStatus] {
        zip(detector.detector.levels, status.levels).enumerated().map { index, element in
            let (level, state) = element
            let policy = state.effectivePolicy.policy
            return LevelPolicyStatus(
                name: level.name, policy: policy.description, origin: state.effectivePolicy.origin.description,
                state: state.state.rawValue, since: state.since.map { civilTime(of: $0) },
                thresholdSeconds: state.timeout?.seconds,
                secondsLeft: state.secondsLeft(at: now),
                budgetInForce: policy.budgetInForce(state.provisionalBudget),
                budgetSchedule: state.provisionalBudget.flatMap(policy.schedule(of:)))
        }
    }

    /// As events say it.
    func civilTime(of instant: Instant) -> Timestamp {
        Timestamp(unixNanoseconds: instant.nanoseconds.addingSaturated(wallOffset))
    }

    /// Nodes on one page: two or three milliseconds, in which no deadline is handled. More would count as an expensive request.
    private static var maxDescribed: Int { 100 }

    func describe(_ status: NodeStatus, at now: Instant) -> NodesAnswer.Node {
        var node = NodesAnswer.Node(
            group: status.identity?.group, node: status.identity?.name, key: status.key.description,
            state: status.levels[status.mainLevel].state.rawValue, late: status.isLate(at: now),
            incarnation: status.incarnation, life: status.life,
            restarts: status.restarts, sequence: status.sequence, phi: status.phi,
            silenceSeconds: status.lastArrival.map { (now - $0).nanoseconds.seconds },
            silenceIsMinimum: status.isSilenceMinimum ? true : nil, expectedSeconds: status.expected?.seconds,
            missing: status.missing, lost: status.lost, discarded: status.discarded,
            samples: status.samples, labels: [:],
            levels: Dictionary(
                uniqueKeysWithValues: status.levels.enumerated().map { index, state in
                    (
                        detector.detector.levels[index].name,
                        NodesAnswer.Node.AtLevel(
                            state: state.state.rawValue, verdict: state.verdict.rawValue,
                            since: state.since.map { civilTime(of: $0) }, secondsLeft: state.secondsLeft(at: now),
                            thresholdSeconds: state.timeout?.seconds)
                    )
                }))
        node.pause = status.pause.map {
            NodesAnswer.Pause(secondsLeft: ($0.until - now).nanoseconds.seconds, reason: $0.reason)
        }
        return node
    }

    // MARK: Changes

    private mutating func pause(
        _ identity: NodeIdentity, _ request: PauseRequest, at now: Instant
    ) throws(ControlError) -> PauseAnswer {
        _ = try status(of: identity, at: now)
        let until = now + request.duration
        pause(NodeKey(of: identity), request, until: until, at: now)
        return PauseAnswer(node: identity.description, until: civilTime(of: until))
    }

    // MARK: Reconfiguration

    /// Expects the configured nodes of the present shards, and no longer those that were so before.
    mutating func updateExpectations(at now: Instant) {
        let wanted = configured.filter { shards.contains(NodeKey(of: $0).firstByte) }
        for identity in expected.subtracting(wanted) {
            detector.apply(.noExpectation(NodeKey(of: identity), at: now), into: &events)
        }
        expected.formIntersection(wanted)
        for identity in wanted where expected.insert(identity).inserted { expect(identity, at: now) }
    }

    /// - Parameter time: Nil for the `join_within` of its group.
    mutating func expect(_ identity: NodeIdentity, within time: Duration? = nil, at now: Instant) {
        let time = time ?? .nanoseconds(detector.detector.configuration.rules[identity.group].joinWithin ?? .max)
        let key = NodeKey(of: identity)
        let wasNamed = detector.detector.hasName(key)
        detector.apply(.expectation(identity, key, until: now + time, at: now), into: &events)
        if !wasNamed { pauseIfSelected(identity, key, at: now) }
    }

    private mutating func apply(_ reload: Reload, at now: Instant) {
        let configuration = reload.configuration
        detector.apply(.rules(configuration.rules, at: now), into: &events)
        configured = configuration.expected
        updateExpectations(at: now)
        if configuration.maintenance != maintenance.windows { maintenance = MaintenancePlan(configuration.maintenance) }
        // Tuned policies are not in the configuration. They stay.
        var policies = configuration.policies
        for entry in detector.detector.policies.entries where entry.origin.source == .tune {
            policies.set(entry.policy, level: entry.level, from: entry.origin)
        }
        if policies.isTooLarge {
            logger.error(
                """
                reloaded policies not applied: with those set by 'phi tune', \
                too many groups and nodes have their own policies
                """,
                metadata: ["max_overrides": "\(PolicyTable.maxScopes)"])
        } else {
            detector.apply(.policies(policies, isGradual: true, at: now), into: &events)
        }
        if !reload.applied.isEmpty {
            publisher.put(.notice(.reloaded(reload.applied.joined(separator: "; ")), at: now))
        }
    }
}

extension NodeStatus.AtLevel {
    /// Nil if the node cannot be suspected now.
    fileprivate func secondsLeft(at now: Instant) -> Double? {
        guard [.trusted, .learning, .new, .left].contains(state) else { return nil }
        return deadline.map { ($0 - now).nanoseconds.seconds }
    }
}
