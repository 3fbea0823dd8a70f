import PhiArrivals

/// Chooses the columns that mark failed checks.
struct StatusChoice {
    /// Nil if the table has no such column.
    private(set) var status: StatusColumn?
    /// For the other columns, unless an option or the format says where the statuses are.
    private(set) var marks = FailureMarks()

    init(_ sample: TableSample, apartFrom taken: Set<Int>, node: NodeChoice, options: TraceOptions)
        throws(TraceError)
    {
        let successValues = SuccessValues(options.successValues)
        let free = sample.guessable.filter { !taken.contains($0.index) }
        if let text = options.statusColumn {
            var cells = sample.word(named: text)
            if cells == nil { cells = try sample.columns(text, of: "--status-column").first }
            guard cells != nil || successValues == nil else {
                throw TraceError("--success-values needs a column of statuses: leave out --status-column none")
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
            marks = FailureMarks(
                among: columns.filter { $0.index != status?.column }, in: sample.fields, nodes: node.codes)
        }
    }

    /// The column that has one of the values. Among several, one that also has other values wins, and then one with a fitting name.
    private static func column(with values: SuccessValues, among columns: [TableSample.Column], _ sample: TableSample)
        throws(TraceError)
        -> TableSample.Column
    {
        var found = columns.filter { $0.map(values.contains).contains(true) }
        // The file's own `ok` is meant, and not the one that Phi adds.
        if found.count > 1 { found.removeAll { $0.index == sample.fields.result } }
        let mixed = found.filter { $0.map(values.contains).contains { $0 != true } }
        if !mixed.isEmpty { found = mixed }
        if found.contains(where: \.name.isStatus) { found = found.filter(\.name.isStatus) }
        guard let first = found.first else {
            throw TraceError(
                "no column has a value of --success-values: give whole cells (in a log, single words), "
                    + "or name the column with --status-column")
        }
        guard found.count == 1 else {
            throw TraceError(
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
            status = found
            return
        }
        // Failures may be so rare that the sample has none.
        let readable = named.first { !$0.isNumeric || StatusColumn($0, isStated: false).numbers != .nothing }
        status = readable.map { StatusColumn($0, isStated: false) }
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

    /// Whether it is like a `timeout` of `30s` in each row, or a status that is usually `unknown`, since nothing checks it.
    fileprivate var isSetting: Bool {
        let unknown = map { $0.elementsEqual("unknown".utf8) { $0.lowercasedASCII == $1 } }
        if unknown.count(where: { $0 == true }) * 2 > filled { return true }
        return name.isFailure && filled == codes.count
            && share { $0[0].isDecimalDigit && NumberStyle.wholeNumber($0) != 0 } == 1
    }

    /// Whether it has the levels of a log.
    var hasOnlyLevels: Bool { values.count > 1 && share { LogLevel($0, ignoringCase: true) != nil } == 1 }
}
