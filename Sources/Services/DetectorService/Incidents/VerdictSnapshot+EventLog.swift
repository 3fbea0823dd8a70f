import PhiAccrual
import PhiHeartbeatProtocol
import PhiIncidents
import PhiStateStore
import PhiTuning

extension VerdictSnapshot {
    /// The last transition of each node and level, as the event log has them now.
    init(of log: EventLog, firstLevel: String) {
        self.init(firstLevel: firstLevel) { [state = log.state, labels = log.labels] level in
            let prefix = Array("\(FeedTopic.prefix)\(level)/".utf8)
            let events = state.filter { !$0.isDropped && $0.topic.bytes.starts(with: prefix) }
            return AnySequence(events.lazy.compactMap { Self.verdict(in: $0.unpacked, labels) })
        }
    }

    /// Only a suspicion and a job need their evidence.
    private static func verdict(in event: StoredEvent, _ labels: NodeLabels) -> NodeVerdict? {
        let names = event.topic.names
        guard let verdict = event.verdict, let group = names.group, let name = names.node,
            let node = try? NodeIdentity(group: group, name: name)
        else { return nil }
        guard verdict == .suspected || isAboutJob(event), case .transition(var transition)? = try? EventMessage(event)
        else {
            var plain = NodeVerdict(node, verdict, since: Timestamp(unixNanoseconds: event.at), labels: labels[node])
            plain.isFirstTrust = verdict == .learning || event.json(after: #""from":"learning""#) != nil
            plain.address = SharedAddress(event)
            let stop = Evidence.Cause.proberStopped.rawValue
            if verdict == .left, event.json(after: #""cause":"\#(stop)""#) != nil { plain.cause = stop }
            return plain
        }
        transition.labels = labels[node]
        return NodeVerdict(transition)
    }

    /// To search the bytes is much faster than to parse them.
    private static func isAboutJob(_ event: StoredEvent) -> Bool {
        event.json(after: #""job":true"#) != nil
    }
}

extension EventLog {
    /// The notices that say that the connection of a node closed, or that its failure was reported, during its present suspicion.
    func laterEvidence(againstNodesSuspectedAt level: String) -> [EventMessage] {
        recentEvents(since: 0, limit: .max).compactMap { packed in
            guard packed.verdict == nil, case (_, let group?, let node?) = packed.names,
                let last = lastTransition(on: FeedTopic(level: level, group: group, node: node)),
                last.verdict == .suspected, last.sequence < packed.sequence,
                case .notice(let notice)? = try? EventMessage(packed.unpacked)
            else { return nil }
            return SuspicionChange(evidenceIn: notice.meaning) == nil ? nil : .notice(notice)
        }
    }
}
