/// Chooses the column that marks failed checks, and warns if another column may mark some that would count as heartbeats.
struct StatusChoice {
    /// Nil if the table has no such column.
    private(set) var status: StatusColumn?
    private(set) var warnings: [String] = []

    init(_ sample: TableSample, apartFrom taken: Set<Int>, node: NodeChoice, options: TraceOptions)
        throws(MalformedLine)
    {
        let successValues = SuccessValues(options.successValues)
        let free = sample.guessable.filter { !taken.contains($0.index) }
        if let text = options.statusColumn {
            var cells = sample.word(named: text)
            if cells == nil { cells = try sample.columns(text, of: "--status-column").first }
            guard cells != nil || successValues == nil else {
                throw MalformedLine("--success-values needs a column of statuses: leave out --status-column none")
            }
            status = cells.map { StatusColumn($0, isStated: true, successValues: successValues) }
        } else if let successValues {
            // Where each column is a node, the values apply to all of these columns.
            if case .headers = node.nodes { return }
            status = StatusColumn(
                try Self.column(with: successValues, among: free, sample), isStated: true, successValues: successValues)
        } else if let index = sample.fields.roles[.status] {
            status = StatusColumn(sample.column(index), isStated: false)
        } else {
            let columns = free.filter { !$0.isSetting }
            guess(among: columns, sample)
            warnOfFailures(in: columns + sample.wordsOfMessages, sample, apartFrom: taken, node: node)
        }
    }

    /// The column that has one of the values. Among several, one that also has other values wins, and then one with a fitting name.
    private static func column(with values: SuccessValues, among columns: [TableSample.Column], _ sample: TableSample)
        throws(MalformedLine)
        -> TableSample.Column
    {
        var found = columns.filter { $0.map(values.contains).contains(true) }
        // The file's own `ok` is meant, and not the one that Phi adds.
        if found.count > 1 { found.removeAll { $0.index == sample.fields.result } }
        let mixed = found.filter { $0.map(values.contains).contains { $0 != true } }
        if !mixed.isEmpty { found = mixed }
        if found.contains(where: \.name.isStatus) { found = found.filter(\.name.isStatus) }
        guard let first = found.first else {
            throw MalformedLine(
                "no column has a value of --success-values: give whole cells (in a log, single words), "
                    + "or name the column with --status-column")
        }
        guard found.count == 1 else {
            throw MalformedLine(
                "the columns \(quoted(first.title)) and \(quoted(found[1].title)) both have a value of --success-values: "
                    + "name one with --status-column")
        }
        return first
    }

    private mutating func guess(among columns: [TableSample.Column], _ sample: TableSample) {
        let named = columns.filter { $0.name.isStatus || $0.hasOnlyOutcomes } + columns.filter(\.hasOnlyLevels)
        let sentences = columns.filter { cells in
            (cells.name.isMessage || cells.name.isAnonymous) && !sample.fields.words.contains(cells.index)
                && cells.hasOnlyReports
        }
        let roundTrips = columns.filter { $0.hasRoundTrips && $0.share(where: NumberStyle.isNumber) >= 0.5 }
        for cells in named + (named.contains(where: \.hasOnlyOutcomes) ? [] : roundTrips) + sentences {
            let found = StatusColumn(cells, isStated: false)
            let failed = found.failures(in: cells).count { $0 }
            // A round trip that most rows lack is just not always measured.
            guard failed > 0, found.numbers != .roundTrips || cells.filled * 2 >= sample.count else { continue }
            if found.numbers == .roundTrips {
                warnings.append(
                    "rows without a valid round trip in the column \(quoted(cells.title)) were dropped as failed checks: "
                        + "--status-column none keeps them")
            }
            status = found
            return
        }
        // Failures may be so rare that the sample has none.
        let readable = named.first { !$0.isNumeric || StatusColumn($0, isStated: false).numbers != .nothing }
        status = readable.map { StatusColumn($0, isStated: false) }
    }

