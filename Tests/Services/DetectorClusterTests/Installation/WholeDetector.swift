import HeartbeatProtocol
import Incidents
import PhiAccrual
import StateStore

@testable import DetectorCluster
@testable import DetectorService
@testable import Notifications

/// A detector from its nodes to its receivers, alone or in a cluster: the real parts, without their threads and files.
final class WholeDetector {
    /// What its state folder has.
    struct Folder {
        var nodes: [PersistedNode] = []
        var verdicts: [NodeIdentity: [TransitionMessage?]] = [:]
        var pauses: [Int64: StoredSelectionPause] = [:]
        var policies: PolicyTable?
        var progress: RecordExchange.Progress?
        var ledgers = SavedLedgers()
        var log = EventLog(epoch: 1, capacity: 1000)
        var book = AvailabilityBook(levels: WholeDetector.levels, maxAge: .seconds(86_400))
        /// How many changes in etcd the log has.
        var position = 0
    }
    static let levels = ["suspect", "evict"]
    private static let wallOffset = Timestamp(virtual: Instant(nanoseconds: 0)).unixNanoseconds

    let name: String
    let etcd: EtcdConnection?
    var isCutFromNodes = false
    private var fleet: WatchedFleet<AdaptiveModel>
    private var folder: Folder
    private var tracker = IncidentTracker(IncidentSettings())
    private var reconciler: Reconciler
    private let server: EtcdServer
    private var session: ClusterSession<EtcdConnection>?
    private var incidents: ClusterIncidents?
    private var journal: ClusterJournal?
    private let availabilityLink: AvailabilityLink
    private var standing: ClusterStanding
    private var isJoined = false
    private var keptPings: [Ping] = []
    private var hasReadState = false

    private var now: Instant { server.now }
    private var time: Timestamp { Timestamp(virtual: now) }
    var takesPart: Bool { session == nil || isJoined && etcd?.isCut == false && session?.sharing?.mayVote == true }

    /// - Parameter replicas: Nil outside a cluster.
    init(_ name: String, replicas: Int?, folder: Folder, receivers: [Receiver], server: EtcdServer) throws {
        let now = server.now
        var events: [Event] = []
        let detector = try Self.restore(folder, at: now, into: &events)
        let plan = PausePlan(Array(folder.pauses.values), windows: [], wallOffset: Self.wallOffset)
        fleet = WatchedFleet(detector, labels: NodeLabels(), pauses: plan, wallOffset: Self.wallOffset, at: now)
        reconciler = Reconciler(receivers, restoring: folder.ledgers, isInCluster: replicas != nil, seed: 1, at: now)
        standing = ClusterStanding(at: now)
        etcd = replicas == nil ? nil : EtcdConnection(to: server)
        availabilityLink = try AvailabilityLink()
        self.name = name
        self.folder = folder
        self.server = server
        reconciler.origin = Notifications.Origin(scope: "site", page: nil)
        reconciler.synchronize(open: [], at: now, time: time)
        guard let etcd else {
            fleet.updateExpectations(shards: Set(0...255), at: now)
            tracker.apply(.snapshot(VerdictSnapshot(firstLevel: "suspect") { _ in AnySequence([]) }), at: now)
            return
        }
        let nodes = CommonNodes(levels: Self.levels)
        fleet.sharing = FleetSharing(nodes)
        journal = ClusterJournal(log: folder.log, store: nil, since: nil, nodes)
        incidents = ClusterIncidents(
            cluster: "c", detector: name, levels: Self.levels, IncidentSettings(), nodes, at: now)
        let member = ClusterMember(
            name: name, cluster: "c", levels: Self.levels, retention: .seconds(86_400), joinWithin: .seconds(60))
        session = ClusterSession(
            member,
            ClusterIdentity(cluster: "c", id: "id", levels: Self.levels, replicas: replicas, presence: "suspect"),
            etcd: etcd)
        session?.sharing = ClusterSharing(folder.progress, started: time)
        session?.sharing?.canSend = true
        let restored = folder.verdicts.values.joined().compactMap { $0.map(EventMessage.transition) }
        session?.receive(.restored { restored }, at: now)
        incidents?.receive(own: restored, at: now, time: time)
        for case (let node, let last?) in folder.verdicts.mapValues({ $0[0] }) {
            _ = fleet.announce(try NodeAnnouncement(identity: node, labels: last.labels), at: now)
        }
        change(.follow, NodeSelection())
    }

