import PhiArrivals
import PhiBasics

/// The columns of a table that are each a node, as a dashboard exports them. A cell is empty or 0 while its node is silent.
struct TargetColumns {
    private var columns: [TableSample.Column]
    /// The value of `--node-column` that selects them.
    private var option = "headers"
    /// False if they may as well be the channels of one device.
    private(set) var areCertain = true

    /// - Returns: Nil unless the option is `headers`, or lists columns as in `headers:web,db`.
    init?(named text: String?, in sample: TableSample, apartFrom taken: Set<Int>) throws(TraceError) {
        guard let text, text == "headers" || text.hasPrefix("headers:"), !sample.fields.names.contains(text) else {
            return nil
        }
        let list = String(text.dropFirst("headers:".count))
        columns =
            list.isEmpty
            ? sample.columnsWithNames(apartFrom: taken)
            : try sample.columns(list, of: "--node-column", atMost: RecordFields.maxColumns)
    }

    /// - Returns: Nil unless several columns may have the same measurement of different nodes.
    init?(foundIn sample: TableSample, apartFrom taken: Set<Int>) {
        let all = sample.columnsWithNames(apartFrom: taken)
        let probed = all.filter { ($0.name.isRoundTrip || $0.hasAddressAsName) && $0.hasResults }
        let others = all.filter { !$0.name.isPosition && (!$0.name.isRowNumber || $0.kind.isEmpty) }
        // Beside the results of checks, a value that drifts says where the checks were made.
        let results = Set(others.map(\.kind)).count == 1 ? others : others.filter { !$0.hasResults || !$0.drifts }
        columns = [probed, results].first { $0.count >= 2 } ?? others
        let answered = columns.filter { $0.filled > 0 }
        guard probed.count >= 2 || answered.count >= 2, columns.allSatisfy(\.hasResults),
            Set(answered.map(\.hasOnlyOutcomes)).count == 1
        else { return nil }
        let isComplete = columns.count == all.count
        // Among other columns, those that are always empty together describe one check.
        let hasGaps = answered.contains { $0.filled < (isComplete ? sample.count : answered.map(\.filled).max() ?? 0) }
        let areSeries = columns.allSatisfy { $0.name.metric != nil }
        let areOutcomes = answered.allSatisfy { $0.hasOnlyOutcomes || $0.isBinary }
        guard hasGaps || areSeries || areOutcomes || Self.areAlike(answered) else { return nil }
        let showsSilence = hasGaps || areSeries || areOutcomes && answered.contains { $0.values.count > 1 }
        areCertain = showsSilence && Set(columns.map(\.kind)).count == 1 && (isComplete || probed.count >= 2)
        let names = columns.map { $0.title.contains(",") || $0.title.count >= 60 ? "\($0.index + 1)" : $0.title }
        if !isComplete { option += ":" + names.joined(separator: ",") }
    }

    var nodes: NodeChoice.Nodes { .headers(columns.map(\.index)) }

    func warning(areUsed: Bool) -> String {
        let which = option == "headers" ? "each column" : "each column like \(quoted(columns[0].title))"
        if areUsed { return "\(which) was read as a node: if all belong to one node, use --node-column none" }
        return "all rows were read as one node: if \(which) is a node, use --node-column \(option.quotedForShell)"
    }

    /// Whether all names are numbered or addresses, or else they are no known words, and the values have a range in common.
    private static func areAlike(_ columns: [TableSample.Column]) -> Bool {
        guard !columns.allSatisfy({ $0.title.contains(where: \.isNumber) || $0.hasAddressAsName }) else { return true }
        guard columns.allSatisfy({ $0.name.node != .against && $0.title.count > 2 }) else { return false }
        let values = columns.map(\.readings)
        return values.compactMap { $0.min() }.max() ?? 1 <= values.compactMap { $0.max() }.min() ?? 0
    }
}

extension TableSample {
    fileprivate func columnsWithNames(apartFrom taken: Set<Int>) -> [Column] {
        fields.names.indices.filter { !taken.contains($0) && !fields.names[$0].isEmpty }.map(column)
    }
}

extension TableSample.Column {
    /// Its name without numbers, which `web-1` and `web-2` have in common.
    fileprivate var kind: [String] { name.words.filter { !$0.allSatisfy(\.isNumber) } }
    fileprivate var hasAddressAsName: Bool { Array(title.utf8).withUnsafeBytes(\.isAddress) }
    /// The numbers of the first rows, without their units.
    fileprivate var readings: [Double] {
        codes.prefix(500).compactMap {
            $0.flatMap { Double(String(decoding: values[$0].prefix { $0 != 0x20 }, as: UTF8.self)) }
        }
    }

    /// Whether it has measurements or outcomes, or is empty. A sequence number belongs to one sender.
    fileprivate var hasResults: Bool {
        let isMeasured = isNumeric || share { NumberStyle.isNumber($0.part(..<($0.firstIndex(of: 0x20) ?? 0))) } >= 0.9
        let isCounter = name.metric == nil && !kind.isEmpty && (name.sequence != .none || name.node == .weak)
        return filled == 0 || hasOnlyOutcomes || isMeasured && !isCounter
    }

    /// Whether each value is close to the one before it, as those of a coordinate are.
    fileprivate var drifts: Bool {
        let values = readings
        guard values.count >= 20, let step = zip(values, values.dropFirst()).map({ abs($0 - $1) }).median else {
            return false
        }
        let sorted = values.sorted()
        return !isBinary && 10 * step < sorted[sorted.count * 3 / 4] - sorted[sorted.count / 4]
    }
}
