import PhiArrivals

/// The columns that were chosen from a table. They turn its rows into arrivals.
struct TableColumns {
    private let others: OtherColumns
    private var time: TimeColumn
    /// Reads the lines that are not selected, so that their gaps cause no warnings.
    private var timeOfOthers: TimeColumn
    private var sent: TimeColumn?
    let nodes: NodeChoice.Nodes
    private let sequence: Int?
    private var status: StatusColumn?
    private var marks: FailureMarks
    /// Judges the cells where each column is a node; nil if the user says that the table has no statuses.
    private var outcomes: StatusColumn?
    /// The column in which Phi itself says whether a message reports a failure.
    private let ownResult: Int?
    private let titles: [String]
    private let listed: [Int]
    private let headers: [[UInt8]]
    private let isStatusGuessed: Bool
    private let guessedSequence: String?
    private let doubts: [String]
    private var joined: [UInt8] = []

    /// - Parameter sample: With at least one row.
    init(_ sample: TableSample, options: TraceOptions, isLog: Bool) throws(TraceError) {
        let times = try TimeChoice(sample, options: options)
        let node = try NodeChoice(sample, time: times, options: options, isLog: isLog)
        let numbers = try SequenceChoice(sample, time: times, node: node, options: options)
        (time, sent, nodes, sequence) = (times.arrival, times.sent, node.nodes, numbers.column)
        timeOfOthers = times.arrival
        doubts = times.warnings + node.warnings + numbers.warnings
        isStatusGuessed = options.statusColumn == nil && options.successValues.isEmpty
        guessedSequence = numbers.guessedTitle
        titles = sample.fields.names.indices.map(sample.title)
        listed = sample.listed
        headers = zip(sample.fields.names, titles).map { Array(($0.isEmpty ? $1 : $0).utf8) }
        let taken = times.taken.union(nodes.columns + [sequence].compactMap(\.self))
        let statuses = try StatusChoice(sample, apartFrom: taken, node: node, options: options)
        status = statuses.status
        status?.isOfPings = sample.guessable.contains { $0.name.isRoundTrip && !$0.name.words.contains("response") }
        marks = statuses.marks
        others = OtherColumns(sample, apartFrom: taken.union([status?.column].compactMap(\.self)), node: node)
        ownResult = sample.fields.result
        guard options.statusColumn != "none" else { return }
        outcomes = StatusColumn(
            targets: nodes.columns.map(sample.column), successValues: SuccessValues(options.successValues))
    }

    /// The columns whose cells make the arrivals, apart from a status.
    var arrivalColumns: [Int] { time.columns + nodes.columns + (sent?.columns ?? []) + [sequence].compactMap(\.self) }

    var isUnitAssumed: Bool { time.isUnitAssumed }
    /// The nodes that have a column each, even if they never answer.
    var targets: [[UInt8]] { if case .headers(let columns) = nodes { columns.map { headers[$0] } } else { [] } }

    /// Passes the arrivals of the present row to the intake.
    @inline(__always)
    mutating func read(_ fields: RecordFields, into intake: inout RowIntake) throws(TraceError) {
        guard !fields[time.column].isMissingValue else { return intake.drop(.noTime, fields) }
        var found = RecordedArrival(node: .empty, sequence: nil, sent: nil, arrival: 0)
        let failure: CheckFailure?
        do throws(TraceError) {
            found.arrival = try time.nanoseconds(in: fields)
            if let column = status?.column, !fields[column].isUTF8 {
                throw .odd("the status cannot be read, found \(quoted(fields[column], limit: 255))")
            }
            failure = status?.failure(in: fields) ?? marks.failure(in: fields)
            if failure == nil, let column = sent?.column, !fields[column].isMissingValue {
                found.sent = try sent?.nanoseconds(in: fields)
            }
            if failure == nil, let sequence, !fields[sequence].isMissingValue {
                found.sequence = NumberStyle.wholeNumber(fields[sequence])
                guard found.sequence != nil else {
                    throw .odd("the sequence number must be a whole number, found \(quoted(fields[sequence]))")
                }
            }
        } catch {
            throw fields.error(error.reason, isOfOneLine: error.isOfOneLine || fields.mayBeTorn)
        }
        intake.odd.noteReadable()
        found.node = name(in: fields)
        if let failure { return try intake.drop(found, as: failure, of: fields) }
        switch nodes {
        case .cells:
            guard !found.node.isEmpty else { return intake.drop(.noNode, fields) }
            try intake.add(found, of: fields)
        case .headers(let columns):
            for column in columns where !fields[column].isMissingValue {
                found.node = fields.copy(headers[column])
                if let failure = outcomes?.failure(ofTarget: column, in: fields) {
                    try intake.drop(found, as: failure, of: fields)
                } else {
                    try intake.add(found, of: fields)
                }
            }
        }
    }

    /// Drops a line that is not selected. Its time still shows that the program ran, and when midnight passed.
    mutating func skip(_ fields: RecordFields, into intake: inout RowIntake) {
        let found =
            time.form == .written(.timeOfDay)
            ? try? time.nanoseconds(in: fields) : try? timeOfOthers.nanoseconds(in: fields)
        if let found { intake.end = max(found, intake.end ?? .min) }
        intake.drop(.otherKind, fields)
    }

    @inline(__always) private mutating func name(in fields: RecordFields) -> UnsafeRawBufferPointer {
        guard case .cells(let columns) = nodes else { return .empty }
        guard let first = columns.first else { return ("node" as StaticString).bytes }
        guard columns.count > 1 else { return first.of(fields[first.column]) }
        joined.removeAll(keepingCapacity: true)
        for part in columns where !fields[part.column].isEmpty {
            if !joined.isEmpty { joined.append(UInt8(ascii: "/")) }
            joined += part.of(fields[part.column])
        }
        return fields.copy(joined)
    }

    /// Adds the columns, and the doubts about them, after the last row.
    func finish(_ summary: inout TraceSummary) {
        let times = time.columns
        let known = status?.knowsValues == true ? status?.column : nil
        let statusColumn = status?.hasFailures == true ? known : marks.usedColumn ?? known
        let used = Set(arrivalColumns + [statusColumn].compactMap(\.self))
        summary.columns = TraceSummary.Columns(
            time: times.map { titles[$0] }, node: nodes.columns.map { titles[$0] },
            sequence: sequence.map { titles[$0] },
            sent: sent.map { titles[$0.column] }, status: statusColumn.map { titles[$0] },
            ignored: listed.filter { !used.contains($0) }.map { titles[$0] })
        summary.guessedSequence = guessedSequence
        summary.unit = time.unit
        let marked = marks.usedColumn.map { titles[$0] }
        summary.unused = others.shown.filter { $0.column != marked }
        // Phi's own result is `ok` for every word that it does not know.
        let hasStatus = statusColumn != nil && (statusColumn != ownResult || status?.hasFailures == true)
        let possible =
            isStatusGuessed ? others.possibleStatuses(hasStatus: hasStatus).filter { $0.title != marked } : []
        let unknown = possible.first { !$0.name.isChoice }.map(TraceSummary.UnusedColumn.init)
        summary.unknownStatuses = outcomes?.unknown ?? status?.unknown ?? unknown
        summary.remarks += doubts + time.warnings
        summary.remarks += possible.filter(\.name.isChoice).map {
            "the column \(quoted($0.title)) was not read as a status: if it is one, use --success-values"
        }
    }
}