    private static func restore(_ folder: Folder, at now: Instant, into events: inout [Event]) throws -> Detector<
        AdaptiveModel
    > {
        let levels = try zip(levels, ["timeout=4s", "timeout=1h"]).map {
            try Level(name: $0, policy: Policy(parsing: $1))
        }
        var configuration = Detector<AdaptiveModel>.Configuration(levels: levels, model: .init(), seed: 1)
        configuration.wallOffset = wallOffset
        configuration.policies = folder.policies ?? configuration.policies
        var detector = Detector(configuration)
        for node in folder.nodes {
            guard let verdicts = folder.verdicts[node.identity] else { continue }
            detector.restore(
                node.identity, key: node.key, bytes: node.bytes, verdicts: verdicts.map { $0?.to },
                incarnation: verdicts[0]?.incarnation ?? 0,
                persistedArrival: node.lastArrival, soonest: now + SelfObservation.reconnectionTime,
                latest: now + .seconds(60), at: now, into: &events)
        }
        return detector
    }

    var backup: Folder {
        var copy = kill()
        copy.progress = nil
        return copy
    }

    func kill() -> Folder {
        folder.nodes = fleet.detector.inspector.persistedNodes(from: 0, limit: .max, at: now).page
        folder.policies = fleet.detector.policies
        folder.progress = session?.sharing?.records.progress
        folder.ledgers = reconciler.saved
        folder.log = journal?.log ?? folder.log
        return folder
    }

    // MARK: Nodes and operators

    func receive(_ heartbeat: Heartbeat, of node: NodeAnnouncement) {
        guard !isCutFromNodes, fleet.watches(node.key) else { return }
        if fleet.isNews(inPing: node) { _ = fleet.announce(node, at: now) }
        fleet.apply(.heartbeats([heartbeat], at: now))
    }

    func receive(_ ping: Ping, isShared: Bool = false) {
        if !isShared, (try? session?.share([ping])) != true, session?.member.isWatched(ping.node.identity) == false {
            keptPings.append(ping)
        }
        guard fleet.watches(ping.node.key), fleet.announce(ping.node, at: now) else { return }
        fleet.receive(ping, at: now)
    }

    func change(_ action: BulkChange.Action, _ selection: NodeSelection, sink: ReplySink? = nil) {
        var change = BulkChange(action: action, selection: selection, sink: sink)
        while (try? change.proceed(in: &fleet, at: now)) == true {}
    }

    func tune(_ scope: PolicyScope, to policy: Policy?) {
        let change: SharedChange =
            policy.map { .put(.tuning(level: "suspect", scope, $0)) } ?? .remove(.tuning(level: "suspect", scope))
        apply(.adopt([change]))
        fleet.sharing?.note(change)
    }

    /// What the status and the page show.
    var states: [String: NodeStatus.State] {
        Dictionary(uniqueKeysWithValues: glances.map { ($0.identity.description, $0.state) })
    }

    private var glances: [NodeGlance] {
        var all: [NodeGlance] = []
        var cursor: Int? = 0
        while let start = cursor {
            let (page, next) = fleet.glances(from: start, limit: 5, at: now)
            all += page
            cursor = next
        }
        return all
    }

