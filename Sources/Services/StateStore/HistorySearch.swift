import PhiAccrual
import PhiEvents

/// What to find in the history.
package struct HistoryQuery: Hashable, Sendable {
    /// Unix nanoseconds: from this instant on, and before the second one.
    package var since: Int64
    package var until: Int64
    /// Only entries after this one; 0 for all.
    package var after: Int64
    /// Only a single name of a group or a node narrows the search, and the caller must compare the rest. A pattern can take long to
    /// match, and no event is stored during a search.
    package var nodes = NodeSelection()

    package init(since: Int64, until: Int64 = .max, after: Int64 = 0) {
        (self.since, self.until, self.after) = (since, until, after)
    }
}

/// Some entries of the history, in order of time. Events of the log are not among them.
package struct HistoryFinds: Sendable {
    package var entries: [HistoryEntry] = []
    /// The query for the rest; nil if there is none.
    package var next: HistoryQuery?

    package init() {}
}

extension StateStore {
    /// It bounds the time for which a search holds the lock. To skip this many rows takes about as long as to read one.
    private static let maxRounds = 8

    /// Examines `limit` rows at a time, until it has found that many. It may end with fewer, or none, although more follow.
    package func history(matching query: HistoryQuery, limit: Int) throws(StoreError) -> HistoryFinds {
        var finds = HistoryFinds()
        finds.next = query
        try perform { file in
            try file.read { database in
                for _ in 0..<Self.maxRounds where finds.entries.count < limit {
                    try database.continueSearch(&finds, rows: limit)
                }
            }
        }
        return finds
    }
}

extension Database {
    /// Examines the next rows, adds those that may be wanted, and notes where the search goes on.
    fileprivate func continueSearch(_ finds: inout HistoryFinds, rows: Int) throws {
        guard let query = finds.next else { return }
        var next = query
        var count = 0
        // A name is `node` or `group/node`. If `group` or `node` is nil, any will do.
        let name = query.nodes.names.onlyName?.utf8.split(separator: UInt8(ascii: "/")).map(Array.init) ?? []
        let group = name.count == 2 ? name.first : query.nodes.groups.onlyName.map { Array($0.utf8) }
        let node = name.last
        let entries: [HistoryEntry] = try select(
            "SELECT * FROM history WHERE (at, id) > (?, ?) AND at < ? ORDER BY at, id LIMIT ?",
            [
                .number(query.after > 0 ? query.since : query.since.subtractingSaturated(1)),
                .number(query.after > 0 ? query.after : Int64.max), .number(query.until), .number(rows),
            ]
        ) { row in
            // The columns begin with id, at, level, group, and node. A row that is skipped moves the position too.
            count += 1
            next.after = row.integer(at: 0)
            next.since = row.integer(at: 1)
            return node?.elementsEqual(row.content(at: 4)) != false && group?.elementsEqual(row.content(at: 3)) != false
        }
        finds.entries += entries
        finds.next = count < rows ? nil : next
    }
}
