/// Receives the arrivals of a file in the order of the file, numbers their nodes, and counts what is dropped.
struct RowIntake {
    static let maxNodes = 1_000_000

    private(set) var names = NodeNames()
    private(set) var plausibility = Plausibility()
    private(set) var dropped: [DropReason: Int] = [:]
    var sorter: RowSorter

    init(capacity: Int) { sorter = RowSorter(capacity: capacity) }

    mutating func drop(_ reason: DropReason) { dropped[reason, default: 0] += 1 }

    /// Keeps the arrival for sorting.
    @inline(__always)
    mutating func add(_ found: RecordedArrival, of records: borrowing some RecordSource) throws(TraceError) {
        let row = try row(found, of: records)
        do { try sorter.add(row) } catch { throw records.error(error.reason) }
    }

    @inline(__always)
    mutating func row(_ found: RecordedArrival, of records: borrowing some RecordSource) throws(TraceError) -> RawRow {
        guard let node = names.index(of: found.node), node < Self.maxNodes else { throw refusal(of: found, records) }
        // A time that lost its last digits would be sorted to the front.
        if records.mayBeTorn, plausibility.isFractionOfLast(found.arrival) {
            throw records.error("its time is a fraction of the time before it: remove the line, or end it")
        }
        plausibility.note(found.arrival, of: node, in: records.number)
        return RawRow(found, node: node)
    }

    private func refusal(of found: RecordedArrival, _ records: borrowing some RecordSource) -> TraceError {
        records.error(
            names.names.count > Self.maxNodes
                ? "the trace has more than the maximum of \(Self.maxNodes) nodes: name the right column with --node-column"
                : "node must be 1 to 255 bytes of UTF-8 without control characters, found \(quoted(found.node))")
    }
}
