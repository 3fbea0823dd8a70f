import PhiArrivals

/// Chooses the column of sequence numbers: they rise by about one for each node, and by more only after a longer gap.
struct SequenceChoice {
    private(set) var column: Int?
    /// That of the column, if only its values speak for it.
    private(set) var guessedTitle: String?
    private(set) var warnings: [String] = []

    init(_ sample: TableSample, time: TimeChoice, node: NodeChoice, options: TraceOptions) throws(TraceError) {
        if let text = options.sequenceColumn {
            column = try sample.columns(text, of: "--sequence-column").first?.index
            return
        }
        if case .headers = node.nodes { return }
        let nodes = node.nodes.columns
        if let index = sample.fields.roles[.sequence] {
            // They count for the nodes that the format knows.
            if options.nodeColumn == nil || nodes == [sample.fields.roles[.node]] { column = index }
            return
        }
        let free = sample.guessable.filter { !time.taken.contains($0.index) && !nodes.contains($0.index) }
        let candidates = free.filter { $0.share { NumberStyle.wholeNumber($0) != nil } >= 0.5 }
            .sorted { $0.name.sequence > $1.name.sequence }
        for cells in candidates {
            let steps = Steps(cells, time.rows, nodes: node.codes)
            guard steps.fit(cells.name) else { continue }
            column = cells.index
            if cells.name.sequence != .plain { check(cells, steps) }
            break
        }
        if column == nil, let named = free.first(where: { $0.name.sequence == .plain }) {
            warnings.append(
                "the column \(quoted(named.title)) does not rise by one for each node, so it was ignored and losses are not "
                    + "visible: if it has the sequence numbers, say so with --sequence-column")
        }
    }

    /// Checks a guess against its result. A row whose number does not rise is dropped, or starts its node anew.
    private mutating func check(_ cells: TableSample.Column, _ steps: Steps) {
        guard steps.oftenFallsInTime else { return guessedTitle = cells.title }
        column = nil
        warnings.append(
            "the column \(quoted(cells.title)) often falls although the rows stay regular, so it was ignored: "
                + "if it has the sequence numbers, say so with --sequence-column")
    }
}

/// The steps between the numbers of each node, in order of time.
private struct Steps {
    private var steps: [(size: Double, gap: Double)] = []
    /// Whether the numbers count the rows of all nodes together.
    private let countsAllNodes: Bool
    /// Whether they count the lines of the file.
    private let countsLines: Bool

    init(_ cells: TableSample.Column, _ rows: [TimedRow], nodes: [Int?]?) {
        let numbers = cells.map(NumberStyle.wholeNumber).map { $0.map { Double($0) } }
        var last: [Int?: (number: Double, time: Int64)] = [:]
        var previous: (node: Int?, number: Double)?
        var (changes, rising) = (0, 0)  // of the node, from one row to the next
        for row in rows {
            guard let number = numbers[row.index] else { continue }
            let node = nodes?[row.index]
            if let before = last.updateValue((number, row.time), forKey: node) {
                steps.append((number - before.number, Double(row.time) - Double(before.time)))
            }
            if let previous, previous.node != node {
                changes += 1
                if number > previous.number { rising += 1 }
            }
            previous = (node, number)
        }
        countsAllNodes = changes >= max(8, 2 * last.count) && rising * 20 >= changes * 19
        let first = numbers.prefix(rows.count)
        countsLines = zip(first, first.dropFirst()).allSatisfy { $0.map { $0 + 1 } == $1 }
    }

    /// Whether the number often falls in a row that comes after the usual gap. A restart takes longer, and a late row comes sooner.
    var oftenFallsInTime: Bool {
        guard let usual = steps.map(\.gap).median else { return false }
        let falls = steps.count { $0.size < 0 && abs($0.gap - usual) <= usual / 4 }
        return falls >= 3 && falls * 20 > steps.count
    }

    func fit(_ name: ColumnName) -> Bool {
        let hint = name.sequence
        let ones = steps.filter { $0.size == 1 }
        let (rises, falls) = (steps.count { $0.size > 0 }, steps.count { $0.size < 0 })
        guard !countsLines || hint == .plain || (falls == 0 && !name.isRowNumber) else { return false }
        guard steps.count >= 8 else {
            return hint == .plain || (hint == .weak && !name.isRowNumber && rises == steps.count && !ones.isEmpty)
        }
        guard !countsAllNodes, rises >= 2 * falls, let interval = ones.map(\.gap).median else { return false }
        if hint == .plain { return ones.count * 10 >= rises && rises * 10 >= steps.count }
        // A copy of a heartbeat comes at once, and a loss takes its time.
        let odd = steps.count { step in
            step.size == 0 ? step.gap > interval / 2 : step.size > 1 && step.gap < (step.size - 0.5) * interval * 0.75
        }
        guard odd * 10 <= steps.count(where: { $0.size == 0 || $0.size > 1 }) * 3 else { return false }
        return hint == .weak ? ones.count * 5 >= steps.count : ones.count * 5 >= steps.count * 4
    }
}
