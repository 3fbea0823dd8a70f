import PhiAccrual
import PhiPlatform

extension StateStore {
    /// Opens the state store in a folder, or creates one.
    ///
    /// Damaged files are repaired, and a `LossNote` says what that has cost. If events that subscribers saw may be missing, a new
    /// log begins, and all else is kept. `StoreContents.warnings` reports both.
    ///
    /// - Parameters:
    ///   - path: A folder that no other service uses; created if it does not exist.
    ///   - capacity: How many of the newest events the log keeps; at least 1.
    ///   - history: Bounds of what is kept for people.
    ///   - boot: ID of the machine's current boot; nil if unknown.
    ///   - unixMilliseconds: The current wall-clock time.
    /// - Throws: `.lost` if only the disk is at fault: the service may then run without a state store, and the next
    ///   start detects it. `.inUse`, `.unusable`, `.foreign`, or `.tooNew` otherwise.
    package static func open(
        in path: String, keeping capacity: Int = 100_000, history: HistoryBounds = HistoryBounds(),
        boot: String? = BootID.identifier,
        at unixMilliseconds: UInt64
    ) throws(StoreError) -> (store: StateStore, found: StoreContents) {
        let folder = try StateFolder(path)
        var recovery = try StoreRecovery.openRepairing(
            folder, history: history, boot: boot, at: unixMilliseconds)
        let store = StateStore(
            folder: folder, file: recovery.file,
            backlog: StoreBacklog(journal: recovery.journal, lastRecord: recovery.lastRecord, found: recovery.found),
            compaction: Compaction(
                startOfLog: recovery.found.log.first?.sequence ?? 1, stored: recovery.eventsBeforeLog,
                needed: recovery.found.lastEvents.count, capacityOfLog: capacity),
            capacity: capacity, history: history)
        recovery.found.log.removeFirst(max(0, recovery.found.log.count - max(1, capacity)))
        return (store, recovery.found)
    }
}

/// One attempt to open the state store.
private struct StoreRecovery {
    let file: StoreDatabase
    let journal: EventJournal
    let lastRecord: UInt64
    let header: LogHeader
    var found = StoreContents()
    var eventsBeforeLog = 0

    init(
        of folder: borrowing StateFolder, history: HistoryBounds, boot: String?, at unixMilliseconds: UInt64
    ) throws {
        let isComplete = folder.isComplete
        let hadDatabase = FileStatus(of: folder.database)?.size ?? 0 > 0
        file = try StoreDatabase(folder.database, needsCheck: !isComplete)
        try file.makeRoom(in: folder, keeping: history, at: unixMilliseconds)
        journal = try EventJournal(folder.journal, in: folder.path)
        let isJournalWhole: Bool
        (lastRecord, isJournalWhole) = try file.catchUp(with: journal, keeping: history)
        let (last, events) = try file.read { (try $0.logHeader(), try EventTable($0).contents()) }
        found.nodes = try Self.facts(in: file, orIn: events.state)

        var incompleteReason = last?.incompleteReason(boot: boot, isComplete: isComplete)
        var lacksRecords = !isJournalWhole
        switch folder.lastRecord {
        case .number(let number) where number > lastRecord:
            lacksRecords = true
            incompleteReason =
                "the end of the old log is missing: files of the state directory were truncated, or are old copies"
        case .damaged:
            incompleteReason = "the number of the old log's last record cannot be read, so its end may be missing"
        case .unknown, .number: break
        }
        if !events.isWhole || !isJournalWhole { incompleteReason = "some stored events cannot be read" }
        if last == nil, isComplete { incompleteReason = "the state store has no old log" }
        if last != nil, OriginFile(in: folder.path).isCopy {
            incompleteReason = "the state directory was restored or copied, so subscribers may have seen later events"
        } else if isComplete, !hadDatabase {
            try LossNote(in: folder.path).add([LossNote.everything])
        } else if isComplete, lacksRecords, last?.hasMachineStopped(boot: boot) != true {
            try LossNote(in: folder.path).add([LossNote.lastChanges])
        }
        if let incompleteReason {
            found.warnings.append("started a new event log: \(incompleteReason)")
        }

        let isNew = last == nil || incompleteReason != nil
        header = LogHeader(
            epoch: isNew ? max(unixMilliseconds, (last?.epoch ?? 0) + 1) : last?.epoch ?? unixMilliseconds,
            boot: boot ?? "", isClean: false)
        (found.epoch, found.endedCleanly) = (header.epoch, last?.isClean ?? false)
        if isNew { try moveToHistory(events.log, in: folder, keeping: history) }
        // On disk before anything is published: if the machine stops, the next start must know about this run.
        try file.writeDurably { [header] database in
            if isNew { try EventTable(database).removeAll(keeping: history) }
            try database.put(header, into: "meta")
        }
        try journal.removeAll()
        if !isNew {
            found.log = events.log
            found.lastEvents = events.state
            eventsBeforeLog = events.olderCount
        }
        try restoreOtherTables()
    }

