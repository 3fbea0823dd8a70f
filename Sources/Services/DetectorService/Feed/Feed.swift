import PhiAccrual
import PhiAvailability
import PhiEvents
import PhiIncidents
import PhiRequests
import PhiStateStore

/// Numbers the events of a detector, and decides when they are stored and published, and when a client gets its reply. Pure.
///
/// A subscriber that has seen an event, and an operator who has got a reply, must find both again after a crash. So everything that
/// leaves the detector passes through one queue, and each step returns a commit together with what may be told once that is stored.
/// Only verdicts overtake, as `EventLanes` describes. A step numbers at most one commit of events, so that beacons and requests get
/// their share while a large fleet starts.
///
/// These always hold, if the effects of each call are carried out before the next call:
///
/// - The events of an epoch are numbered without gaps, and each is in a commit before anyone is told of it.
/// - A reply comes after all events that were in the queue before it.
/// - `Alerting` gets the verdicts in the order of their numbers. In a cluster, it gets those of the cluster instead.
/// - A beacon comes each second, also while `Detection` is stuck.
struct Feed {
    private static let beaconInterval = Duration.seconds(1)

    private(set) var log: EventLog
    /// Nil outside a cluster.
    private(set) var journal: ClusterJournal?
    private(set) var nextBeacon: Instant
    private let levels: [Level]
    private let hasStore: Bool
    private let started: Instant
    private var lanes = EventLanes()
    private var requests: FeedRequests
    private var counter: FeedCounter
    private var lateness = FeedLateness()
    private var folded = FoldedNotices()
    private var eventChanges = EventChanges()
    /// What was last published about the loss of the state store; nil while that works.
    private var storeLoss: (reason: StoreError, since: Instant)?
    private var time: ServiceTime
    private var scope: VerdictScope?
    /// The events of this step, for `Alerting` or the cluster.
    private var passedOn: [EventMessage] = []
    /// They follow the events before them, so that the return of a restarted node does not count for its former start.
    private var absences: [ClusterLink.Report] = []
    private var effects = Effects()

    init(_ log: EventLog, journal: ClusterJournal?, levels: [Level], hasStore: Bool, at time: ServiceTime) {
        self.log = log
        self.journal = journal
        self.levels = levels
        self.hasStore = hasStore
        self.time = time
        started = time.now
        nextBeacon = time.now
        requests = FeedRequests(levels: levels)
        counter = FeedCounter(levels: levels.count, at: time.now)
    }

    /// What `Alerting` must know of the earlier run.
    func start(pauses: [NodeIdentity: Incident.Pause]) -> Mail {
        let verdicts = journal == nil ? log.snapshotForAlerting(at: time.civil) : []
        return Mail(alerting: verdicts + [.tracker(.pauses(pauses, time.civil))])
    }

    var view: View { counter.statistics }
    /// Whether a step is due even without an input.
    var hasWork: Bool { lanes.hasEvents || requests.hasNewSubscribers }
    /// The number of replies that wait for events, or for their turn.
    var waitingReplies: Int { lanes.replyCount }

    func state(with service: any ServiceFacts) -> FeedState {
        FeedState(
            log: log, verdicts: journal?.log ?? log, levels: levels, mistakes: counter.recentMistakes, started: started,
            service: service)
    }

    // MARK: Steps

    /// Queues the inputs, and numbers the next events.
    mutating func step(_ inputs: [Input], _ condition: Condition, at time: ServiceTime) -> Effects {
        begin(condition, at: time)
        for input in inputs { queue(input) }
        follow(storeLoss: condition.storeLoss)
        for _ in 0..<StoreCommit.maxEvents {
            guard let element = lanes.next() else { break }
            switch element {
            case .event(let pending): number(pending)
            case .other(let input): number(input)
            }
        }
        if time.now >= nextBeacon {
            for sum in folded.takeSums(at: time.now) { number(sum, at: time.now) }
            sendBeacon(of: condition.detection)
        } else {
            requests.answerWaiting(from: log, journal, into: &effects)
        }
        return dequeueEffects()
    }

    /// Nil unless a reply is due. Each may take milliseconds, so the caller decides how many fit into its turn.
    mutating func nextReply(_ condition: Condition, at time: ServiceTime) -> Effects? {
        guard let input = lanes.nextReply() else { return nil }
        begin(condition, at: time)
        requests.answer(input, from: log, journal, condition, at: time.civil, into: &effects)
        return dequeueEffects()
    }

    /// A request at the control socket does not wait for the queue. A subscriber that has missed events would only miss more.
    mutating func receive(_ request: ReceivedRequest, _ condition: Condition, at time: ServiceTime) -> Effects {
        begin(condition, at: time)
        requests.answer(.request(request), from: log, journal, condition, at: time.civil, into: &effects)
        return dequeueEffects()
    }

    /// Call it once nothing waits any more.
    mutating func stop(_ condition: Condition, at time: ServiceTime) -> Effects {
        precondition(lanes.isEmpty, "the last events would be lost")
        begin(condition, at: time)
        for notice in folded.takeSums(at: nil) + [.stopped] { number(notice, at: time.now) }
        sendBeacon(of: condition.detection)
        return dequeueEffects()
    }

    /// The events of the last step have left.
    mutating func notePublication(at now: Instant) { counter.published(at: now) }

    /// Gives memory back after a burst of events.
    mutating func releaseExcess() { log.releaseExcess() }

