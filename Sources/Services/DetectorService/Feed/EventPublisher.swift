import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiPlatform
import PhiReceivingService
import PhiRequests
import PhiRoles
import PhiStateStore
import PhiZeroMQ

/// The thread that numbers, persists, and publishes events, and answers requests.
///
/// An event is published, and a request answered, only after what led to it is persisted.
struct EventPublisher: ~Copyable {
    private static let beaconInterval: Duration = .seconds(1)
    /// How soon to try again what a client or the system does not allow yet.
    private static let retryInterval: Duration = .milliseconds(20)
    /// Requests per turn, so that events get their share.
    private static let requestsPerTurn = 64
    private static let requestTimePerTurn: Duration = .milliseconds(5)
    /// Events per turn, so that beacons and requests get their share. A subscriber that fetches its events gets one page in each turn,
    /// and would fall behind if a turn had more events than a page.
    static let eventsPerTurn = 512
    /// Maximum number of events per commit: they wait for each other.
    private static let eventsPerCommit = 256
    /// Time for storing learned state when the service stops.
    private static let timeToClose: Duration = .seconds(3)

    private var sockets: EventSockets
    private let levels: [Level]
    private let endpoints: ServiceEndpoints
    private var loop: EventLoop
    private let links: ServiceLinks
    private let inputSlot: Int
    private let started: Instant
    private var log: EventLog
    private var cluster: ClusterOutbox?
    private var incidents: IncidentOutbox
    private var operatorLog: OperatorLog
    private var nextBeacon: Instant
    private let store: StoreWriter?
    private let backups: BackupSource
    private let historyThread = BackgroundThread()
    private var lanes = EventLanes()
    private var counter: FeedCounter
    private var lateness = FeedLateness()
    private var bursts = EventBursts()
    private var batch = FeedCommit()
    /// What was last published about the loss of the state store; nil while that works.
    private var storeLoss: (reason: StoreError, since: Instant)?
    private var folded = FoldedNotices()
    private var eventChanges = EventChanges()
    private var members: MemberRequests

    init(
        sockets: consuming EventSockets, log: EventLog, store: StoreWriter?, levels: [Level],
        endpoints: ServiceEndpoints, feed: FeedReport, cluster: ClusterOutbox?, incidents: IncidentLink,
        _ links: ServiceLinks, stop: WakeUp
    ) {
        loop = EventLoop(until: stop, clock: links.clocks.monotonic)
        inputSlot = loop.add(links.publisher)
        sockets.add(to: &loop)
        self.sockets = sockets
        (self.log, self.levels, self.endpoints) = (log, levels, endpoints)
        started = links.now
        nextBeacon = started
        members = MemberRequests(levels: levels.map(\.name))
        backups = BackupSource(clock: links.clocks.monotonic, access: links.access)
        counter = FeedCounter(feed, at: started)
        operatorLog = OperatorLog(logger: links.logger)
        self.store = store
        self.cluster = cluster
        self.incidents = IncidentOutbox(incidents)
        self.links = links
    }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    mutating func run() throws(ZeroMQError) {
        while true {
            if lanes.isEmpty { try loop.wait(until: nextWakeUp) } else { try loop.poll() }
            sockets.dropRemovedWatchers(at: links.now, in: &loop)
            if loop.isReadable(inputSlot) || !lanes.isEmpty { try applyInputs(limit: Self.eventsPerTurn) }
            try sockets.readSubscriptions()
            try answerRequests()
            if links.now >= nextBeacon {
                let now = links.now
                try publishSums(at: now)
                try publishLimits(at: now)
                operatorLog.logSum(at: now)
                counter.note(
                    pending: lanes.count, verdicts: log.counts[levels[0].name] ?? [:], store: store?.statistics, at: now
                )
                try sendBeacon()
                returnMemoryAfterBurst()
                backups.dropUnusedCopy(at: now)
            }
            if !sockets.isBound { sockets.bindAgain(at: links.now) }
            if loop.isStopped { break }
            try publishStoreLoss()
            try resumeStore()
            cluster?.flush()
        }
        // The detector loop has ended by now: its last messages are published before the sockets close.
        try applyInputs(limit: .max)
        try publishSums(at: nil)
        try number(.stopped, at: links.now)
        try publishPending()
        try sendBeacon()
        cluster?.journal.store?.close(within: Self.timeToClose)
        store?.close(within: Self.timeToClose)
        try publishStoreLoss()
    }

    private mutating func returnMemoryAfterBurst() {
        guard store?.holdsEvents != true, bursts.hasEnded(at: log.lastSequence) else { return }
        log.releaseExcess()
        ProcessMemory.returnFreed()
    }