    /// A state store of schema 6 or earlier has the facts of its nodes only in its events.
    private static func facts(in file: StoreDatabase, orIn lastEvents: [PackedEvent]) throws -> [NodeKey: NodeFacts] {
        let stored = try file.read { try FactTable($0).all() }
        guard stored.isEmpty else { return stored }
        let derived = try file.read { try $0.derivedFacts(from: lastEvents) }
        if !derived.isEmpty { try file.write { try FactTable($0).replaceAll(with: derived) } }
        return derived
    }

    /// Moves most of an ended log, in steps that keep the write-ahead log short.
    private func moveToHistory(_ log: [PackedEvent], in folder: borrowing StateFolder, keeping history: HistoryBounds)
        throws
    {
        // What is left after a kill may look like a whole log.
        folder.markIncomplete()
        for index in stride(from: 512, to: log.count, by: 512) {
            try file.write { try EventTable($0).shortenLog(to: log[index].sequence, keeping: history) }
        }
    }

    /// Opens the existing files, and repairs them if they are damaged. If even the repaired ones cannot be used, it starts empty.
    static func openRepairing(
        _ folder: borrowing StateFolder, history: HistoryBounds, boot: String?, at unixMilliseconds: UInt64
    ) throws(StoreError) -> StoreRecovery {
        var damage: (any Error)?
        var warnings: [String] = []
        for attempt in 0... {
            do {
                try folder.adoptRepaired(at: unixMilliseconds)
                if let damage {
                    let place = try Repair.run(
                        in: folder, keepsRows: attempt == 1, history: history, at: unixMilliseconds)
                    warnings.append(
                        "\(folder.database) was damaged (\(damage)): continues with what could be read of it, and has kept the old file as \(place)"
                    )
                }
                var recovery = try StoreRecovery(of: folder, history: history, boot: boot, at: unixMilliseconds)
                recovery.found.warnings += warnings
                OriginFile(in: folder.path).renew()
                try folder.markComplete()
                folder.note(lastRecord: recovery.lastRecord)
                return recovery
            } catch let error where attempt < 2 && StoreDamage.explains(error) {
                damage = error
            } catch {
                let failure = StoreError(error, with: folder.database, in: folder.path)
                if case .lost = failure { folder.markIncomplete() }
                throw failure
            }
        }
        preconditionFailure("the third attempt returns or throws")
    }

    private mutating func restoreOtherTables() throws {
        var found = found
        try file.read { database in
            // The checksums of all rows were checked. But a policy may have a notation that this version refuses.
            let tunings = try database.readable(Tuning.self, of: "tunings", orderedBy: #"level, "group", node"#)
            if tunings.damaged > 0 {
                let count = counted(tunings.damaged, "policy", plural: "policies")
                found.warnings.append("dropped \(count) set by 'phi tune', which this version cannot read")
            }
            found.tunings = tunings.values
            found.pauses = try database.readable(of: "pauses", orderedBy: "key").values
            found.selectionPauses = try database.readable(of: "selection_pauses", orderedBy: "id").values
            found.groups = try database.readable(of: "group_learned", orderedBy: #""group""#).values
            for life in try database.readable(StoredLife.self, of: "lives", orderedBy: "key").values {
                found.lives[life.key] = life
            }
            found.formerLife = UInt32(clamping: try database.number(in: "former_life") ?? 0)
            found.observedUntil = try database.number(in: "observed").map { Int64(clamping: $0) }
        }
        self.found = found
    }
}
