import DequeModule
import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiNotifications
import PhiRequests
import PhiTuning

/// Answers the requests that need the detector, in the time that heartbeats and deadlines leave.
///
/// It returns its replies: the loop first publishes what follows from a request, so that a client may rely on the reply.
struct RequestHandler {
    /// Nodes on one page: two or three milliseconds, in which no deadline is handled. More would count as an expensive request.
    private static let maxDescribed = 100

    /// What the agent of this process last reported, if there is one.
    var gossip: GossipStatus?
    /// As the incidents have last said.
    var down: DownNodes {
        get { longRequests.down }
        set { longRequests.down = newValue }
    }
    private let surroundings: Surroundings
    /// The detector, in the notation of `DetectorSpec`.
    private let modelName: String
    private var filters: ConfiguredFilters
    /// Drained from the mailbox, and not answered yet.
    private var pendingRequests: Deque<Detection.Input.Request> = []
    private var answersFrom: Instant
    private var longRequests: LongRequests
    private var pendingCensus: PendingCensus?

    init(_ configuration: ServiceConfiguration, _ surroundings: Surroundings) {
        modelName = configuration.model.description
        filters = ConfiguredFilters(configuration)
        self.surroundings = surroundings
        longRequests = LongRequests(surroundings.clocks)
        answersFrom = surroundings.now
    }

    private var requestCount: Int { pendingRequests.count + longRequests.count }

    var hasLongRequests: Bool { longRequests.count > 0 }

    /// When it has something to do; nil if nothing waits.
    func workDue(at now: Instant) -> Instant? {
        if longRequests.count > 0 || pendingCensus != nil { return now }
        return pendingRequests.isEmpty ? nil : answersFrom
    }

    mutating func enqueue(_ request: Detection.Input.Request, _ effects: inout Detection.Effects) {
        if case .control(_, let sink) = request, requestCount >= Detection.Input.maxPending {
            effects.mail.feed.append(.refusal(.tooManyRequests, to: sink))
        } else {
            pendingRequests.append(request)
        }
    }

    /// The next request, unless heartbeats and deadlines have their turn.
    mutating func dequeue(at now: Instant) -> Detection.Input.Request? {
        now >= answersFrom ? pendingRequests.popFirst() : nil
    }

    /// After expensive requests, heartbeats and deadlines get three times as long: clients that ask without pause must not delay a
    /// suspicion.
    mutating func giveWay(after time: Duration, at now: Instant) { answersFrom = now + time * 3 }

    /// - Returns: The reply; nil if there is none, or it is sent later.
    mutating func answer(
        _ request: Detection.Input.Request, _ fleet: inout WatchedFleet, _ intake: inout HeartbeatIntake,
        at now: Instant, _ effects: inout Detection.Effects
    ) -> Feed.Input? {
        switch request {
        case .reload(let reload):
            apply(reload, to: &fleet, at: now, &effects)
            filters = ConfiguredFilters(reload.configuration)
            effects.recording.waits = reload.configuration.incidents.waits
        case .overview(var survey):
            survey.downNodes = down.keys
            longRequests.append(survey)
        case .arrivals(let request):
            do { try request.answer(&fleet, intake, model: modelName, down: down, at: now, &effects) } catch {
                effects.deliveries.append { request.deliver(.failure(error)) }
            }
        case .cluster(let requests):
            fleet.followCivilTime(offset: surroundings.clocks.civilOffset, at: now)
            for request in requests { apply(request, &fleet, &intake, at: now, &effects) }
            // After the events that follow from it.
            for case .catchUp in requests { return .answered(.caughtUp) }
        case .control(let request, let sink):
            do { return try perform(request, for: sink, &fleet, intake, at: now, &effects) } catch {
                return .refusal(error, to: sink)
            }
        }
        return nil
    }

