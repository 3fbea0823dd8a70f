import Logging
import PhiAccrual
import PhiAvailability
import PhiConfiguration
import PhiDurableFiles
import PhiEvents
import PhiRequests
import PhiStateStore

/// What a detector's part in its cluster tells the `ClusterJournal`.
package enum JournalInput: Sendable {
    /// From a time in which the detector did not run. The log may have it already.
    case past(EventMessage)
    /// etcd no longer has all events of that time.
    case incompletePast
    case events([EventMessage])
    /// The least number of levels at which each node is away in a pause. With 0, the node is heard.
    case awayLevels([(node: NodeIdentity, levels: Int)])
    /// The nodes that this fleet lacks were forgotten meanwhile.
    case stateComplete(ShownFleet)
    /// The detector has caught up, or is alone. Some detector has always listened since this time.
    case listening(since: Timestamp)
}

/// A detector's log of the cluster's verdicts, with its own notices. History, availability, and subscribers without etcd read it.
///
/// It has a state store of its own, because the detector's feed must go on to mean the detector's own verdicts.
struct ClusterJournal {
    private static let maxHeldNotices = 10_000

    private(set) var log: EventLog
    private let hasStore: Bool
    /// Before this time, the detector's own log is the history. Nil if it has always been in a cluster with a journal.
    let since: Timestamp?
    /// The own notices wait until the past has been read, so that times rise. Nil afterwards.
    private var held: [NoticeMessage]? = []
    private var commits: [StoreCommit] = []
    private var availability: [AvailabilityEvent] = []
    private var pauses = LoggedPauses()
    private var isPastComplete = true
    /// The time of the first past event of this run.
    private var startOfPast: Timestamp?
    /// The last sequence of earlier runs, and their last time in Unix nanoseconds.
    private let earlierSequence: UInt64
    private var endOfEarlierRuns = Int64.min
    /// The incidents that ended while the detector did not run. Its own tracker ends those again that it had open.
    private var missedEnds: Set<String> = []
    /// The notice about a time in which no detector listened, until it is passed on.
    private var downtimeOfCluster: NoticeMessage?

    init(log: EventLog, hasStore: Bool, since: Timestamp?) {
        self.log = log
        self.hasStore = hasStore
        self.since = since
        earlierSequence = log.lastSequence
        for event in log.recentEvents(since: 0, limit: .max) where !event.isDropped {
            endOfEarlierRuns = max(endOfEarlierRuns, event.at)
            // Only notices and the forgetting of a node affect its pauses.
            guard event.verdict == nil || event.verdict == .forgotten else { continue }
            if let message = try? EventMessage(json: event.unpacked.json) { _ = pauses.admits(message) }
        }
    }

    /// - Returns: The journal, its state store, and what availability must read of its earlier runs.
    static func open(
        _ configuration: ServiceConfiguration, hasOwnPast: Bool, driver: StoreWriter.Driver,
        _ surroundings: Surroundings
    ) throws -> (journal: ClusterJournal, store: StoreWriter?, past: EarlierEvents) {
        var own = configuration
        own.state = configuration.state.map { "\($0)/cluster" }
        let recovered = try RecoveredState(
            of: own, clocks: surroundings.clocks, driver: driver, logger: surroundings.logger)
        let file = own.state.map { DurableFile(path: "\($0)/since", layout: .text) }
        var time = (try? file?.read()).flatMap { Int64(String(decoding: $0, as: UTF8.self).trimmedSetting) }
        if time == nil {
            let start = hasOwnPast ? surroundings.clocks.wall() : 0
            try? file?.write(Array("\(start)\n".utf8))
            time = start
        }
        let since = time.flatMap { $0 > 0 ? Timestamp(unixNanoseconds: $0) : nil }
        let log = try recovered.restoringLog(of: own)()
        let journal = ClusterJournal(log: log, hasStore: recovered.store != nil, since: since)
        return (journal, recovered.store, recovered.earlierEvents(in: log))
    }

