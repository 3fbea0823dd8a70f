import PhiAccrual
import PhiAvailability
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiReceivingService
import PhiRequests
import Synchronization

/// What the other threads of a service exchange with `IncidentLoop`. None of them waits for it.
final class IncidentLink: Sendable {
    let inputs: Mailbox<IncidentLoop.Input>
    let notifier: Notifier
    let report: IncidentReport
    let availability: AvailabilityLink

    init(_ notifier: Notifier, _ report: IncidentReport, inputs: Mailbox<IncidentLoop.Input>) throws {
        (self.notifier, self.report, self.inputs) = (notifier, report, inputs)
        availability = try AvailabilityLink()
    }

    func put(_ input: IncidentTracker.Input) { inputs.put(.tracker(input)) }

    /// A snapshot has only transitions, so the notices with later evidence against the suspected nodes follow it.
    func put(snapshotOf log: EventLog, firstLevel: String, at time: Timestamp) {
        put(.snapshot(VerdictSnapshot(of: log, firstLevel: firstLevel)))
        put(.missedEvents(log.laterEvidence(againstNodesSuspectedAt: firstLevel, at: time)))
    }

    func put(_ beacon: Beacon, at now: Instant) {
        report.note(beacon, at: now)
        put(.beacon(beacon))
    }

    var statistics: IncidentStatistics {
        IncidentStatistics(open: report.open, receivers: notifier.receivers)
    }

    /// - Parameter publisher: It sends the answer.
    func request(to sink: ReplySink, through publisher: Mailbox<EventPublisherInput>) throws(ControlError) {
        guard report.waitingRequests.load(ordering: .relaxed) < DetectorLoopInput.maxPending else {
            throw .tooManyRequests
        }
        report.waitingRequests.add(1, ordering: .relaxed)
        inputs.put(
            .request { [report] json in
                publisher.put(.reply(Reply(content: .answer { try json.get() }, sink: sink)))
                report.waitingRequests.subtract(1, ordering: .relaxed)
            })
    }

    /// The ended incidents are looked up after the open ones, so that one that ends meanwhile is not missing.
    func request(before cursor: Int?, limit: Int, to sink: ReplySink, through publisher: Mailbox<EventPublisherInput>)
        throws(ControlError)
    {
        try request(
            to: ReplySink { [availability] reply in
                guard case .success(let json) = reply else { return sink.put(reply) }
                availability.ask(.pastIncidents(before: cursor, limit: limit, present: json), to: sink)
            }, through: publisher)
    }
}

/// What `IncidentLoop` last reported.
final class IncidentReport: Sendable {
    /// A beacon comes each second.
    static let maxBeaconAge: Duration = .seconds(5)

    let waitingRequests = Atomic(0)
    let accessAlerts = Mutex<Set<AccessAlert>>([])
    let groupsWithUnknownRuns = Mutex<Set<String>>([])
    private let all = Mutex<[Incident]?>(nil)
    private let listed = Mutex(OpenIncidents())
    private let lastJudgement: Mutex<Instant>
    private let lastTurn: Mutex<Instant>

    init(at now: Instant) {
        lastJudgement = Mutex(now)
        lastTurn = Mutex(now)
    }

    var open: [Incident]? { all.withLock { $0 } }
    /// For the overview.
    var worst: OpenIncidents { listed.withLock { $0 } }

    func note(open: [Incident]) {
        all.withLock { $0 = open }
        let worst = OpenIncidents(open)
        listed.withLock { $0 = worst }
    }

    /// The loop of incidents runs.
    func noteTurn(at now: Instant) { lastTurn.withLock { $0 = now } }

    /// A beacon vouches for the detector loop and the event publisher.
    func note(_ beacon: Beacon, at now: Instant) {
        guard beacon.listening != .stalled, beacon.listening != .overloaded else { return }
        lastJudgement.withLock { $0 = now }
    }

    /// Whether a node that failed now would get its incident.
    /// - Parameter cluster: Nil outside a cluster.
    func canJudge(in cluster: ClusterStanding?, at now: Instant) -> Bool {
        guard now - lastTurn.withLock({ $0 }) < Self.maxBeaconAge else { return false }
        if let cluster, cluster.isBehind(at: now), !cluster.isAlone(at: now) { return false }
        return cluster?.isCovered(at: now) == true || now - lastJudgement.withLock { $0 } < Self.maxBeaconAge
    }
}

/// What status and metrics say about incidents and notifications.
package struct IncidentStatistics: Sendable {
    /// Nil until those of an earlier run are restored.
    package var open: [Incident]?
    package var receivers: [ReceiverStatus] = []
}

/// The event publisher's side of the link.
struct IncidentOutbox {
    let link: IncidentLink
    private var events: [EventMessage] = []

    init(_ link: IncidentLink) { self.link = link }

    mutating func add(_ event: EventMessage, json: [UInt8]) {
        link.availability.add(AvailabilityEvent(event, json: json))
        if event.kind != .incident { events.append(event) }
    }

    /// Call it when the events are persisted.
    mutating func flush() {
        if !events.isEmpty { link.put(.events(exchange(&events, with: []))) }
    }
}