    /// The chosen column accounts for its own words while the rows are read. This looks at the other columns.
    private mutating func warnOfFailures(
        in columns: [TableSample.Column], _ sample: TableSample, apartFrom taken: Set<Int>, node: NodeChoice
    ) {
        let failed = status.map { $0.failures(in: sample.column($0.column)) }
        let heartbeats = HeartbeatRows(sample, failed: failed, nodes: node.codes)
        let others = columns.filter { $0.index != status?.column }
        let hasFailures = failed?.contains(true) == true
        let coded = hasFailures ? [] : columns.filter { $0.index != status?.column || $0.isNumeric }
        if let doubtful = coded.first(where: \.hasRareCodes) ?? others.first(where: heartbeats.mayHaveFailures) {
            warnings.append(
                "\(hasFailures ? "all other" : "all") rows were read as heartbeats: if some values in the column "
                    + "\(quoted(doubtful.title)) mark failed checks, say so with --status-column, and name the values "
                    + "that mean success with --success-values")
        } else if !hasFailures, columns.count == 1, columns[0].isNumeric,
            Self.lacksValues(columns[0], sample, apartFrom: taken)
        {
            warnings.append(
                "all rows were read as heartbeats: if those without a value in the column \(quoted(columns[0].title)) are "
                    + "none, say so with --status-column")
        }
    }

    /// Whether rows that are otherwise complete have no value in the column.
    private static func lacksValues(_ cells: TableSample.Column, _ sample: TableSample, apartFrom taken: Set<Int>)
        -> Bool
    {
        let others = taken.map(sample.column)
        let lacking = cells.codes.indices.count { row in
            cells.codes[row] == nil && others.allSatisfy { $0.codes[row] != nil }
        }
        return lacking > 1
    }
}

extension TableSample.Column {
    /// Whether it has nothing but words such as `UP` and `DOWN`.
    var hasOnlyOutcomes: Bool {
        guard values.count <= 8 else { return false }
        return share { StatusWords.successes.contains($0) } > 0
            && share { StatusWords.successes.contains($0) || StatusWords.isFailure($0) } == 1
    }

    /// Whether each of its sentences reports a success or a failure. A check that returns its message may return false instead.
    fileprivate var hasOnlyReports: Bool {
        let others = values.filter { $0.withUnsafeBytes(StatusWords.outcome(ofSentence:)) == nil }
        return others.count < values.count && others.allSatisfy { $0.withUnsafeBytes { $0.isIgnoringCase("FALSE") } }
    }

    /// A delay may also be that of one way, which can be negative. It is a round trip if some are no finite number.
    var hasRoundTrips: Bool {
        name.isRoundTrip
            || name.words.contains("delay")
                && (codes.count - filled > 1 || values.contains { !$0.contains(where: \.isDecimalDigit) })
    }

    var isMostlySuccess: Bool { map { StatusWords.successes.contains($0) }.count { $0 == true } * 2 > filled }

    /// Whether it has measurements, and a word such as `unavailable` in place of some.
    var hasFailedReadings: Bool {
        let numbers = map(NumberStyle.isNumber).count { $0 == true }
        guard numbers * 2 > filled || share(where: NumberStyle.isNumber) > 0.9 else { return false }
        let words = StatusColumn()
        return values.contains { $0.withUnsafeBytes { !$0[0].isDecimalDigit && words.judge($0) == .failure } }
    }

    /// Whether it has a usual value that programs write for a success, and rarer ones whose meaning is not known.
    fileprivate var hasRareCodes: Bool {
        guard !hasFailedReadings else { return true }
        guard (2...8).contains(values.count) else { return false }
        let wholes = map(NumberStyle.wholeNumber)
        func isMostly(_ number: Int64) -> Bool { wholes.count { $0 == number } * 2 > filled }
        let isCoded = wholes.count { $0 != nil } == filled
        if name.isStatus, !name.isState, isCoded || isMostly(0) { return true }
        if name.isAnonymous, isCoded, isMostly(0) { return true }
        if name.isValue, (isBinary && isMostly(1)) || isMostly(200) {
            return wholes.contains { $0.map { $0 == 0 || (400..<600).contains($0) } ?? false }
        }
        return isRarelyFalse || (isMostlySuccess && !hasOnlyOutcomes)
    }

    /// Whether it is like a `timeout` of `30s` in each row, or a status that is usually `unknown`, since nothing checks it.
    fileprivate var isSetting: Bool {
        let unknown = map { $0.elementsEqual("unknown".utf8) { $0.lowercasedASCII == $1 } }
        if unknown.count(where: { $0 == true }) * 2 > filled { return true }
        return name.isFailure && filled == codes.count
            && share { $0[0].isDecimalDigit && NumberStyle.wholeNumber($0) != 0 } == 1
    }

    /// Whether it has the levels of a log.
    var hasOnlyLevels: Bool { values.count > 1 && share { LogLevel($0, ignoringCase: true) != nil } == 1 }

    /// The usual value is `true`, or else a message of success in any language.
    private var isRarelyFalse: Bool {
        let count = map { $0.isIgnoringCase("FALSE") }.count { $0 == true }
        return count > 0 && count * 2 < filled
    }
}
