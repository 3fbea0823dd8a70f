import PhiAccrual
import PhiEvents

/// An event in the history, or the first heartbeats of a group within one second.
///
/// The history is for people who ask what happened. It has the events that left the event log. Unlike the log it is bounded by
/// time and size, has gaps in its numbers, and goes on when a new event log begins.
package struct HistoryEntry: Hashable, Sendable {
    /// Grows from entry to entry.
    package internal(set) var id: Int64 = 0
    /// Unix nanoseconds; of first heartbeats, the beginning of their second.
    package var at: Int64
    package var topic: FeedTopic
    /// Number of first heartbeats; 0 for an event.
    package var firstHeartbeats: Int
    /// Sum of the sizes of all entries up to this one. So the first and the last entry tell the size of the history.
    var bytes: Int64 = 0
    /// The event's JSON; empty for first heartbeats.
    package var json: [UInt8]

    init(_ event: StoredEvent) {
        (at, topic, firstHeartbeats, json) = (event.at, event.topic, 0, event.json)
    }
    fileprivate init(_ first: FirstHeartbeats) {
        (at, firstHeartbeats, json) = (first.second, first.count, [])
        topic = FeedTopic(level: nil, group: first.group, node: nil)
    }

    /// About the size of an entry in the database without its JSON.
    private static let overhead = 150
    fileprivate var size: Int64 { Int64(json.count + Self.overhead) }
}

/// How many new nodes of a group were first heard within one second, so that the start of a fleet does not fill the history.
package struct FirstHeartbeats: Hashable, Sendable {
    /// Its beginning, in Unix nanoseconds.
    package var second: Int64
    package var group: String?
    package var count: Int

    package init(second: Int64, group: String?, count: Int) {
        (self.second, self.group, self.count) = (second, group, count)
    }

    /// Counts the new nodes among events, in order of time. A node has an event at each level, and counts once.
    package static func count(in events: some Sequence<StoredEvent>) -> [FirstHeartbeats] {
        var nodes: [FirstHeartbeats: Set<String?>] = [:]
        for event in events where event.isFirstOfNode {
            let second = event.at - event.at % 1_000_000_000
            let (_, group, node) = event.topic.names
            nodes[FirstHeartbeats(second: second, group: group, count: 0), default: []].insert(node)
        }
        return nodes.map { FirstHeartbeats(second: $0.second, group: $0.group, count: $1.count) }
            .sorted { ($0.second, $0.group ?? "") < ($1.second, $1.group ?? "") }
    }
}

/// How long and how much is kept. The stricter bound applies.
package struct HistoryBounds: Hashable, Sendable {
    /// In nanoseconds.
    package var age: Int64
    /// In bytes.
    package var size: Int64
    package init(age: Duration = .seconds(30 * 86_400), size: Int = 1_000_000_000) {
        (self.age, self.size) = (age.nanoseconds, Int64(size))
    }
}

extension Database {
    /// Adds events, and removes some entries that exceed the bounds: twice as many as were added.
    func addToHistory(_ events: [PackedEvent], within bounds: HistoryBounds) throws {
        guard let newest = events.map(\.at).max() else { return }
        var (lastID, bytes) = try lastOfHistory()
        func add(_ entry: HistoryEntry) throws {
            var entry = entry
            (lastID, bytes) = (lastID + 1, bytes + entry.size)
            (entry.id, entry.bytes) = (lastID, bytes)
            try put(entry, into: "history")
        }
        for event in events where !event.isFirstHeartbeat { try add(HistoryEntry(event.unpacked)) }
        for first in FirstHeartbeats.count(in: events.lazy.filter { $0.formerVerdict == .new }.map(\.unpacked)) {
            if var known = try firstHeartbeats(at: first.second, group: first.group) {
                known.firstHeartbeats += first.count
                try put(known, into: "history")
            } else {
                try add(HistoryEntry(first))
            }
        }
        try trimHistory(to: bounds, at: newest, rows: 2 * events.count)
    }

