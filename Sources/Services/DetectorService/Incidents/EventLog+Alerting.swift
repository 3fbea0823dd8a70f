import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiStateStore

extension EventLog {
    /// A snapshot has only transitions, so the notices that amend the present suspicions follow it. The saved incidents may lack them:
    /// a kill can come before the tracker has got a notice, and a node whose alert still waits is not saved.
    func snapshotForAlerting(at time: Timestamp) -> [Alerting.Input] {
        let notices = laterEvidence(againstNodesSuspectedAt: levels[0], at: time)
        var newLabels: [NodeIdentity: [String: String]] = [:]
        for notice in notices where notice.meaning == .relabelled {
            if let node = notice.node { newLabels[node] = notice.labels }
        }
        return [
            .tracker(.snapshot(VerdictSnapshot(of: self, firstLevel: levels[0]))), .tracker(.labels(newLabels)),
            .tracker(.missedEvents(notices)),
        ]
    }

    /// What operators have done since a time with nodes that the detector no longer watches.
    func eventsOfUnwatchedNodes(since start: Timestamp, at time: Timestamp) -> [Alerting.Input] {
        let events = requests(aboutNodesUnwatchedAt: levels[0], since: start)
        return [
            .tracker(.events(events.filter(\.isAboutPause).map { $0.continuingPause(at: time) })),
            .tracker(.missedEvents(events.filter { !$0.isAboutPause })),
        ]
    }

    /// The events since a time that forget, pause, or resume a node which has no verdict now.
    private func requests(aboutNodesUnwatchedAt level: String, since time: Timestamp) -> [EventMessage] {
        recentEvents(since: 0, limit: .max).compactMap { packed in
            guard packed.at >= time.unixNanoseconds, packed.verdict == nil || packed.verdict == .forgotten,
                case (_, let group?, let node?) = packed.names,
                lastTransition(on: FeedTopic(level: level, group: group, node: node)) == nil,
                let event = try? EventMessage(packed.unpacked)
            else { return nil }
            return event.kind == .transition || event.meaning == .forgotten || event.isAboutPause ? event : nil
        }
    }
}

extension EventMessage {
    /// A notice of a pause as it would be at a later time, with the same end.
    fileprivate func continuingPause(at time: Timestamp) -> EventMessage {
        guard case .notice(var notice) = self, case .paused(let seconds?) = notice.meaning else { return self }
        let passed = time.unixNanoseconds.subtractingSaturated(notice.place.at.unixNanoseconds).seconds
        notice.meaning = .paused(seconds: max(0, seconds - passed))
        notice.place.at = time
        return .notice(notice)
    }
}
