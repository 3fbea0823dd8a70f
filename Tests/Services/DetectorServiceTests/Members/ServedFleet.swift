import PhiAccrual
import PhiHeartbeatProtocol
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

    convenience init(epoch: UInt64, capacity: Int, at now: Instant) {
        var configuration = Detector.Configuration(
            levels: Level.standard, model: .adaptive(), retention: .seconds(20))
        configuration.rules.all.hold = HoldRule()
        var stored = StoreContents()
        stored.epoch = epoch
        self.init(Detector(configuration), stored, capacity: capacity, at: now)
    }

    private init(_ detector: Detector, _ stored: StoreContents, capacity: Int, at now: Instant) {
        self.stored = stored
        self.capacity = capacity
        log = EventLog(stored, levels: Level.standard.map(\.name), capacity: capacity)
        fleet = WatchedFleet(
            detector, labels: log.labels,
            pauses: PausePlan([], windows: [], wallOffset: 0),
            wallOffset: 0, at: now)
    }

    /// The next run, with what this one has stored.
    func restarted(after end: Instant, at now: Instant) -> ServedFleet {
        var detector = fleet.detector
        detector.ignoreSilence(from: end, to: now + SelfObservation.reconnectionTime)
        return ServedFleet(detector, stored, capacity: capacity, at: now)
    }

    func receive(_ heartbeat: Heartbeat, of node: NodeAnnouncement, at now: Instant) {
        _ = fleet.announce(node, at: now)
        fleet.apply(.heartbeats([heartbeat], at: now))
        endTurn(at: now)
    }

    /// Handles the deadlines, and publishes all that has gathered.
    func advance(to now: Instant) {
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
            case .other: Issue.record("only notices were queued")
            }
        }
        requests.answer(from: log)
        var beacon = log.beacon(of: [])
        beacon.listening = .yes
        beacon.holds = fleet.detector.heldGroups.map { $0 ?? "all" }
        requests.answerAll(from: log, after: beacon)
    }

    func ask(_ query: MembersQuery, into inbox: Inbox) throws {
        let sink = ReplySink { reply in
            inbox.reply.withLock { $0 = try? ControlReply<Int>.json(id: 1, reply) }
        }
        try requests.add(query, rights: nil, sink: sink, log: log)
    }

    private func endTurn(at now: Instant) {
        if let batch = fleet.dequeueEvents(at: now) { lanes.append(batch) }
        for notice in fleet.dequeueNotices(at: now) { lanes.append(.notice(.node(notice), at: now)) }
    }

    private func publish(_ message: EventMessage) {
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
