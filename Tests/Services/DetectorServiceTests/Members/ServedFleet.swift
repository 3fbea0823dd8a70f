import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Synchronization
import Testing

@testable import PhiDetectorService
@testable import PhiStateStore

/// The parts of a service between a heartbeat and the answer to `members`, without threads and sockets.
final class ServedFleet {
    private var fleet: WatchedFleet
    private var lanes = EventLanes()
    private var log: EventLog
    private var requests = MemberRequests(levels: Level.standard.map(\.name))
    private var changes = EventChanges()
    private var stored: StoreContents
    private let capacity: Int

    convenience init(epoch: UInt64, capacity: Int, windows: [MaintenanceWindow] = [], at now: Instant) {
        var configuration = Detector.Configuration(
            levels: Level.standard, model: .adaptive(), retention: .seconds(20))
        configuration.rules.all.hold = HoldRule()
        configuration.rules.all.onClose = .intervals(2)
        var stored = StoreContents()
        stored.epoch = epoch
        let pauses = PausePlan([], windows: windows, wallOffset: 0)
        self.init(Detector(configuration), stored, pauses, capacity: capacity, at: now)
    }

    private init(_ detector: Detector, _ stored: StoreContents, _ pauses: PausePlan, capacity: Int, at now: Instant) {
        self.stored = stored
        self.capacity = capacity
        log = EventLog(stored, levels: Level.standard.map(\.name), capacity: capacity)
        fleet = WatchedFleet(detector, labels: log.labels, pauses: pauses, wallOffset: 0, at: now)
        fleet.pausedNodes.restore(AwayNodes(in: stored, levels: log.levels).all, in: detector)
    }

    /// The next run, with what this one has stored.
    func restarted(after end: Instant, at now: Instant) -> ServedFleet {
        var detector = Detector(fleet.detector.configuration)
        var events: [Event] = []
        for node in fleet.detector.inspector.persistedNodes(from: 0, limit: .max, at: end).page {
            guard let status = fleet.detector.status(of: node.key, at: end), let identity = status.identity else {
                continue
            }
            detector.restore(
                identity, key: node.key, bytes: node.bytes, verdicts: status.levels.map(\.verdict),
                incarnation: status.incarnation, life: (status.life, status.restarts), lastHeard: status.lastArrival,
                persistedArrival: node.lastArrival, soonest: now + SelfObservation.reconnectionTime,
                latest: now + .seconds(60), timeouts: status.levels.map(\.timeout), at: now, into: &events)
            if let pause = status.pause { detector.restore(pause, of: node.key) }
        }
        return ServedFleet(detector, stored, fleet.pauses, capacity: capacity, at: now)
    }

    /// Pauses a node, or a selection of nodes.
    func pause(_ request: PauseRequest, at now: Instant) throws {
        try fleet.pauses.add(request, until: now + request.duration, at: now)
        followPauses(at: now)
    }

    func resume(_ node: NodeIdentity, at now: Instant) {
        _ = fleet.resume(node, at: now)
        endTurn(at: now)
    }

    func apply(_ input: DetectorInput, at now: Instant) {
        fleet.apply(input)
        endTurn(at: now)
    }

    func timeout(of node: NodeIdentity, level: Int, at now: Instant) -> Duration? {
        fleet.detector.status(of: NodeKey(of: node), at: now)?.levels[level].timeout.map { .nanoseconds($0) }
    }

    func isPaused(_ node: NodeIdentity) -> Bool { fleet.detector.pause(of: NodeKey(of: node)) != nil }

    private func followPauses(at now: Instant) {
        for (_, node) in fleet.detector.inspector.identities { fleet.updatePause(of: node, at: now) }
        endTurn(at: now)
    }

    func receive(_ heartbeat: Heartbeat, of node: NodeAnnouncement, at now: Instant) {
        _ = fleet.announce(node, at: now)
        fleet.apply(.heartbeats([heartbeat], at: now))
        endTurn(at: now)
    }

    /// Handles the deadlines, and publishes all that has gathered.
    func advance(to now: Instant) {
        if now >= fleet.pauses.nextWindow, !fleet.pauses.beginWindows(at: now).isEmpty { followPauses(at: now) }
        fleet.advance(to: now)
        endTurn(at: now)
        while let element = lanes.next() {
            switch element {
            case .event(let pending):
                for change in changes.changes(after: pending.event, in: .system) {
                    if case .life(let life) = change { stored.lives[life.key] = life }
                }
                publish(pending.message(nextIn: log, levels: Level.standard, publishedLate: .zero))
            case .other(.notice(let notice, _)):
                publish(EventMessage(notice) { log.nextPlace(on: $0, at: Timestamp(unixNanoseconds: now.nanoseconds)) })
            case .other(.absence(let node, let absence)):
                let time = Timestamp(unixNanoseconds: now.nanoseconds)
                if let notice = log.notice(ofAwayLevels: absence?.levels ?? 0, of: node, at: time) { publish(notice) }
            case .other: Issue.record("only notices were queued")
            }
        }
        requests.answer(from: log)
        sendBeacon()
    }

    private func sendBeacon() {
        var beacon = log.beacon(of: [])
        beacon.listening = .yes
        beacon.holds = fleet.detector.heldGroups.map { $0 ?? "all" }
        requests.answerAll(from: log, after: beacon, heldPausedGroups: fleet.pausedNodes.heldGroups)
    }

    func ask(_ query: MembersQuery, into inbox: Inbox) throws {
        let sink = ReplySink { reply in
            inbox.reply.withLock { $0 = try? ControlReply<Int>.json(id: 1, reply) }
        }
        try requests.add(query, rights: nil, sink: sink, log: log)
    }

    /// The answer to a request, at the latest that of the next beacon.
    func page(for query: MembersQuery) throws -> MembersPage {
        let inbox = Inbox()
        try ask(query, into: inbox)
        if inbox.reply.withLock({ $0 == nil }) { sendBeacon() }
        let json = try #require(inbox.reply.withLock { $0 })
        let reply = try #require(EventsReply(json))
        let header = try #require(try WireJSON.decode(ControlReply<MembersPage.Header>.self, from: reply.frameJSON).ok)
        return MembersPage(header, eventsOf: reply)
    }

    private func endTurn(at now: Instant) {
        if let batch = fleet.dequeueEvents(at: now) { lanes.append(batch) }
        for notice in fleet.dequeueNotices(at: now) { lanes.append(.notice(.node(notice), at: now)) }
        for (node, absence) in fleet.pausedNodes.dequeueChanges() { lanes.append(.absence(node, absence)) }
    }

    private func publish(_ message: EventMessage) {
        let message = log.addingAwayLevels(to: message)
        let event = StoredEvent(message)
        let change = log.change(by: message)
        if case .node(let facts) = change { stored.nodes[facts.key, default: facts].apply(facts) }
        if let key = change?.forgottenNode {
            stored.nodes[key] = nil
            stored.lives[key] = nil
        }
        let packed = log.append(event, of: message)
        stored.log.append(packed)
        if let earlier = stored.lastEvents.firstIndex(where: { $0.sequence == message.place.previous }) {
            stored.lastEvents.remove(at: earlier)
        }
        if !event.endsTopic { stored.lastEvents.append(packed) }
    }
}

final class Inbox: Sendable { let reply = Mutex<[UInt8]?>(nil) }