    private mutating func perform(
        _ request: DetectorRequest, for sink: ReplySink, _ fleet: inout WatchedFleet,
        _ intake: borrowing HeartbeatIntake, at now: Instant, _ effects: inout Detection.Effects
    ) throws(ControlError) -> Feed.Input? {
        let unwatched = UnwatchedNodeRequest(request, dropped: down.dropped, surroundings.access)
        if let reply = try unwatched?.answer(to: sink, in: &fleet, at: now) { return reply }
        switch request {
        case .status: return .status(status(fleet, intake), to: sink)
        case .nodes(let cursor, let limit) where fleet.sharing != nil:
            try longRequests.begin(
                NodeSearch(filter: .all, limit: min(limit, Self.maxDescribed), sink: sink), from: cursor)
        case .nodes(let cursor, let limit):
            let (page, next) = fleet.detector.inspector.statuses(
                from: cursor, limit: min(limit, Self.maxDescribed), at: now)
            return .nodes(NodesAnswer(nodes: page.map { fleet.describe($0, at: now) }, cursor: next), to: sink)
        case .matchingNodes(let filter, let cursor, let limit):
            try longRequests.begin(
                NodeSearch(filter: filter, limit: min(limit, Self.maxDescribed), sink: sink), from: cursor)
        case .groups(let offset, let limit):
            try longRequests.begin(GroupSurvey(offset: offset, limit: limit, sink: sink))
        case .overview(let request):
            var survey = OverviewSurvey(request) { overview, _ in .answer([sink]) { try WireJSON.encode(overview) } }
            survey.downNodes = down.keys
            try longRequests.begin(survey)
        case .review(let nodes):
            try longRequests.begin(ReviewSurvey(of: nodes, filters, fleet.detector.policies, to: sink))
        case .node(let identity):
            guard let node = fleet.describe(identity, key: NodeKey(of: identity), at: now) else {
                throw ControlError(unknown: identity)
            }
            return .nodes(NodesAnswer(nodes: [node], cursor: nil), to: sink)
        case .explain(let identity):
            let status = try fleet.status(of: identity, at: now)
            let answer = fleet.explain(status, hasOwnConnection: intake.hasOwnConnection(status.key), at: now)
            return .explanation(answer, of: identity, to: sink)
        case .policies(nil): longRequests.survey(fleet.detector.policies, to: sink)
        case .policies(let identity?): return .answer(try fleet.policies(of: identity, at: now), to: sink)
        case .tune(let request): try tune(request, to: sink, &fleet, at: now, &effects)
        case .pause(let request): return try pause(request, to: sink, &fleet, at: now)
        case .resume(.all(let selection)):
            longRequests.append(BulkChange(action: .resume, selection: selection, sink: sink))
        case .forget(.all(let selection)):
            _ = surroundings.access.problems.forgetRefusals {
                selection.contains(group: $0?.group, node: $0?.name, labels: [:])
            }
            longRequests.append(BulkChange(action: .forget, selection: selection, sink: sink))
        case .forgetInStates(let selection, let states):
            var change = BulkChange(action: .forget, selection: selection, sink: sink)
            change.states = states
            longRequests.append(change)
        case .resume(.node(let identity)):
            _ = try fleet.status(of: identity, at: now)
            let wasPaused = fleet.resume(identity, at: now)
            return .change(ResumeAnswer(node: identity.description, wasPaused: wasPaused), to: sink)
        case .forget(.node(let identity)):
            let isSending = try fleet.status(of: identity, at: now).isSending
            fleet.forget(NodeKey(of: identity), at: now)
            return .change(
                ForgetAnswer(
                    node: identity.description, isExpected: fleet.isConfigured(identity), isSending: isSending),
                to: sink)
        case .whatIf(let request):
            let purpose = TuningSurvey.Purpose.whatIf(request, level: try fleet.level(of: request, at: now))
            try longRequests.begin(
                TuningSurvey(purpose: purpose, selection: request.nodes ?? NodeSelection(request.scope), sink: sink))
        case .suggest(let nodes): try longRequests.begin(TuningSurvey(purpose: .suggest, selection: nodes, sink: sink))
        case .record(let isOn): effects.recording.requests.append((isOn, sink))
        }
        return nil
    }

    // MARK: Requests that take many turns

    /// Pauses the nodes of the maintenance windows that begin.
    mutating func beginMaintenance(in fleet: inout WatchedFleet, at now: Instant) {
        let windows = SelectionTable(fleet.pauses.beginWindows(at: now))
        guard !windows.isEmpty else { return }
        longRequests.append(BulkChange(action: .windows(windows), selection: NodeSelection(), sink: nil))
    }

    /// Does one step. Returns the reply if it was the last one.
    mutating func continueLongRequest(in fleet: inout WatchedFleet, at now: Instant, _ effects: inout Detection.Effects)
        -> Feed.Input?
    {
        longRequests.proceed(in: &fleet, at: now, &effects)
    }

    mutating func begin(_ census: PendingCensus) { pendingCensus = census }

    mutating func continueCensus(
        of fleet: borrowing WatchedFleet, _ intake: borrowing HeartbeatIntake, _ effects: inout Detection.Effects
    ) {
        guard var pending = pendingCensus.take() else { return }  // so that its arrays change in place
        guard pending.proceed(in: fleet, at: surroundings.now) else {
            return pendingCensus = pending
        }
        let measurements = ServiceMeasurements.OfDetector(
            status: status(fleet, intake), census: pending.census, pendingRequests: requestCount,
            wallOffset: fleet.wallOffset, labels: pending.labels, probes: pending.probes)
        effects.deliveries.append { [deliver = pending.deliver] in deliver(measurements) }
    }

    // MARK: Queries