    mutating func apply(_ input: JournalInput, time: Timestamp) {
        switch input {
        case .past(let event): add(past: event)
        case .incompletePast: isPastComplete = false
        case .events(let events):
            for event in events
            where held == nil || event.kind == .transition || event.isAboutPause || PresentLife(event) != nil {
                append(missedNotice(before: event, at: time) ?? event)
            }
        case .awayLevels(let all):
            for (node, levels) in all {
                let count = levels > 0 ? max(levels, log.away.levels(of: node)) : 0
                if let notice = log.notice(ofAwayLevels: count, of: node, at: time) { append(notice) }
            }
        case .stateComplete(let nodes):
            for case (let level?, let group?, let name?) in log.state.filter({ !$0.isDropped }).map(
                \.names)
            {
                guard let node = try? NodeIdentity(group: group, name: name), nodes[node] == nil else {
                    continue
                }
                append(
                    .transition(TransitionMessage(forgetting: node, level: level, cause: nil, at: time)))
            }
        case .listening(let start):
            for own in held.take() ?? [] {
                let notice = correctingClock(of: own, at: time)
                guard let common = isPastComplete ? limitingAbsence(in: notice, to: start) : notice else { continue }
                if common.place.at != notice.place.at { downtimeOfCluster = common }
                append(.notice(common))
            }
        }
    }

    /// A verdict that the log has already may be on a later life of the node, or come with other labels.
    private func missedNotice(before event: EventMessage, at time: Timestamp) -> EventMessage? {
        guard case .transition(let present) = event, let last = log.lastTransition(on: event.topic),
            last.verdict == present.to, case .transition(let known)? = try? EventMessage(last.unpacked)
        else { return nil }
        return NoticeMessage(from: known, to: present, at: time).map(EventMessage.notice)
    }

    /// Whether the log lacks an event from etcd. The stored position lags by some seconds, so the first events may be in the log already.
    private func isNews(_ past: EventMessage) -> Bool {
        let time = past.place.at.unixNanoseconds
        guard time > since?.unixNanoseconds ?? .min else { return false }
        // `LoggedPauses` leaves out repeated ones.
        if past.isAboutPause { return true }
        // The log has this detector's own notice about an incident, which may be up to a second earlier.
        guard past.kind == .transition else { return time > endOfEarlierRuns + 1_000_000_000 }
        guard let last = log.lastTransition(on: past.topic) else { return true }
        // After one new verdict on a node, all further ones are new. Their times may go back, because they come from several clocks.
        let isLastOfThisRun = last.sequence > earlierSequence
        return isLastOfThisRun || time > last.at
    }

    private mutating func add(past event: EventMessage) {
        guard isNews(event) else { return }
        if let id = event.closedIncident?.id, !missedEnds.insert(id).inserted { return }
        let last = log.lastTransition(on: event.topic)
        let start = startOfPast ?? event.place.at
        startOfPast = start
        // A restored log is empty. Without this, the node would seem unwatched until its next verdict.
        if last == nil, isPastComplete, case .transition(let change) = event, change.from == .trusted,
            let node = event.node
        {
            var earlier = TransitionMessage(about: node, level: change.level)
            earlier.to = .trusted
            earlier.scope = .cluster
            earlier.incarnation = change.incarnation
            earlier.labels = change.labels
            earlier.place.at = start
            earlier.explanation = "The cluster trusted the node before this log began."
            append(.transition(earlier))
        }
        append(event)
    }

    mutating func add(own event: EventMessage) {
        guard case .notice(let notice) = event, !event.isPassedOnByCluster, !event.isAboutPause, notice.kind != .hold
        else { return }
        switch notice.meaning {
        // The cluster decides that.
        case .absence: return
        // These say that one detector could not judge, while the cluster could.
        case .detectorStopped, .detectorPaused, .machineSuspended, .overloaded, .caughtUp, .clockStepped: return
        default: break
        }
        if let id = event.closedIncident?.id, missedEnds.remove(id) != nil { return }
        guard held?.count ?? .max < Self.maxHeldNotices else { return append(event) }
        held?.append(notice)
    }