    private var nextWakeUp: Instant {
        sockets.hasWaitingReplies || !sockets.isBound
            ? min(nextBeacon, links.now + Self.retryInterval) : nextBeacon
    }

    private mutating func applyInputs(limit: Int) throws(ZeroMQError) {
        for input in links.publisher.drain() {
            switch input {
            case .events(let batch): lanes.append(batch)
            case .numbered(let input): lanes.append(input)
            case .common(let input):
                cluster?.apply(
                    input, to: incidents.link.availability, time: links.clocks.civilTime(of: links.now))
            case .answered(let input): lanes.append(input)
            // A node that is forgotten later must find it among the pages, and not come after them.
            case .learned(let page): store?.learned(page)
            }
        }
        var left = limit
        while left > 0, let element = lanes.next() {
            left -= 1
            switch element {
            case .event(let pending): try number(pending)
            case .other(let input): try number(input)
            }
        }
        try publishPending()
        cluster?.flush()
        let end = links.now + Self.requestTimePerTurn
        while limit == .max || links.now < end, let input = lanes.nextReply() { reply(to: input) }
        sendReplies()
    }

    private mutating func sendReplies() {
        links.limits.refused(sockets.sendReplies(), by: .replies, at: links.now)
    }

    private mutating func reply(to input: EventPublisherInput.Answered) {
        switch input {
        case .status(let status, let sink):
            let answer = describe(status)
            Reply(content: .answer { try WireJSON.encode(answer) }, sink: sink).deliver()
        case .reading(let read):
            let worst = incidents.link.report.worst
            read(
                FeedState(
                    log: log, verdicts: verdicts, levels: levels, mistakes: counter.recentMistakes,
                    incidents: worst, downNodes: links.downNodes, sources: sources))
        case .request(let request): answer(request)
        case .reply(let reply): reply.deliver()
        case .past(let question, let sink): incidents.link.availability.ask(question, to: sink)
        }
    }

    // MARK: Events

    private mutating func number(_ input: EventPublisherInput.Numbered) throws(ZeroMQError) {
        switch input {
        case .notice(let notice, let now): try number(notice, at: now)
        case .tuned(let level, let scope, let policy, let effectivePolicy, let now):
            batch.changes.append(.tuning(level: level, scope, policy))
            try number(.tuned(level: level, scope: scope, policy, effectivePolicy: effectivePolicy), at: now)
        case .incident(let change, let now):
            let message = EventMessage(change) { log.nextPlace(on: $0, at: links.clocks.civilTime(of: now)) }
            batch.unlogged.append(message)
            try number(message)
        case .absence(let node, let absence):
            cluster?.add(absence, of: node)
            let time = links.clocks.civilTime(of: links.now)
            if let notice = log.notice(ofAwayLevels: absence?.levels ?? 0, of: node, at: time) { try number(notice) }
        case .reset(let port): try reset(port)
        case .changed(let changes): batch.changes += changes
        case .unpublished(_, let change): batch.changes.append(change)
        }
    }

    private mutating func number(_ pending: EventLanes.PendingEvent) throws(ZeroMQError) {
        let (event, now) = (pending.event, links.now)
        let publishedLate = max(.zero, now - pending.decided)
        // Notices wait for verdicts. A verdict that overtook others does not show that the feed has caught up.
        let behind = max(publishedLate, now - (lanes.overtakenSince ?? now))
        switch event.isUrgent ? lateness.publish(after: behind, at: now) : nil {
        case .behind: try number(.feedBehind(behind), at: now)
        case .caughtUp(let time): try number(.feedCaughtUp(time), at: now)
        case nil: break
        }
        batch.changes += eventChanges.changes(after: event, in: links.clocks)
        counter.count(event)
        if case .notice(let notice) = event, !folded.admits(notice) { return }
        var message = pending.message(nextIn: log, levels: levels, publishedLate: publishedLate)
        cluster?.markIfLocal(&message)
        batch.unlogged.append(message)
        try number(message)
    }

    private mutating func number(_ notice: ServiceNotice, at now: Instant) throws(ZeroMQError) {
        counter.count(notice)
        guard folded.admits(notice, at: now) else { return }
        var message = EventMessage(notice) { log.nextPlace(on: $0, at: links.clocks.civilTime(of: now)) }
        if message.labels.isEmpty, message.meaning != .relabelled, let node = message.node {
            message.labels = log.labels[node]
        }
        // The other notices have their own lines in the log.
        if case .node = notice { batch.unlogged.append(message) }
        try number(message)
    }

