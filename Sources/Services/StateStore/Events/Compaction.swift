/// Removes the events before the log that the state does not need.
///
/// A round first reads those events to find the needed ones, and then rewrites their blocks. It takes short steps, because pings wait for
/// the database. It rewrites the oldest blocks first, so the forgetting of a node outlasts the node's earlier events, and a kill
/// between two steps changes no state. The next round begins when the old events have doubled, so each event costs constant time.
struct Compaction: Sendable {
    private static let blocksPerStep = 32

    /// The next round begins when the log starts after this sequence.
    private var nextRound: UInt64 = 0
    /// Where the log started when the present round began; nil between rounds.
    private var end: UInt64?
    private var cursor: UInt64 = 0
    private var found = LastEvents<UInt64>()
    /// Nil while the round still reads.
    private var needed: Set<UInt64>?

    /// Begins with a round.
    init() {}

    /// - Parameters:
    ///   - stored: The number of events before the log.
    ///   - needed: The number of events in the state.
    init(startOfLog: UInt64, stored: Int, needed: Int, capacityOfLog: Int) {
        // A round is worth its work once as many events are useless as are needed. A small state waits for more of them.
        // Each event that leaves the log may add a useless one, and `stored - needed` are useless already.
        nextRound = startOfLog + UInt64(max(0, needed - stored + max(needed, min(capacityOfLog, 1000))))
    }

    func isDue(startOfLog: UInt64) -> Bool { startOfLog > nextRound }

    /// - Precondition: It is due, and a transaction is open.
    mutating func step(in table: EventTable, capacityOfLog: Int) throws {
        let end = try end ?? table.firstSequence()
        self.end = end
        var blocks: [EventTable.Block] = []
        try table.forEachBlock(in: cursor..<end, limit: Self.blocksPerStep) { blocks.append($0) }
        cursor = blocks.last.map { $0.last + 1 } ?? 0
        let events = blocks.flatMap { $0.events ?? [] }
        guard let needed else {
            for event in events { found.apply(event, keeping: event.sequence) }
            if blocks.isEmpty { self.needed = Set(exchange(&found, with: LastEvents()).values) }
            return
        }
        if blocks.isEmpty {
            self = Compaction(startOfLog: end, stored: needed.count, needed: needed.count, capacityOfLog: capacityOfLog)
        }
        let kept = events.filter { needed.contains($0.sequence) }
        guard kept.count < events.count else { return }
        // A damaged block stays, so that the next start notices it.
        for block in blocks where block.events != nil { try table.remove(block) }
        try table.add(kept)
    }
}
