import PhiArrivals
import PhiBasics

/// A table as programs and spreadsheets write it. Its layout says where its rows begin; which columns matter is decided later.
struct TableFormat: LineFormat {
    private let layout: TableLayout
    private let header: [[UInt8]]
    private var overlong: (count: Int, first: Int) = (0, 0)
    private var hasTooManyColumns = false
    /// The lines so far of a row in which a cell has line ends, and the number of the first.
    private var pending: (bytes: [UInt8], first: Int) = ([], 0)

    private static let maxLinesOfRow = 1000

    init?(head: TraceHead, options: TraceOptions) {
        guard let layout = TableLayout(head, notation: options.notation) else { return nil }
        self.layout = layout
        header = layout.header.map { Array($0.utf8) }
    }

    /// Whether it has rows below a header that names a time.
    var hasNamedTimes: Bool { layout.key != nil && layout.header.contains { ColumnName($0).time > .none } }

    /// - Parameter names: The value of an option.
    func hasColumn(_ names: String) -> Bool {
        let first = ColumnName(String(names.prefix { $0 != "," }))
        return layout.key != nil && !first.isAnonymous && layout.header.contains { ColumnName($0).words == first.words }
    }

    var description: FormatDescription {
        var title =
            switch layout.separator {
            case .byte(UInt8(ascii: ",")): "table with commas"
            case .byte(UInt8(ascii: ";")): "table with semicolons"
            case .byte(UInt8(ascii: "\t")): "table with tabs"
            case .byte(let byte): "table with \(quoted(String(Unicode.Scalar(byte))))"
            case .blanks: "table with spaces"
            case .none: "one column"
            }
        if header.isEmpty { title += ", no header" }
        var description = FormatDescription(key: "table", title: title)
        if overlong.count > 0 {
            description.warnings.append(
                "line \(overlong.first) has more cells than the header (\(overlong.count) in all), so its columns may be "
                    + "shifted: put cells that contain the separator in quotes")
        }
        if hasTooManyColumns {
            description.warnings.append(
                "the table has more than the maximum of \(RecordFields.maxColumns) columns, and the others were not read"
            )
        }
        if let first = layout.rowsAboveStart.first {
            description.warnings.append(
                "\(counted(layout.rowsAboveStart.count, "row")) above the table, from line \(first + 1) on, did not count: "
                    + "if they have heartbeats, give them the header and the form of the other rows")
        }
        return description
    }

    mutating func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) throws(TraceError) -> Record {
        let number = fields.number
        if number == 1 { name(fields) }
        guard number > layout.start else {
            return layout.rowsAboveStart.contains(number - 1) ? .dropped(.otherKind) : .nothing
        }
        guard let row = try cells(of: line, into: fields), row.filled > 0 else { return .nothing }
        let key = layout.key ?? 0
        if fields[key].first?.isDecimalDigit != true || (key == 0 && Self.isComment(line)) {
            if Self.isRule(line) || (Self.isComment(line) && (key == 0 || row.count != layout.width)) {
                return .nothing
            }
            if try repeatsHeader(row, fields) { return .nothing }
        }
        if fields.mayBeTorn, row.count < layout.width, row.count > key + 1 { return .dropped(.incomplete) }
        if row.filled > RecordFields.maxColumns {
            hasTooManyColumns = true
        } else if row.filled > layout.width, !header.isEmpty, layout.separator != .blanks {
            overlong = (overlong.count + 1, overlong.count == 0 ? number : overlong.first)
        }
        return .fields
    }

    func finish() throws(TraceError) { if !pending.bytes.isEmpty { throw unclosedQuote } }

    static func isComment(_ line: UnsafeRawBufferPointer) -> Bool { line.first == UInt8(ascii: "#") }

    /// Whether it is a line such as `-----+-----` or `|:---|---|`.
    static func isRule(_ line: UnsafeRawBufferPointer) -> Bool {
        line.count > 2 && line.allSatisfy { "-=+|:,; \t".utf8.contains($0) }
    }

    private func name(_ fields: RecordFields) {
        for column in 0..<min(layout.width, RecordFields.maxColumns) {
            fields.addColumn(column < header.count ? layout.header[column] : "")
        }
        // Phi's own format, as a spreadsheet saves it.
        let own = OwnFormat.header.split(separator: ",").compactMap { name in
            layout.header.firstIndex { $0.lowercased() == name }
        }
        guard own.count == 4 else { return }
        for (role, column) in zip([ColumnRole.node, .sequence, .sent, .time], own) { fields.assign(role, to: column) }
    }

    /// - Returns: Nil if the row continues on the next line.
    @inline(__always)
    private mutating func cells(
        of line: UnsafeRawBufferPointer, into fields: RecordFields
    ) throws(TraceError) -> CellSplitter.Row? {
        if pending.bytes.isEmpty {
            let row = layout.splitter.split(line, into: fields)
            guard row.isOpen, !Self.isComment(line) else { return row }
            pending.bytes += line
            pending.first = fields.number
            return nil
        }
        pending.bytes.append(UInt8(ascii: " "))
        pending.bytes += line
        guard pending.bytes.count <= RecordFields.maxCopiedBytes / 2, fields.number - pending.first < Self.maxLinesOfRow
        else {
            throw unclosedQuote
        }
        guard line.contains(UInt8(ascii: "\"")) else { return nil }
        let row = layout.splitter.split(fields.copy(pending.bytes), into: fields)
        guard !row.hasStrayQuote else { throw unclosedQuote }
        guard !row.isOpen else { return nil }
        pending.bytes.removeAll(keepingCapacity: true)
        return row
    }

    private var unclosedQuote: TraceError {
        TraceError("the quote that opens a cell in line \(pending.first) is not closed")
    }

    /// - Throws: If it is the header of other columns.
    private func repeatsHeader(_ row: CellSplitter.Row, _ fields: RecordFields) throws(TraceError) -> Bool {
        guard let key = layout.key, key < header.count, !header[key].isEmpty else { return false }
        let cells = 0..<min(row.filled, RecordFields.maxColumns)
        guard cells.contains(where: { fields[$0].elementsEqual(header[key]) }) else { return false }
        // The header has U+FFFD for bytes that are no text.
        let names = cells.map { String(decoding: fields[$0], as: UTF8.self).utf8 }
        guard names.count <= header.count, zip(header, names).allSatisfy({ $0.starts(with: $1) }) else {
            throw TraceError("a second header has other columns than the first: split the file at this line")
        }
        return true
    }
}
