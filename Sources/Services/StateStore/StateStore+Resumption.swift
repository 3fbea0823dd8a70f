import PhiEvents

// How a state store that was lost comes back while the service runs.

/// The present event log of a service, for a state store that has missed its end.
package protocol PresentLog {
    var epoch: UInt64 { get }
    /// All events after this one; nil if some of them are no longer kept.
    func allEvents(after sequence: UInt64) -> [PackedEvent]?
    /// All events that are kept, and the last transition of each node and level.
    var contents: (events: [PackedEvent], state: [PackedEvent]) { get }
}

extension StateStore {
    /// Opens the files anew after a loss, repairs them if they are damaged, and tries whether they can be written. That may take
    /// seconds. The state store stays lost until `resume`.
    package func reopen(at unixMilliseconds: UInt64) throws(StoreError) {
        try database.withLock { (file) throws(StoreError) in
            guard isInPlace else { throw .replaced(file: folder.database) }
            // After a fault of the disk, a connection may be in a transaction that cannot be rolled back.
            file.take()?.close()
            do {
                do { file = try openForResumption(at: unixMilliseconds) } catch let error
                    where StoreDamage.isProven(by: error)
                {
                    _ = try Repair.run(in: folder, history: historyBounds, at: unixMilliseconds)
                    identity.withLock { $0 = FileIdentity(folder.database) }
                    file = try openForResumption(at: unixMilliseconds)
                }
            } catch { throw StoreError(error, with: folder.database, in: folder.path) }
        }
    }

    private func openForResumption(at unixMilliseconds: UInt64) throws -> StoreDatabase {
        let opened = try StoreDatabase(folder.database, needsCheck: false)
        if case .damaged = loss { try opened.read(StoreDatabase.checkCompletely) }
        try opened.checkpoint(toleratingPages: 0)
        try opened.makeRoom(in: folder, keeping: historyBounds, at: unixMilliseconds)
        let journal = try EventJournal(folder.journal, in: folder.path)
        let (lastRecord, _) = try opened.catchUp(with: journal, keeping: historyBounds)
        try opened.writeDurably(Self.tryRoom)
        try journal.removeAll()
        backlog.withLock { $0.reopen(journal, lastRecord: lastRecord) }
        return opened
    }

    /// Prepares `resume` for a state store that could be opened only after the service had begun its log.
    ///
    /// - Parameter wasCopied: Whether the service has started from a copy of this state store.
    /// - Throws: `.notLoaded` if it has state that the service lacks.
    package func prepareLateResumption(found: StoreContents, wasCopied: Bool) throws(StoreError) {
        // If the service ends before `resume`, the next start must begin a new log.
        folder.markIncomplete()
        guard !wasCopied else { return }
        var hasNodes = false
        try perform { hasNodes = try $0.read { try $0.integer(of: "SELECT 1 FROM learned LIMIT 1") != nil } }
        guard !hasNodes, found.nodes.isEmpty, found.tunings.isEmpty, found.selectionPauses.isEmpty else {
            throw .notLoaded(file: folder.database)
        }
    }

    /// A disk with a few free blocks would be full again at once, and each such round would be an alert.
    private static func tryRoom(in database: Database) throws {
        try database.execute("CREATE TABLE room AS SELECT randomblob(250000); DROP TABLE room")
    }

    /// Writes all that the state store has missed, all or nothing. Afterwards, it works again, and the next start continues the log.
    ///
    /// - Precondition: `reopen` has succeeded since the loss, or `prepareLateResumption` has.
    package func resume(with log: some PresentLog, changes: [StoreChange]) throws(StoreError) {
        try database.withLock { (file) throws(StoreError) in
            guard let file else { preconditionFailure("the state store is not open") }
            try losingOnFailure {
                try file.writeDurably { database in
                    try write(log, to: database)
                    try database.apply(changes, through: database.lastAppliedRecord())
                }
                let (first, last) = try file.read {
                    (try EventTable($0).firstSequence(), try EventTable($0).lastSequence())
                }
                compaction.withLock { $0 = Compaction() }
                merge.withLock { $0 = FactMerge() }
                try folder.markComplete()
                let lastRecord = backlog.withLock { backlog in
                    backlog.endLoss(firstSequence: first, lastSequence: last)
                    return backlog.lastRecord
                }
                folder.note(lastRecord: lastRecord)
            }
        }
    }

    private func write(_ log: some PresentLog, to database: Database) throws {
        let table = EventTable(database)
        var header = try database.logHeader()
        let isSameLog = header?.epoch == log.epoch
        if isSameLog, try table.firstSequence() != EventTable.damagedStart,
            let missed = log.allEvents(after: try table.lastSequence())
        {
            return try table.add(missed)
        }
        let (events, state) = log.contents
        try table.removeAll(keeping: historyBounds, before: isSameLog ? events.first?.sequence ?? .max : .max)
        try table.fill(log: events, state: state)
        header?.epoch = log.epoch
        if let header { try database.put(header, into: "meta") }
    }
}