    private mutating func number(_ message: EventMessage) throws(ZeroMQError) {
        let message = log.addingAwayLevels(to: message)
        let event = StoredEvent(message)
        if store != nil, let change = log.change(by: message) { batch.changes.append(change) }
        batch.packedEvents.append(log.append(event, of: message))
        batch.events.append(event)
        if cluster == nil { incidents.add(message, json: event.json) }
        cluster?.add(message, incidents.link.availability)
        if batch.events.count >= Self.eventsPerCommit { try publishPending() }
    }

    private mutating func publishPending() throws(ZeroMQError) {
        defer { incidents.flush() }
        cluster?.journal.persist()
        guard !batch.events.isEmpty || !batch.changes.isEmpty else { return }
        links.limits.note(kept: log.storedBytes, by: .eventLog)
        store?.append(batch.packedEvents, with: batch.changes)
        batch.packedEvents = []
        batch.changes.removeAll(keepingCapacity: true)
        for event in batch.events { try sockets.publish(event, epoch: log.epoch) }
        batch.events.removeAll(keepingCapacity: true)
        let now = links.now
        counter.published(at: now)
        for message in batch.unlogged { operatorLog.log(message, at: now) }
        batch.unlogged.removeAll(keepingCapacity: true)
    }

    private mutating func reset(_ port: ServicePort) throws(ZeroMQError) {
        let now = links.now
        // Without a file descriptor for another socket, this one stays.
        guard (try? sockets.reset(port, at: now, in: &loop)) != nil else { return }
        try number(.socketReset(port.rawValue), at: now)
    }

    private mutating func publishLimits(at now: Instant) throws(ZeroMQError) {
        for (limit, refused) in links.limits.dueReports(at: now) {
            links.logger.warning(
                "\(limit.action(refused)): the limit is reached",
                metadata: ["limit": "\(limit.rawValue)", "count": "\(refused)"])
            try number(.limitReached(limit, refused: refused), at: now)
        }
        try publishPending()
    }

    /// - Parameter now: Nil when the service stops.
    private mutating func publishSums(at now: Instant?) throws(ZeroMQError) {
        for sum in folded.takeSums(at: now) { try number(sum, at: links.now) }
        try publishPending()
    }

    /// Reports that the state store was lost, once for each loss and reason.
    private mutating func publishStoreLoss() throws(ZeroMQError) {
        guard let reason = store?.loss, reason != storeLoss?.reason else { return }
        storeLoss = (reason, storeLoss?.since ?? links.now)
        links.logger.error("persistence disabled: \(reason)")
        try number(.stateStoreLost("\(reason)."), at: links.now)
        try publishPending()
    }

    private mutating func resumeStore() throws(ZeroMQError) {
        guard let since = storeLoss?.since else { return }
        try publishPending()
        guard store?.resume(with: log) == true else { return }
        storeLoss = nil
        links.logger.info("persistence works again")
        links.requests.put(.stateStoreRecovered)
        try number(.stateStoreRecovered(links.now - since), at: links.now)
        try publishPending()
    }

    private mutating func sendBeacon() throws(ZeroMQError) {
        let now = links.now
        let turn = links.report.turn(at: now, forBeaconDueAt: nextBeacon)
        nextBeacon = now + Self.beaconInterval
        let beacon = turn.completing(log.beacon(of: levels), at: now)
        try sockets.publish(beacon)
        if cluster == nil, let carriers = turn.silentCarriers { incidents.link.put(.silentCarriers(carriers)) }
        incidents.link.put(beacon, at: now)
        sockets.subscribers.answer(from: log, isTimeUp: true)
        cluster?.journal.answerSubscribers(isTimeUp: true)
        members.answerAll(from: verdicts, after: beacon, heldPausedGroups: turn.heldPausedGroups)
        sendReplies()
    }

    // MARK: Requests

    private mutating func answerRequests() throws(ZeroMQError) {
        let start = links.now
        // While replies wait, further requests wait in their clients' queues.
        for _ in 0..<Self.requestsPerTurn
        where lanes.replyCount < Self.requestsPerTurn && links.now - start < Self.requestTimePerTurn {
            guard let incoming = try sockets.receive() else { break }
            if case .request(let received) = incoming { answer(received) }
        }
        sockets.subscribers.answer(from: log, isTimeUp: false)
        cluster?.journal.answerSubscribers(isTimeUp: false)
        members.answer(from: verdicts)
        sendReplies()
    }

