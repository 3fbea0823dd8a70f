import PhiArrivals

/// Phi's own trace format: CSV with any number of nodes and whole nanoseconds.
struct OwnFormat: LineFormat {
    static let header = "node,seq,sent_ns,arrival_ns"
    private static let comma = UInt8(ascii: ",")

    var description: FormatDescription { FormatDescription(key: "csv", title: "Phi's CSV", hasFields: false) }

    static func isAnnounced(by line: UnsafeRawBufferPointer) -> Bool { line.elementsEqual(header.utf8) }

    init() {}

    /// With anything but comments above its header, or with other columns by an option, it is read as a table.
    init?(head: TraceHead, options: TraceOptions) {
        let first = head.lines.first { !$0.isEmpty && $0.first != UInt8(ascii: "#") }
        guard options.columnOption == nil, options.pattern == nil, first?.elementsEqual(Self.header.utf8) == true else {
            return nil
        }
    }

    @inline(__always)
    mutating func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) throws(TraceError) -> Record {
        if let arrival = Self.plainRow(line) { return .arrival(arrival) }
        return try Self.unusualRow(line, fields)
    }

    /// A row exactly as Phi writes it, unless its name is in quotes.
    @inline(__always) private static func plainRow(_ line: UnsafeRawBufferPointer) -> RecordedArrival? {
        guard let first = line.firstIndex(ofByte: comma), first > 0, line[0] != UInt8(ascii: "\""), !line[0].isPadding,
            !line[first - 1].isPadding,
            let second = line.firstIndex(ofByte: comma, from: first + 1),
            let third = line.firstIndex(ofByte: comma, from: second + 1),
            let sequence = wholeNumber(line.part((first + 1)..<second)),
            let arrival = wholeNumber(line.part((third + 1)..<line.count))
        else { return nil }
        let sent = wholeNumber(line.part((second + 1)..<third))
        guard sent != nil || second + 1 == third else { return nil }
        return RecordedArrival(node: line.part(0..<first), sequence: sequence, sent: sent, arrival: arrival)
    }

    private static func unusualRow(_ line: UnsafeRawBufferPointer, _ fields: RecordFields) throws(TraceError)
        -> Record
    {
        guard !TableFormat.isComment(line), !isAnnounced(by: line) else { return .nothing }
        var splitter = CellSplitter(separator: .byte(comma))
        var row = splitter.split(line, into: fields)
        if row.isOpen {
            splitter.honoursQuotes = false  // the quote is a part of the name
            row = splitter.split(line, into: fields)
        }
        guard row.filled > 0 else { return .nothing }
        do { return try record(row, fields) } catch {
            guard TotalsRow.isLabel(fields[0]) else { throw error }
            return .dropped(.otherKind)
        }
    }

    private static func record(_ row: CellSplitter.Row, _ fields: RecordFields) throws(TraceError) -> Record {
        guard row.count >= 4, row.filled <= 4 else {
            throw .odd("the line must have the 4 fields \(header), found \(row.count)")
        }
        // A second line of the header may have units.
        if fields[3].first?.isDecimalDigit == false, !fields[1].contains(where: \.isDecimalDigit),
            case let name = ColumnName(String(decoding: fields[3], as: UTF8.self)), name.isUnit
        {
            guard name.unit != .nanoseconds else { return .nothing }
            throw TraceError(
                "the unit \(quoted(fields[3])) contradicts the header arrival_ns: give the columns of times other names"
            )
        }
        let sequence = try number(fields[1], "seq", mustBe: "a whole number")
        let sent =
            fields[2].isMissingValue
            ? nil : try number(fields[2], "sent_ns", mustBe: "empty or a whole number of nanoseconds")
        let arrival = try number(fields[3], "arrival_ns", mustBe: "a whole number of nanoseconds")
        return .arrival(RecordedArrival(node: fields[0], sequence: sequence, sent: sent, arrival: arrival))
    }

    private static func number(
        _ text: UnsafeRawBufferPointer, _ field: StaticString, mustBe right: StaticString
    ) throws(TraceError) -> Int64 {
        if let number = NumberStyle.wholeNumber(text) { return number }
        let digits = text.first == UInt8(ascii: "-") ? text.dropFirst() : text[...]
        let range = !digits.isEmpty && digits.allSatisfy(\.isDecimalDigit) ? " from \(Int64.min) to \(Int64.max)" : ""
        throw .odd("\(field) must be \(right)\(range), found \(quoted(text))")
    }
}