    private func status(_ fleet: borrowing WatchedFleet, _ intake: borrowing HeartbeatIntake)
        -> DetectorStatus
    {
        let counts = fleet.detector.heartbeatCounts
        return DetectorStatus(
            nodes: fleet.detector.nodeCount,
            heartbeats: Dictionary(uniqueKeysWithValues: HeartbeatOutcome.ofReceived.map { ($0.name, counts[$0]) }),
            malformed: Dictionary(uniqueKeysWithValues: intake.malformed.counts.map { ($0.rawValue, $1) }),
            timestampUncertaintySeconds: fleet.detector.timestampUncertainty.seconds,
            policies: fleet.detector.policies, gossip: gossip, maintenance: fleet.pauses.windows,
            alertPauses: fleet.pauses.alertPauses(at: surroundings.now),
            isDroppingMalformed: intake.malformed.isRising(at: surroundings.now))
    }

    // MARK: Changes

    private mutating func tune(
        _ request: TuneRequest, to sink: ReplySink, _ fleet: inout WatchedFleet, at now: Instant,
        _ effects: inout Detection.Effects
    ) throws(ControlError) {
        let (policies, level) = try fleet.policies(after: request, at: now)
        let effectivePolicy = policies.effectivePolicy(within: request.scope, level: level)
        let tuning = PolicyChange(
            level: request.level, scope: request.scope, policy: request.edit == nil ? nil : effectivePolicy.policy)
        var survey = PolicySurvey(.tuned(request.scope, level: level), policies, to: sink, at: now)
        survey.risks = PolicyRisks(of: effectivePolicy.policy, atLevel: level, replacing: fleet.detector)
        survey.undo = policies.command(restoring: fleet.detector.policies, for: request.scope, level: level)
        effects.mail.feed += fleet.tune([tuning], repeating: true, at: now)
        fleet.sharing?.note(tuning.sharedChange)
        longRequests.append(survey)
    }

    private mutating func pause(
        _ request: PauseRequest, to sink: ReplySink, _ fleet: inout WatchedFleet, at now: Instant
    ) throws(ControlError) -> Feed.Input? {
        let until = now + request.duration
        switch request.target {
        case .node(let identity):
            _ = try fleet.status(of: identity, at: now)
            try fleet.pauses.add(request, until: until, at: now)
            let end = request.isAlertsOnly ? until : fleet.updatePause(of: identity, at: now) ?? until
            return .change(PauseAnswer(node: identity.description, until: fleet.civilTime(of: end)), to: sink)
        case .all(let selection):
            longRequests.append(BulkChange(action: .pause(request, until: until), selection: selection, sink: sink))
            return nil
        }
    }

    private mutating func apply(
        _ request: ClusterLink.Request, _ fleet: inout WatchedFleet,
        _ intake: inout HeartbeatIntake, at now: Instant, _ effects: inout Detection.Effects
    ) {
        var adoption = Adoption(at: now)
        adoption.apply(request, to: &fleet) { ping, fleet in intake.apply(ping, to: &fleet, at: now) }
        if case .watch(let shards) = request {
            intake.receiveOnly(shards)
            longRequests.append(BulkChange(action: .release(keeping: shards), selection: NodeSelection(), sink: nil))
        }
        if case .adoptLabels(let node, _) = request { intake.readNextAnnouncement(of: NodeKey(of: node)) }
        if adoption.hasChangedPauses { longRequests.followPauses() }
        intake.noteChanges(ofJobs: adoption.jobs)
        effects.mail.feed += adoption.tunings
    }

    private func apply(
        _ reload: Reload, to fleet: inout WatchedFleet, at now: Instant, _ effects: inout Detection.Effects
    ) {
        let configuration = reload.configuration
        fleet.apply(.rules(configuration.rules, at: now))
        fleet.minTrusted = configuration.incidents.minTrusted
        fleet.updateExpectations(configured: configuration.expected, at: now)
        fleet.pauses.reload(windows: configuration.maintenance)
        // Tuned policies are not in the configuration. They stay.
        var policies = configuration.policies
        for entry in fleet.detector.policies.entries where entry.origin.source == .tune {
            policies.set(entry.policy, level: entry.level, from: entry.origin)
        }
        let hidden = policies.hiddenChanges(since: fleet.detector.policies)
        for sentence in hidden { surroundings.logger.warning("\(sentence)") }
        if policies.isTooLarge {
            surroundings.logger.error(
                """
                reloaded policies not applied: with those set by 'phi tune', \
                too many groups and nodes have their own policies
                """,
                metadata: ["max_overrides": "\(PolicyTable.maxScopes)"])
        } else {
            fleet.apply(.policies(policies, isGradual: true, at: now))
        }
        if !reload.applied.isEmpty {
            effects.mail.feed.append(.notice(.reloaded((reload.applied + hidden).joined(separator: "; ")), at: now))
        }
    }
}
