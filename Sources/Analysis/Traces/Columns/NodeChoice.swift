import PhiArrivals
import PhiBasics

/// Chooses what says whose heartbeat a row is.
struct NodeChoice {
    enum Nodes: Equatable {
        /// The cells of these columns, joined by slashes. Without any, all rows belong to one node.
        case cells([CellPart])
        /// Each of these columns is a node, which is heard in the rows where it has a value.
        case headers([Int])

        var columns: [Int] {
            switch self {
            case .cells(let parts): parts.map(\.column)
            case .headers(let columns): columns
            }
        }
    }

    private(set) var nodes = Nodes.cells([])
    /// The node of each row of the sample; nil if there is one, or each column is one.
    private(set) var codes: [Int?]?
    private(set) var warnings: [String] = []
    private let sample: TableSample

    init(_ sample: TableSample, time: TimeChoice, options: TraceOptions, isLog: Bool) throws(TraceError) {
        self.sample = sample
        let named = [options.sequenceColumn, options.statusColumn].compactMap { $0.flatMap(sample.index(named:)) }
        let roles = sample.fields.roles.filter { $0.key != .node }.values
        let taken = time.taken.union(named).union(roles)
        if let targets = try TargetColumns(named: options.nodeColumn, in: sample, apartFrom: taken) {
            nodes = targets.nodes
        } else if let cells = options.nodeColumn.flatMap(sample.word(named:)) {
            use([cells])
        } else if let text = options.nodeColumn {
            use(try sample.columns(text, of: "--node-column", atMost: 8))
        } else if let index = sample.fields.statedNodes ?? (isLog ? nil : sample.fields.roles[.node]) {
            use([sample.column(index)])
        } else {
            search(apartFrom: taken, time, isLog: isLog)
        }
    }

    private mutating func use(_ columns: [TableSample.Column]) {
        nodes = .cells(columns.map(\.part))
        guard let first = columns.first else { return }
        codes = columns.dropFirst().reduce(first.codes) { Self.joined($0, $1.codes) }
    }

    /// A code for each pair of codes.
    static func joined(_ one: [Int?], _ other: [Int?]) -> [Int?] {
        var known: [SIMD2<Int>: Int] = [:]
        return zip(one, other).map { one, other in
            let key = SIMD2(one ?? -1, other ?? -1)
            if let code = known[key] { return code }
            known[key] = known.count
            return known.count - 1
        }
    }

    private mutating func search(apartFrom taken: Set<Int>, _ time: TimeChoice, isLog: Bool) {
        let columns = sample.guessable.filter { !taken.contains($0.index) }.flatMap(sample.words(in:))
        let filled = columns.filter { $0.filled * 2 >= sample.count }
        let stated = filled.filter { !isLog && $0.name.isPlainlyNodes && $0.values.count > 1 }
        let rows = time.rows
        var found = NodeSearch(among: stated.isEmpty ? columns : stated, rows, isLog: isLog, where: \.mayNameNodes)
        if found.cadence.nodes.count < 2, stated.isEmpty, sample.count > sample.consecutive {
            let spread = NodeSearch(
                among: columns, TimedRow.sorted(sample.spread(time.times)), isLog: isLog, where: \.mayNameNodes)
            if spread.cells != nil { found = spread }
        }
        // Thousands of nodes have too few lines in the sample to show a pace.
        let many = columns.first { isLog && $0.values.count > 1000 && !$0.isNumeric && $0.shareOfReturns > 0.5 }
        let usual = found.cadence.isRegular ? nil : sample.fields.roles[.node].map(sample.column)
        // A table that names its only host has other nodes only in a column that fits better, or is called so too.
        let hasOneHost =
            !isLog && found.restsOnLooks && filled.contains { $0.values.count == 1 && $0.name.isPlainlyNodes }
        let chosen = hasOneHost ? nil : found.cells ?? stated.first ?? many ?? usual
        let label =
            chosen ?? filled.filter { $0.values.count == 1 && $0.name.node > .none }.max { $0.name.node < $1.name.node }
        use(label.map { [$0] } ?? [])
        var rival = hasOneHost ? found.cells?.title : found.rival
        if chosen == nil, !isLog, let targets = TargetColumns(foundIn: sample, apartFrom: taken) {
            if targets.areCertain, label?.name.node != .plain { nodes = targets.nodes }
            warnings.append(targets.warning(areUsed: nodes == targets.nodes))
        }
        if found.cadence.steadiness < 0.9, !isLog {
            rival = steadierPair(with: chosen, among: filled, rows, than: found.cadence) ?? rival
        }
        guard let rival, rival != chosen?.title else { return }
        let reading = chosen.map { "the nodes were read from \(quoted($0.title))" } ?? "all rows were read as one node"
        let other = rival == "none" ? "all rows may belong to one node" : "\(quoted(rival)) may name the nodes"
        warnings.append("\(reading), but \(other): if so, use --node-column \(rival.quotedForShell)")
    }

    /// Two columns that name the nodes only together, as a site and the number of its sensor do.
    private func steadierPair(
        with chosen: TableSample.Column?, among columns: [TableSample.Column], _ rows: [TimedRow], than present: Cadence
    ) -> String? {
        let names = columns.lazy.filter { $0.part.word == nil && $0.mayNameNodes && $0.values.count > 1 }
        let few = Array(names.filter { !$0.isNumeric || $0.values.count <= 8 || $0.name.node > .none }.prefix(4))
        for first in chosen.map({ [$0] }) ?? few {
            for second in few where second.index != first.index {
                let codes = Self.joined(first.codes, second.codes)
                let cadence = Cadence(rows) { codes[$0] }
                if cadence.steadiness >= 0.9, cadence.takesTurns, cadence.outdoes(present) {
                    return "\(first.title),\(second.title)"
                }
            }
        }
        return nil
    }
}

extension TableSample.Column {
    /// Whether nearly all rows have a value, and the values come again.
    var isDense: Bool { values.count * 3 <= filled && filled * 10 >= codes.count * 9 }

    /// A fitting name excuses empty cells, and nodes with few rows.
    fileprivate var mayNameNodes: Bool {
        isDense || filled * 2 >= codes.count && repeats && (name.node > .none || share(where: \.isAddress) > 0.4)
    }

    var repeats: Bool {
        if values.count * 2 <= filled { return true }
        // So few rows cannot contradict a name.
        if codes.count < 10 { return name.node > .none && (values.count < filled || !isNumeric) }
        return shareOfReturns > 0.02
    }

    /// With very many nodes, those of the first rows come again only later.
    fileprivate var shareOfReturns: Double {
        let early = codes.prefix(consecutive).compactMap(\.self).max() ?? 0
        let later = codes.dropFirst(consecutive).compactMap(\.self)
        return Double(later.count { $0 < early }) / Double(max(1, later.count))
    }

    /// One damaged cell must not turn a measurement with few values into names.
    var isNumeric: Bool {
        let share = share(where: NumberStyle.isNumber)
        return share >= 0.9 || share > 0.5 && map { NumberStyle.isNumber($0) }.count { $0 == false } * 100 <= filled
    }
    var hasFractions: Bool { isNumeric && share { NumberStyle.wholeNumber($0) == nil } > 0.1 }
    /// Whether all its values are 0 or 1.
    var isBinary: Bool {
        values.count <= 4 && share { [0, 1].contains(NumberStyle.wholeNumber($0)) } == 1
    }
}
