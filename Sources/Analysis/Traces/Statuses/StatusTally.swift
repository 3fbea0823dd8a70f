import PhiArrivals

/// Counts what the statuses of all rows said, so that a status that was not understood gets a warning.
struct StatusTally {
    private(set) var successes = 0
    private(set) var failures = 0
    /// The statuses that were not understood, by their wording.
    private var unknown: [[UInt8]: (example: String, rows: Int)] = [:]

    private static let maxUnknown = 64
    private static let maxShown = 4

    @inline(__always) mutating func count(_ outcome: Outcome?, of cell: UnsafeRawBufferPointer) {
        switch outcome {
        case .success?: successes += 1
        case .failure?: failures += 1
        case nil: countUnknown(cell)
        }
    }

    private mutating func countUnknown(_ cell: UnsafeRawBufferPointer) {
        let wording = StatusWords.wording(of: cell.prefix(NodeNames.maxLength))
        guard unknown.count < Self.maxUnknown || unknown[wording] != nil else { return }
        unknown[wording, default: (String(decoding: cell.prefix(NodeNames.maxLength), as: UTF8.self), 0)].rows += 1
    }

    /// - Parameter mayBeConstant: Whether a single status in all rows is no reason for doubt.
    /// - Returns: Nil if no failed check can have counted as a heartbeat.
    func unknownValues(in column: String, mayBeConstant: Bool) -> TraceSummary.UnusedColumn? {
        guard !unknown.isEmpty else { return nil }
        // If all other rows are failures, the one status that is left means success.
        if unknown.count == 1, successes == 0, failures > 0 || mayBeConstant { return nil }
        let sorted = unknown.values.sorted { ($1.rows, $0.example) < ($0.rows, $1.example) }
        let rows = Double(successes + failures + sorted.total(\.rows))
        let values = sorted.prefix(Self.maxShown).map {
            TraceSummary.UnusedColumn.Value(text: $0.example, share: Double($0.rows) / rows)
        }
        return TraceSummary.UnusedColumn(column: column, different: sorted.count, values: values)
    }
}
