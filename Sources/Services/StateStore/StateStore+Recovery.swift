import PhiAccrual
import PhiPlatform

extension StateStore {
    /// Opens the state store in a folder, or creates one.
    ///
    /// Damaged files are moved aside. If events that subscribers saw may be missing, a new log begins; learned state,
    /// labels, tuned policies, and pauses are kept. `StoreContents.warnings` reports both.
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
        file = try StoreDatabase(folder.database, needsCheck: !isComplete)
        journal = try EventJournal(folder.journal, in: folder.path)
        let isJournalWhole: Bool
        (lastRecord, isJournalWhole) = try file.catchUp(with: journal, keeping: history)
        let (last, events) = try file.read { (try $0.logHeader(), try EventTable($0).contents()) }

        var incompleteReason = last?.incompleteReason(boot: boot, isComplete: isComplete)
        switch folder.lastRecord {
        case .number(let number) where number > lastRecord:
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
        }
        if let incompleteReason {
            found.warnings.append("started a new event log: \(incompleteReason)")
        }

        let isNew = last == nil || incompleteReason != nil
        header = LogHeader(
            epoch: isNew ? max(unixMilliseconds, (last?.epoch ?? 0) + 1) : last?.epoch ?? unixMilliseconds,
            boot: boot ?? "", isClean: false)
        (found.epoch, found.endedCleanly) = (header.epoch, last?.isClean ?? false)
        // On disk before anything is published: if the machine stops, the next start must know about this run.
        try file.writeDurably { [header] database in
            if isNew { try EventTable(database).removeAll(keeping: history) }
            try database.put(header, into: "meta")
        }
        try journal.removeAll()
        if isNew {
            found.lastEventsOfFormerLog = events.state
        } else {
            found.log = events.log
            found.lastEvents = events.state
            eventsBeforeLog = events.olderCount
        }
        found.observedUntil = try file.read { try $0.number(in: "observed") }.map { Int64(clamping: $0) }
        try restoreOperatorChanges()
    }

    /// Opens the existing files. If they are damaged, moves them aside and starts an empty store.
    static func openRepairing(
        _ folder: borrowing StateFolder, history: HistoryBounds, boot: String?, at unixMilliseconds: UInt64
    ) throws(StoreError) -> StoreRecovery {
        do {
            var recovery: StoreRecovery
            do {
                recovery = try StoreRecovery(of: folder, history: history, boot: boot, at: unixMilliseconds)
            } catch let error
                where StoreDamage.explains(error)
            {
                let place = try folder.setAside(as: .damaged, at: unixMilliseconds)
                recovery = try StoreRecovery(of: folder, history: history, boot: boot, at: unixMilliseconds)
                recovery.found.warnings.append(
                    "\(folder.database) was damaged (\(error)): moved it to \(place), and created an empty state store")
            }
            OriginFile(in: folder.path).renew()
            try folder.markComplete()
            folder.note(lastRecord: recovery.lastRecord)
            return recovery
        } catch {
            let failure = StoreError(error, with: folder.database, in: folder.path)
            if case .lost = failure { folder.markIncomplete() }
            throw failure
        }
    }

    private mutating func restoreOperatorChanges() throws {
        let (tunings, pauses, groups) = try file.read { database in
            (
                try database.readable(Tuning.self, of: "tunings", orderedBy: #"level, "group", node"#),
                try database.readable(StoredPause.self, of: "pauses", orderedBy: "key"),
                try database.readable(StoredGroup.self, of: "group_learned", orderedBy: #""group""#)
            )
        }
        (found.tunings, found.pauses, found.groups) = (tunings.values, pauses.values, groups.values)
        found.selectionPauses = try file.read { try $0.readable(of: "selection_pauses", orderedBy: "id").values }
        let (lives, formerLives) = try file.read { database in
            (
                try database.readable(StoredLife.self, of: "lives", orderedBy: "key"),
                try database.readable(StoredNumber.self, of: "former_life", orderedBy: "id")
            )
        }
        for life in lives.values { found.lives[life.key] = life }
        found.formerLife = UInt32(clamping: formerLives.values.first?.value ?? 0)
        if lives.damaged + formerLives.damaged > 0 {
            // Above every readable one: a life that decreases would mislead those who fence by it.
            found.formerLife = max(found.formerLife, lives.values.map(\.life).max() ?? 0)
            found.warnings.append("lost the number of restarts of some nodes: damaged in the state store")
        }
        if tunings.damaged > 0 {
            found.warnings.append(
                "dropped \(counted(tunings.damaged, "policy", plural: "policies")) set by 'phi tune': "
                    + "damaged in the state store"
            )
        }
        if pauses.damaged > 0 {
            found.warnings.append(
                "dropped \(counted(pauses.damaged, "pause")) set by 'phi pause': damaged in the state store")
        }
        if groups.damaged > 0 {
            found.warnings.append(
                "dropped what was learned about \(counted(groups.damaged, "group")): damaged in the state store")
        }
    }
}
