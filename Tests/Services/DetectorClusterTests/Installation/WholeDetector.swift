import PhiAccrual
import PhiAvailability
import PhiEvents
import PhiIncidents
import PhiRequests

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications
@testable import WholeServiceTests

/// A detector, alone or in a cluster, with its incidents, receivers, and history.
final class WholeDetector {
    /// What its state folder has.
    struct Folder {
        var state = ClusteredDetector.State()
        var policies: PolicyTable?
        var ledgers = SavedLedgers()
        var incidents: [UInt8]?
        var log = EventLog(epoch: 1, capacity: 1000)
        var book = AvailabilityBook(levels: WholeDetector.levels, maxAge: .seconds(86_400))
    }

    static let levels = ["suspect", "evict"]

    let name: String
    let run: DetectorRun
    /// Nil outside a cluster.
    let member: ClusteredDetector?
    var reachesReceivers = true
    var forwardedPings: [PendingPing] = []
    var undeliveredAnswers: [PingAnswer] = []
    var asksPeers = false
    var isDiskFull = false
    /// The notices about failed runs that it has shown.
    var failureNotices = 0
    private var folder: Folder
    private var tracker: IncidentTracker
    private var reconciler: Reconciler
    private let server: EtcdServer
    private var journal: ClusterJournal?

    private var now: Instant { server.now }
    private var time: Timestamp { run.fleet.civilTime(of: now) }

    /// - Parameter replicas: Nil outside a cluster.
    init(
        _ name: String, replicas: Int?, folder: Folder, receivers: [Receiver], server: EtcdServer,
        hold: HoldRule?, clockError: Duration = .zero, hasListen: Bool = true
    ) throws {
        let levels = try zip(Self.levels, ["timeout=4s", "timeout=1h"]).map {
            try Level(name: $0, policy: Policy(parsing: $1))
        }
        var configuration = Detector.Configuration(levels: levels, model: .adaptive(), seed: 1)
        configuration.wallOffset = Timestamp(virtual: Instant(nanoseconds: 0)).unixNanoseconds
        configuration.rules.all.hold = hold
        configuration.policies = folder.policies ?? configuration.policies
        member = try replicas.map {
            try ClusteredDetector(
                name, replicas: $0, state: folder.state, server: server, clockError: clockError,
                address: hasListen ? name : "",
                configuration: configuration)
        }
        run = member?.run ?? DetectorRun(configuration, state: folder.state.run, at: server.now)
        reconciler = Reconciler(
            receivers, restoring: folder.ledgers, isInCluster: replicas != nil, seed: 1, at: server.now)
        tracker = IncidentTracker(IncidentSettings(), at: server.now, time: run.fleet.civilTime(of: server.now))
        self.name = name
        self.folder = folder
        self.server = server
        reconciler.origin = PhiNotifications.Origin(scope: "site", page: nil)
        if let saved = folder.incidents {
            tracker = try IncidentTracker(IncidentSettings(), restoring: saved, at: now, time: time)
        }
        let pauses = folder.state.run.pauses.mapValues {
            Incident.Pause(until: Timestamp(virtual: $0.until), reason: $0.reason)
        }
        tracker.apply(.pauses(pauses, time), at: now)
        reconciler.synchronize(open: tracker.open, closed: tracker.recentlyClosed, at: now, time: time)
        guard let member else {
            run.fleet.updateExpectations(shards: Set(0...255), at: now)
            tracker.apply(.snapshot(VerdictSnapshot(firstLevel: "suspect") { _ in AnySequence([]) }), at: now)
            return
        }
        journal = ClusterJournal(log: folder.log, hasStore: false, since: nil)
        member.receivers = reconciler.statuses
        member.onEvents = { [unowned self] in for event in $0 { journal?.add(own: event) } }
        member.onEffects = { [unowned self] effects in
            forwardedPings += effects.forwardedPings
            undeliveredAnswers += effects.pingAnswers
            if effects.asksPeers { asksPeers = true }
            for input in effects.incidents { tracker.apply(input, at: now) }
            for input in effects.journal { journal?.apply(input, time: time) }
            for case .events(let events) in effects.journal { count(events) }
        }
    }

    var backup: Folder {
        var copy = kill()
        copy.state.memory = ClusterMemory(position: copy.state.memory.position)
        return copy
    }

    func kill() -> Folder {
        readJournal()
        folder.state = member?.state(isLearned: true, at: now) ?? folder.state
        folder.policies = run.detector.policies
        folder.ledgers = reconciler.saved
        folder.incidents = tracker.saved(at: now, time: time)
        folder.log = journal?.log ?? folder.log
        return folder
    }

    private func readJournal() {
        var effects = Feed.Effects()
        journal?.dequeue(into: &effects)
        for event in effects.availability { folder.book.apply(event) }
    }

    private func count(_ events: [EventMessage]) {
        for case .runFailed? in events.map(\.meaning) { failureNotices += 1 }
    }

