import PhiHeartbeatProtocol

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
    /// Opens the files anew after a loss, and tries whether they can be written. That may take seconds. The state store stays lost
    /// until `resume`.
    package func reopen() throws(StoreError) {
        try database.withLock { (file) throws(StoreError) in
            guard folder.isInPlace(identity) else { throw .replaced(file: folder.database) }
            // After a fault of the disk, a connection may be in a transaction that cannot be rolled back.
            file.take()?.close()
            do {
                let opened = try StoreDatabase(folder.database, needsCheck: false)
                let journal = try EventJournal(folder.journal, in: folder.path)
                let (lastRecord, _) = try opened.catchUp(with: journal, keeping: historyBounds)
                try opened.writeDurably(Self.tryRoom)
                try journal.removeAll()
                backlog.withLock { $0.reopen(journal, lastRecord: lastRecord) }
                file = opened
            } catch { throw StoreError(error, with: folder.database, in: folder.path) }
        }
    }

    /// Prepares `resume` for a state store that could be opened only after the service had begun its log.
    ///
    /// - Throws: `.notLoaded` if it has state that the service lacks.
    package func prepareLateResumption(found: StoreContents) throws(StoreError) {
        // If the service ends before `resume`, the next start must begin a new log.
        folder.markIncomplete()
        var hasNodes = false
        try perform { hasNodes = try $0.read { try $0.integer(of: "SELECT 1 FROM learned LIMIT 1") != nil } }
        guard !hasNodes, found.tunings.isEmpty, found.selectionPauses.isEmpty else {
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
                    for change in changes { try database.apply(change) }
                }
                let (first, last) = try file.read {
                    (try EventTable($0).firstSequence(), try EventTable($0).lastSequence())
                }
                compaction.withLock { $0 = Compaction() }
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
        if header?.epoch == log.epoch, let missed = log.allEvents(after: try table.lastSequence()) {
            return try table.add(missed)
        }
        try table.removeAll(keeping: historyBounds)
        let (events, state) = log.contents
        try table.fill(log: events, state: state)
        header?.epoch = log.epoch
        if let header { try database.put(header, into: "meta") }
    }
}
