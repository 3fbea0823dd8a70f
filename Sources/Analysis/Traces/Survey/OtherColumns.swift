import PhiArrivals
import PhiBasics

/// The columns that a reading has not used. Phi shows their values, and asks about one that may be a status.
struct OtherColumns {
    private let nodes: [Int?]
    /// Those whose values come again, and change within a node. They may mark failures, or name nodes.
    private let varying: [TableSample.Column]

    private static let maxStatuses = 8

    init(_ sample: TableSample, apartFrom taken: Set<Int>, node: NodeChoice) {
        let nodes = node.codes ?? Array(repeating: 0, count: sample.count)
        let nodeCount = Set(nodes).count
        self.nodes = nodes
        let free = sample.guessable.filter {
            sample.fields.sentences.contains($0.index) || !taken.contains($0.index) && $0.index != sample.fields.result
        }
        varying = free.flatMap(sample.words(in:)).filter { cells in
            let mayBeNames = !cells.isNumeric && nodeCount == 1
            let hasFewValues = (cells.values.count <= Self.maxStatuses || mayBeNames) && cells.repeats
            return (hasFewValues || cells.hasLoneNegative)
                && Set(NodeChoice.joined(nodes, cells.codes)).count > nodeCount
        }.sorted { $0.values.count < $1.values.count }
    }

    var shown: [TraceSummary.UnusedColumn] { varying.prefix(3).map { .init($0) } }

    /// The columns that may have statuses which Phi does not know. A state lasts, while a measurement or a choice changes often.
    ///
    /// - Parameter hasStatus: Whether another column has known ones.
    func possibleStatuses(hasStatus: Bool) -> [TableSample.Column] {
        varying.filter { cells in
            guard cells.values.count <= Self.maxStatuses else { return false }
            let name = cells.name
            if name.isStatus && !name.isState || name.isSuccess || name.isFailure { return true }
            var last: [Int?: Int?] = [:]
            let runs = zip(nodes, cells.codes).count { last.updateValue($1, forKey: $0) != $1 }
            guard !hasStatus, runs * 3 < nodes.count else { return false }
            if cells.isBinary || cells.share(where: StatusWords.isAnswer) > 0 { return true }
            guard name.node < .weak, !cells.isNumeric else { return false }
            if name.isAnonymous, cells.share(where: { $0.contains(where: \.isDecimalDigit) }) == 0 { return true }
            // A header may name any state. It is like a status if one word is usual, and the others last for several rows.
            let usual = cells.values.indices.map { code in cells.codes.count { $0 == code } }.max() ?? 0
            let unusual = nodes.count - usual
            return unusual * 2 < usual && runs - last.count <= unusual
        }
    }
}

extension TraceSummary.UnusedColumn {
    init(_ cells: TableSample.Column) {
        let counts = Dictionary(cells.codes.map { ($0 ?? -1, 1) }, uniquingKeysWith: +)
        let values = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(4).map { code, count in
            let text = code < 0 ? "" : String(decoding: cells.values[code], as: UTF8.self)
            return Value(text: text, share: Double(count) / Double(cells.codes.count))
        }
        self.init(column: cells.title, different: counts.count, values: values)
    }
}
