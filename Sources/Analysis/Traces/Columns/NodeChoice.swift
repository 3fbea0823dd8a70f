import PhiArrivals

/// Chooses what says whose heartbeat a row is: a node is what repeats.
struct NodeChoice {
    enum Nodes: Equatable {
        /// The cells of these columns, joined by slashes. Without any, all rows belong to one node.
        case cells([CellPart])
        /// Each of these columns is a node, which is heard in the rows where it has a value.
        case headers([Int], zeroFails: Bool)
    }

    private(set) var nodes = Nodes.cells([])
    /// The node of each row of the sample; nil if there is one, or each column is one.
    private(set) var codes: [Int?]?
    private(set) var isGuess = false
    private(set) var warnings: [String] = []

    init(_ sample: TableSample, time: TimeChoice, options: TraceOptions, isLog: Bool) throws(MalformedLine) {
        let named = [options.sequenceColumn, options.statusColumn].compactMap { $0.flatMap(sample.index(named:)) }
        if options.nodeColumn == "headers", sample.index(named: "headers") == nil {
            useHeaders(sample, time)
        } else if let cells = options.nodeColumn.flatMap(sample.word(named:)) {
            use([cells])
        } else if let text = options.nodeColumn {
            use(try sample.columns(text, of: "--node-column", atMost: 8))
        } else if let index = sample.fields.statedNodes {
            use([sample.column(index)])
        } else if isLog, chooseWord(sample, time) {
            return
        } else if let index = sample.fields.roles[.node] {
            use([sample.column(index)])
        } else {
            isGuess = true
            let taken = time.taken.union(named).union(sample.fields.roles.values)
            guess(among: sample.guessable.filter { !taken.contains($0.index) }, sample, time)
        }
    }