    private mutating func answer(_ received: ReceivedRequest) {
        do throws(ControlError) {
            switch try received.authorized(audit: sockets.access.audit) {
            case .events(let query) where cluster != nil && query.prefix.hasPrefix(EventQuery.clusterPrefix):
                try cluster?.journal.answer(query, received)
            case .events(let query) where query.selection == .news:
                try sockets.subscribers.add(query, rights: received.sender?.rights, sink: received.sink)
            case .events(let query):
                received.sink.put(.success(try log.answer(query, for: received.sender?.rights)))
            case .members(let query):
                try cluster?.journal.requireVerdicts()
                members.scope = cluster?.link.status.scope
                try members.add(query, rights: received.sender?.rights, sink: received.sink, log: verdicts)
            case .history(let request): answer(try request.checked(against: levels), to: received.sink)
            case .incidents: try incidents.link.request(to: received.sink, through: links.publisher)
            case .pastIncidents(let cursor, let limit):
                try incidents.link.request(before: cursor, limit: limit, to: received.sink, through: links.publisher)
            case .availability(let request): incidents.link.availability.ask(.availability(request), to: received.sink)
            case .backup(let id, let offset):
                let answer = try backups.answer(copy: id, from: offset, of: store, journal: cluster?.journal.store)
                if id == nil, received.sender == nil { operatorLog.logBackup(from: received.address) }
                Reply(content: .answer { try WireJSON.encode(answer) }, sink: received.sink).deliver()
            case .detector(let request):
                try forward(request, received.sink)
                if received.sender == nil { operatorLog.log(request, from: received.address) }
            }
        } catch {
            received.sink.put(.failure(error))
        }
    }

    private func forward(_ request: DetectorRequest, _ sink: ReplySink) throws(ControlError) {
        guard links.requests.count < DetectorLoopInput.maxPending else { throw .tooManyRequests }
        if let link = cluster?.link { return link.forward(request, for: sink) }
        links.requests.put(.request(.control(request, request.isChange ? sink.reportingLoss(of: store) : sink)))
    }

    /// A page takes milliseconds to make. Only a second one at the same time is made on this thread, which slows its client down.
    private func answer(_ request: HistoryRequest, to sink: ReplySink) {
        let request = request.limited(by: store, at: links.clocks.wall())
        let page = cluster?.journal.history(request, after: log, store) ?? HistoryPage.maker(for: request, log, store)
        do {
            try historyThread.run(
                { page().json },
                then: { [inputs = links.publisher] json in
                    inputs.put(.reply(Reply(content: .answer { json }, sink: sink)))
                })
        } catch { sink.put(.success(page().json)) }
    }

    private var verdicts: EventLog { cluster?.journal.log ?? log }

    private var sources: ProblemSources {
        ProblemSources(links: links, store: store, incidents: incidents.link, cluster: cluster?.link)
    }

    private func describe(_ status: DetectorStatus) -> StatusAnswer {
        var answer = StatusAnswer(
            epoch: log.epoch, sequence: log.lastSequence,
            uptimeSeconds: (links.now - started).nanoseconds.seconds, levels: status.levelPolicies,
            nodes: status.nodes, heartbeats: status.heartbeats, malformed: status.malformed,
            timestampUncertaintySeconds: status.timestampUncertaintySeconds,
            endpoints: endpoints.addresses,
            stateStore: store.map {
                StatusAnswer.StateStoreStatus(folder: $0.folder, events: $0.eventCount, lost: $0.loss.map { "\($0)" })
            }, limits: links.limits.status(at: links.now),
            holds: links.report.turn(at: links.now).heldGroups.map { $0 ?? "all" },
            overrides: status.policies.overrides, gossip: status.gossip, httpFailure: endpoints.http.failure,
            security: sockets.access.status, cluster: cluster?.link.status)
        let statistics = incidents.link.statistics
        answer.openIncidents = statistics.open?.count
        answer.receivers = statistics.receivers.isEmpty ? nil : statistics.receivers
        answer.cluster?.nodes = cluster?.link.fleet.count
        answer.maintenance = status.maintenance.isEmpty ? nil : status.maintenance
        answer.alertPauses = status.alertPauses.isEmpty ? nil : status.alertPauses
        answer.problems = sources.problems
        answer.silentCarriers = links.report.turn(at: links.now).silentCarriers
        var advice = [links.configurationWatch.warning].compactMap(\.self) + links.downNodes.advice.withLock { $0 }
        advice +=
            status.warnings + sources.warningsOfUnwatchedNodes + links.downNodes.probeWarnings.withLock { $0.advice }
        answer.advice = advice.isEmpty ? nil : advice
        answer.alertScope = incidents.link.notifier.scope
        return answer
    }
}
