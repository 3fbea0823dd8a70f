import PhiArrivals

/// A trace as a source of arrivals. Its only other item is a note with its summary.
package final class TraceFile: ArrivalSource {
    private var reader: TraceReader
    private var isSummarized = false

    /// The parameters and errors are those of `TraceReader`.
    package init(path: String, options: TraceOptions = TraceOptions(), presumesOrder: Bool = false) throws(TraceError) {
        reader = try TraceReader(path: path, options: options, presumesOrder: presumesOrder)
    }

    package var nodes: [String] { reader.nodes }
    package var share: Double? { reader.rows.share }
    package var end: Int64? { reader.rows.end }
    package func next() throws(TraceError) -> TraceItem? {
        if let row = try reader.next() { return .arrival(row) }
        defer { isSummarized = true }
        return isSummarized ? nil : .note(TraceNote(reader.summary))
    }
}

extension RecordedDelays {
    /// The delays of the node with the most heartbeats.
    /// - Throws: If the file cannot be read, or if no node in it has two heartbeats.
    package init(
        ofFile path: String, options: TraceOptions = TraceOptions(), onNote: (TraceNote) -> Void = { _ in }
    ) throws(TraceError) {
        var reader = try TraceReader(path: path, options: options)
        var rows: [Int: [TraceRow]] = [:]
        while let row = try reader.next() { rows[row.node, default: []].append(row) }
        onNote(TraceNote(reader.summary))
        let longest = rows.max { ($0.value.count, $1.key) < ($1.value.count, $0.key) }?.value ?? []
        guard let recorded = RecordedDelays(longest) else {
            throw TraceError(
                file: path, reason: "cannot compute delays: no node in this file has two or more heartbeats")
        }
        self = recorded
    }
}
