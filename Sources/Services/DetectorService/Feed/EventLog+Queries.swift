import PhiAccrual
import PhiEvents
import PhiRequests
import PhiRoles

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
        try page(query, query.prefixes(visibleWith: rights)).json
    }

    /// The part of a beacon that describes the log.
    func beacon(of levels: [Level]) -> Beacon {
        var beacon = Beacon(epoch: epoch, sequence: lastSequence, levels: [:])
        for level in levels {
            let counts = (counts[level.name] ?? [:]).filter { $0.value > 0 }.map { ($0.rawValue, $1) }
            beacon.levels[level.name] = Beacon.AtLevel(
                sequence: lastOfLevel[level.name] ?? 0, counts: Dictionary(uniqueKeysWithValues: counts))
        }
        return beacon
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
        case .news:
            let since = min(query.since, lastSequence)
            let hasNews = events(since: since, prefixes: prefixes, states: query.states, limit: 0)?.more ?? true
            return EventPage(
                epoch: epoch, available: firstInMemory - 1...lastSequence, events: [], through: lastSequence,
                more: hasNews)
        case .snapshot:
            return snapshot(since: query.since, prefixes: prefixes, states: query.states, limit: query.limit)
        case .all:
            guard let page = events(since: query.since, prefixes: prefixes, states: query.states, limit: query.limit)
            else {
                throw ControlError(
                    .gone,
                    "the detector does not have all events after \(query.since); "
                        + "the last event is \(lastSequence): request a snapshot"
                )
            }
            return page
        }
    }
}

extension EventQuery {
    /// - Parameter rights: Of the client; nil if it sees all topics.
    func prefixes(visibleWith rights: Rights?) -> [[UInt8]] {
        rights?.visiblePrefixes(within: Array(prefix.utf8)) ?? [Array(prefix.utf8)]
    }
}

extension EventPage {
    /// An `EventsAnswer` with the bytes that were published.
    var json: [UInt8] {
        let head = "{\"epoch\":\(epoch),\"events\":["
        let tail = "],\"more\":\(more),\"through\":\(through)}"
        var json = Array(head.utf8)
        for (index, event) in events.enumerated() {
            if index > 0 { json.append(UInt8(ascii: ",")) }
            json += event.json
        }
        json += Array(tail.utf8)
        return json
    }
}
