import PhiArrivals
import PhiBasics

/// Counts the rows that are no heartbeats: by their reasons, by their fixed words, and failed checks also by their nodes.
struct LeftOutRows {
    private(set) var counts: [DropReason: Int] = [:]
    private var kinds: [UInt64: TraceSummary.LeftOut] = [:]
    private var masked: [UInt8] = []  // the last row without its values
    private(set) var names = NodeNames()
    private var checks: [(count: Int, first: Int64)] = []  // by the index in `names`; first: ns

    private static let maxKinds = 2000

    /// The most frequent first.
    var mostFrequent: [TraceSummary.LeftOut] {
        Array(kinds.values.sorted { ($1.rows, $0.example) < ($0.rows, $1.example) }.prefix(3))
    }

    mutating func add(_ reason: DropReason, _ fields: RecordFields?) {
        counts[reason, default: 0] += 1
        guard let fields else { return }
        if kinds.count == Self.maxKinds {
            let rare = kinds.values.map(\.rows).median ?? 0
            kinds = kinds.filter { $0.value.rows > rare }
        }
        masked.removeAll(keepingCapacity: true)
        WordingReader.appendMasked(fields.line, to: &masked)
        var hash = FNV1a()
        for byte in masked where byte.isLetter || byte >= 0x80 { hash.append(byte) }
        let key = hash.value &+ UInt64(truncatingIfNeeded: reason.hashValue)
        kinds[key, default: TraceSummary.LeftOut(example: fields.shownRow, reason: reason)].rows += 1
    }

    /// - Returns: The node's index in `names`; nil if its name is invalid.
    mutating func noteFailedCheck(of node: UnsafeRawBufferPointer, at time: Int64) -> Int? {
        guard checks.count < RowIntake.maxNodes, let index = names.index(of: node) else { return nil }
        if index == checks.count { checks.append((0, time)) }
        checks[index].first = min(time, checks[index].first)
        checks[index].count += 1
        return index
    }

    /// Gives the nodes their failed checks, and adds those that have never answered.
    func addFailedChecks(to nodes: inout [NodePace]) {
        guard !checks.isEmpty else { return }
        let heard = Dictionary(zip(nodes.map(\.name), 0...)) { first, _ in first }
        for (name, checks) in zip(names.names, checks) {
            let index = heard[name] ?? nodes.count
            if index == nodes.count { nodes.append(NodePace(name: name)) }
            nodes[index].failedChecks = checks.count
            if checks.first < nodes[index].firstArrival { nodes[index].failedSince = checks.first }
        }
    }
}