    private mutating func begin(_ condition: Condition, at time: ServiceTime) {
        precondition(time.now >= self.time.now, "time has gone back")
        self.time = time
        scope = condition.scope
    }

    private mutating func dequeueEffects() -> Effects {
        passOn()
        journal?.dequeue(into: &effects)
        precondition(
            effects.published.count == effects.commit.events.count, "an event would be published and not stored")
        return exchange(&effects, with: Effects())
    }

    /// The levels of a node change together, so their events go on together.
    private mutating func passOn() {
        if !passedOn.isEmpty {
            let events = exchange(&passedOn, with: [])
            if journal == nil {
                effects.mail.alerting.append(.tracker(.events(events)))
            } else {
                effects.mail.cluster.append(.published(events))
            }
        }
        if !absences.isEmpty { effects.mail.cluster += exchange(&absences, with: []) }
    }

    private mutating func queue(_ input: Input) {
        switch input {
        case .events(let batch): lanes.append(batch)
        case .numbered(let input): lanes.append(input)
        case .answered(let input): lanes.append(input)
        case .common(let input): journal?.apply(input, time: time.civil)
        case .learned(let page): effects.pages.append(page)
        case .reset(let port): effects.chores.append(.reset(port))
        }
    }

    /// Reports each loss and each of its reasons once, and then its end.
    private mutating func follow(storeLoss reason: StoreError?) {
        guard reason != storeLoss?.reason else { return }
        let since = storeLoss?.since ?? time.now
        storeLoss = reason.map { ($0, since) }
        if let reason { return number(.stateStoreLost("\(reason)."), at: time.now) }
        effects.mail.detection.append(.stateStoreRecovered)
        number(.stateStoreRecovered(time.now - since), at: time.now)
    }

    private mutating func sendBeacon(of detection: Detection.View) {
        let now = time.now
        let turn = detection.asOf(now, forBeaconDueAt: nextBeacon)
        nextBeacon = now + Self.beaconInterval
        counter.note(pending: lanes.count, verdicts: log.counts[levels[0].name] ?? [:], at: now)
        let beacon = turn.completing(log.beacon(of: levels), at: now)
        effects.beacon = beacon
        passOn()
        if journal == nil, let carriers = turn.silentCarriers {
            effects.mail.alerting.append(.tracker(.silentCarriers(carriers)))
        }
        effects.mail.alerting.append(.tracker(.beacon(beacon)))
        requests.answerAll(from: log, journal, after: beacon, heldPausedGroups: turn.heldPausedGroups, into: &effects)
    }

    // MARK: Numbers

    private mutating func number(_ input: Input.Numbered) {
        switch input {
        case .notice(let notice, let now): number(notice, at: now)
        case .tuned(let level, let scope, let policy, let effectivePolicy, let now):
            effects.commit.changes.append(.tuning(level: level, scope, policy))
            number(.tuned(level: level, scope: scope, policy, effectivePolicy: effectivePolicy), at: now)
        case .incident(let change, let now):
            let message = EventMessage(change) { log.nextPlace(on: $0, at: time.civil(of: now)) }
            effects.unlogged.append(message)
            number(message)
        case .absence(let node, let absence):
            if journal != nil { absences.append(.absence(node, absence)) }
            if let notice = log.notice(ofAwayLevels: absence?.levels ?? 0, of: node, at: time.civil) { number(notice) }
        case .changed(let changes): effects.commit.changes += changes
        case .unpublished(_, let change): effects.commit.changes.append(change)
        }
    }

    private mutating func number(_ pending: EventLanes.PendingEvent) {
        let event = pending.event
        let now = time.now
        let publishedLate = max(.zero, now - pending.decided)
        // Notices wait for verdicts. A verdict that overtook others does not show that the feed has caught up.
        let behind = max(publishedLate, now - (lanes.overtakenSince ?? now))
        switch event.isUrgent ? lateness.publish(after: behind, at: now) : nil {
        case .behind: number(.feedBehind(behind), at: now)
        case .caughtUp(let time): number(.feedCaughtUp(time), at: now)
        case nil: break
        }
        effects.commit.changes += eventChanges.changes(after: event, at: time)
        counter.count(event)
        if case .notice(let notice) = event, !folded.admits(notice) { return }
        var message = pending.message(nextIn: log, levels: levels, publishedLate: publishedLate)
        // It cannot get to the cluster now.
        if scope == .local, case .transition(var transition) = message {
            transition.scope = .local
            message = .transition(transition)
        }
        effects.unlogged.append(message)
        number(message)
    }

    private mutating func number(_ notice: ServiceNotice, at now: Instant) {
        counter.count(notice)
        guard folded.admits(notice, at: now) else { return }
        var message = EventMessage(notice) { log.nextPlace(on: $0, at: time.civil(of: now)) }
        if message.labels.isEmpty, message.meaning != .relabelled, let node = message.node {
            message.labels = log.labels[node]
        }
        // The other notices have their own lines in the log.
        if case .node = notice { effects.unlogged.append(message) }
        number(message)
    }

    private mutating func number(_ message: EventMessage) {
        let message = log.addingAwayLevels(to: message)
        let event = StoredEvent(message)
        if hasStore, let change = log.change(by: message) { effects.commit.changes.append(change) }
        effects.commit.events.append(log.append(event, of: message))
        effects.published.append(event)
        guard journal == nil else {
            journal?.add(own: message)
            return passedOn.append(message)
        }
        effects.availability.append(AvailabilityEvent(message, json: event.json))
        if message.kind != .incident { passedOn.append(message) }
    }
}
