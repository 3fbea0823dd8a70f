import PhiArrivals
import PhiBasics

/// The columns that a reading has not used. Phi shows their values, and tries them if it has found no nodes.
struct OtherColumns {
    private let sample: TableSample
    private let time: TimeChoice
    /// Those whose values come again, and change within a node. They may mark failures, or name nodes.
    private let varying: [TableSample.Column]

    private static let maxStatuses = 8

    init(_ sample: TableSample, apartFrom taken: Set<Int>, time: TimeChoice, node: NodeChoice) {
        let nodes = node.codes ?? Array(repeating: 0, count: sample.count)
        let nodeCount = Set(nodes).count
        self.sample = sample
        self.time = time
        let free = sample.guessable.filter {
            sample.fields.sentences.contains($0.index) || !taken.contains($0.index) && $0.index != sample.fields.result
        }
        varying = free.flatMap(sample.words(in:)).filter { cells in
            let mayBeNames = !cells.isNumeric && nodeCount == 1
            let hasFewValues =
                (cells.values.count <= Self.maxStatuses || mayBeNames) && NodeChoice.repeats(cells, sample)
            return (hasFewValues || cells.hasLoneNegative)
                && Set(NodeChoice.joined(nodes, cells.codes)).count > nodeCount
        }.sorted { $0.values.count < $1.values.count }
    }

    var shown: [TraceSummary.UnusedColumn] {
        varying.prefix(3).map { cells in
            let counts = Dictionary(cells.codes.map { ($0 ?? -1, 1) }, uniquingKeysWith: +)
            let values = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(4).map { code, count in
                TraceSummary.UnusedColumn.Value(
                    text: code < 0 ? "" : String(decoding: cells.values[code], as: UTF8.self),
                    share: Double(count) / Double(sample.count))
            }
            return TraceSummary.UnusedColumn(column: cells.title, different: counts.count, values: values)
        }
    }

    /// The value of `--node-column` with which the first rows keep the steadiest pace; nil if none is clearly better than one node.
    var steadiestNodes: String? {
        let rows = TimedRow.sorted(time.times.prefix(sample.consecutive))
        let all = sample.guessable.filter { !time.taken.contains($0.index) }.flatMap(sample.words(in:))
        // A row with an empty cell would be dropped, and a measurement names no node.
        let names = all.filter { $0.filled == sample.count && !$0.hasFractions && NodeChoice.repeats($0, sample) }
        var choices = names.prefix(16).map { ($0.title, $0.codes) }
        let wholeCells = varying.filter { $0.part.word == nil && !$0.isNumeric }.prefix(4)
        for first in wholeCells {
            choices += wholeCells.map { ("\(first.title),\($0.title)", NodeChoice.joined(first.codes, $0.codes)) }
        }
        let present = Cadence(rows)
        let cadences = choices.map { title, codes in (title: title, cadence: Cadence(rows) { codes[$0] }) }
        let better = cadences.filter { $1.isRegular && $1.hasConcurrentNodes && $1.isClearlySteadier(than: present) }
        let best = better.map(\.cadence.steadiness).max() ?? 0
        return better.first { $0.cadence.steadiness >= best - 0.02 }?.title
    }
}
