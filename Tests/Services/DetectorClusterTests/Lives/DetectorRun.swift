import PhiAccrual
import PhiEvents
import PhiStateStore

@testable import PhiDetectorService

/// One run of the service's fleet in virtual time. It stands in for the sockets and the state store.
final class DetectorRun {
    /// What its state folder has.
    struct State {
        var nodes: [PersistedNode] = []
        var verdicts: [NodeIdentity: [TransitionMessage?]] = [:]
        var pauses: [NodeIdentity: Pause] = [:]
        var plan: [Int64: StoredSelectionPause] = [:]
        var labels = NodeLabels()
    }

    static let joinWithin = Duration.seconds(60)

    var fleet: WatchedFleet
    /// The last transition of each node at each level.
    private(set) var published: [NodeIdentity: [TransitionMessage?]]
    /// The groups whose suspicions are held; nil stands for all groups.
    private(set) var holds: Set<String?> = []
    private var plan: [Int64: StoredSelectionPause]
    private var restored: DetectorEvents?

    var detector: Detector { fleet.detector }

    init(_ configuration: Detector.Configuration, state: State, at now: Instant) {
        var detector = Detector(configuration)
        var events: [Event] = []
        let learned = Dictionary(uniqueKeysWithValues: state.nodes.map { ($0.identity, $0) })
        for (node, transitions) in state.verdicts.sorted(by: { $0.key.description < $1.key.description }) {
            let key = NodeKey(of: node)
            detector.restore(
                node, key: key, bytes: learned[node]?.bytes, verdicts: transitions.map { $0?.to },
                incarnation: transitions.compactMap(\.self).first?.incarnation ?? 0,
                persistedArrival: learned[node]?.lastArrival,
                soonest: now + SelfObservation.reconnectionTime, latest: now + Self.joinWithin,
                timeouts: transitions.map { $0?.threshold.seconds.map { Int64($0 * 1e9) } }, at: now, into: &events)
            if let pause = state.pauses[node] { detector.restore(pause, of: key) }
        }
        published = state.verdicts
        plan = state.plan
        let pauses = PausePlan(
            state.plan.values.sorted { $0.id < $1.id }, windows: [], wallOffset: configuration.wallOffset)
        fleet = WatchedFleet(
            detector, labels: state.labels, pauses: pauses, wallOffset: configuration.wallOffset, at: now)
        restored = fleet.labelled(events, at: now)
    }

    /// - Parameter isLearned: False if it is killed before it has stored what it learned.
    func state(isLearned: Bool, at now: Instant) -> State {
        State(
            nodes: isLearned ? detector.inspector.persistedNodes(from: 0, limit: .max, at: now).page : [],
            verdicts: published, pauses: pauses(at: now), plan: plan, labels: fleet.labels)
    }

    func pauses(at now: Instant) -> [NodeIdentity: Pause] {
        let paused = detector.inspector.identities.compactMap { key, node in detector.pause(of: key).map { (node, $0) }
        }
        return Dictionary(uniqueKeysWithValues: paused)
    }

    var labelsOfSuspects: [NodeIdentity: [String: String]] {
        Dictionary(
            uniqueKeysWithValues: published.filter { $1[0]?.to == .suspected }.keys.map { ($0, fleet.labels[$0]) })
    }

    func apply(_ input: DetectorInput) { fleet.apply(input) }

    func receive(_ heartbeat: Heartbeat, of node: NodeIdentity, labels: [String: String] = [:], at now: Instant) {
        let isKnown = fleet.detector.knows(heartbeat.key)
        guard isKnown || !heartbeat.isLeaving else { return }
        if !isKnown || labels != fleet.labels[node],
            let announcement = try? NodeAnnouncement(identity: node, labels: labels)
        {
            _ = fleet.announce(announcement, at: now)
        }
        for input in DetectorInput.separatingPings(in: [heartbeat], at: now) { apply(input) }
    }

    func receive(_ ping: Ping, at now: Instant) { _ = Self.admit(PendingPing(ping), to: &fleet, at: now) }

    static func admit(_ pending: PendingPing, to fleet: inout WatchedFleet, at now: Instant)
        -> PingOutcome
    {
        let ping = pending.ping
        guard ping.report != .leaving || fleet.detector.knows(ping.node.key) else { return .accepted }
        if fleet.isNews(inPing: ping.node) { _ = fleet.announce(ping.node, at: now) }
        fleet.receive(ping, sentAt: pending.sentAt, at: now)
        return .accepted
    }

    func change(
        _ action: BulkChange.Action, _ selection: NodeSelection = NodeSelection(), sink: ReplySink? = nil,
        at now: Instant
    ) {
        var change = BulkChange(action: action, selection: selection, sink: sink)
        while (try? change.proceed(in: &fleet, at: now)) == true {}
    }

    /// As `phi forget`.
    func forget(_ node: NodeIdentity, at now: Instant) {
        guard detector.knows(NodeKey(of: node)) else { return fleet.report(.forgotten, of: node, labels: [:]) }
        fleet.forget(NodeKey(of: node), at: now)
    }

    /// What it has published since the last call.
    func dequeueMessages(at now: Instant) -> [EventMessage] {
        let place = EventPosition(epoch: 0, sequence: 0, previous: 0, at: fleet.civilTime(of: now))
        var messages: [EventMessage] = []
        for case let batch? in [restored.take(), fleet.dequeueEvents(at: now)] {
            for event in batch.events {
                var message = EventMessage(event, levels: detector.levels) { _, _ in place }
                let node = message.node
                message.labels = node.map { batch.labels[$0] } ?? [:]
                if case .transition(var change) = message, change.to == .suspected,
                    let failure = node.flatMap({ batch.failures[$0] })
                {
                    change.quote(failure: failure)
                    message = .transition(change)
                }
                note(message, about: node)
                messages.append(message)
            }
        }
        for change in fleet.pauses.dequeueChanges() {
            if case .selectionPause(let pause) = change { plan[pause.id] = pause }
            if case .selectionPauseEnd(let id) = change { plan[id] = nil }
        }
        for notice in fleet.dequeueNotices(at: now) {
            for level in 0..<2 where notice.change == .relabelled {
                published[notice.node]?[level]?.labels = notice.labels
            }
            messages.append(.notice(NoticeMessage(notice, at: place)))
        }
        return messages
    }

    private func note(_ message: EventMessage, about node: NodeIdentity?) {
        switch (message, node) {
        case (.transition(let change), let node?):
            published[node, default: [nil, nil]][change.level == "suspect" ? 0 : 1] = change
            if change.to == .forgotten { published[node] = nil }
        case (.notice(let notice), let node?) where notice.code == Notice.Code.restarted.rawValue:
            let incarnation = UInt32(notice.numbers["new_incarnation"] ?? 0)
            for level in 0..<2 {
                published[node]?[level]?.incarnation = incarnation
                published[node]?[level]?.labels = notice.labels
            }
        case (.notice(let notice), _) where notice.kind == .hold:
            if notice.code == HoldChange.Phase.begins.rawValue {
                holds.insert(notice.group)
            } else {
                holds.remove(notice.group)
            }
        default: break
        }
    }
}