    private func lastOfHistory() throws -> (id: Int64, bytes: Int64) {
        let last = try value(of: "SELECT id, bytes FROM history ORDER BY id DESC LIMIT 1") {
            (id: $0.integer(at: 0), bytes: $0.integer(at: 1))
        }
        return last ?? (0, 0)
    }

    private func firstHeartbeats(at second: Int64, group: String?) throws -> HistoryEntry? {
        let entries: [HistoryEntry] = try select(
            #"SELECT * FROM history WHERE at = ? AND "group" = ? AND first_heartbeats > 0 LIMIT 1"#,
            [.number(second), .name(group)])
        return entries.first
    }

    func historyExceeds(_ bounds: HistoryBounds, at time: Int64) throws -> Bool {
        let first = try value(of: "SELECT at, bytes FROM history ORDER BY id LIMIT 1") {
            (at: $0.integer(at: 0), bytes: $0.integer(at: 1))
        }
        guard let first else { return false }
        return try first.at < time.subtractingSaturated(bounds.age)
            || first.bytes <= lastOfHistory().bytes - bounds.size
    }

    /// Removes those among the first entries that exceed the bounds.
    func trimHistory(to bounds: HistoryBounds, at time: Int64, rows: Int) throws {
        guard try historyExceeds(bounds, at: time) else { return }
        try run(
            "DELETE FROM history WHERE id < (SELECT min(id) FROM history) + ? AND (at < ? OR bytes <= ?)",
            [
                .number(rows), .integer(time.subtractingSaturated(bounds.age)),
                .integer(lastOfHistory().bytes - bounds.size),
            ])
    }
}

extension PackedEvent {
    fileprivate var isFirstHeartbeat: Bool {
        verdict?.isUp == true && (formerVerdict == .new || formerVerdict == .learning)
    }
}

extension HistoryEntry: StoredRow {
    var columns: [StoredValue] {
        let (level, group, node) = topic.names
        return [
            .number(id), .number(at), .name(level), .name(group), .name(node), .number(firstHeartbeats), .number(bytes),
            .bytes(json),
        ]
    }
    init(from row: inout RowReader) throws(StoreDamage) {
        (id, at) = (try row.integer(), try row.integer())
        topic = try row.topic()
        (firstHeartbeats, bytes, json) = (try row.integer(), try row.integer(), try row.bytes())
    }
}

extension StateStore {
    /// The next entries in the order in which they were added, and the id to continue after; nil after the last one.
    package func history(after id: Int64, limit: Int) throws(StoreError) -> (entries: [HistoryEntry], last: Int64)? {
        var page: (entries: [HistoryEntry], last: Int64)?
        try perform { file in
            try file.read { database in
                // By ids, so that a page of unreadable rows is not taken for the end.
                let next = try database.integer(of: "SELECT min(id) FROM history WHERE id > ?", [.integer(id)])
                guard let first = next else { return }
                let last = first.addingSaturated(Int64(limit - 1))
                let sql = "SELECT * FROM history WHERE id BETWEEN ? AND ? ORDER BY id"
                page = (try database.select(sql, [.number(first), .number(last)]), last)
            }
        }
        return page
    }

    /// The events of the log before this one. They leave it some at a time, so there may be some more than its capacity.
    package func events(before sequence: UInt64) throws(StoreError) -> [StoredEvent] {
        var events: [StoredEvent] = []
        try perform { file in events = try file.read { try EventTable($0).log(before: sequence).map(\.unpacked) } }
        return events
    }
}

extension RowReader {
    /// The columns of level, group, and node.
    mutating func topic() throws(StoreDamage) -> FeedTopic {
        guard let topic = FeedTopic(storedLevel: try name(), group: try name(), node: try name()) else {
            throw StoreDamage("a name of an event has a '/'")
        }
        return topic
    }
}
