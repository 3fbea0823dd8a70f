import PhiAccrual

// How the limits of the history free room on the disk, also while no events come.

extension StateStore {
    /// Subscribers need the log to catch up, so a short history does not cut it further than to this age.
    private static let minAgeOfLog = Duration.seconds(3600)
    private static let eventsPerStep: UInt64 = 512

    /// How often to begin `trim`.
    package var trimmingInterval: Duration {
        min(max(.nanoseconds(historyBounds.age / 10), .seconds(1)), .seconds(600))
    }

    /// Takes one short step in deleting what exceeds the bounds of the history, and in giving its room back.
    ///
    /// - Parameter time: The wall clock, in Unix nanoseconds.
    /// - Returns: Whether to call it again.
    package func trim(at time: Int64) throws(StoreError) -> Bool {
        var hasMore = false
        try perform { file in
            hasMore = try shortenLog(in: file, at: time) || compact(file) || file.trim(to: historyBounds, at: time)
        }
        return hasMore
    }

    /// Moves old events out of the log. The last one stays, because the next number follows from it.
    private func shortenLog(in file: StoreDatabase, at time: Int64) throws -> Bool {
        let limit = time.subtractingSaturated(max(historyBounds.age, Self.minAgeOfLog.nanoseconds))
        let first = backlog.withLock { $0.firstSequence }
        let oldest = try file.read { database in
            let table = EventTable(database)
            return try table.log(before: min(first + Self.eventsPerStep, table.lastSequence()))
        }
        let count = UInt64(oldest.prefix { $0.at < limit }.count)
        guard count > 0 else { return false }
        try file.write { try EventTable($0).shortenLog(to: first + count, keeping: historyBounds) }
        try backlog.withLock { try $0.removeRecords(0, deletedEvents: count) }
        return true
    }
}

extension StoreDatabase {
    /// On a disk that is nearly full, applies the bounds before anything is written that needs room.
    ///
    /// - Throws: `.lost` if the write-ahead log cannot reach its first checkpoint, so that the disk would soon be full again.
    func makeRoom(in folder: borrowing StateFolder, keeping bounds: HistoryBounds, at unixMilliseconds: UInt64) throws {
        // A start may move a whole log to the history.
        guard folder.room < 128e6 else { return }
        let time = Int64(clamping: min(unixMilliseconds, UInt64(Int64.max / 1_000_000))) * 1_000_000
        while try trim(to: bounds, at: time) { try emptyLog() }
        guard folder.room >= 1e6 else { throw StoreError.lost(file: folder.database, reason: StoreError.fullDisk) }
    }

    /// Takes one step, and returns whether there was anything to do.
    func trim(to bounds: HistoryBounds, at time: Int64) throws -> Bool {
        guard try read({ try $0.historyExceeds(bounds, at: time) }) else { return try releaseFreePages() }
        try write { try $0.trimHistory(to: bounds, at: time, rows: 256) }
        return true
    }
}
