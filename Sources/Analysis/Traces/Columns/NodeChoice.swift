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

    private struct Candidate {
        var cells: TableSample.Column
        var rhythm: Rhythm
        var title: String { quoted(cells.title) }
    }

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
            return
        } else if isLog, chooseWord(sample, time) {
            warnOfHiddenNodes(sample, time, apartFrom: named)
            return
        } else if let index = sample.fields.roles[.node] {
            use([sample.column(index)])
            if sample.column(index).values.count == 1 { warnOfOtherNodes(than: index, sample, time) }
        } else {
            isGuess = true
            let taken = time.taken.union(named).union(sample.fields.roles.values)
            try guess(among: sample.guessable.filter { !taken.contains($0.index) }, sample, time)
        }
        if options.nodeColumn == nil, warnings.isEmpty, Set(codes ?? []).count <= 1 { warnOfWords(sample, time) }
        if isGuess, warnings.isEmpty, nodes == .cells([]) { warnOfNames(sample, time) }
        if options.nodeColumn == nil, warnings.isEmpty { warnOfOneSender(sample, time) }
        if isLog, options.nodeColumn == nil { warnOfHiddenNodes(sample, time, apartFrom: named) }
    }

    private mutating func warnOfHiddenNodes(_ sample: TableSample, _ time: TimeChoice, apartFrom named: [Int]) {
        guard warnings.isEmpty, Set(codes ?? []).count <= 1 else { return }
        let times = time.times.prefix(sample.consecutive)
        warnings += [HiddenNodes(sample, times: times, apartFrom: time.taken.union(named)).warning].compactMap(\.self)
    }

    /// - Returns: False if the lines of the log have no pace that could show its nodes.
    private mutating func chooseWord(_ sample: TableSample, _ time: TimeChoice) -> Bool {
        let found = NodeWord(sample, times: time.times.prefix(sample.consecutive), apartFrom: time.taken)
        if let cells = found.cells {
            use([cells])
            warnings += [found.doubt].compactMap(\.self)
            return true
        }
        guard found.cadence.isRegular else { return false }
        let names = sample.guessable.filter { $0.values.count == 1 && $0.filled == sample.count && $0.nodeHint > .none }
        if let name = names.max(by: { $0.nodeHint < $1.nodeHint }) {
            use([name])
            warnOfNames(among: sample.wordsOfMessages)
        } else {
            warnOfNames(sample, time)
        }
        return true
    }

    /// Checks the choice against its result. One sender whose address changes looks like several irregular nodes.
    private mutating func warnOfOneSender(_ sample: TableSample, _ time: TimeChoice) {
        guard let codes, let column = nodes.columns.first, Set(codes).count > 1, codes.count >= 20 else { return }
        let rhythm = SampleTimes(time.times, of: sample).rhythm(nodes: codes)
        guard rhythm.irregularityTogether <= 0.1, rhythm.irregularity > 0.3 else { return }
        warnings.append(
            "the nodes were read from the column \(quoted(sample.title(of: column))), but all rows together are far more regular: "
                + "if they come from one sender whose name or address changes, use --node-column none")
    }

    /// The messages of one program may be about several nodes.
    private mutating func warnOfWords(_ sample: TableSample, _ time: TimeChoice) {
        guard
            let cells = sample.guessable.first(where: {
                ($0.name.isMessage || $0.name.isAnonymous && $0.share { $0.wordCount > 2 } > 0.5) && $0.values.count > 1
                    && !time.taken.contains($0.index)
            })
        else { return }
        let rows = SampleTimes(time.times, of: sample)
        let position = (1...15).first { position in
            let codes = sample.word(position, of: cells.index).codes
            let count = Set(codes.compactMap(\.self)).count
            guard count > 1, count * 5 <= codes.count else { return false }
            let rhythm = rows.rhythm(nodes: codes)
            return rhythm.isConcurrent && rhythm.isNoWorseThanTogether && rhythm.irregularity <= 0.3
        }
        guard let position else { return }
        warnings.append(
            "all rows were read as one node: if word \(position) in the column \(quoted(cells.title)) names the nodes, "
                + "use --node-column \(quoted("\(cells.title):\(position)"))")
    }

    /// A short file, or one whose nodes follow each other, has no rhythm that would show its nodes. Their names still do.
    private mutating func warnOfNames(_ sample: TableSample, _ time: TimeChoice) {
        warnOfNames(among: sample.guessable.filter { !time.taken.contains($0.index) } + sample.wordsOfMessages)
    }

    private mutating func warnOfNames(among columns: [TableSample.Column]) {
        guard let cells = columns.first(where: \.hasNamesOfNodes) else { return }
        warnings.append(Self.doubt(aboutOneNode: cells))
    }

    private static func doubt(aboutOneNode cells: TableSample.Column) -> String {
        "all rows were read as one node: if the column \(quoted(cells.title)) names the nodes, say so with --node-column"
    }

    private mutating func use(_ columns: [TableSample.Column]) {
        nodes = .cells(columns.map(\.part))
        guard let first = columns.first else { return }
        codes = columns.dropFirst().reduce(first.codes) { Self.joined($0, $1.codes) }
    }

    /// A code for each pair of codes.
    private static func joined(_ one: [Int?], _ other: [Int?]) -> [Int?] {
        var known: [SIMD2<Int>: Int] = [:]
        return zip(one, other).map { one, other in
            let key = SIMD2(one ?? -1, other ?? -1)
            if known[key] == nil { known[key] = known.count }
            return known[key]
        }
    }

    /// The columns that tell apart nodes of the same name, as a site does for its sensors.
    private static func refining(_ best: Candidate, among others: [Candidate], _ rows: SampleTimes) -> [Candidate] {
        guard best.rhythm.irregularity > 0.1 else { return [] }
        return others.filter { $0.cells.nodeHint >= .none && !$0.cells.hasFractions }.prefix(8).filter { other in
            let codes = joined(best.cells.codes, other.cells.codes)
            return Set(codes).count * 10 <= codes.count && rows.rhythm(nodes: codes).isClearlyBetter(than: best.rhythm)
        }
    }

    /// The columns that may have the nodes if the best one has the kinds of message that each node sends regularly.
    private static func crossing(_ best: Candidate, among others: [Candidate], _ rows: SampleTimes) -> [Candidate] {
        others.filter { $0.cells.nodeHint == .none && !$0.cells.isNumeric }.prefix(8).filter { other in
            let codes = joined(best.cells.codes, other.cells.codes)
            guard other.cells.values.count > best.cells.values.count, Set(codes).count * 10 <= codes.count else {
                return false
            }
            let rhythm = rows.rhythm(nodes: codes)
            return rhythm.isConcurrent && rhythm.irregularity <= 0.1
        }
    }

    private mutating func useHeaders(_ sample: TableSample, _ time: TimeChoice) {
        let names = sample.fields.names
        let columns = names.indices.filter { !time.taken.contains($0) && !names[$0].isEmpty }
        nodes = .headers(columns, zeroFails: sample.guessable.allSatisfy { !columns.contains($0.index) || $0.isBinary })
    }

    private mutating func guess(
        among columns: [TableSample.Column], _ sample: TableSample, _ time: TimeChoice
    ) throws(MalformedLine) {
        let rows = SampleTimes(time.times, of: sample)
        let filled = columns.filter { $0.filled * 2 >= sample.count }
        let repeating = filled.filter { $0.values.count > 1 && Self.repeats($0, sample) }
            .map { Candidate(cells: $0, rhythm: rows.rhythm(nodes: $0.codes)) }
        let constant = filled.filter { $0.values.count == 1 && $0.nodeHint > .none }.max {
            $0.nodeHint < $1.nodeHint
        }
        let plain = repeating.filter { $0.cells.nodeHint == .plain }
        let weak = repeating.filter { found in
            found.cells.nodeHint == .weak && (constant?.nodeHint != .plain || found.rhythm.isNoWorseThanTogether)
        }
        // Without a telling name, only the rhythm speaks for a column.
        let unnamed = repeating.filter { found in
            found.cells.nodeHint <= .none && found.cells.values.count * 3 <= found.cells.filled
                && found.rhythm.isConcurrent && !found.cells.hasFractions
                && (found.rhythm.isClearlyBetterThanTogether || found.cells.nodeHint == .none
                    || (!found.cells.isNumeric && found.rhythm.isBalanced && found.rhythm.irregularity <= 0.3))
        }.sorted {
            ($0.rhythm.irregularity.tenths, $1.cells.values.count) < (
                $1.rhythm.irregularity.tenths, $0.cells.values.count
            )
        }
        if let first = plain.first ?? weak.first {
            let rivals = plain.isEmpty ? weak : plain
            let best = rivals.first { $0.rhythm.isClearlyBetter(than: first.rhythm) } ?? first
            let better = (weak + unnamed).filter { $0.rhythm.isClearlyBetter(than: best.rhythm) }
            return choose(best.cells, despite: rivals + better + Self.refining(best, among: repeating, rows))
        }
        let fitting = unnamed.filter { $0.rhythm.isNoWorseThanTogether }
        let safe = fitting.filter { found in
            // Where no sender is named, the rows are checks of their destinations.
            (found.cells.nodeHint == .none || (found.cells.name.isDestination && constant == nil))
                && found.rhythm.irregularity <= 0.3
                && (found.rhythm.isClearlyBetterThanTogether
                    || (!found.cells.isNumeric && constant == nil && found.rhythm.isBalanced))
        }
        if let best = safe.first {
            return choose(best.cells, despite: safe + Self.crossing(best, among: repeating, rows))
        }
        if let unique = filled.first(where: { $0.nodeHint == .plain && $0.values.count > 1 }), constant == nil {
            return use([unique])  // the number of its nodes is checked after the last row
        }
        if let constant { return choose(constant, despite: fitting + repeating.filter { $0.cells.nodeHint == .weak }) }
        // Several senders cannot be told from one irregular sender with several states.
        if let doubtful = unnamed.first(where: {
            !$0.cells.isNumeric && $0.cells.nodeHint == .none && $0.rhythm.irregularityTogether > 0.3
        }) {
            throw MalformedLine(
                "the column \(doubtful.title) repeats, and may name the nodes: say so with --node-column, "
                    + "or use --node-column none if all rows belong to one node")
        }
        // Very many nodes have too few rows in the sample to show a rhythm.
        let many = repeating.filter {
            $0.cells.values.count > 5000 && $0.cells.nodeHint == .none && !$0.cells.isNumeric
        }
        if !guessHeaders(columns, sample, time), let doubtful = (fitting + many).first {
            warnings.append(Self.doubt(aboutOneNode: doubtful.cells))
        }
    }

    /// The one sender that a format knows may be a proxy or a collector.
    private mutating func warnOfOtherNodes(than index: Int, _ sample: TableSample, _ time: TimeChoice) {
        let rows = SampleTimes(time.times, of: sample)
        let others = sample.guessable.filter { cells in
            !time.taken.contains(cells.index) && cells.values.count > 1 && cells.values.count * 3 <= cells.filled
        }.map { Candidate(cells: $0, rhythm: rows.rhythm(nodes: $0.codes)) }
        choose(
            sample.column(index),
            despite: others.filter { $0.rhythm.isConcurrent && $0.rhythm.isNoWorseThanTogether })
    }

    private mutating func choose(_ cells: TableSample.Column, despite rivals: [Candidate]) {
        use([cells])
        guard let rival = rivals.first(where: { !$0.cells.divides(like: cells) }) else { return }
        warnings.append(Self.doubt(about: cells, despite: rival.cells))
    }

    static func doubt(about cells: TableSample.Column, despite rival: TableSample.Column) -> String {
        "the nodes were read from the column \(quoted(cells.title)), but \(quoted(rival.title)) divides the rows in another way: "
            + "choose one or both with --node-column"
    }

    /// A dashboard exports a column for each node, which is empty or 0 while the node is silent.
    ///
    /// - Returns: Whether the table may be of that kind.
    private mutating func guessHeaders(_ columns: [TableSample.Column], _ sample: TableSample, _ time: TimeChoice)
        -> Bool
    {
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
        guard named.count >= 2, areOutcomes || areReadings, !named.contains(where: \.countsRows) else { return false }
        let rows = time.times.count { $0 != nil }
        let hasGaps = named.contains { $0.filled < rows }
        let areSeries = named.allSatisfy { $0.name.metric != nil }
        let showsSilence = hasGaps || areOutcomes || areSeries || named.allSatisfy(\.isBinary)
        guard showsSilence || Self.areAlike(named) else { return false }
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
        return true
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

    private static func repeats(_ cells: TableSample.Column, _ sample: TableSample) -> Bool {
        if cells.values.count * 2 <= cells.filled { return true }
        // So few rows cannot contradict a name.
        if sample.count < 10 {
            return cells.nodeHint > .none && (cells.values.count < cells.filled || !cells.isNumeric)
        }
        // With very many nodes, those of the first rows come again only later.
        let early = cells.codes.prefix(sample.consecutive).compactMap(\.self).max() ?? 0
        let later = cells.codes.dropFirst(sample.consecutive).compactMap(\.self)
        return later.count { $0 < early } * 50 > later.count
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

    /// Whether several addresses or numbered names, such as `web-1`, come more than once in it. In a file that is too short
    /// for a rhythm, any words that take turns count.
    fileprivate var hasNamesOfNodes: Bool {
        guard name.node != .against || name.isDestination, values.count * 2 <= filled, !hasThreads else { return false }
        let turns = zip(codes, codes.dropFirst()).count { $0 != nil && $1 != nil && $0 != $1 }
        if codes.count < 30, name.isAnonymous, !isNumeric, turns * 3 > codes.count * 2 { return true }
        let rowsByValue = Dictionary(codes.compactMap(\.self).map { ($0, 1) }, uniquingKeysWith: +)
        let names = rowsByValue.count { code, rows in
            rows > 1 && values[code].withUnsafeBytes { Self.isAddress($0) || Self.isNumberedName($0) }
        }
        return names > 1
    }

    private static func isNumberedName(_ text: UnsafeRawBufferPointer) -> Bool {
        guard let first = text.first, text.last?.isDecimalDigit == true else { return false }
        return Unicode.Scalar(first).properties.isAlphabetic && !text.contains { $0.isOne(of: " :=.") }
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

    /// Whether rows have the same value in it exactly if they have in the other.
    func divides(like other: Self) -> Bool {
        let pairs = zip(codes, other.codes).compactMap { own, other in own.flatMap { own in other.map { [own, $0] } } }
        let count = Set(pairs).count
        return count == Set(pairs.map { $0[0] }).count && count == Set(pairs.map { $0[1] }).count
    }
}

extension Double {
    fileprivate var tenths: Int { Int(self * 10) }
}
