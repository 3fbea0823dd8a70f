import PhiAccrual
import PhiIncidents
import Testing

/// Gives a feed to the real `IncidentTracker`, as the detector's service does, and notes what receivers are told.
struct Observer {
    enum Batching: CaseIterable {
        /// The tracker advances after each event, and some time passes before the next one.
        case eachAlone
        /// All events of an instant arrive together.
        case byInstant
        /// The first event of a batch waits for the events that follow within `longestDelay`.
        case delayed
    }
    static let longestDelay = Duration.milliseconds(100)

    private(set) var alerts = AlertRecord()
    private let batching: Batching
    private var tracker: IncidentTracker
    private var now = Instant(worldTime: 0)
    private var batch: [EventMessage] = []
    private var batchDue: Instant?
    /// The events that the tracker has got. A snapshot is made of them.
    private var delivered: [EventMessage] = []
    private var awaitedProbes: Set<String> = []

    init(of feed: Feed, in story: Story, _ batching: Batching) throws {
        self.batching = batching
        tracker =
            Watch([:]) { settings in
                settings.waits = story.configuration.waits
                settings.level = story.configuration.level == "suspect" ? nil : story.configuration.level
            }.tracker
        for (instant, entry) in feed.entries {
            try run(to: instant)
            try take(entry)
        }
        try run(to: Instant(worldTime: story.end))
    }

    private mutating func take(_ entry: Feed.Entry) throws {
        switch entry {
        case .event(let event): receive(event)
        case .failedProbe(let node):
            guard awaitedProbes.remove(node.path) != nil else { return }
            let notice = NodeNotice(.probeFailed(reason: "no answer"), identity(node.path))
            let place = EventPosition(epoch: 1, sequence: 1, previous: 0, at: now.wallTime)
            receive(.notice(NoticeMessage(notice, at: place)))
        case .question(let node, let answer):
            let outlook = tracker.forecast.outlook(of: identity(node.path), explainedBy: answer)
            alerts.note(forecast: outlook?.secondsLeft, for: node.path, at: now.worldTime)
        case .restartOfObserver: try restart()
        }
    }

    private mutating func receive(_ event: EventMessage) {
        batch.append(event)
        switch batching {
        case .eachAlone:
            now = now + .microseconds(20)
            deliverBatch()
        case .byInstant: batchDue = now
        case .delayed: batchDue = batchDue ?? now + Self.longestDelay
        }
    }

    private mutating func deliverBatch() {
        tracker.apply(.events(batch), at: now)
        delivered += batch
        batch = []
        batchDue = nil
        advance()
    }

    private var nextDuty: Instant? {
        guard let batchDue else { return tracker.nextDeadline }
        return min(batchDue, tracker.nextDeadline ?? batchDue)
    }

    /// Does all that is due before this instant.
    private mutating func run(to end: Instant) throws {
        var turnsWithoutProgress = 0
        while let next = nextDuty, next < end {
            turnsWithoutProgress = next > now ? 0 : turnsWithoutProgress + 1
            if turnsWithoutProgress == 10 { try #require(Bool(false), "the deadline stays at \(now.worldTime)") }
            now = max(now, next)
            if next == batchDue { deliverBatch() } else { advance() }
        }
        now = max(now, end)
    }

    private mutating func advance() {
        let update = tracker.advance(to: now, time: now.wallTime)
        awaitedProbes.formUnion(update.awaitedProbes.ofSuspected.map(\.description))
        alerts.note(update, at: now.worldTime)
    }

    // MARK: Restarts

    private mutating func restart() throws {
        deliverBatch()
        let saved = tracker.saved(at: now, time: now.wallTime)
        tracker = try IncidentTracker(tracker.settings, restoring: saved, at: now, time: now.wallTime)
        awaitedProbes = []
        let present = PresentState(after: delivered, at: now.wallTime)
        let verdicts = present.transitions.mapValues { $0.sorted { $0.key < $1.key }.compactMap { NodeVerdict($1) } }
        tracker.apply(.snapshot(VerdictSnapshot(firstLevel: "suspect") { AnySequence(verdicts[$0] ?? []) }), at: now)
        tracker.apply(.missedEvents(present.laterEvidence), at: now)
        tracker.apply(.pauses(present.pauses, now.wallTime), at: now)
        tracker.apply(.silentCarriers(present.silentCarriers.sorted()), at: now)
        advance()
    }
}

/// What the service tells an observer that has just started.
private struct PresentState {
    private static let codesOfEvidence = ["connection-closed", "failure-reported", "heard-again", "silent-again"]

    /// The last transitions, by level and node.
    var transitions: [String: [String: TransitionMessage]] = [:]
    /// The notices about suspected nodes that have followed their suspicions.
    var laterEvidence: [EventMessage] = []
    var pauses: [NodeIdentity: Incident.Pause] = [:]
    var silentCarriers: Set<Carrier> = []

    init(after events: [EventMessage], at time: Timestamp) {
        for event in events {
            switch event {
            case .transition(let transition):
                transitions[transition.level, default: [:]][event.path ?? ""] = transition
                if transition.level == "suspect" { laterEvidence.removeAll { $0.path == event.path } }
            case .notice(let notice):
                if notice.meaning.isAboutWithheldTrust { laterEvidence.removeAll { $0.path == event.path } }
                if Self.codesOfEvidence.contains(notice.code) { laterEvidence.append(event) }
                if let path = event.path { notePause(in: notice, of: identity(path)) }
                noteCarrier(in: notice)
            }
        }
        pauses = pauses.filter { $0.value.until > time }
    }

    private mutating func notePause(in notice: NoticeMessage, of node: NodeIdentity) {
        guard case .paused(let seconds?) = notice.meaning else { return }
        let end = Timestamp(unixNanoseconds: notice.place.at.unixNanoseconds + Int64(seconds * 1e9))
        pauses[node] = Incident.Pause(until: end, reason: "")
    }

    private mutating func noteCarrier(in notice: NoticeMessage) {
        guard let carrier = notice.carrierID else { return }
        silentCarriers.remove(carrier)
        if notice.meaning == .carrierSilent { silentCarriers.insert(carrier) }
    }
}
