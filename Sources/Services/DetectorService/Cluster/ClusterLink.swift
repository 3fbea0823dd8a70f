import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiRequests
import Synchronization

/// Connects the threads of a detector with the thread that runs its part in a cluster. Neither side waits for the other.
package final class ClusterLink: Sendable {
    package let reports: Mailbox<Report>
    /// A fingerprint of each setting that all detectors should share.
    package let settings = Mutex<[String: String]>([:])
    package let targets = Mutex(TargetList())
    package let clock: AgreedClock
    let receivers: Mutex<[ReceiverStatus]>
    let troubles = Mutex<[String]>([])
    private let snapshot: Mutex<(status: ClusterStatus, standing: ClusterStanding, fleet: ShownFleet)>
    private let operators = WaitingClients<Answer>()
    private let links: ServiceLinks
    /// A millisecond or two of the detector loop.
    private static let requestsPerInput = 500

    init(_ status: ClusterStatus, clock: AgreedClock, _ links: ServiceLinks) throws {
        self.links = links
        self.clock = clock
        reports = try Mailbox()
        receivers = Mutex([])
        snapshot = Mutex((status, ClusterStanding(at: links.now), ShownFleet()))
    }

    package var status: ClusterStatus { snapshot.withLock { $0.status } }
    var standing: ClusterStanding { snapshot.withLock { $0.standing } }
    var fleet: ShownFleet { snapshot.withLock { $0.fleet } }

    // MARK: The cluster's thread

    package var condition: Condition {
        let turn = links.report.turn(at: links.now)
        var condition = Condition()
        condition.listening = turn.listening
        condition.heldGroups = turn.heldGroups
        condition.silentCarriers = turn.silentCarriers
        condition.settings = settings.withLock { $0 }
        condition.targets = targets.withLock { $0 }
        condition.receivers = receivers.withLock { $0 }
        condition.troubles = troubles.withLock { $0 }
        return condition
    }

    package func show(_ status: ClusterStatus, _ standing: ClusterStanding, _ fleet: ShownFleet) {
        snapshot.withLock { $0 = (status, standing, fleet) }
    }

    package func publish(_ notice: ServiceNotice) { links.publisher.put(.notice(notice, at: links.now)) }
    package func send(_ input: JournalInput) { links.publisher.put(.common(input)) }
    package func send(_ input: IncidentTracker.Input) { links.incidents.put(.tracker(input)) }

    package func deliver(_ answers: [PingAnswer]) { links.pings.deliver(answers) }
    package func deliver(_ answer: Answer) { operators.answer(answer.ticket, with: answer) }

    package func send(_ all: [Request]) {
        for start in stride(from: 0, to: all.count, by: Self.requestsPerInput) {
            links.requests.put(.request(.cluster(Array(all[start...].prefix(Self.requestsPerInput)), replies: reports)))
        }
    }

    // MARK: Operators

    /// Passes a request to the detector loop.
    ///
    /// A change waits until the detector has all earlier changes of the cluster, and its reply waits until etcd has the change. So
    /// commands that follow each other have the same effect at any detectors. An explanation gets the votes.
    func forward(_ request: DetectorRequest, for sink: ReplySink) {
        switch request {
        case .pause, .resume, .forget, .tune:
            reports.put(.synchronize(operators.add { self.change(request, for: sink, unless: $0.problem) }))
        case .explain(let node) where status.scope == .cluster:
            forward(request, for: sink) { [operators, publisher = links.publisher] json in
                let ticket = operators.add { answer in
                    let start = Array(json.dropLast()) + #","votes":"#.utf8
                    let content = Reply.Content.answer {
                        try start + WireJSON.encode(answer.votes) + [UInt8(ascii: "}")]
                    }
                    publisher.put(.reply(Reply(content: content, sink: sink)))
                }
                return .votes(on: node, ticket)
            }
        default: links.requests.put(.request(.control(request, sink)))
        }
    }

    private func change(_ request: DetectorRequest, for sink: ReplySink, unless problem: String?) {
        let publisher = links.publisher
        if let problem {
            let text = "nothing was changed, because the other detectors would not learn of it: \(problem)"
            return publisher.put(.refusal(ControlError(.refused, text), to: sink))
        }
        forward(request, for: sink) { [operators] json in
            let ticket = operators.add { answer in
                guard let problem = answer.problem else {
                    return publisher.put(.reply(Reply(content: .answer { json }, sink: sink)))
                }
                let text =
                    "only this detector has the change so far, and passes it on if it runs until etcd works: \(problem)"
                publisher.put(.refusal(ControlError(.refused, text), to: sink))
            }
            return .confirm(ticket)
        }
    }

    /// - Parameter detour: Turns the detector's answer into the report that will lead to the reply.
    private func forward(
        _ request: DetectorRequest, for sink: ReplySink, detour: @escaping @Sendable ([UInt8]) -> Report
    ) {
        let first = ReplySink { [reports] reply in
            if case .success(let json) = reply { reports.put(detour(json)) } else { sink.put(reply) }
        }
        links.requests.put(.request(.control(request, first)))
    }
}

/// The event publisher's side of a link.
struct ClusterOutbox {
    let link: ClusterLink
    var journal: ClusterJournal
    private var events: [EventMessage] = []
    private var absences: [ClusterLink.Report] = []

    init(_ link: ClusterLink, _ journal: ClusterJournal) {
        self.link = link
        self.journal = journal
    }

    /// Marks a transition that cannot get to the cluster now.
    func markIfLocal(_ event: inout EventMessage) {
        guard case .transition(var transition) = event, link.status.scope == .local else { return }
        transition.scope = .local
        event = .transition(transition)
    }

    mutating func add(_ event: EventMessage, _ availability: AvailabilityLink) {
        events.append(event)
        journal.add(own: event, to: availability)
    }

    /// It follows the events before it, so that the return of a restarted node does not count for its former start.
    mutating func add(_ absence: Absence?, of node: NodeIdentity) { absences.append(.absence(node, absence)) }

    mutating func apply(_ input: JournalInput, to availability: AvailabilityLink, time: Timestamp) {
        journal.apply(input, to: availability, time: time)
        if let notice = journal.downtimeOfCluster.take() { link.reports.put(.downtime(notice)) }
    }

    /// Call it after a batch, so that the levels of a node change together.
    mutating func flush() {
        if !events.isEmpty { link.reports.put(.published(exchange(&events, with: []))) }
        for report in exchange(&absences, with: []) { link.reports.put(report) }
    }
}
