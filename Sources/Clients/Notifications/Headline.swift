import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiRequests

extension Delivery {
    /// The first line of a text, which may be all that a phone shows. It says what is down, or back.
    var headline: String {
        // A recovery must not hide a failure, so the line speaks only of the most urgent phase, and first of the largest incident.
        let phase = messages.contains { $0.phase == .firing } ? .firing : messages.first?.phase
        let urgent = messages.filter { $0.phase == phase }.sorted { $0.incident.count > $1.incident.count }
        guard let first = urgent.first else { return "" }
        guard urgent.count > 1 else {
            return first.lead + ReceiverClock(receiver).localized(first.incident).summary.escapingControls
        }
        let named = urgent.filter { $0.lead == first.lead }.prefix(3).map(\.incident.titleWithSize)
        let rest = urgent.count - named.count
        return first.lead + named.joined(separator: "; ") + (rest > 0 ? "; and \(rest) more" : "")
    }
}

extension Message {
    /// What precedes the summary. A new failure needs nothing.
    fileprivate var lead: String {
        switch phase {
        case .firing where isReminder: "Reminder: "
        case .firing where wasMissed: "Over by now: "
        case .firing where isReopened: "No longer paused: "
        case .firing: step == .opened ? "" : "Update: "
        case .silenced: "Paused: "
        case .ended where incident.endReason == .merged: "Update: "
        case .ended: incident.endReason == .recovered ? "Resolved: " : "Closed: "
        }
    }
}

extension Incident {
    /// What it is about, in the same few words for as long as it is open. At its end, how it has ended.
    var title: String {
        let title =
            switch kind {
            case _ where ended != nil: summary
            case .node: "\(subject) is down"
            case .domain where subject == "all": "Many nodes are down"
            case .domain where subject == group: "Outage of group \(subject)"
            case .domain: "Outage of \(subject)"
            case .group: "\(subject) has too few nodes"
            case .unstable: "\(subject) is unstable"
            case .blind: (healthRule ?? .unknown).title + (group.map { " (group \($0))" } ?? "")
            }
        return title.escapingControls.cut(toBytes: 100)
    }

    fileprivate var titleWithSize: String { ended == nil && count > 1 ? "\(title) (\(count) nodes)" : title }
}
