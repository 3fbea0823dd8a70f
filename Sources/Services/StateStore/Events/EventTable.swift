import PhiBinaryCoding

/// The one table of events. Its rows are blocks of events, in the order of their sequences.
///
/// From the sequence in `log_start` on, the table has all events: they are the log. Older events stay while they are the last ones of
/// their topics, and `Compaction` removes the others. So the snapshot for subscribers follows from reading the table in order.
///
/// A second table for that would need an index of topics. Each event changes such an index at another place, and so costs a page.
struct EventTable {
    struct Block {
        /// The sequence of its last event, which is its key.
        let last: UInt64
        /// Nil if the block is damaged.
        let events: [PackedEvent]?
    }

    /// What can be read of the table.
    struct Contents {
        var log: [PackedEvent] = []
        /// The last event of each topic, in order.
        var state: [PackedEvent] = []
        /// The number of stored events before the log.
        var olderCount = 0
        /// False if a block is damaged, or the log has gaps.
        var isWhole = false
    }

    static let eventsPerBlock = 256
    /// Stands for a start of the log that cannot be read. No event has this sequence.
    static let damagedStart: UInt64 = 0

    private let database: Database

    init(_ database: Database) { self.database = database }

    func firstSequence() throws -> UInt64 {
        let (rows, damaged) = try database.readable(StoredNumber.self, of: "log_start", orderedBy: "id")
        return damaged > 0 ? Self.damagedStart : rows.first?.value ?? 1
    }

    func lastSequence() throws -> UInt64 {
        UInt64(clamping: try database.integer(of: "SELECT max(last) FROM event_blocks") ?? 0)
    }

    // MARK: Writing

    func add(_ events: [PackedEvent]) throws {
        for start in stride(from: 0, to: events.count, by: Self.eventsPerBlock) {
            try database.put(BlockRow(events[start...].prefix(Self.eventsPerBlock)), into: "event_blocks")
        }
    }

    /// - Precondition: The table is empty.
    func fill(log: [PackedEvent], state: [PackedEvent]) throws {
        let first = log.first?.sequence ?? 1
        try add(state.filter { $0.sequence < first } + log)
        try startLog(at: first)
    }

    func startLog(at sequence: UInt64) throws { try database.put(StoredNumber(sequence), into: "log_start") }

    /// The events before this one leave the log for the history.
    func shortenLog(to sequence: UInt64, keeping history: HistoryBounds) throws {
        try database.addToHistory(log(before: sequence), within: history)
        try startLog(at: sequence)
    }

    /// Moves the events of the log before `end` to the history, and removes all events.
    func removeAll(keeping history: HistoryBounds, before end: UInt64 = .max) throws {
        try database.addToHistory(log(before: end), within: history)
        try database.execute("DELETE FROM event_blocks; DELETE FROM log_start")
    }

    /// Says that the log cannot go on. Its events stay until they are moved to the history.
    func markAsDamaged() throws {
        let events = try log(before: .max)
        try database.execute("DELETE FROM event_blocks")
        try add(events)
        try startLog(at: Self.damagedStart)
    }

    func remove(_ block: Block) throws {
        try database.run("DELETE FROM event_blocks WHERE last = ?", [.number(block.last)])
    }

    // MARK: Reading

    /// Reads the blocks whose last events are in a range.
    func forEachBlock(in range: Range<UInt64> = 0..<UInt64.max, limit: Int = .max, _ body: (Block) -> Void) throws {
        var packer = EventPacker()
        try database.run(
            "SELECT * FROM event_blocks WHERE last >= ? AND last < ? ORDER BY last LIMIT ?",
            [.number(range.lowerBound), .number(range.upperBound), .number(limit)]
        ) { row in
            body(
                Block(last: UInt64(clamping: row.integer(at: 0)), events: BlockRow(reading: row)?.events(with: &packer))
            )
        }
    }

    /// The readable events of the log before this one.
    func log(before end: UInt64) throws -> [PackedEvent] {
        let wanted = min(try firstSequence(), end)..<end
        var events: [PackedEvent] = []
        func take(_ block: Block) { events += (block.events ?? []).filter { wanted.contains($0.sequence) } }
        try forEachBlock(in: wanted, take)
        try forEachBlock(in: end..<UInt64.max, limit: 1, take)
        return events
    }

    func contents() throws -> Contents {
        let first = try firstSequence()
        var contents = Contents()
        var state = LastEvents<PackedEvent>()
        var readableBlocks = 0
        try forEachBlock { block in
            guard let events = block.events else { return }
            readableBlocks += 1
            for event in events {
                state.apply(event, keeping: event)
                if event.sequence < first { contents.olderCount += 1 } else { contents.log.append(event) }
            }
        }
        contents.state = state.values.sorted { $0.sequence < $1.sequence }
        // A block with a damaged key may be outside of the range that was read.
        let blocks = try database.integer(of: "SELECT count(*) FROM event_blocks") ?? 0
        let hasGaps = zip(contents.log, first...).contains { $0.sequence != $1 }
        contents.isWhole = readableBlocks == blocks && !hasGaps && (first == 1 || !contents.log.isEmpty)
        return contents
    }
}

private struct BlockRow: StoredRow {
    private let last: UInt64
    private let bytes: [UInt8]

    init(_ events: ArraySlice<PackedEvent>) {
        var writer = BinaryWriter()
        EventBlock.write(events, to: &writer)
        last = events.last?.sequence ?? 0
        bytes = writer.bytes
    }

    init(from row: inout RowReader) throws(StoreDamage) {
        last = try row.integer()
        bytes = try row.bytes()
    }

    var columns: [StoredValue] { [.number(last), .bytes(bytes)] }

    func events(with packer: inout EventPacker) -> [PackedEvent]? {
        var reader = BinaryReader(bytes[...])
        return try? EventBlock.read(from: &reader, with: &packer)
    }
}
