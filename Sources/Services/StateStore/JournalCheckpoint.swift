import PhiAccrual
import PhiEvents

// Moves records from the journal to the tables.

extension StoreDatabase {
    /// - Parameter first: Sequence of the first event to keep; nil deletes none.
    func checkpoint(
        _ records: ArraySlice<JournalRecord>, deletingEventsBefore first: UInt64? = nil, keeping history: HistoryBounds
    ) throws {
        guard let last = records.last else { return }
        try write { database in
            let table = EventTable(database)
            try table.add(records.flatMap(\.events))
            try database.apply(records.flatMap(\.changes), through: last.number)
            if let first { try table.shortenLog(to: first, keeping: history) }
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
        var (number, sequence) = try read { (try $0.lastAppliedRecord(), try EventTable($0).lastSequence()) }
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
