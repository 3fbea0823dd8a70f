/// The rows of a file in order of time, with nodes numbered by their first arrivals.
///
/// It reads the whole file and sorts it. Only a file in Phi's own format can be presumed to be in order, and is then read
/// as its rows are needed.
struct OrderedRows {
    /// Complete after the last row.
    private(set) var summary: TraceSummary
    private let bytes: ByteReader
    private var intake: RowIntake
    private var stream: LineRecords<OwnFormat>
    private var isStreamed = false
    private var lastArrival = Int64.min  // ns
    private var renumbered: [Int] = []  // by the number in the file; -1: no row yet
    private var sortedNames: [String] = []

    init(path: String, options: TraceOptions, presumesOrder: Bool, capacity: Int) throws(TraceError) {
        bytes = try ByteReader(path: path)
        var options = options
        options.modified = bytes.modified
        let format = try RecognizedFormat(of: bytes, options: options)
        summary = TraceSummary(file: bytes.file, format.description)
        intake = RowIntake(capacity: capacity)
        stream = LineRecords(format: OwnFormat(), bytes: bytes)
        let hasFields = format.description.hasFields
        if let option = options.columnOption, !hasFields {
            throw TraceError(file: bytes.file, reason: "\(summary.title) has no columns to choose: leave out \(option)")
        }
        var columns = hasFields ? try chooseColumns(format, options) : nil
        try bytes.rewind(isLast: true)
        if case .own = format {
            // What comes from a pipe or from standard input cannot be read again.
            isStreamed = presumesOrder && bytes.share != nil && path != "-"
            guard !isStreamed else { return }
            var records = stream
            try store(&records, &columns)
        } else {
            var records = format.records(of: bytes)
            try store(&records, &columns)
        }
    }

    var nodes: [String] { isStreamed ? intake.names.names : sortedNames }
    var share: Double? { isStreamed ? bytes.share : intake.sorter.share }
    var lastFailedCheck: Int64? { intake.lastFailedCheck }

    /// - Returns: Nil at the end. Do not call it after that.
    @inline(__always) mutating func next() throws(TraceError) -> RawRow? {
        guard isStreamed else { return try nextSorted() }
        guard let record = try stream.next() else {
            try conclude(stream, nil)
            return nil
        }
        guard case .arrival(let found) = record else { throw secondReading("the row has totals") }
        let node = try intake.node(of: found, stream)
        if intake.mayBeTotals(found, node: node) { throw secondReading("the row may have totals") }
        let row = try intake.row(found, node: node, of: stream)
        guard row.arrival >= lastArrival else { throw secondReading("the rows are not in order of time") }
        lastArrival = row.arrival
        return row
    }

    /// Asks the caller to start again, and to read the file whole.
    private func secondReading(_ reason: String) -> TraceError {
        var error = stream.error(reason)
        error.needsSorting = true
        return error
    }

    private mutating func nextSorted() throws(TraceError) -> RawRow? {
        var row: RawRow?
        do { row = try intake.sorter.next() } catch { throw TraceError(file: bytes.file, reason: error.reason) }
        guard let node = row?.node else { return nil }
        if renumbered[node] < 0 {
            renumbered[node] = sortedNames.count
            sortedNames.append(intake.names.names[node])
        }
        row?.node = renumbered[node]
        return row
    }

    /// - Returns: Nil if the file has no rows.
    private func chooseColumns(_ format: RecognizedFormat, _ options: TraceOptions) throws(TraceError) -> TableColumns?
    {
        try bytes.rewind()
        var records = format.records(of: bytes)
        let sample = try TableSample(&records)
        guard sample.count > 0 else { return nil }
        do { return try TableColumns(sample, options: options) } catch {
            throw TraceError(file: bytes.file, reason: error.reason)
        }
    }

    @specialized(where Records == LineRecords<TableFormat>)
    private mutating func store<Records: RecordSource>(_ records: inout Records, _ columns: inout TableColumns?)
        throws(TraceError)
    {
        while let record = try records.next() {
            switch record {
            case .nothing: break
            case .fields: try columns?.read(records, into: &intake)
            case .arrival(let found): try intake.add(found, of: records)
            case .dropped(let reason): intake.drop(reason)
            }
        }
        try conclude(records, columns)
        do { try intake.sorter.finish() } catch { throw TraceError(file: bytes.file, reason: error.reason) }
        renumbered = Array(repeating: -1, count: intake.names.names.count)
    }

    private mutating func conclude(_ records: some RecordSource, _ columns: TableColumns?) throws(TraceError) {
        summary = TraceSummary(file: bytes.file, records.description)
        if let warning = intake.dropTotals() { summary.warnings.append(warning) }
        (summary.encoding, summary.dropped) = (records.encoding, intake.dropped)
        (summary.rows, summary.wasSorted) = (intake.plausibility.rows, intake.sorter.falls > 0)
        try columns?.finish(&summary)
        do {
            try intake.plausibility.check(
                &summary, guesses: columns?.guesses ?? .init(), isOwnFormat: records is LineRecords<OwnFormat>)
        } catch {
            throw TraceError(file: bytes.file, reason: error.reason)
        }
    }
}