    /// The detector may have started with a clock that was behind. The time of this log is the cluster's, which has not gone back.
    private func correctingClock(of notice: NoticeMessage, at time: Timestamp) -> NoticeMessage {
        guard case .detectorStarted = notice.meaning, notice.place.at.unixNanoseconds < endOfEarlierRuns,
            time.unixNanoseconds > endOfEarlierRuns
        else { return notice }
        var notice = notice
        notice.place.at = time
        notice.meaning = .detectorStarted(awaySeconds: (time.unixNanoseconds - endOfEarlierRuns).seconds)
        return notice
    }

    /// Of a detector's downtime, only that part is unknown in which no other detector listened.
    /// - Returns: Nil for the start of a detector whose cluster has listened all the time.
    private func limitingAbsence(in notice: NoticeMessage, to listeningSince: Timestamp) -> NoticeMessage? {
        guard case .detectorStarted(let away?) = notice.meaning, listeningSince < notice.place.at else { return notice }
        // The time before the journal began is known only from the detector's own log.
        if let since, notice.place.at.unixNanoseconds.subtractingSaturated(since.unixNanoseconds).seconds < away {
            return notice
        }
        var notice = notice
        let unknown =
            away - notice.place.at.unixNanoseconds.subtractingSaturated(listeningSince.unixNanoseconds).seconds
        guard unknown > 0 else { return nil }
        notice.meaning = .detectorStarted(awaySeconds: unknown)
        notice.place.at = listeningSince
        return notice
    }

    private mutating func append(_ event: EventMessage) {
        guard pauses.admits(event) else { return }
        // A detector that was away passes on labels that the cluster has already.
        if event.meaning == .relabelled, !event.labels.isEmpty, event.node.map({ log.labels[$0] }) == event.labels {
            return
        }
        var event = log.addingAwayLevels(to: event)
        if case .transition(var change) = event {
            let last = log.lastTransition(on: event.topic)?.verdict
            guard last ?? .forgotten != change.to else { return }
            change.from = last ?? .new
            event = .transition(change)
        }
        event.place = log.nextPlace(on: event.topic, at: max(event.place.at, since ?? event.place.at))
        let stored = StoredEvent(event)
        if commits.last?.events.count ?? .max >= StoreCommit.maxEvents { commits.append(StoreCommit()) }
        if hasStore, let change = log.change(by: event) { commits[commits.count - 1].changes.append(change) }
        commits[commits.count - 1].events.append(log.append(stored, of: event))
        availability.append(AvailabilityEvent(event, json: stored.json))
    }

    mutating func dequeue(into effects: inout Feed.Effects) {
        effects.commitsOfJournal += exchange(&commits, with: [])
        effects.availability += exchange(&availability, with: [])
        if let notice = downtimeOfCluster.take() { effects.mail.cluster.append(.downtime(notice)) }
    }

    func requireVerdicts() throws(ControlError) {
        guard held == nil else {
            throw ControlError(.busy, "the detector has not read the verdicts of its cluster yet")
        }
    }

    /// Makes a page of the history, which begins in the detector's own log.
    func history(_ request: HistoryRequest, after own: EventLog, _ stores: FeedStores)
        -> @Sendable () -> HistoryPage
    {
        guard let since, request.from < since else { return HistoryPage.maker(for: request, log, stores.ofJournal) }
        var earlier = request
        earlier.to = min(request.to, since)
        let page = HistoryPage.maker(for: earlier, own, stores.own)
        return { request.to > since ? page().continuing(at: since) : page() }
    }
}

extension TransitionMessage {
    package init(forgetting node: NodeIdentity, level: String, cause: Evidence.Cause?, at time: Timestamp) {
        self.init(about: node, level: level)
        to = .forgotten
        self.cause = cause?.rawValue
        scope = .cluster
        place.at = time
        explanation = "The cluster no longer knows the node."
    }
}