    /// - Returns: False if the lines of the log have no pace that could show its nodes.
    private mutating func chooseWord(_ sample: TableSample, _ time: TimeChoice) -> Bool {
        let found = NodeWord(sample, times: time.times.prefix(sample.consecutive), apartFrom: time.taken)
        let words = sample.guessable.filter { !time.taken.contains($0.index) }.flatMap(sample.words(in:))
        // Thousands of nodes have too few lines in the sample to show a pace.
        let many = words.first { $0.values.count > 1000 && !$0.isNumeric && Self.shareOfReturns($0, sample) > 0.5 }
        if let cells = found.cells ?? many {
            use([cells])
            return true
        }
        guard found.cadence.isRegular else { return false }
        let names = sample.guessable.filter { $0.values.count == 1 && $0.filled == sample.count && $0.nodeHint > .none }
        if let name = names.max(by: { $0.nodeHint < $1.nodeHint }) { use([name]) }
        return true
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
            if known[key] == nil { known[key] = known.count }
            return known[key]
        }
    }

    private mutating func useHeaders(_ sample: TableSample, _ time: TimeChoice) {
        let names = sample.fields.names
        let columns = names.indices.filter { !time.taken.contains($0) && !names[$0].isEmpty }
        nodes = .headers(columns, zeroFails: sample.guessable.allSatisfy { !columns.contains($0.index) || $0.isBinary })
    }

    private mutating func guess(among columns: [TableSample.Column], _ sample: TableSample, _ time: TimeChoice) {
        let filled = columns.filter { $0.filled * 2 >= sample.count && !$0.hasFractions }
        let repeating = filled.filter { $0.values.count > 1 && Self.repeats($0, sample) }
        let constant = filled.filter { $0.values.count == 1 && $0.nodeHint > .none }.max { $0.nodeHint < $1.nodeHint }
        let rows = TimedRow.sorted(time.times.prefix(sample.consecutive))
        func cadence(_ cells: TableSample.Column) -> Cadence { Cadence(rows) { cells.codes[$0] } }
        var named = repeating.filter { $0.nodeHint == .plain }
        if named.isEmpty {
            let least = constant?.nodeHint == .plain ? Cadence(rows).steadiness - 0.1 : 0
            named = repeating.filter { $0.nodeHint == .weak && cadence($0).steadiness >= least }
        }
        if let first = named.first {
            return use([named.first { cadence($0).isClearlySteadier(than: cadence(first)) } ?? first])
        }
        // Without a telling name, only the pace speaks for a column. Where no sender is named, the rows are checks of destinations.
        let unnamed = repeating.filter { $0.nodeHint == .none || $0.name.isDestination && constant == nil }
        let others = Set(sample.fields.names.indices).subtracting(unnamed.map(\.index))
        let paced = [Array(time.times.prefix(sample.consecutive)), sample.spread(time.times)].lazy
            .compactMap { NodeWord(sample, times: $0, apartFrom: others).cells }.first
        // The number of its nodes is checked after the last row.
        let unique = filled.first { $0.nodeHint == .plain && $0.values.count > 1 }
        guard let cells = paced ?? constant ?? unique else { return guessHeaders(columns, sample, time) }
        use([cells])
    }

    /// A dashboard exports a column for each node, which is empty or 0 while the node is silent.
    private mutating func guessHeaders(_ columns: [TableSample.Column], _ sample: TableSample, _ time: TimeChoice) {
        // A header may be a number or an address.
        func kind(_ cells: TableSample.Column) -> [String] { cells.name.words.filter { !$0.allSatisfy(\.isNumber) } }
        let named = columns.filter {
            !sample.fields.names[$0.index].isEmpty && (!$0.name.isRowNumber || kind($0).isEmpty)
        }
        let areOutcomes = named.allSatisfy(\.hasOnlyOutcomes)
        let areReadings = named.allSatisfy { cells in
            let isMeasured =
                cells.isNumeric
                || cells.share { NumberStyle.isNumber($0.part(..<($0.firstIndex(of: 0x20) ?? 0))) } >= 0.9
            return isMeasured && (cells.name.metric != nil || kind(cells).isEmpty || cells.name.sequence == .none)
        }
        // A sender that numbers its rows is one node.
        guard named.count >= 2, areOutcomes || areReadings, !named.contains(where: \.countsRows) else { return }
        let rows = time.times.count { $0 != nil }
        let hasGaps = named.contains { $0.filled < rows }
        let areSeries = named.allSatisfy { $0.name.metric != nil }
        let showsSilence = hasGaps || areOutcomes || areSeries || named.allSatisfy(\.isBinary)
        guard showsSilence || Self.areAlike(named) else { return }
        // Full columns may as well be the channels of one device.
        let varies = showsSilence && (hasGaps || areSeries || named.contains { $0.values.count > 1 })
        if Set(named.map(kind)).count == 1, named.count == columns.count, varies {
            useHeaders(sample, time)
            warnings.append("each column was read as a node: if all belong to one node, use --node-column none")
        } else {
            warnings.append(
                "all rows were read as one node: if each column, such as \(quoted(named[0].title)), is a node, "
                    + "use --node-column headers")
        }
    }

    /// Whether the columns may measure the same at different nodes: all names are numbered or addresses, or else they are no
    /// known words, and the values have a range in common.
    private static func areAlike(_ columns: [TableSample.Column]) -> Bool {
        let areNames = columns.allSatisfy { cells in
            cells.title.contains(where: \.isNumber)
                || Array(cells.title.utf8).withUnsafeBytes(TableSample.Column.isAddress)
        }
        guard !areNames else { return true }
        guard columns.allSatisfy({ $0.name.node != .against && $0.title.count > 2 }) else { return false }
        let values = columns.map {
            $0.map { Double(String(decoding: $0, as: UTF8.self).prefix { $0 != " " }) }.compactMap(\.self)
        }
        return values.compactMap { $0.min() }.max() ?? 1 <= values.compactMap { $0.max() }.min() ?? 0
    }

    static func repeats(_ cells: TableSample.Column, _ sample: TableSample) -> Bool {
        if cells.values.count * 2 <= cells.filled { return true }
        // So few rows cannot contradict a name.
        if sample.count < 10 {
            return cells.nodeHint > .none && (cells.values.count < cells.filled || !cells.isNumeric)
        }
        return shareOfReturns(cells, sample) > 0.02
    }

    /// With very many nodes, those of the first rows come again only later.
    private static func shareOfReturns(_ cells: TableSample.Column, _ sample: TableSample) -> Double {
        let early = cells.codes.prefix(sample.consecutive).compactMap(\.self).max() ?? 0
        let later = cells.codes.dropFirst(sample.consecutive).compactMap(\.self)
        return Double(later.count { $0 < early }) / Double(max(1, later.count))
    }
}

extension TableSample.Column {
    /// Addresses speak for a column whose name says nothing.
    fileprivate var nodeHint: ColumnName.Hint {
        let hint = name.metric == nil ? name.node : .against
        return hint == .none && values.count > 1 && share(where: Self.isAddress) > 0.4 ? .weak : hint
    }

    /// Whether it is like `10.0.0.1`, `web.example.org`, `8c:13:e2:03:32:57`, or a URL.
    static func isAddress(_ text: UnsafeRawBufferPointer) -> Bool {
        guard !text.contains(where: \.isPadding), !NumberStyle.isNumber(text) else { return false }
        let (points, colons) = (text.count { $0 == UInt8(ascii: ".") }, text.count { $0 == UInt8(ascii: ":") })
        return points >= (text.first?.isDecimalDigit == true ? 3 : 2) || colons >= 3
            || text.firstIndex(of: "://") != nil
    }

    fileprivate var countsRows: Bool {
        let numbers = map(NumberStyle.wholeNumber).compactMap(\.self)
        return name.node == .weak && zip(numbers, numbers.dropFirst()).count { $0 &+ 1 == $1 } * 2 > codes.count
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
