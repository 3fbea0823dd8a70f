import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiReceivingService
import PhiRequests
import PhiStateStore

/// Events of the detector, in order.
struct DetectorEvents: Sendable {
    var events: [Event]
    /// Of their nodes.
    var labels = NodeLabels()
    /// Why the last probes of suspected nodes failed.
    var failures: [NodeIdentity: String] = [:]
    /// What the probers of suspected nodes check.
    var targets: [NodeIdentity: String] = [:]
    /// Of the nodes that have transitions.
    var addresses: [NodeIdentity: SharedAddress] = [:]
    /// Offset from instants to civil time, in nanoseconds.
    var wallOffset: Int64
    /// The present instant of the detector loop.
    var decided: Instant
}

extension Feed {
    enum Input: Sendable {
        /// What takes its place among the events of the service.
        enum Numbered: Sendable {
            case notice(ServiceNotice, at: Instant)
            case tuned(level: String, PolicyScope, Policy?, effectivePolicy: PolicyTable.EffectivePolicy, at: Instant)
            case incident(IncidentChange, at: Instant)
            /// Changes by operators that no event implies.
            case changed([StoreChange])
            /// A change of a node that has no verdict, and so no event.
            case unpublished(NodeIdentity, StoreChange)
            /// Nil once the node's verdicts say all.
            case absence(NodeIdentity, Absence?)
        }
        /// What waits until everything before it is published.
        enum Answered: Sendable {
            /// Gets what only the feed knows, and may return what would take too long on the feed's thread.
            case reading(@Sendable (borrowing FeedState) -> BackgroundJob?)
            /// From HTTP.
            case request(ReceivedRequest)
            case reply(Reply)
            /// The answer to a request that has changed what the state store, or a cluster, keeps.
            case change(any Encodable & Sendable, to: ReplySink)
            case explanation(ExplainAnswer, of: NodeIdentity, to: ReplySink)
            /// Goes on to the thread that knows the past.
            case past(AvailabilityLink.Question, to: ReplySink)
            /// For so many of the oldest requests that wait for `Alerting`.
            case incidents(IncidentsAnswer, json: Result<[UInt8], any Error>, requests: Int)
            /// They are due once the disk has all that came before.
            case pings([PingAnswer])
            /// `Detection` has applied the state of its cluster.
            case caughtUp
            case cluster(ClusterLink.Answer)
            /// Whether the detector restarts too often to judge its nodes.
            case restartLoop(Bool)
            /// `Alerting` needs the present verdicts.
            case snapshot
            /// A kill may have come between an operator's request about a dropped node and the next save of the incidents.
            case eventsOfUnwatchedNodes(since: Timestamp)
        }
        case events(DetectorEvents)
        case numbered(Numbered)
        case answered(Answered)
        case learned(StoredPage)
        case common(JournalInput)
        /// Peers filled the memory of the socket for events or requests.
        case reset(ServicePort)
    }
}

extension Feed.Input {
    static func notice(_ notice: ServiceNotice, at now: Instant) -> Self { .numbered(.notice(notice, at: now)) }
    static func reply(_ reply: Reply) -> Self { .answered(.reply(reply)) }
    static func refusal(_ error: ControlError, to sink: ReplySink) -> Self { .reply(Reply(error, to: sink)) }

    static func answer(_ answer: some Encodable & Sendable, to sink: ReplySink) -> Self {
        .reply(Reply(encoding: answer, to: sink))
    }

    static func change(_ answer: some Encodable & Sendable, to sink: ReplySink) -> Self {
        .answered(.change(answer, to: sink))
    }

    static func explanation(_ answer: ExplainAnswer, of node: NodeIdentity, to sink: ReplySink) -> Self {
        .answered(.explanation(answer, of: node, to: sink))
    }

    static func survey(_ read: @escaping @Sendable (borrowing FeedState) -> BackgroundJob?) -> Self {
        .answered(.reading(read))
    }

    static func reading(_ read: @escaping @Sendable (borrowing FeedState) -> Void) -> Self {
        .survey { feed in
            read(feed)
            return nil
        }
    }

    static func nodes(_ answer: NodesAnswer, fields: Set<String>? = nil, to sink: ReplySink) -> Self {
        .reading { feed in
            var answer = answer
            for index in answer.nodes.indices { feed.complete(&answer.nodes[index]) }
            sink.put(.success(answer.json(fields: fields)))
        }
    }

    static func status(_ status: DetectorStatus, to sink: ReplySink) -> Self {
        .reading { feed in Reply(encoding: feed.describe(status), to: sink).deliver() }
    }

    /// - Parameter answer: With its receipts.
    static func incidents(_ answer: IncidentsAnswer, requests: Int) -> Self {
        .answered(.incidents(answer, json: Result { try WireJSON.encode(answer) }, requests: requests))
    }
}
