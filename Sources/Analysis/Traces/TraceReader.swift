import PhiArrivals

/// Reads the recorded arrivals of one file, in order of arrival.
///
/// A file passes through layers: bytes (`UnpackedFile`), text (`LineReader`), records (`KnownFormats`), kinds of message
/// (`HeartbeatChoice`), columns (`TableColumns`), and arrivals (`OrderedRows`, `NodeCounter`). Lost heartbeats are absent. Duplicate and out-of-order ones
/// are returned with their numbers. Copies of a heartbeat without a number are left out.
package struct TraceReader: ~Copyable {
    /// What messages call the file.
    private let file: String
    private(set) var rows: OrderedRows
    private var counters: [NodeCounter] = []
    private var paces: [NodePace] = []
    private var queue = RowQueue()
    private var isAtEnd = false
    /// It follows the rows in the queue.
    private var failure: TraceError?
    private var repeated = 0
    private var copies = 0
    private var restarts = 0

    /// Reads and sorts a trace.
    ///
    /// - Parameters:
    ///   - path: A file, a named pipe, or `-` for standard input.
    ///   - presumesOrder: Whether a file in Phi's own format is read only as its rows are needed, which is faster. Errors then
    ///     come from `next`, and one that `needsSorting` asks the caller to start again.
    ///   - rowsInMemory: More rows are sorted on disk; nil: about a million.
    /// - Throws: If the file cannot be read, has an unknown format, is ambiguous, or has no heartbeats.
    package init(
        path: String, options: TraceOptions = TraceOptions(), presumesOrder: Bool = false, rowsInMemory: Int? = nil
    ) throws(TraceError) {
        let file = path == "-" ? "standard input" : path
        let capacity = rowsInMemory ?? RowSorter.standardCapacity
        do {
            rows = try OrderedRows(path: path, options: options, presumesOrder: presumesOrder, capacity: capacity)
        } catch var error {
            error.file = file
            throw error
        }
        self.file = file
    }

    /// Names of the nodes in order of their first arrivals, at least of those in the rows so far.
    package var nodes: [String] { rows.nodes }

    /// What was read. It is complete after the last row.
    package var summary: TraceSummary {
        var summary = rows.summary
        summary.file = file
        (summary.repeated, summary.restarts) = (repeated + copies, restarts)
        if repeated >= 10, repeated * 2 > summary.rows, summary.columns?.sequence != nil {
            summary.doubts.append(
                "\(repeated) of \(summary.rows) heartbeats are duplicates or out of order by their sequence numbers: "
                    + "check --sequence-column and --node-column")
        } else if repeated > 0, let column = summary.guessedSequence {
            summary.remarks.append(
                "the column \(quoted(column)) was taken for sequence numbers, which dropped \(repeated) of \(summary.rows) rows "
                    + "as duplicate or out of order: --sequence-column none keeps them")
        }
        summary.nodes = rows.addingUnanswered(to: paces)
        summary.checkClocks()
        summary.checkPace(copies: copies, plan: rows.plan)
        if let (one, other) = NodeNames.lookalikes(among: nodes) {
            summary.remarks.append(
                "\(quoted(one)) and \(quoted(other)) were read as two nodes: if they are one, write its name in one way"
            )
        }
        return summary
    }

    /// Reads the next arrival.
    ///
    /// - Returns: Nil at the end.
    /// - Throws: If the file cannot be read further. Later calls throw the same error.
    package mutating func next() throws(TraceError) -> TraceRow? {
        while let row = queue.isEmpty ? read() : queue.removeFirst() {
            guard row.isFailedCheck || row.sequence == nil && isCopy(row) else { return numbered(row) }
            if row.isFailedCheck { paces[row.node].isDown = true } else { copies += 1 }
        }
        if let failure { throw failure }
        return nil
    }

    @inline(__always) private mutating func numbered(_ row: RawRow) -> TraceRow {
        guard row.node < counters.count else {
            counters.append(NodeCounter(first: row))
            paces.append(NodePace(name: rows.nodes[row.node]))
            paces[row.node].isNumbered = row.sequence != nil
            paces[row.node].add(row.arrival)
            return TraceRow(node: row.node, sequence: row.sequence ?? 0, sent: row.sent, arrival: row.arrival)
        }
        let placed =
            counters[row.node].place(row)
            ?? counters[row.node].place(row, before: lookAhead(NodeCounter.lookAhead, of: row.node))
        var result = TraceRow(node: row.node, sequence: placed.sequence, sent: row.sent, arrival: row.arrival)
        result.silence = placed.silence == .gap && placed.isFresh && paces[row.node].isDown ? .outage : placed.silence
        if placed.startsAgain { restarts += 1 }
        if placed.isFresh { paces[row.node].add(row.arrival) }
        if !placed.isFresh { if isCopy(row) { copies += 1 } else { repeated += 1 } }
        return result
    }

    /// Whether a row has the time of its node's last heartbeat, or follows that as closely as the node's copies do.
    @inline(__always) private mutating func isCopy(_ row: RawRow) -> Bool {
        guard row.node < paces.count else { return false }
        let distance = row.arrival.subtractingSaturated(paces[row.node].lastArrival).seconds
        guard distance > 0, distance <= Cadence.spanOfCopies else { return distance == 0 }
        if paces[row.node].sendsCopies == nil {
            let times = lookAhead(48, of: row.node).map(\.arrival.seconds)
            paces[row.node].sendsCopies = Cadence.withoutCopies(times) != nil
        }
        return paces[row.node].sendsCopies == true
    }

    private mutating func lookAhead(_ count: Int, of node: Int) -> [RawRow] {
        while queue.count(of: node) < count, !queue.isFull, let next = read() { queue.append(next) }
        return queue.first(count, of: node)
    }

    /// - Returns: Nil at the end, and after a failure.
    private mutating func read() -> RawRow? {
        guard !isAtEnd else { return nil }
        do { if let row = try rows.next() { return row } } catch { failure = error }
        failure?.file = file
        isAtEnd = true
        return nil
    }
}
