import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiStateStore

extension VerdictSnapshot {
    /// The last transition of each node and level, as the event log has them now.
    init(of log: EventLog, firstLevel: String) {
        self.init(firstLevel: firstLevel) { [state = log.state, labels = log.labels] level in
            let prefix = Array("\(FeedTopic.prefix)\(level)/".utf8)
            let events = state.filter { !$0.isDropped && $0.topic.bytes.starts(with: prefix) }
            return AnySequence(events.lazy.compactMap { Self.verdict(in: $0.unpacked, labels) })
        }
    }

    /// Only a suspicion, a stop, and a job need their evidence.
    private static func verdict(in event: StoredEvent, _ labels: NodeLabels) -> NodeVerdict? {
        let names = event.topic.names
        guard let verdict = event.verdict, let group = names.group, let name = names.node,
            let node = try? NodeIdentity(group: group, name: name)
        else { return nil }
        let isStop = verdict == .left && event.json(after: #""grace_seconds":"#) != nil
        guard verdict == .suspected || isStop || isAboutJob(event),
            case .transition(var transition)? = try? EventMessage(event)
        else {
            var plain = NodeVerdict(node, verdict, since: Timestamp(unixNanoseconds: event.at), labels: labels[node])
            plain.isFirstTrust = verdict == .learning || event.json(after: #""from":"learning""#) != nil
            plain.address = SharedAddress(event)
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
    /// The notices that say what has happened to a node during its present suspicion, in order, as far as they still hold.
    ///
    /// These are the notices that amend verdicts. For example, a further run has failed, the node has other labels, or its connection
    /// has closed.
    func laterEvidence(againstNodesSuspectedAt level: String, at time: Timestamp) -> [EventMessage] {
        var found: [EventMessage] = []
        // The nodes whose earlier notices are about a silence that has ended.
        var superseded: Set<NodeIdentity> = []
        for notice in notices(aboutNodesSuspectedAt: level).reversed() {
            let event = EventMessage.notice(notice)
            guard let node = event.node, event.amendsVerdicts else { continue }
            let outlastsSilence = notice.meaning == .relabelled || notice.meaning == .runFailed
            guard outlastsSilence || !superseded.contains(node) else { continue }
            if notice.meaning.isAboutWithheldTrust { superseded.insert(node) }
            if !notice.hasExpired(at: time) { found.append(event) }
        }
        return found.reversed()
    }

    private func notices(aboutNodesSuspectedAt level: String) -> [NoticeMessage] {
        recentEvents(since: 0, limit: .max).compactMap { packed in
            guard packed.verdict == nil, case (_, let group?, let node?) = packed.names,
                let last = lastTransition(on: FeedTopic(level: level, group: group, node: node)),
                last.verdict == .suspected, last.sequence < packed.sequence,
                case .notice(let notice)? = try? EventMessage(packed.unpacked)
            else { return nil }
            return notice
        }
    }
}

extension NoticeMessage {
    fileprivate func hasExpired(at time: Timestamp) -> Bool {
        guard case .heardAgain(let seconds) = meaning else { return false }
        return time.unixNanoseconds.subtractingSaturated(place.at.unixNanoseconds).seconds >= seconds
    }
}
