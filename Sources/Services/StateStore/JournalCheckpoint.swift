import HeartbeatProtocol
import PhiAccrual

// Moves records from the journal to the tables.

extension StoreDatabase {
    /// - Parameter first: Sequence of the first event to keep; nil deletes none.
    func checkpoint(
        _ records: ArraySlice<JournalRecord>, deletingEventsBefore first: UInt64? = nil, keeping history: HistoryBounds
    ) throws {
        guard let last = records.last else { return }
        try write { database in
            var tables = EventTables(database)
            for record in records {
                for event in record.events { try tables.append(event) }
                for change in record.changes { try database.apply(change) }
            }
            try database.put(AppliedPosition(applied: last.number), into: "journal")
            if let first { try database.moveEventsToHistory(before: first, within: history) }
        }
    }

    /// Applies the records that an earlier run left in the journal, unless the tables already contain them.
    ///
    /// - Returns: The number of the last record, and whether the tables now contain all events. If they do not, the
    ///   changes in all readable records are applied nevertheless.
    func catchUp(with journal: EventJournal, keeping history: HistoryBounds) throws -> (
        lastRecord: UInt64, isWhole: Bool
    ) {
        let (records, damage) = try journal.records()
        var (number, sequence) = try read { (try $0.lastAppliedRecord(), try $0.lastSequence()) }
        var (unapplied, isWhole): (ArraySlice<JournalRecord>, Bool) = ([], damage == nil)
        for var record in records where record.number > number {
            isWhole = isWhole && record.number == number + 1
            isWhole = isWhole && zip(record.events, (sequence + 1)...).allSatisfy { $0.sequence == $1 }
            if !isWhole { record.events = [] }
            (number, sequence) = (record.number, record.events.last?.sequence ?? sequence)
            unapplied.append(record)
        }
        try checkpoint(unapplied, keeping: history)
        return (number, isWhole)
    }
}

extension Database {
    fileprivate func lastAppliedRecord() throws -> UInt64 {
        var mark: AppliedPosition?
        try forEach(AppliedPosition.self, of: "journal", orderedBy: "id") { mark = $0 }
        return mark?.applied ?? 0
    }
    func firstSequence() throws -> UInt64 {
        UInt64(clamping: try integer(of: "SELECT min(sequence) FROM events") ?? 1)
    }
    func lastSequence() throws -> UInt64 {
        UInt64(clamping: try integer(of: "SELECT max(sequence) FROM events") ?? 0)
    }
}

/// The two tables that each event goes to.
struct EventTables {
    private let database: Database
    private var events: RowWriter
    private var state: RowWriter

    init(_ database: Database) {
        self.database = database
        events = RowWriter(database, table: "events")
        // Keeps the row in place: deleting and appending it would touch three more pages.
        state = RowWriter(
            database, table: "state",
            """
            ON CONFLICT ("group", node, level) DO UPDATE SET sequence = excluded.sequence,
            incarnation = excluded.incarnation, verdict = excluded.verdict, at = excluded.at, json = excluded.json,
            checksum = excluded.checksum
            """)
    }

    mutating func append(_ event: StoredEvent) throws {
        let row = event.row
        try events.put(row)
        try updateState(after: event, row)
    }

    /// For an event that is too old for the log.
    mutating func putIntoState(_ event: StoredEvent) throws { try updateState(after: event, event.row) }

    private mutating func updateState(after event: StoredEvent, _ row: [StoredValue]) throws {
        guard event.endsTopic else { return try state.put(row) }
        let (level, group, node) = event.topic.names
        try database.run(
            #"DELETE FROM state WHERE "group" = ? AND node = ? AND level IN (?, ?)"#,
            [group, node, level, nil].map(StoredValue.name))
    }
}
