import PhiArrivals
import PhiBasics

/// Counts what the statuses of all rows said, so that a status that was not understood gets a warning.
struct StatusTally {
    private var successes = 0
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
        unknown[wording, default: (quoted(cell), 0)].rows += 1
    }

    /// - Parameters:
    ///   - place: Where the statuses are, such as `the column "status"`.
    ///   - mayBeConstant: Whether a single status in all rows is no reason for doubt.
    /// - Returns: Nil if no failed check can have counted as a heartbeat.
    func warning(about place: String, mayBeConstant: Bool) -> String? {
        guard !unknown.isEmpty else { return nil }
        // If all other rows are failures, the one status that is left means success.
        if unknown.count == 1, successes == 0, failures > 0 || mayBeConstant { return nil }
        let sorted = unknown.values.sorted { ($1.rows, $0.example) < ($0.rows, $1.example) }
        let shown = sorted.prefix(Self.maxShown).map { "\($0.example) (\(counted($0.rows, "row")))" }
        let list = shown.joined(separator: ", ") + (sorted.count > shown.count ? ", and others" : "")
        return
            "unknown statuses in \(place) were read as heartbeats: \(list); name the statuses that mean success with "
            + "--success-values, or use --status-column none"
    }
}
