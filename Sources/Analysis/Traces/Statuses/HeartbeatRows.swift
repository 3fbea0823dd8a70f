/// The rows of a sample that will count as heartbeats. They show whether a column that is not used may mark failed checks.
struct HeartbeatRows {
    private let rows: [(index: Int, node: Int)]
    private let wordColumns: Range<Int>

    /// A column with more wordings has names or free text.
    private static let maxWordings = 8

    /// - Parameters:
    ///   - failed: For each row of the sample, whether it is dropped as a failed check; nil if no row is.
    ///   - nodes: The node of each row of the sample; nil if there is one node.
    init(_ sample: TableSample, failed: [Bool]?, nodes: [Int?]?) {
        wordColumns = sample.fields.words
        rows = (0..<sample.count).compactMap { index in
            guard failed?[index] != true else { return nil }
            guard let nodes else { return (index, 0) }
            return nodes[index].map { (index, $0) }
        }
    }

    func mayHaveFailures(by cells: TableSample.Column) -> Bool { reportsFailure(cells) || hasUnknownStatuses(cells) }

    private func reportsFailure(_ cells: TableSample.Column) -> Bool {
        // The reader of logs has already judged each word in its sentence.
        guard !wordColumns.contains(cells.index), cells.part.word == nil else { return false }
        let failures =
            cells.name.isStatus
            ? StatusColumn(cells, isStated: false).failures(in: cells)
            : cells.map(StatusWords.outcome(ofSentence:)).map { $0 == .failure }
        return rows.contains { failures[$0.index] }
    }

    /// Whether the column changes between texts as a status does, and Phi does not understand all of them.
    private func hasUnknownStatuses(_ cells: TableSample.Column) -> Bool {
        let successes = cells.map { StatusWords.outcome(ofSentence: $0) == .success }
        let oftenSaysSuccess = rows.count { successes[$0.index] == true } * 4 > rows.count
        let name = cells.name
        let isForeign = !cells.title.allSatisfy(\.isASCII) || cells.share { $0.contains { $0 >= 0x80 } } > 0
        guard oftenSaysSuccess || name.mayBeStatus || isForeign, cells.values.count > 1 else { return false }
        let (counts, changes) = wordings(in: cells)
        guard counts.count <= Self.maxWordings || oftenSaysSuccess else { return false }
        if name.isStatus { return counts.count > 1 }
        // Texts that take turns are kinds of messages, and a text that never changes for a node is a property of that node.
        guard changes > 0, changes * 3 < rows.count * 2 else { return false }
        // One odd row is a remark, such as the first line of a log.
        return counts.reduce(0, +) - (counts.max() ?? 0) > 1
    }

    /// Numbers and known successes all count as one wording.
    ///
    /// - Returns: The number of rows of each wording, and how often the wording changes between the rows of a node.
    private func wordings(in cells: TableSample.Column) -> (counts: [Int], changes: Int) {
        let wordings = cells.map { cell -> [UInt8] in
            let isUnderstood = NumberStyle.isNumber(cell) || StatusWords.outcome(ofSentence: cell) == .success
            return isUnderstood ? [] : StatusWords.wording(of: cell)
        }
        var counts: [[UInt8]: Int] = [:]
        var lastOfNode: [Int: [UInt8]] = [:]
        var changes = 0
        for row in rows {
            guard let wording = wordings[row.index] else { continue }
            counts[wording, default: 0] += 1
            if let last = lastOfNode.updateValue(wording, forKey: row.node), last != wording { changes += 1 }
        }
        return (Array(counts.values), changes)
    }
}
