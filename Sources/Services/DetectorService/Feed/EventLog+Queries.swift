import HeartbeatProtocol
import Roles

/// Some events of the log, in order.
package struct EventPage: Sendable {
    package var epoch: UInt64
    /// The sequences after which the log has all events.
    package var available: ClosedRange<UInt64>
    package var events: [StoredEvent]
    /// Complete up to and including this sequence.
    package var through: UInt64
    package var more: Bool
}

extension EventLog {
    /// The JSON that answers a query.
    /// - Parameter rights: Of the client; nil if it sees all topics.
    func answer(_ query: EventQuery, for rights: Rights? = nil) throws(ControlError) -> [UInt8] {
        json(
            of: try page(query, rights?.visiblePrefixes(within: Array(query.prefix.utf8)) ?? [Array(query.prefix.utf8)])
        )
    }

    func page(_ query: EventQuery, _ prefixes: [[UInt8]]) throws(ControlError) -> EventPage {
        if let other = query.epoch, other != epoch {
            throw ControlError(
                .otherEpoch,
                "the event log of epoch \(other) no longer exists; the current epoch is \(epoch): "
                    + "request a snapshot"
            )
        }
        switch query.selection {
        case .snapshot: return snapshot(since: query.since, prefixes: prefixes, limit: query.limit)
        case .all:
            guard let page = events(since: query.since, prefixes: prefixes, limit: query.limit) else {
                throw ControlError(
                    .gone,
                    "the detector does not have all events after \(query.since); "
                        + "the last event is \(lastSequence): request a snapshot"
                )
            }
            return page
        }
    }

    /// An `EventsAnswer` with the bytes that were published.
    private func json(of page: EventPage) -> [UInt8] {
        let head = "{\"epoch\":\(epoch),\"events\":["
        let tail = "],\"more\":\(page.more),\"through\":\(page.through)}"
        var json = Array(head.utf8)
        for (index, event) in page.events.enumerated() {
            if index > 0 { json.append(UInt8(ascii: ",")) }
            json += event.json
        }
        json += Array(tail.utf8)
        return json
    }

}