    // MARK: What people see

    /// The labels of a node, and how the last runs of a job have ended.
    /// - Parameter second: The runs up to this second, and their retries, are left out.
    func details(of node: NodeAnnouncement, runsSince second: Int?) -> String {
        let labels = member?.part.fleet[node.identity]?.labels ?? run.fleet.labels[node.identity]
        guard let state = states[node.identity.description] else { return "not shown" }
        guard state != .left else { return "left" }
        let first = Timestamp(virtual: Instant(nanoseconds: 0) + .seconds(second.map { $0 + 10 } ?? 0)).unixNanoseconds
        let runs = run.detector.inspector.job(of: node.key, at: now)?.runs.filter { $0.time > first }.suffix(6) ?? []
        return "\(labels) \(runs.map { "\($0.pings) \($0.status) \($0.reason)" })"
    }

    /// What the status and the page show.
    var states: [String: NodeStatus.State] {
        Dictionary(uniqueKeysWithValues: glances.map { ($0.identity.description, $0.state) })
    }

    private var glances: [NodeGlance] {
        var all: [NodeGlance] = []
        var cursor: Int? = 0
        while let start = cursor {
            let (page, next) = run.fleet.glances(from: start, limit: 5, at: now)
            all += page
            cursor = next
        }
        return all
    }

    var problems: [Problem] {
        let view = Detection.View(at: now, listening: .yes, heldGroups: run.detector.heldGroups)
        let health = ServiceHealth(
            now: now, detection: view, alerting: Alerting.View(at: now), cluster: member?.part.status,
            receivers: reconciler.statuses)
        return health.problems.listed(with: tracker.open)
    }

    var exitStatus: Int { problems.isEmpty && !states.values.contains(.suspected) ? 0 : 1 }

    var headline: Headline {
        let conditions = glances.map { $0.condition(downNodes: tracker.downNodes) }
        var headline = Headline(incidents: OpenIncidents(tracker.open)) { wanted in conditions.count { $0 == wanted } }
        headline.mention(problems)
        return headline
    }

    /// By node.
    func availability(from start: Instant, for time: Duration) throws -> [String: AvailabilityAnswer.Times<Double>] {
        var request = AvailabilityRequest()
        request.from = Timestamp(virtual: start)
        request.to = Timestamp(virtual: start + time)
        let rows = try folder.book.answer(request, defaultLevel: "suspect", at: self.time).nodes
        return Dictionary(uniqueKeysWithValues: rows.map { ("\($0.group ?? "")/\($0.node ?? "")", $0.seconds) })
    }

    var nodesInIncidents: Set<Set<String>> { Set(tracker.open.filter { !$0.isSilenced }.map { Set($0.nodes) }) }
    var isDeaf: Bool { member?.part.member.hearing.isDeaf == true }

    var isFrozen: Bool { member?.frozenSince != nil }

    // MARK: Time

    /// Call it once a second.
    func send(deliver: (Delivery) throws -> Outcome) throws {
        if let standing = member?.part.standing {
            readJournal()
            reconciler.note(isCovered: standing.isCovered(at: now), at: now, time: time)
            reconciler.assume(standing.role(of: name, at: now), inheritance: standing.inheritance, at: now, time: time)
        } else {
            let events = run.dequeueMessages(at: now)
            for event in events { folder.book.apply(AvailabilityEvent(event, json: [])) }
            tracker.apply(.events(events), at: now)
            count(events)
        }
        var beacon = Beacon(epoch: 1, sequence: 0, levels: [:])
        beacon.holds = run.holds.map { $0 ?? "all" }
        tracker.apply(.beacon(beacon), at: now)
        tracker.apply(.health(.stateStore, isDiskFull ? "The disk is full" : nil), at: now)
        let update = tracker.advance(to: now, time: time)
        member?.troubles = tracker.open.filter(\.impairsDetector).map(\.summary)
        if !update.isEmpty, tracker.hasSnapshot {
            let place = EventPosition(epoch: 0, sequence: 0, previous: 0, at: time)
            member?.report(.published(update.notices.map { EventMessage($0) { _ in place } }))
            member?.report(.incidents(tracker.savedForOthers(at: now, time: time)))
        }
        if !update.states.isEmpty { reconciler.update(update, at: now, time: time) }
        for key in reconciler.keys {
            while case .send(let delivery)? = reconciler.next(for: key, at: now, time: time) {
                _ = reconciler.finish(
                    delivery, for: key, with: reachesReceivers ? try deliver(delivery) : .unavailable("no route"),
                    at: now, time: time)
            }
        }
        member?.receivers = reconciler.statuses
        guard exchange(&reconciler.isUnsaved, with: false), let alerts = reconciler.shared(at: time) else { return }
        member?.report(.alerts(try WireJSON.encode(alerts)))
    }
}
