import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiTestSupport

@testable import PhiDetectorService
@testable import PhiSimulation
@testable import PhiStateStore

/// The parts of a detector between the frames of a prober and its incidents, without threads and sockets.
struct ProbedService: ~Copyable {
    private(set) var tracker: IncidentTracker
    /// The verdicts of the first level, and the incidents that have opened or changed, since they were last dequeued.
    private var verdicts: [Verdict] = []
    private var changes: [IncidentChange] = []
    /// For each node, when the first level has last suspected it.
    private(set) var suspicions: [String: Instant] = [:]
    private var fleet: WatchedFleet
    private var log: EventLog

    private static let levels = Level.standard.map(\.name)

    init(_ settings: IncidentSettings, rules: RuleTable? = nil, at now: Instant) {
        log = EventLog(StoreContents(), levels: Self.levels, capacity: 1000)
        var configuration = Detector.Configuration(levels: Level.standard, model: .adaptive())
        if let rules { configuration.rules = rules }
        fleet = Self.fleet(Detector(configuration), at: now)
        tracker = IncidentTracker(settings, at: now, time: Timestamp(unixNanoseconds: now.nanoseconds))
        tracker.apply(.snapshot(VerdictSnapshot(of: log, firstLevel: Self.levels[0])), at: now)
    }

    private static func fleet(_ detector: Detector, at now: Instant) -> WatchedFleet {
        WatchedFleet(
            detector, labels: NodeLabels(), pauses: PausePlan([], windows: [], wallOffset: 0), wallOffset: 0, at: now)
    }

    /// Keeps only what a state directory has.
    /// - Parameter restoresNodes: Whether the nodes go through the bytes of the state store too.
    mutating func restart(after end: Instant, at now: Instant, restoresNodes: Bool = false) throws {
        var detector = fleet.detector
        var events: [Event] = []
        if restoresNodes { detector = detector.restarted(after: end, at: now, expecting: [], into: &events) }
        if !restoresNodes { detector.ignoreSilence(from: end, to: now + SelfObservation.reconnectionTime) }
        fleet = Self.fleet(detector, at: now)
        let saved = tracker.saved(at: end, time: Timestamp(unixNanoseconds: end.nanoseconds))
        tracker = try IncidentTracker(
            tracker.settings, restoring: saved, at: now, time: Timestamp(unixNanoseconds: now.nanoseconds))
        tracker.apply(.snapshot(VerdictSnapshot(of: log, firstLevel: Self.levels[0])), at: now)
    }

    var nextDeadline: Instant? {
        mutating get { [fleet.recorded.nextDeadline, tracker.nextDeadline].compactMap(\.self).min() }
    }

    mutating func dequeueVerdicts() -> [Verdict] { exchange(&verdicts, with: []) }
    mutating func dequeueChanges() -> [IncidentChange] { exchange(&changes, with: []) }

    mutating func receive(_ heartbeat: Heartbeat, of node: NodeAnnouncement, at now: Instant) {
        _ = fleet.announce(node, at: now)
        receive(heartbeat, at: now)
    }

    mutating func receive(_ heartbeat: Heartbeat, at now: Instant) { fleet.apply(.heartbeats([heartbeat], at: now)) }

    mutating func receive(_ ping: Ping, at now: Instant) {
        _ = fleet.announce(ping.node, at: now)
        fleet.receive(ping, at: now)
    }

    /// As `HeartbeatIntake` does at the end of a turn.
    mutating func update(_ connections: inout Connections, after changes: [Connections.Change], at now: Instant) {
        let closed = connections.update(after: changes, isDrained: true, at: now)
        for report in connections.carriers.dequeue(at: now, hasCarrier: { fleet.detector.hasCarrier($0) }) {
            fleet.apply(.carrier(report, at: now))
        }
        for connection in closed { fleet.apply(.closing(connection, at: now)) }
    }

    var hasStalledCarriers: Bool { fleet.detector.hasStalledCarriers }

    mutating func receive(sideFrame: [UInt8], at now: Instant) {
        guard let reason = sideFrame.withUnsafeBytes({ SideFrame(decoding: $0) }).flatMap(FailureReason.init) else {
            return
        }
        let heartbeat = fleet.acceptProvisionalHeartbeat(in: reason, at: now)
        fleet.note(reason, at: now)
        if let heartbeat { fleet.apply(.heartbeats([heartbeat], at: now)) }
    }

    mutating func advance(to now: Instant) {
        fleet.advance(to: now)
        let time = Timestamp(unixNanoseconds: now.nanoseconds)
        var lanes = EventLanes()
        if let batch = fleet.dequeueEvents(at: now) { lanes.append(batch) }
        for notice in fleet.dequeueNotices(at: now) { lanes.append(.notice(.node(notice), at: now)) }
        while let element = lanes.next() {
            switch element {
            case .event(let pending):
                publish(pending.message(nextIn: log, levels: Level.standard, publishedLate: .zero), at: now)
            case .other(.notice(let notice, _)):
                publish(EventMessage(notice) { log.nextPlace(on: $0, at: time) }, at: now)
            case .other: break
            }
        }
        // As each beacon does.
        tracker.apply(.silentCarriers(fleet.detector.silentCarriers), at: now)
        let update = tracker.advance(to: now, time: time)
        changes += update.notices
        fleet.note(update.awaitedProbes, at: now)
    }

    private mutating func publish(_ message: EventMessage, at now: Instant) {
        _ = log.change(by: message)
        _ = log.append(StoredEvent(message), of: message)
        tracker.apply(.events([message]), at: now)
        guard case .transition(let change) = message, change.level == Self.levels[0] else { return }
        verdicts.append(change.to)
        if change.to == .suspected { suspicions["\(change.group)/\(change.node)"] = now }
    }
}
