import PhiAccrual
import PhiHeartbeatProtocol

extension Delivery {
    /// The first line of a text, which may be all that a phone shows. It says what is down, or back.
    var headline: String {
        guard messages.count > 1 else {
            return messages.first.map {
                $0.lead + ReceiverClock(receiver).localized($0.incident.summary).escapingControls
            } ?? ""
        }
        // A recovery must not hide a failure, so only the most urgent sort of message is named.
        let first = messages.first { $0.phase == .firing } ?? messages[0]
        let named = messages.filter { $0.lead == first.lead }.prefix(3).map(\.incident.gist)
        let rest = messages.count - named.count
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
