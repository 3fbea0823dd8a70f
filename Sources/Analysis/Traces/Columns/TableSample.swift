import PhiArrivals

/// Rows of a file from which its columns are chosen: the first ones, and others at equal distances up to its end.
///
/// The first rows show what follows what. The others show what the first may lack, such as the second node of a file that is
/// sorted by node.
final class TableSample {
    /// The cells of one column, with each different text once.
    struct Column {
        let part: CellPart
        var index: Int { part.column }
        let name: ColumnName
        /// What reports call it: its name, or else its number from 1.
        let title: String
        var values: [[UInt8]] = []
        /// For each row, an index into `values`, which are in order of their first rows; nil if the value is missing.
        var codes: [Int?] = []
        var filled = 0  // rows with a value
        let consecutive: Int  // as in its sample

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

    struct Row {
        private var bytes: [UInt8] = []
        private var ends: [UInt32] = []

        init(_ fields: RecordFields) {
            ends.reserveCapacity(fields.filledColumns.count)
            for column in fields.filledColumns.prefix(fields.names.count) {
                bytes += fields[column].prefix(NodeNames.maxLength + 1)
                ends.append(UInt32(bytes.count))
            }
        }

        var size: Int { bytes.count + 4 * ends.count }

        /// Nil for an empty cell, as most words of a log are.
        subscript(part: CellPart) -> ArraySlice<UInt8>? {
            let index = part.column
            guard index < ends.count, case let start = index == 0 ? 0 : ends[index - 1], start < ends[index] else {
                return nil
            }
            let cell = bytes[Int(start)..<Int(ends[index])]
            return part == CellPart(column: index) ? cell : cell.withUnsafeBytes { ArraySlice(part.of($0)) }
        }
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
    private var distance = 1
    private var rows: [Row] = []
    private var made: [CellPart: Column] = [:]

    /// Reads the records to their end.
    init(_ records: inout some RecordSource) throws(TraceError) {
        let fields = records.fields
        self.fields = fields
        var others: [Row] = []
        var (cells, seen) = (0, 0)
        while let record = try records.next() {
            guard case .fields = record else { continue }
            if consecutive < Self.maxFirstRows, cells < Self.maxCells {
                rows.append(Row(fields))
                cells += fields.names.count
                consecutive += 1
                continue
            }
            defer { seen += 1 }
            guard seen % distance == 0 else { continue }
            others.append(Row(fields))
            if others.count >= Self.maxOtherRows || others.count * fields.names.count > Self.maxCells {
                others = stride(from: 0, to: others.count, by: 2).map { others[$0] }
                distance *= 2
            }
        }
        rows += others
    }

    init(_ rows: [Row], of fields: RecordFields) {
        self.fields = fields
        self.rows = rows
        consecutive = rows.count
    }

    func subset(_ indices: [Int]) -> TableSample { TableSample(indices.map { rows[$0] }, of: fields) }
    func text(of part: CellPart, in row: Int) -> [UInt8] { Array(rows[row][part] ?? []) }

    /// The times of rows at equal distances through the whole file. If it is sorted by node, only these show concurrent nodes.
    func spread(_ times: [Int64?]) -> [Int64?] {
        count == consecutive ? [] : times.indices.map { $0 >= consecutive || $0 % distance == 0 ? times[$0] : nil }
    }

    var count: Int { rows.count }
    /// Those that have a value in some row.
    var guessable: [Column] {
        Array(
            fields.names.indices.prefix(4 * Self.maxGuessed).lazy.map(column).filter { $0.filled > 0 }.prefix(
                Self.maxGuessed))
    }

    func title(of index: Int) -> String {
        fields.names[index].isEmpty ? "\(index + 1)" : String(fields.names[index].prefix(60))
    }

    func column(_ index: Int) -> Column {
        cells(CellPart(column: index), named: fields.names[index], title: title(of: index))
    }

    /// - Parameter position: From 1.
    func word(_ position: Int, of index: Int) -> Column {
        cells(CellPart(column: index, word: position), named: "", title: "\(title(of: index)):\(position)")
    }

    /// The word that the value of an option names: `message:3` is the third word of the column `message`.
    func word(named text: String) -> Column? {
        guard !fields.names.contains(text), let colon = text.lastIndex(of: ":"),
            let position = Int(text[colon...].dropFirst()), position > 0,
            let index = index(named: String(text[..<colon]))
        else { return nil }
        return word(position, of: index)
    }

    /// A column for each word if the cells are whole messages, and otherwise the column itself.
    func words(in cells: Column) -> [Column] {
        guard fields.sentences.contains(cells.index), cells.values.count > 1 else { return [cells] }
        let longest = cells.values.map { $0.withUnsafeBytes { $0.wordCount } }.max() ?? 0
        return (0..<min(longest, LogMessage.maxWords)).map { word($0 + 1, of: cells.index) }
    }

    private func cells(_ part: CellPart, named name: String, title: String) -> Column {
        if let column = made[part] { return column }
        var column = Column(part: part, name: ColumnName(name), title: title, consecutive: consecutive)
        var known: [ArraySlice<UInt8>: Int] = [:]
        for row in rows {
            guard let cell = row[part], !cell.withUnsafeBytes({ $0.isMissingValue }) else {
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
        let isWord = part.word != nil || !fields.words.isEmpty
        if isWord, !part.dropsPort, column.values.count * 3 > column.filled,
            column.share(where: { CellPart.address(of: $0) != nil }) > 0.5
        {
            column = cells(CellPart(column: part.column, word: part.word, dropsPort: true), named: name, title: title)
        }
        made[part] = column
        return column
    }

    /// The columns that the value of an option names: one, or several with commas between them.
    ///
    /// - Returns: None for `none`.
    func columns(_ text: String, of option: String, atMost limit: Int = 1) throws(TraceError) -> [Column] {
        if let index = index(named: text) { return [column(index)] }
        guard text != "none" else { return [] }
        let parts = text.split(separator: ",").map { index(named: String($0)) }
        guard (1...limit).contains(parts.count), !parts.contains(nil) else {
            throw TraceError("\(option) \(quoted(text)) names no column: the columns are \(titles)")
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

    /// The columns that a report names. It leaves out the words that no message has.
    var listed: [Int] { fields.names.indices.filter { !fields.words.contains($0) || column($0).filled > 0 } }

    /// The first columns, for a message.
    var titles: String {
        let shown = listed.prefix(12).map { quoted(String(title(of: $0).prefix(24))) }
        return shown.joined(separator: ", ") + (listed.count > shown.count ? ", …" : "")
    }
}

extension Collection where Element: Comparable {
    /// The share of the changes that go in the usual direction, 0.5 ... 1; 1 if there are too few to tell.
    var orderliness: Double {
        var (rises, falls) = (0, 0)
        for (last, next) in zip(self, dropFirst()) {
            if next > last { rises += 1 } else if next < last { falls += 1 }
        }
        return rises + falls < 8 ? 1 : Double(Swift.max(rises, falls)) / Double(rises + falls)
    }
}
