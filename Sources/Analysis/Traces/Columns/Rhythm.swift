/// How regularly the rows of a sample arrive, if a column divides them among nodes.
///
/// Heartbeats of one node are regular, and those of several nodes together are not. So the right column makes the rhythm
/// more regular, and a column of measurements makes it less so.
struct Rhythm {
    /// By how much a gap usually differs from the one before it, in the mean of the nodes: 0 if they are equal, 1 if one is 0.
    let irregularity: Double
    /// The same if all rows belong to one node.
    let irregularityTogether: Double
    /// Whether several nodes send at the same time. States that follow each other do not.
    let isConcurrent: Bool
    /// Whether no node has most of the rows, as the usual state of a single node has.
    let isBalanced: Bool

    /// - Parameters:
    ///   - rows: In order of time.
    ///   - nodes: The node of each row of the sample.
    init(_ rows: [TimedRow], nodes: [Int?]) {
        let gaps = Self.gaps(rows) { nodes[$0] }
        irregularity = Self.irregularity(gaps)
        irregularityTogether = Self.irregularity(Self.gaps(rows) { _ in 0 })
        let span = Double(rows.last?.time ?? 0) - Double(rows.first?.time ?? 0)
        let busy = gaps.map { gaps in
            let usual = gaps.middleValue ?? 0
            return gaps.reduce(0) { $0 + min($1, 3 * usual) }
        }
        isConcurrent = busy.reduce(0, +) >= 1.3 * max(1, span)
        isBalanced = gaps.allSatisfy { $0.count * 10 <= rows.count * 7 }
    }

    var isClearlyBetterThanTogether: Bool { Self.isClearlyBetter(irregularity, than: irregularityTogether) }
    var isNoWorseThanTogether: Bool { irregularity <= irregularityTogether + 0.05 }
    func isClearlyBetter(than other: Rhythm) -> Bool { Self.isClearlyBetter(irregularity, than: other.irregularity) }

    private static func isClearlyBetter(_ one: Double, than other: Double) -> Bool { one + 0.1 < other * 0.75 }

    /// For each node, in nanoseconds.
    private static func gaps(_ rows: [TimedRow], node: (Int) -> Int?) -> [[Double]] {
        var last: [Int: Int64] = [:]
        var gaps: [Int: [Double]] = [:]
        for row in rows {
            guard let node = node(row.index), let before = last.updateValue(row.time, forKey: node) else { continue }
            gaps[node, default: []].append(Double(row.time) - Double(before))
        }
        return gaps.sorted { $0.key < $1.key }.map(\.value)
    }

    private static func irregularity(_ gaps: [[Double]]) -> Double {
        let usual = gaps.compactMap { gaps in
            zip(gaps, gaps.dropFirst()).map { max($0, $1) == 0 ? 1 : abs($0 - $1) / max($0, $1) }.middleValue
        }
        return usual.isEmpty ? 1 : usual.reduce(0, +) / Double(usual.count)
    }
}

/// The rows of a sample in order of time. Its first rows and its others have different gaps, so they are kept apart.
struct SampleTimes {
    private let first: [TimedRow]
    /// At equal distances from the start of the file to its end. Empty if the first rows are all.
    private let others: [TimedRow]

    init(_ times: [Int64?], of sample: TableSample) {
        let (all, consecutive) = (TimedRow.sorted(times), sample.consecutive)
        first = all.filter { $0.index < consecutive }
        others =
            sample.count == consecutive ? [] : all.filter { $0.index >= consecutive || $0.index % sample.distance == 0 }
    }

    /// In a file that is sorted by node, only the other rows show that the nodes are concurrent.
    func rhythm(nodes: [Int?]) -> Rhythm {
        let rhythm = Rhythm(first, nodes: nodes)
        guard !rhythm.isConcurrent, !others.isEmpty else { return rhythm }
        let spread = Rhythm(others, nodes: nodes)
        return spread.isConcurrent ? spread : rhythm
    }
}

/// A row of a sample whose time can be read.
struct TimedRow {
    var index: Int
    var time: Int64  // ns

    /// In order of time, as the rows will be sorted.
    static func sorted(_ times: some Collection<Int64?>) -> [TimedRow] {
        var rows = times.enumerated().compactMap { index, time in time.map { TimedRow(index: index, time: $0) } }
        let steps = zip(rows, rows.dropFirst())
        if steps.count(where: { $1.time < $0.time }) > steps.count(where: { $1.time > $0.time }) { rows.reverse() }
        return rows.sorted { $0.time < $1.time }
    }
}
