import PhiAccrual
import PhiEvents

extension Delivery {
    /// The first line of a text, which may be all that a phone shows. It says what is down, or back.
    var headline: String {
        // A recovery must not hide a failure, so the line speaks only of the most urgent phase, and first of the largest incident.
        let phase = messages.contains { $0.phase == .firing } ? .firing : messages.first?.phase
        let urgent = messages.filter { $0.phase == phase }.sorted { $0.incident.count > $1.incident.count }
        guard let first = urgent.first else { return "" }
        guard urgent.count > 1 else {
            return first.lead + ReceiverClock(receiver).localized(first.incident.summary).escapingControls
        }
        let named = urgent.filter { $0.lead == first.lead }.prefix(3).map(\.incident.gist)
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
    /// The summary without its cause.
    var gist: String {
        let end = summary.firstRange(of: ": ")?.lowerBound ?? summary.endIndex
        return String(summary[..<(endReason == nil ? end : summary.endIndex)]).escapingControls.cut(toBytes: 100)
    }
}
