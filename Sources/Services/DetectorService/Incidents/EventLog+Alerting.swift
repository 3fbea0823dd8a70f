import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiStateStore

extension EventLog {
    /// A snapshot has only transitions, so the notices with later evidence against the suspected nodes follow it.
    func snapshotForAlerting(at time: Timestamp) -> [Alerting.Input] {
        [
            .tracker(.snapshot(VerdictSnapshot(of: self, firstLevel: levels[0]))),
            .tracker(.missedEvents(laterEvidence(againstNodesSuspectedAt: levels[0], at: time))),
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
