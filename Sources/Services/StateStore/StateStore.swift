import PhiAccrual
import PhiEvents
import Synchronization

/// Persists events, the facts and the learned state of nodes, and operator changes across restarts.
///
/// One thread may append and enqueue while another writes to the tables. These two calls do not wait for such a write, unless the
/// journal is full. Queries do.
///
/// After one operation fails, every later one fails too, until `reopen` and `resume` have succeeded. The service continues without
/// persistence meanwhile. If it ends in that time, the next start detects it, and never reuses a sequence number that subscribers may
/// have seen on another event.
package final class StateStore: Sendable {
    /// Minimum number of events per deletion: events that share a database page are best deleted together. A deletion
    /// removes not many more.
    private static let deletedAtOnce: UInt64 = 64

    let folder: StateFolder
    /// Of the database. Only a repair changes it.
    let identity: Mutex<FileIdentity?>
    private let capacity: UInt64
    package let historyBounds: HistoryBounds
    /// Nil once it is closed. A method that needs both locks takes this one first.
    let database: Mutex<StoreDatabase?>
    let backlog: Mutex<StoreBacklog>
    /// Used only with the lock of the database.
    let compaction: Mutex<Compaction>
    /// Used only with the lock of the database.
    let merge = Mutex(FactMerge())

    init(
        folder: consuming StateFolder, file: StoreDatabase, backlog: StoreBacklog, compaction: Compaction,
        capacity: Int, history: HistoryBounds
    ) {
        identity = Mutex(FileIdentity(folder.database))
        self.folder = folder
        self.capacity = UInt64(max(1, capacity))
        historyBounds = history
        database = Mutex(file)
        self.backlog = Mutex(backlog)
        self.compaction = Mutex(compaction)
    }

    /// Why the state store was lost; nil while it works.
    package var loss: StoreError? { backlog.withLock { $0.loss } }
    /// Size of its files, in bytes.
    package var size: Int { folder.size }

    // MARK: Events

    /// Number of events kept in the log.
    package var eventCount: UInt64 { backlog.withLock { $0.lastSequence + 1 - $0.firstSequence } }
    /// Sequence of the last event; 0 if there was none.
    package var lastSequence: UInt64 { backlog.withLock { $0.lastSequence } }
    /// Number of events and changes that await a checkpoint.
    package var pendingRows: Int { backlog.withLock { $0.rows } }
    /// Number of rows that a checkpoint takes at most, about. The history needs each event in the tables before it leaves
    /// the log, so they are a small part of that.
    package var rowsPerCheckpoint: Int { Int(min(4096, max(32, capacity / 32))) }
    /// Whether the tables lack operator changes. Operators may not repeat them, so a machine stop should not undo them
    /// either.
    package var hasPendingOperatorChanges: Bool { backlog.withLock { $0.hasOperatorChanges } }

    /// Persists events that are about to be published and the changes that follow from them, all or nothing. Once this
    /// returns, the end of the process cannot undo it. The data stays in the journal until `checkpoint` is called, or
    /// until the journal reaches its limits.
    ///
    /// - Precondition: The events are numbered from `lastSequence + 1`, without gaps.
    package func append(_ events: [PackedEvent], with changes: [StoreChange]) throws(StoreError) {
        guard !events.isEmpty || !changes.isEmpty else { return }
        if let loss { throw loss }
        while backlog.withLock({ $0.isJournalFull }) { try checkpoint() }
        try losingOnFailure {
            let number = try backlog.withLock { backlog in
                try backlog.append(events, changes)
                return backlog.lastRecord
            }
            folder.note(lastRecord: number)
        }
    }

    /// Moves some records from the journal to the tables, oldest first. Empties the journal once the tables have all
    /// records.
    ///
    /// - Throws: Also if the files were deleted or replaced, even if there is nothing to move.
    package func checkpoint() throws(StoreError) {
        try perform { file in
            guard isInPlace else { throw StoreError.replaced(file: folder.database) }
            let isBusy = pendingRows >= rowsPerCheckpoint
            if try !moveRecords(through: .max, to: file) { try compact(file) }
            try merge.withLock { try $0.stepIfDue(in: file, isBusy: isBusy) }
        }
    }

    var isInPlace: Bool { folder.isInPlace(identity.withLock { $0 }) }

    /// - Returns: Whether a step was due.
    @discardableResult
    func compact(_ file: StoreDatabase) throws -> Bool {
        let startOfLog = backlog.withLock { $0.firstSequence }
        return try compaction.withLock { compaction in
            guard compaction.isDue(startOfLog: startOfLog) else { return false }
            try file.write { try compaction.step(in: EventTable($0), capacityOfLog: Int(capacity)) }
            return true
        }
    }

    /// - Returns: Whether there were any.
    private func moveRecords(through last: UInt64, to file: StoreDatabase) throws -> Bool {
        let (records, firstSequence) = backlog.withLock {
            ($0.oldestRecords(through: last, rows: rowsPerCheckpoint), $0.firstSequence)
        }
        guard !records.isEmpty else { return false }
        let rows = records.reduce(0) { $0 + $1.rows }
        let newest = records.last { !$0.events.isEmpty }?.events.last?.sequence ?? 0
        let surplus = newest - min(newest, firstSequence - 1 + capacity)
        let deleted = surplus < Self.deletedAtOnce ? 0 : min(surplus, max(Self.deletedAtOnce, 2 * UInt64(rows)))
        try file.checkpoint(
            records[...], deletingEventsBefore: deleted > 0 ? firstSequence + deleted : nil, keeping: historyBounds)
        try backlog.withLock { try $0.removeRecords(records.count, deletedEvents: deleted) }
        // Write it to disk now, not with the next scheduled SQLite checkpoint.
        if records.contains(where: \.hasOperatorChanges) { try file.checkpoint(toleratingPages: .max) }
        try compact(file)
        return true
    }

    /// Moves all records that the journal has now to the tables.
    func checkpointAll() throws(StoreError) {
        let last = backlog.withLock { $0.lastRecord }
        var hasMoved = true
        while hasMoved { try perform { hasMoved = try moveRecords(through: last, to: $0) } }
    }

    /// Notes again that events are missing, in case the disk refused it when the state store was lost.
    package func noteLoss() {
        // With the lock, because `resume` may be ending the loss.
        database.withLock { _ in if loss != nil { folder.markIncomplete() } }
    }

    // MARK: Learned state

    /// Number of pages that await `storeNextPage`.
    package var pendingPages: Int { backlog.withLock { $0.pageCount } }

    /// Keeps a page in memory until `storeNextPage` comes to it. Nodes that are forgotten meanwhile leave it.
    package func enqueue(_ page: StoredPage) { backlog.withLock { $0.append(page) } }

    /// Persists the oldest page, all or nothing, if there is one. If that is a completion, it also persists the pages up to the last
    /// completion, and waits for the disk once.
    package func storeNextPage() throws(StoreError) {
        var completions: [StoredPage] = []
        // After `perform` has noted a failure, so that a completion can ask for `loss`.
        defer { for completion in completions { completion.complete() } }
        try perform { file in
            for _ in 0..<backlog.withLock({ $0.pagesInNextStep }) {
                guard let (page, last) = backlog.withLock({ $0.dequeuePage() }) else { break }
                if page.isCompletion { completions.append(page) }
                while try moveRecords(through: last, to: file) {}
                try file.store(page)
            }
            guard !completions.isEmpty else { return }
            // Flushing the journal would not do, because it is emptied before the tables are on the disk.
            let last = backlog.withLock { $0.lastRecord }
            while try moveRecords(through: last, to: file) {}
            try file.flush()
        }
    }

    /// Calls `body` with the learned state of each node, in order of keys. `body` must not use the state store.
    ///
    /// - Returns: Number of nodes skipped because their state was damaged.
    package func forEachStoredNode(_ body: (StoredNode) -> Void) throws(StoreError) -> Int {
        var damaged = 0
        try perform { file in
            let last = backlog.withLock { $0.lastForgetting }
            while try moveRecords(through: last, to: file) {}
            try file.read { database in
                try database.forEach(StoredNode.self, of: "learned", orderedBy: "key") { node in
                    if let node { body(node) } else { damaged += 1 }
                }
            }
        }
        return damaged
    }

    // MARK: Closing

    /// Ends the run cleanly: waits until everything but pending pages is on disk. Without it, a machine stop before the next start
    /// makes that start begin a new log.
    ///
    /// Do not use the state store afterwards, nor on another thread meanwhile.
    package func close() throws(StoreError) {
        while pendingRows > 0 { try checkpoint() }
        try perform { file in
            try file.writeDurably { database in
                guard var header = try database.logHeader() else { return }
                header.isClean = true
                try database.put(header, into: "meta")
            }
            file.close()
        }
        OriginFile(in: folder.path).renew()
        database.withLock { $0 = nil }
    }

    func perform(_ body: (StoreDatabase) throws -> Void) throws(StoreError) {
        // Also before the lock, which `reopen` may hold for seconds.
        if let loss { throw loss }
        try database.withLock { (file) throws(StoreError) in
            if let loss { throw loss }
            guard let file else { preconditionFailure("the state store was closed") }
            try losingOnFailure { try body(file) }
        }
    }

    func losingOnFailure(_ body: () throws -> Void) throws(StoreError) {
        do { try body() } catch {
            // Events published from now on will not be in the file.
            folder.markIncomplete()
            let loss = StoreError(error, with: folder.database, in: folder.path)
            throw backlog.withLock { $0.noteLoss(loss) }
        }
    }
}

extension StoreDatabase {
    fileprivate func store(_ page: StoredPage) throws {
        switch page {
        case .nodes(let nodes):
            try write { database in
                // Ascending order of keys is cheapest.
                for node in nodes.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
                    try database.put(node, into: "learned")
                }
            }
        case .observed(let time): try write { try $0.put(StoredNumber(UInt64(clamping: time)), into: "observed") }
        case .completion: break
        case .group(let group): try write { try $0.put(group, into: "group_learned") }
        case .formerGroup(let name):
            try write {
                try $0.run(#"DELETE FROM group_learned WHERE "group" = ?"#, [.text(name)])
            }
        }
    }
}
