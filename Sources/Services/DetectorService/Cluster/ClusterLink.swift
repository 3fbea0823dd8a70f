import EventLoop
import HeartbeatProtocol
import PhiAccrual
import PhiConfiguration
import Synchronization

/// What a detector exchanges with the thread that makes it a member of a cluster. Neither side waits for the other.
package final class ClusterLink: Sendable {
    /// From the detector.
    package enum Report: Sendable {
        /// Transitions, restarts, and the notices that amend verdicts or belong to the common history, in order.
        case published([EventMessage])
        /// The verdicts of an earlier run.
        case restored(@Sendable () -> [EventMessage])
        /// Their planned absence has begun, or was restored.
        case paused([NodeIdentity])
        /// The answer to `reportSilence`; nil if the detector does not know the node.
        case silence(NodeIdentity, Silence?)
        /// The open incidents, for detectors that start later.
        case incidents([UInt8])
        case changed([SharedChange])
        /// The answer to `catchUp`.
        case caughtUp
        /// Asks to be told when etcd has all changes so far, or else why it has not.
        case confirm(@Sendable (_ problem: String?) -> Void)
        /// Asks what each detector says about a node.
        case votes(on: NodeIdentity, @Sendable ([String: String]) -> Void)
    }
    /// What the detector knows of a node beyond its verdicts.
    package struct Silence: Sendable {
        package let at: Instant
        /// Nil if it is not known.
        package let lastArrival: Instant?
        package let isPaused: Bool
        /// How soon it must be back after a goodbye; nil unless the configuration expects it.
        package let joinWithin: Duration?
        /// A deadline passes without a suspicion while the node is paused.
        package let levels: [(timeout: Duration?, deadline: Instant?, isSuspected: Bool)]

        package init(_ status: NodeStatus, joinWithin: Duration?, at now: Instant) {
            (at, isPaused, self.joinWithin) = (now, status.pause != nil, joinWithin)
            lastArrival = status.isSilenceMinimum ? nil : status.lastArrival
            levels = status.levels.map { ($0.timeout.map { .nanoseconds($0) }, $0.deadline, $0.verdict == .suspected) }
        }
    }
    /// To the detector.
    package enum Request: Hashable, Sendable {
        /// Receive the nodes whose keys begin with these bytes, and forget all others.
        case watch(Set<UInt8>)
        case expect(NodeIdentity, within: Duration)
        case expectNoLonger(NodeIdentity)
        case reportSilence(NodeIdentity)
        case catchUp(SharedState)
        case adopt([SharedChange])
    }
    package let reports: Mailbox<Report>
    /// Pings that this detector has received, and the others are to get.
    package let unsharedPings: Mailbox<PendingPing>
    package let alerts: ClusterAlerts
    /// A fingerprint of each setting that all detectors should share.
    package let settings = Mutex<[String: String]>([:])
    /// The id of the cluster, once that has admitted the detector.
    package let admittedID = Mutex<String?>(nil)
    private let current: Mutex<ClusterStatus>
    private let links: ServiceLinks

    /// A millisecond or two of the detector loop.
    private static let requestsPerInput = 500

    init(_ status: ClusterStatus, _ configuration: ServiceConfiguration, _ links: ServiceLinks) throws {
        alerts = try ClusterAlerts(status, configuration, links)
        self.links = links
        (reports, unsharedPings) = (try Mailbox(), try Mailbox())
        current = Mutex(status)
    }

    package var listening: Listening { links.report.turn(at: links.now).listening }
    /// Nil stands for all groups.
    package var heldGroups: [String?] { links.report.turn(at: links.now).heldGroups }
    package var status: ClusterStatus { current.withLock { $0 } }

    package func update(_ change: (inout ClusterStatus) -> Void) { current.withLock { change(&$0) } }
    package func publish(_ notice: ServiceNotice) { links.publisher.put(.notice(notice, at: links.now)) }

    /// Passes on what other detectors have received.
    package func apply(_ pings: [Ping]) { links.pings.put(shared: pings) }

    package func send(_ all: [Request]) {
        for start in stride(from: 0, to: all.count, by: Self.requestsPerInput) {
            links.requests.put(.request(.cluster(Array(all[start...].prefix(Self.requestsPerInput)), replies: reports)))
        }
    }

    /// Lets the reply to a change wait until etcd has that change, and adds the votes to an explanation.
    /// - Throws: If a change would hold only for this detector.
    func sink(_ sink: ReplySink, for request: DetectorRequest) throws(ControlError) -> ReplySink {
        let status = status
        let publisher = links.publisher
        func detour(_ report: @escaping @Sendable ([UInt8]) -> Report) -> ReplySink {
            ReplySink { [reports] reply in
                if case .success(let json) = reply { reports.put(report(json)) } else { sink.put(reply) }
            }
        }
        switch request {
        case .pause, .resume, .forget, .tune:
            guard status.scope == .cluster else {
                throw ControlError(
                    .refused,
                    "nothing was changed, because the other detectors would not learn of it: \(status.problem ?? "this one has not joined its cluster yet")"
                )
            }
            return detour { json in
                .confirm { problem in
                    let error = problem.map {
                        ControlError(
                            .refused,
                            "only this detector has the change so far, and passes it on if it runs until etcd works: \($0)"
                        )
                    }
                    publisher.put(
                        .reply(Reply(content: error.map(Reply.Content.refusal) ?? .answer { json }, sink: sink)))
                }
            }
        case .explain(let node) where status.scope == .cluster:
            return detour { json in
                .votes(on: node) { votes in
                    let start = Array(json.dropLast()) + #","votes":"#.utf8
                    publisher.put(
                        .reply(
                            Reply(
                                content: .answer { try start + WireJSON.encode(votes) + [UInt8(ascii: "}")] },
                                sink: sink)))
                }
            }
        default: return sink
        }
    }
}

/// The event publisher's side of a link.
struct ClusterOutbox {
    let link: ClusterLink
    var journal: ClusterJournal
    private var events: [EventMessage] = []
    private var paused: [NodeIdentity] = []

    init(_ link: ClusterLink, _ journal: ClusterJournal) {
        self.link = link
        self.journal = journal
    }

    /// Keeps an event for the cluster, or marks it as local if it cannot get there now.
    mutating func add(_ event: inout EventMessage) {
        switch event {
        case .transition(var transition):
            if link.status.scope == .local { transition.scope = .local }
            event = .transition(transition)
        case .notice(let notice):
            if notice.code == Notice.Code.paused.rawValue,
                let node = try? NodeIdentity(group: notice.group ?? "", name: notice.node ?? "")
            {
                paused.append(node)
            }
            guard event.isPassedOnByCluster || event.isForOtherHistories else { return }
        }
        events.append(event)
    }

    mutating func apply(_ input: ClusterJournal.Input, to availability: AvailabilityLink, time: Timestamp) {
        journal.apply(input, to: availability, time: time)
        if let notice = journal.downtimeOfCluster.take() { events.append(.notice(notice)) }
    }

    /// Call it after a batch, so that the levels of a node change together.
    mutating func flush() {
        if !events.isEmpty { link.reports.put(.published(exchange(&events, with: []))) }
        if !paused.isEmpty { link.reports.put(.paused(exchange(&paused, with: []))) }
    }
}
