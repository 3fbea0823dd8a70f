import PhiArrivals

/// The rows of a file in order of time, with nodes numbered by their first arrivals.
///
/// It reads the whole file and sorts it. Only a file in Phi's own format can be presumed to be in order, and is then read
/// as its rows are needed.
struct OrderedRows {
    /// Complete after the last row.
    private(set) var summary: TraceSummary
    private let file: UnpackedFile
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
        file = try UnpackedFile(path: path)
        var options = options
        options.modified = file.modified
        let format = try KnownFormats.format(of: file, options: options)
        summary = TraceSummary(file: path, format: format.description.key, title: format.description.title, remarks: [])
        intake = RowIntake(capacity: capacity)
        stream = LineRecords(format: OwnFormat(), file: file)
        plan = try ReadingPlan(format, of: file, options: options)
        try file.rewind(isLast: true)
        // What comes from a pipe or from standard input cannot be read again.
        isStreamed = format is OwnFormat && presumesOrder && file.share != nil && path != "-"
        guard !isStreamed else { return }
        var records = plan.records(of: file)
        try store(&records)
    }

    var nodes: [String] { isStreamed ? intake.names.names : sortedNames }
    /// The share of the rows that were read so far, 0 ... 1.
    var share: Double? { isStreamed ? file.share : intake.sorter.share }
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
        let node = try intake.node(of: found, stream.fields)
        if intake.mayBeTotals(found, node: node) { throw secondReading("the row may have totals") }
        guard node < Self.maxStreamedNodes else { throw secondReading("the file has many nodes") }
        let row = try intake.row(found, node: node, of: stream.fields)
        guard row.arrival >= lastArrival else { throw secondReading("the rows are not in order of time") }
        lastArrival = row.arrival
        return row
    }

    /// Asks the caller to start again, and to read the file whole.
    private func secondReading(_ reason: String) -> TraceError {
        var error = stream.fields.error(reason)
        error.needsSorting = true
        return error
    }

    /// It leaves out the failed checks of a node that has not been heard yet.
    private mutating func nextSorted() throws(TraceError) -> RawRow? {
        while true {
            guard var row = try intake.sorter.next() else { return nil }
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
    @specialized(where Records == LineRecords<OwnFormat>)
    private mutating func store<Records: RecordSource>(_ records: inout Records) throws(TraceError) {
        while true {
            do throws(TraceError) {
                guard let record = try records.next() else { break }
                switch record {
                case .nothing: break
                case .fields: try plan.columns?.read(records.fields, into: &intake)
                case .unselected: plan.columns?.skip(records.fields, into: &intake)
                case .arrival(let found):
                    try intake.add(found, of: records.fields)
                    intake.odd.noteReadable()
                case .dropped(let reason): intake.drop(reason, records.fields)
                }
            } catch {
                guard error.isOfOneLine else { throw error }
                try intake.dropOddLine(error, of: records.fields)
            }
        }
        try conclude(records)
        try intake.sorter.finish()
        renumbered = Array(repeating: -1, count: intake.names.names.count)
    }

    private mutating func conclude(_ records: some RecordSource) throws(TraceError) {
        summary.remarks = records.description.warnings
        if let warning = intake.dropTotals() { summary.remarks.append(warning) }
        (summary.encoding, summary.dropped) = (records.encoding, intake.leftOut.counts)
        summary.example = intake.example
        summary.leftOut = intake.leftOut.mostFrequent
        targets = records.description.targets + (plan.columns?.targets ?? [])
        (summary.rows, summary.wasSorted) = (intake.plausibility.rows, intake.sorter.falls > 0)
        if let warning = try intake.odd.warning() { summary.remarks.append(warning) }
        plan.finish(&summary)
        let isUnitAssumed = plan.columns?.isUnitAssumed == true
        try intake.plausibility.check(
            &summary, isUnitAssumed: isUnitAssumed, isOwnFormat: records is LineRecords<OwnFormat>)
    }
}
