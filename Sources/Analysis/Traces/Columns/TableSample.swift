/// Rows of a file from which its columns are chosen: the first ones, and others at equal distances up to its end.
///
/// The first rows show what follows what. The others show what the first may lack, such as the second node of a file that is
/// sorted by node.
final class TableSample {
    /// The cells of one column, with each different text once.
    struct Column {
        let index: Int
        let name: ColumnName
        /// What reports call it: its name, or else its number from 1.
        let title: String
        var values: [[UInt8]] = []
        /// For each row, an index into `values`; nil if the value is missing.
        var codes: [Int?] = []
        var filled = 0  // rows with a value

        /// The result for each row, computed once for each different text.
        func map<Result>(_ transform: (UnsafeRawBufferPointer) -> Result?) -> [Result?] {
            let results = values.map { $0.withUnsafeBytes(transform) }
            return codes.map { $0.flatMap { results[$0] } }
        }

        /// The share that fits, of at most 200 different texts from all over the sample.
        func share(where fits: (UnsafeRawBufferPointer) -> Bool) -> Double {
            let tried = stride(from: 0, to: values.count, by: values.count / 200 + 1).map { values[$0] }
            return Double(tried.count { $0.withUnsafeBytes(fits) }) / Double(max(1, tried.count))
        }

        func text(_ row: Int) -> [UInt8] { codes[row].map { values[$0] } ?? [] }
    }

    private struct Row {
        var bytes: [UInt8] = []
        var ends: [UInt32] = []
    }

    /// Only so many columns are guessed from. An option can name any.
    private static let maxGuessed = 128
    private static let maxFirstRows = 20_000
    private static let maxOtherRows = 2000
    private static let maxCells = 300_000  // of the first rows, and again of the others

    /// The names, roles, and units of all columns.
    let fields: RecordFields
    /// The number of rows that come first in the file, without any left out.
    private(set) var consecutive = 0
    /// From each of the other rows to the next, in the file.
    private(set) var distance = 1
    private var rows: [Row] = []
    private var made: [Int: Column] = [:]

    /// Reads the records to their end.
    init(_ records: inout some RecordSource) throws(TraceError) {
        let fields = records.fields
        self.fields = fields
        var others: [Row] = []
        var (cells, seen) = (0, 0)
        while let record = try records.next() {
            guard case .fields = record else { continue }
            if consecutive < Self.maxFirstRows, cells < Self.maxCells {
                rows.append(Self.row(fields))
                cells += fields.names.count
                consecutive += 1
                continue
            }
            defer { seen += 1 }
            guard seen % distance == 0 else { continue }
            others.append(Self.row(fields))
            if others.count >= Self.maxOtherRows || others.count * fields.names.count > Self.maxCells {
                others = stride(from: 0, to: others.count, by: 2).map { others[$0] }
                distance *= 2
            }
        }
        rows += others
    }

    private static func row(_ fields: RecordFields) -> Row {
        var row = Row()
        row.ends.reserveCapacity(fields.names.count)
        for column in fields.names.indices {
            row.bytes += fields[column].prefix(NodeNames.maxLength + 1)
            row.ends.append(UInt32(row.bytes.count))
        }
        return row
    }

    var count: Int { rows.count }
    /// Those that have a value in some row.
    var guessable: [Column] { fields.names.indices.prefix(Self.maxGuessed).map(column).filter { $0.filled > 0 } }

    func title(of index: Int) -> String {
        fields.names[index].isEmpty ? "\(index + 1)" : String(fields.names[index].prefix(60))
    }

    func column(_ index: Int) -> Column {
        if let column = made[index] { return column }
        var column = Column(index: index, name: ColumnName(fields.names[index]), title: title(of: index))
        var known: [ArraySlice<UInt8>: Int] = [:]
        for row in rows {
            let cell =
                index < row.ends.count
                ? row.bytes[Int(index == 0 ? 0 : row.ends[index - 1])..<Int(row.ends[index])] : []
            guard !cell.withUnsafeBytes({ $0.isMissingValue }) else {
                column.codes.append(nil)
                continue
            }
            let code = known[cell] ?? column.values.count
            if code == column.values.count {
                known[cell] = code
                column.values.append(Array(cell))
            }
            column.codes.append(code)
            column.filled += 1
        }
        made[index] = column
        return column
    }

    /// The columns that the value of an option names: one, or several with commas between them.
    ///
    /// - Returns: None for `none`.
    func columns(_ text: String, of option: String, atMost limit: Int = 1) throws(MalformedLine) -> [Column] {
        if let index = index(named: text) { return [column(index)] }
        guard text != "none" else { return [] }
        let parts = text.split(separator: ",").map { index(named: String($0)) }
        guard (1...limit).contains(parts.count), !parts.contains(nil) else {
            throw MalformedLine("\(option) \(quoted(text)) names no column: the columns are \(titles)")
        }
        return parts.compactMap { $0.map(column) }
    }

    func index(named text: String) -> Int? {
        let names = fields.names
        let words = ColumnName(text).words
        return names.firstIndex(of: text) ?? Int(text).flatMap { $0 >= 1 && $0 <= names.count ? $0 - 1 : nil }
            ?? names.firstIndex {
                !words.isEmpty && !text.contains { ",{".contains($0) } && ColumnName($0).words == words
            }
    }

    /// The first columns, for a message.
    var titles: String {
        let shown = fields.names.indices.prefix(12).map { quoted(String(title(of: $0).prefix(24))) }
        return shown.joined(separator: ", ") + (fields.names.count > shown.count ? ", …" : "")
    }
}

extension Collection where Element: Comparable {
    var middleValue: Element? { isEmpty ? nil : sorted()[count / 2] }

    /// The share of the changes that go in the usual direction, 0.5 ... 1; 1 if there are too few to tell.
    var orderliness: Double {
        var (rises, falls) = (0, 0)
        for (last, next) in zip(self, dropFirst()) {
            if next > last { rises += 1 } else if next < last { falls += 1 }
        }
        return rises + falls < 8 ? 1 : Double(Swift.max(rises, falls)) / Double(rises + falls)
    }
}
