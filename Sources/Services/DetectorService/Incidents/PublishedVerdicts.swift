import HeartbeatProtocol
import Incidents
import PhiAccrual

/// The last transition of each node and level, as the event log had them at one moment. It takes long to parse them, so the
/// receiver does.
struct PublishedVerdicts: Sendable {
    let epoch: UInt64
    private let state: [PackedEvent]
    /// Nil unless they were parsed already.
    let labels: NodeLabels?

    /// - Parameter labels: Those in the log, if they are parsed already.
    init(in log: EventLog, labels: NodeLabels? = nil) { (epoch, state, self.labels) = (log.epoch, log.state, labels) }

    func at(level: String) -> some Sequence<NodeVerdict> {
        let prefix = Array("\(FeedTopic.prefix)\(level)/".utf8)
        let events = state.filter { !$0.isDropped && $0.topic.bytes.starts(with: prefix) }
        let labels = labels ?? NodeLabels(in: events.lazy.map(\.unpacked))
        return events.lazy.compactMap { Self.verdict(in: $0.unpacked, labels) }
    }

    /// Only a suspicion needs its evidence.
    private static func verdict(in event: StoredEvent, _ labels: NodeLabels) -> NodeVerdict? {
        if event.verdict == .suspected, case .transition(let suspicion)? = try? EventMessage(event) {
            return NodeVerdict(suspicion)
        }
        let names = event.topic.names
        guard let verdict = event.verdict, let group = names.group, let name = names.node,
            let node = try? NodeIdentity(group: group, name: name)
        else { return nil }
        return NodeVerdict(node, verdict, since: Timestamp(unixNanoseconds: event.at), labels: labels[node])
    }
}
