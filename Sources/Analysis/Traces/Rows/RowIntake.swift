import PhiArrivals

/// Receives the arrivals of a file in the order of the file, numbers their nodes, and counts what is dropped.
struct RowIntake {
    static let maxNodes = 1_000_000

    private(set) var names = NodeNames()
    private(set) var plausibility = Plausibility()
    private(set) var leftOut = LeftOutRows()
    /// The first row that counts.
    private(set) var example = ""
    /// Until when the rows that are no heartbeats show that the nodes were observed, in nanoseconds.
    var end: Int64?
    var odd = OddLines()
    var sorter: RowSorter
    /// Rows of new nodes that are totals, unless another row follows.
    private var held: [(row: RawRow, line: Int)] = []

    init(capacity: Int) { sorter = RowSorter(capacity: capacity) }

    mutating func drop(_ reason: DropReason, _ fields: RecordFields) { leftOut.add(reason, fields) }

    mutating func dropOddLine(_ error: TraceError, of fields: RecordFields) throws(TraceError) {
        try odd.note(error)
        drop(fields.mayBeTorn ? .incomplete : .unreadable, fields)
    }

    /// Counts a failed check. Unless it is a lost ping, it is sorted with the heartbeats, to mark the silence in which it lies.
    mutating func drop(_ check: RecordedArrival, as failure: CheckFailure, of fields: RecordFields)
        throws(TraceError)
    {
        drop(.failedCheck, fields)
        end = max(check.arrival, end ?? .min)
        guard let node = leftOut.noteFailedCheck(of: check.node, at: check.arrival) else {
            if !check.node.isUTF8, !fields.mayBeTorn { throw refusal(of: check, fields) }
            return
        }
        guard failure == .down else { return }
        try sorter.add(RawRow(check, node: node, isFailedCheck: true))
    }

    /// Keeps the arrival for sorting.
    @inline(__always)
    mutating func add(_ found: RecordedArrival, of fields: RecordFields) throws(TraceError) {
        let node = try node(of: found, fields)
        if mayBeTotals(found, node: node) { return held.append((RawRow(found, node: node), fields.number)) }
        if !held.isEmpty { try release() }
        let row = try row(found, node: node, of: fields)
        try sorter.add(row)
    }

    /// Call it after the last row.
    ///
    /// - Returns: A warning, if rows were dropped.
    mutating func dropTotals() -> String? {
        guard let (row, line) = held.first else { return nil }
        for _ in held { leftOut.add(.otherKind, nil) }
        held = []
        return "the rows from \(quoted(names.names[row.node])) in line \(line) on were dropped as totals"
    }

    @inline(__always) func mayBeTotals(_ found: RecordedArrival, node: Int) -> Bool {
        node == plausibility.nodeCount + held.count && plausibility.rows > plausibility.nodeCount
            && (TotalsRow.isLabel(found.node) || plausibility.isSum(found.arrival))
    }

    private mutating func release() throws(TraceError) {
        for (row, line) in held {
            plausibility.note(row.arrival, of: row.node, in: line)
            try sorter.add(row)
        }
        held = []
    }

    @inline(__always)
    mutating func node(of found: RecordedArrival, _ fields: RecordFields) throws(TraceError) -> Int {
        guard let node = names.index(of: found.node), node < Self.maxNodes else { throw refusal(of: found, fields) }
        return node
    }

    @inline(__always) mutating func row(
        _ found: RecordedArrival, node: Int, of fields: RecordFields
    ) throws(TraceError) -> RawRow {
        // A time that lost its last digits would be sorted to the front.
        if fields.mayBeTorn, plausibility.isFractionOfLast(found.arrival) {
            throw fields.error("its time is a fraction of the time before it: remove the line, or end it")
        }
        if plausibility.rows == 0 { example = fields.shownRow }
        plausibility.note(found.arrival, of: node, in: fields.number)
        return RawRow(found, node: node)
    }

    private func refusal(of found: RecordedArrival, _ fields: RecordFields) -> TraceError {
        guard found.node.isUTF8 else {
            // Such lines are all the lines of a node, however few they are. So they are not skipped like damaged ones.
            let reason = "the name of the node cannot be read, found \(quoted(found.node, limit: 255))"
            return fields.error(reason, isOfOneLine: fields.mayBeTorn)
        }
        guard names.names.count <= Self.maxNodes else {
            return fields.error(
                "the trace has more than the maximum of \(Self.maxNodes) nodes: name the right column with --node-column"
            )
        }
        let reason = "node must be 1 to 255 bytes of UTF-8 without control characters, found \(quoted(found.node))"
        return fields.error(reason, isOfOneLine: true)
    }
}
