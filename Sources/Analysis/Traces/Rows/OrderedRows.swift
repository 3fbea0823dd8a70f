import PhiArrivals

/// The rows of a file in order of time, with nodes numbered by their first arrivals.
///
/// It reads the whole file and sorts it. Only a file in Phi's own format can be presumed to be in order, and is then read
/// as its rows are needed.
struct OrderedRows {
    /// Complete after the last row.
    private(set) var summary: TraceSummary
    private let bytes: ByteReader
    private(set) var plan: ReadingPlan
    private var intake: RowIntake
    private var targets: [[UInt8]] = []
    private var stream: LineRecords<OwnFormat>
    private var isStreamed = false
    private var lastArrival = Int64.min  // ns
    private var renumbered: [Int] = []  // by the number in the file; -1: no row yet
    private var sortedNames: [String] = []

    /// A file with more nodes is read whole first, so that one with too many is refused before it is replayed.
    private static let maxStreamedNodes = 50_000

    init(path: String, options: TraceOptions, presumesOrder: Bool, capacity: Int) throws(TraceError) {
        bytes = try ByteReader(path: path)
        var options = options
        options.modified = bytes.modified
        let format = try RecognizedFormat(of: bytes, options: options)
        summary = TraceSummary(file: bytes.file, format.description)
        intake = RowIntake(capacity: capacity)
        stream = LineRecords(format: OwnFormat(), bytes: bytes)
        plan = try ReadingPlan(format, of: bytes, options: options)
        try bytes.rewind(isLast: true)
        if case .own = format {
            // What comes from a pipe or from standard input cannot be read again.
            isStreamed = presumesOrder && bytes.share != nil && path != "-"
            guard !isStreamed else { return }
            var records = stream
            try store(&records)
        } else {
            var records = plan.records(of: bytes)
            try store(&records)
        }
    }

    var nodes: [String] { isStreamed ? intake.names.names : sortedNames }
    var share: Double? { isStreamed ? bytes.share : intake.sorter.share }
    var end: Int64? { intake.end }

    func addingUnanswered(to heard: [NodePace]) -> [NodePace] {
        var nodes = heard
        intake.leftOut.addFailedChecks(to: &nodes)
        let known = Set(targets.isEmpty ? [] : nodes.map(\.name))
        let names = targets.map { String(decoding: $0, as: UTF8.self) }
        return nodes + names.filter { !known.contains($0) }.map(NodePace.init)
    }

    /// - Returns: Nil at the end. Do not call it after that.
    @inline(__always) mutating func next() throws(TraceError) -> RawRow? {
        guard isStreamed else { return try nextSorted() }
        do { return try nextStreamed() } catch { throw error.isOfOneLine ? secondReading(error.reason) : error }
    }

    @inline(__always) private mutating func nextStreamed() throws(TraceError) -> RawRow? {
        guard let record = try stream.next() else {
            try conclude(stream)
            return nil
        }
        guard case .arrival(let found) = record else { throw secondReading("the row has totals") }
        let node = try intake.node(of: found, stream)
        if intake.mayBeTotals(found, node: node) { throw secondReading("the row may have totals") }
        guard node < Self.maxStreamedNodes else { throw secondReading("the file has many nodes") }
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

    /// It leaves out the failed checks of a node that has not been heard yet.
    private mutating func nextSorted() throws(TraceError) -> RawRow? {
        while true {
            let next: RawRow?
            do { next = try intake.sorter.next() } catch { throw TraceError(file: bytes.file, reason: error.reason) }
            guard var row = next else { return nil }
            if row.isFailedCheck {
                var name = intake.leftOut.names.names[row.node]
                let heard = name.withUTF8 { intake.names.index(ofKnown: UnsafeRawBufferPointer($0)) }
                guard let heard, renumbered[heard] >= 0 else { continue }
                row.node = heard
            } else if renumbered[row.node] < 0 {
                renumbered[row.node] = sortedNames.count
                sortedNames.append(intake.names.names[row.node])
            }
            row.node = renumbered[row.node]
            return row
        }
    }

    @specialized(where Records == LineRecords<TableFormat>)
    private mutating func store<Records: RecordSource>(_ records: inout Records)
        throws(TraceError)
    {
        while true {
            do throws(TraceError) {
                guard let record = try records.next() else { break }
                switch record {
                case .nothing: break
                case .fields: try plan.columns?.read(records, into: &intake)
                case .unselected: plan.columns?.skip(records.fields, into: &intake)
                case .arrival(let found):
                    try intake.add(found, of: records)
                    intake.odd.noteReadable()
                case .dropped(let reason): intake.drop(reason, records.fields)
                }
            } catch {
                guard error.isOfOneLine else { throw error }
                try intake.dropOddLine(error, of: records)
            }
        }
        try conclude(records)
        do { try intake.sorter.finish() } catch { throw TraceError(file: bytes.file, reason: error.reason) }
        renumbered = Array(repeating: -1, count: intake.names.names.count)
    }

    private mutating func conclude(_ records: some RecordSource) throws(TraceError) {
        summary = TraceSummary(file: bytes.file, records.description)
        if let warning = intake.dropTotals() { summary.remarks.append(warning) }
        (summary.encoding, summary.dropped) = (records.encoding, intake.leftOut.counts)
        summary.example = intake.example
        summary.leftOut = intake.leftOut.mostFrequent
        targets = records.description.targets + (plan.columns?.targets ?? [])
        (summary.rows, summary.wasSorted) = (intake.plausibility.rows, intake.sorter.falls > 0)
        if let warning = try intake.odd.warning() { summary.remarks.append(warning) }
        plan.finish(&summary)
        do {
            try intake.plausibility.check(
                &summary, isUnitAssumed: plan.columns?.isUnitAssumed == true,
                isOwnFormat: records is LineRecords<OwnFormat>)
        } catch {
            throw TraceError(file: bytes.file, reason: error.reason)
        }
    }
}
