import PhiAccrual
import PhiEventLoop
import PhiEvents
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

/// A message to the event publisher.
enum EventPublisherInput: Sendable {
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
        /// Peers filled the memory of the socket for events or requests.
        case reset(ServicePort)
    }
    /// What waits until everything before it is published.
    enum Answered: Sendable {
        case status(DetectorStatus, to: ReplySink)
        /// Runs on the publisher's thread.
        case reading(@Sendable (borrowing FeedState) -> Void)
        /// From HTTP.
        case request(ReceivedRequest)
        case reply(Reply)
        /// Goes on to the thread that knows the past.
        case past(AvailabilityLink.Question, to: ReplySink)
    }
    case events(DetectorEvents)
    case numbered(Numbered)
    case answered(Answered)
    case learned(StoredPage)
    case common(JournalInput)

    static func notice(_ notice: ServiceNotice, at now: Instant) -> EventPublisherInput {
        .numbered(.notice(notice, at: now))
    }
    static func reading(_ read: @escaping @Sendable (borrowing FeedState) -> Void) -> EventPublisherInput {
        .answered(.reading(read))
    }
    static func reply(_ reply: Reply) -> EventPublisherInput { .answered(.reply(reply)) }
    static func answer(_ answer: some Codable & Sendable, to sink: ReplySink) -> EventPublisherInput {
        .reply(Reply(content: .answer { try WireJSON.encode(answer) }, sink: sink))
    }
    static func nodes(_ answer: NodesAnswer, fields: Set<String>? = nil, to sink: ReplySink) -> EventPublisherInput {
        .reading { feed in
            var answer = answer
            for index in answer.nodes.indices { feed.complete(&answer.nodes[index]) }
            sink.put(.success(answer.json(fields: fields)))
        }
    }
    static func explanation(_ answer: ExplainAnswer, of node: NodeIdentity, to sink: ReplySink) -> EventPublisherInput {
        .reading { feed in
            var answer = answer
            feed.complete(&answer, of: node)
            Reply(content: .answer { [answer] in try WireJSON.encode(answer) }, sink: sink).deliver()
        }
    }
    static func refusal(_ error: ControlError, to sink: ReplySink) -> EventPublisherInput {
        .reply(Reply(content: .refusal(error), sink: sink))
    }
}

extension Mailbox<EventPublisherInput> {
    /// For answers that take so long to make that they would delay events.
    func answerInBackground(_ sinks: [ReplySink], with encode: @escaping @Sendable () throws -> [UInt8]) {
        Task.detached {
            let json = Result(catching: encode)
            for sink in sinks { self.put(.reply(Reply(content: .answer { try json.get() }, sink: sink))) }
        }
    }
}

/// The part of the service's status that only the detector loop has.
package struct DetectorStatus: Sendable {
    var nodes: Int
    package var heartbeats: [String: Int64]
    package var malformed: [String: Int64]
    package var timestampUncertaintySeconds: Double
    var policies: PolicyTable
    package var gossip: GossipStatus?
    var maintenance: [NodeSelection] = []
    var alertPauses: [AlertPause] = []
    var isDroppingMalformed = false

    var levelPolicies: [StatusAnswer.LevelPolicy] {
        policies.levels.enumerated().map { index, level in
            let effectivePolicy = policies.effectivePolicy(nil, level: index)
            return StatusAnswer.LevelPolicy(name: level.name, policy: effectivePolicy.policy.description)
        }
    }

    var warnings: [String] {
        let counts = malformed.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        return isDroppingMalformed ? ["dropped malformed heartbeats: \(counts.joined(separator: ", "))"] : []
    }
}

extension PolicyTable {
    /// Nil if all nodes have the same policies.
    var overrides: StatusAnswer.Overrides? {
        let scopes = Set(entries.map(\.origin.scope))
        let (groups, nodes) = scopes.reduce((0, 0)) { counts, scope in
            switch scope {
            case .everyone: counts
            case .group: (counts.0 + 1, counts.1)
            case .node: (counts.0, counts.1 + 1)
            }
        }
        return groups + nodes == 0 ? nil : StatusAnswer.Overrides(groups: groups, nodes: nodes)
    }
}
