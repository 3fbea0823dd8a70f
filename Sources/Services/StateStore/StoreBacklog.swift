import DequeModule
import PhiAccrual
import PhiEvents

/// Learned state of some nodes, or of a group: what one write stores or removes.
package enum StoredPage: Sendable {
    case nodes([StoredNode])
    case group(StoredGroup)
    /// A group that no longer exists.
    case formerGroup(String)
    /// The pages before it have all that a restart needs of the time up to then, in Unix nanoseconds.
    case observed(until: Int64)
    /// Stores nothing. It is called once the records and the pages before it are on the disk, or lost. It must not use the state store.
    case completion(@Sendable () -> Void)

    var isCompletion: Bool { if case .completion = self { true } else { false } }

    /// The page is stored, or lost.
    package func complete() { if case .completion(let action) = self { action() } }
}

/// What the tables lack: records, which are in the journal, and pages of learned state, which are only in memory.
///
/// It decides their order. Learned state of a node must not be stored after the node was forgotten, and that of a node that came
/// back must not be stored before.
struct StoreBacklog {
    /// Limits of the journal. A start reads it too, which takes about a second per 100,000 rows.
    private static let maxJournal = (rows: 10_000, bytes: 16 << 20)

    private var journal: EventJournal
    /// Oldest first.
    private var records: Deque<JournalRecord> = []
    private var pages: Deque<StoredPage> = []
    /// Number of events and changes in the records.
    private(set) var rows = 0
    private(set) var lastRecord: UInt64
    /// The number of the last record that has operator changes; 0 if none has.
    private var lastOperatorChanges: UInt64 = 0
    /// Sequences of the first and the last event of the log.
    private(set) var firstSequence, lastSequence: UInt64
    private(set) var loss: StoreError?

    init(journal: EventJournal, lastRecord: UInt64, found: StoreContents) {
        (self.journal, self.lastRecord) = (journal, lastRecord)
        (firstSequence, lastSequence) = (found.log.first?.sequence ?? 1, found.lastSequence)
    }

    var pageCount: Int { pages.count }
    /// The number of pages to store in one step: the oldest, or all up to the last completion, so that the completions share a flush.
    var pagesInNextStep: Int {
        guard pages.first?.isCompletion == true else { return 1 }
        return (pages.lastIndex(where: \.isCompletion) ?? 0) + 1
    }
    var isJournalFull: Bool { rows >= Self.maxJournal.rows || journal.size >= Self.maxJournal.bytes }
    var hasOperatorChanges: Bool { lastOperatorChanges >= records.first?.number ?? .max }
    /// The number of the last record that forgets a node; 0 if none does.
    var lastForgetting: UInt64 { records.last { $0.changes.contains { $0.forgottenNode != nil } }?.number ?? 0 }

    // MARK: Adding

    mutating func append(_ events: [PackedEvent], _ changes: [StoreChange]) throws(StoreError) {
        precondition(
            zip(events, (lastSequence + 1)...).allSatisfy { $0.sequence == $1 }, "events are numbered without gaps")
        let record = JournalRecord(number: lastRecord + 1, events: events, changes: changes)
        try journal.append(record)
        records.append(record)
        if record.hasOperatorChanges { lastOperatorChanges = record.number }
        (rows, lastRecord, lastSequence) = (rows + record.rows, record.number, events.last?.sequence ?? lastSequence)
        let forgotten = Set(changes.compactMap(\.forgottenNode))
        if !forgotten.isEmpty { removeFromPages(forgotten) }
    }

    mutating func append(_ page: StoredPage) { if loss == nil { pages.append(page) } else { page.complete() } }

    private mutating func removeFromPages(_ forgotten: Set<NodeKey>) {
        for index in pages.indices {
            guard case .nodes(let nodes) = pages[index], nodes.contains(where: { forgotten.contains($0.key) })
            else { continue }
            pages[index] = .nodes(nodes.filter { !forgotten.contains($0.key) })
        }
    }

    /// - Returns: The first error, which is the reason for all later ones.
    mutating func noteLoss(_ error: StoreError) -> StoreError {
        loss = loss ?? error
        for page in exchange(&pages, with: []) { page.complete() }
        return loss ?? error
    }

    // MARK: After a loss

    /// The tables have all that the journal had.
    mutating func reopen(_ journal: EventJournal, lastRecord: UInt64) {
        self.journal = journal
        self.lastRecord = lastRecord
        records = []
        rows = 0
        lastOperatorChanges = 0
    }

    /// The tables have all events that were published.
    mutating func endLoss(firstSequence: UInt64, lastSequence: UInt64) {
        self.firstSequence = firstSequence
        self.lastSequence = lastSequence
        loss = nil
    }

    // MARK: Removing

    /// The oldest page, and the record up to which the tables must be before it is stored. Later records must come after it.
    mutating func dequeuePage() -> (page: StoredPage, after: UInt64)? {
        pages.popFirst().map { ($0, lastForgetting) }
    }

    /// The records for one checkpoint, none of them after the one with this number. It stops adding them at `most` rows.
    func oldestRecords(through last: UInt64, rows most: Int) -> [JournalRecord] {
        var rows = 0
        return Array(
            records.prefix { record in
                defer { rows += record.rows }
                return rows < most && record.number <= last
            })
    }

    /// The tables have the oldest records now, and no longer some of the oldest events.
    mutating func removeRecords(_ count: Int, deletedEvents: UInt64) throws(StoreError) {
        rows -= records.prefix(count).reduce(0) { $0 + $1.rows }
        records.removeFirst(count)
        firstSequence += deletedEvents
        if records.isEmpty { try journal.removeAll() }
    }
}

extension JournalRecord {
    var hasOperatorChanges: Bool { changes.contains(where: \.isOperatorChange) }
}