    private var problems: [Problem] {
        var facts = ProblemFacts()
        facts.holds = fleet.detector.heldGroups.map { $0 ?? "all" }
        facts.incidents = tracker.open
        facts.receivers = reconciler.statuses
        return facts.problems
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
    var isDeaf: Bool { session?.member.hearing.isDeaf == true }

    // MARK: Time

    func advance() { fleet.advance(to: now) }

    /// - Returns: Whether it has more to do.
    func turn() -> Bool {
        publish()
        guard var session = session.take() else { return false }
        var isBusy = false
        do {
            if !isJoined { isJoined = try session.join { _ in } }
            if isJoined { isJoined = try session.follow() }
            if isJoined, !keptPings.isEmpty, try session.share(keptPings) { keptPings = [] }
            readFeed()
            session.sharing?.knowsVerdicts = true
            session.member.note(
                isListening: session.sharing?.mayVote == true,
                holds: fleet.detector.heldGroups.map { $0.map(GroupName.init) ?? .all }, at: now)
            isBusy = try !isJoined || session.act() != nil
            if session.member.isRegistered, session.sharing?.mayVote == true {
                session.sharing?.update(&standing, of: session.member, at: now)
            }
        } catch {
            isJoined = false
            standing.problem = "\(error)"
            session.member.goOnAlone(at: now)
        }
        let requests = session.member.dequeueRequests()
        let pings = session.dequeuePings()
        self.session = session
        for ping in pings { receive(ping, isShared: true) }
        for request in requests { apply(request) }
        return isBusy || !requests.isEmpty || !pings.isEmpty
    }

    private func readFeed() {
        func events(in versions: some Collection<KeyVersion>) -> [ClusterEvent] {
            let keys = ClusterKeys(cluster: "c")
            let feed = versions.filter { $0.key.hasPrefix(keys.feed.start) }
            let all =
                feed.compactMap { ClusterEvent($0) { _ in false } }
                + feed.flatMap { SharedHistory.events(in: $0, of: keys) }
            return all.sorted { $0.message.place.sequence < $1.message.place.sequence }
        }
        let changes = events(in: server.data.history[folder.position...])
        folder.position = server.data.history.count
        if exchange(&hasReadState, with: true) {
            for event in changes { incidents?.receive(.event(event.message), at: now, time: time) }
            return
        }
        for event in changes {
            log(.past(event.message))
            incidents?.receive(.past(event.message), at: now, time: time)
        }
        incidents?.receive(
            .incidents(SharedHistory.incidents(in: server.data.keys["/phi/c/incidents"])), at: now, time: time)
        for event in events(in: server.data.keys.values) where event.isState(withAmendments: true) {
            incidents?.receive(.event(event.message), at: now, time: time)
        }
        incidents?.receive(.live, at: now, time: time)
        log(.stateComplete)
    }

    private func log(_ input: ClusterJournal.Input) {
        journal?.apply(input, to: availabilityLink, time: time)
        for event in availabilityLink.dequeueEvents() { folder.book.apply(event) }
    }

    private func apply(_ request: ClusterLink.Request) {
        var adoption = Adoption(at: now)
        switch request {
        case .watch(let shards):
            fleet.updateExpectations(shards: shards, at: now)
            change(.release(keeping: shards), NodeSelection())
        case .expect(let node, let time): fleet.expect(node, within: time, at: now)
        case .expectNoLonger(let node): fleet.expectNoLonger(node, at: now)
        case .reportSilence(let node): session?.receive(.silence(node, fleet.silence(of: node, at: now)), at: now)
        case .adopt(let changes): adoption.apply(changes, to: &fleet)
        case .catchUp(let state):
            adoption.catchUp(with: state, &fleet)
            publish()
            log(.listening(since: Timestamp(unixNanoseconds: state.listeningSince)))
            session?.receive(.caughtUp, at: now)
        }
        if adoption.hasChangedPauses { change(.follow, NodeSelection()) }
    }

    private func publish() {
        let place = EventPosition(epoch: 0, sequence: 0, previous: 0, at: time)
        let batch = fleet.dequeueEvents(at: now)
        var messages: [EventMessage] = []
        for event in batch?.events ?? [] {
            var message = EventMessage(event, levels: fleet.detector.levels) { _, _ in place }
            defer { messages.append(message) }
            guard let node = event.subject else { continue }
            message.labels = batch?.labels[node] ?? [:]
            if case .notice(let notice) = event, notice.code == .paused { session?.receive(.paused([node]), at: now) }
            guard case .transition(let change) = message else { continue }
            folder.verdicts[node, default: [nil, nil]][change.level == "suspect" ? 0 : 1] = change
            if change.to == .forgotten { folder.verdicts[node] = nil }
        }
        messages += fleet.dequeueNotices(at: now).map { .notice(NoticeMessage($0, at: place)) }
        for change in fleet.pauses.dequeueChanges() {
            if case .selectionPause(let pause) = change { folder.pauses[pause.id] = pause }
            if case .selectionPauseEnd(let id) = change { folder.pauses[id] = nil }
        }
        guard session != nil else {
            for message in messages { folder.book.apply(AvailabilityEvent(message, json: [])) }
            return tracker.apply(.events(messages), at: now)
        }
        for message in messages { journal?.add(own: message, to: availabilityLink) }
        incidents?.pauses = fleet.pauses
        incidents?.receive(own: messages, at: now, time: time)
        session?.receive(.published(messages.filter { $0.isPassedOnByCluster || $0.isAboutPause }), at: now)
        session?.receive(.changed(fleet.dequeueSharedChanges()), at: now)
    }

    func send(deliver: (Delivery) throws -> Outcome) throws {
        incidents?.advance(standing, to: now, time: time)
        let output = incidents?.dequeueOutput()
        log(.events(output?.events ?? []))
        for input in output?.inputs ?? [] { tracker.apply(input, at: now) }
        reconciler.assume(standing.role(of: name, at: now), inheritance: standing.inheritance, at: now, time: time)
        let update = tracker.advance(to: now, time: time)
        if !update.isEmpty, tracker.hasSnapshot {
            let place = EventPosition(epoch: 0, sequence: 0, previous: 0, at: time)
            session?.receive(.published(update.notices.map { EventMessage($0) { _ in place } }), at: now)
            session?.receive(.incidents(tracker.savedForOthers(at: now, time: time)), at: now)
        }
        if !update.states.isEmpty { reconciler.update(update, at: now, time: time) }
        for key in reconciler.keys {
            while case .send(let delivery)? = reconciler.next(for: key, at: now) {
                _ = reconciler.finish(delivery, for: key, with: try deliver(delivery), at: now, time: time)
            }
        }
        guard exchange(&reconciler.isUnsaved, with: false), let alerts = reconciler.shared(at: time) else { return }
        session?.sharing?.unsharedAlerts = try WireJSON.encode(alerts)
    }
}
