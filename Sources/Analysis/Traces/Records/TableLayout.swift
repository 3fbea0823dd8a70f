import PhiArrivals
import PhiCivilTime

/// Where the header and the rows of a table are, and what separates its cells.
///
/// Rows are recognised by a column that has a time or a number in most lines. What lies above them is a header or a title.
struct TableLayout {
    let splitter: CellSplitter
    var separator: CellSplitter.Separator { splitter.separator }
    /// Empty without a header.
    private(set) var header: [String] = []
    /// The index of the line below the header, or else of the first row.
    private(set) var start = 0
    /// The indices of the lines above `start` that look like rows, and not like a title.
    private(set) var rowsAboveStart: [Int] = []
    private(set) var width = 0
    /// The column that tells rows from other lines; nil if no line is a row.
    private(set) var key: Int?

    private var strength = Content.text
    /// Whether the time of the first row has more words than a date and a time of day, which columns could join.
    private var hasLongTimes = false
    private var regularity = 0.0  // share of the lines that have the usual number of cells

    /// What a cell can be, from the least to the most telling.
    private enum Content: Comparable { case text, number, instant }
    private struct Row {
        var line: Int
        var cells: [String]
        var contents: [Content]
        var isComment: Bool

        func content(_ column: Int) -> Content { column < contents.count ? contents[column] : .text }
        /// Whether the cell has digits such as `13:05:07`, even if its time cannot be read.
        func showsClock(_ column: Int) -> Bool {
            column < cells.count && Array(cells[column].utf8).withUnsafeBytes { $0.showsClock }
        }
        var namesTime: Bool { cells.contains { ColumnName($0).time > .none } }
    }
    /// Of a wide table, these are looked at.
    private static let maxColumns = 64

    /// - Returns: Nil if the lines are no table with times or numbers.
    init?(_ head: TraceHead, notation: TimeNotation) {
        let reader = TimeReader(notation)
        func layouts(_ separators: [CellSplitter.Separator], joinsTimes: Bool = false) -> [TableLayout] {
            separators.map { CellSplitter(separator: $0, times: joinsTimes ? reader : nil) }
                .compactMap { TableLayout(Self.rows(of: head, $0, reader), $0) }
        }
        var found = layouts(Self.declaredSeparator(in: head).map { [$0] } ?? [])
        if found.isEmpty { found = layouts("\t;|,".utf8.map { .byte($0) } + [.none]) }
        found.removeAll { layout in
            guard layout.separator == .byte(UInt8(ascii: ",")), layout.header.count <= 1 else { return false }
            if Self.hasCommasInTimes(head, reader) { return true }
            // In `hall 2 door 1,1742216707`, only a comma that separates cells gives a time.
            return head.meanings(\.hasCommasOnlyInNumbers).allSatisfy(\.self)
                && layouts([.blanks]).contains { $0.strength >= layout.strength }
        }
        if !found.contains(where: { $0.key != nil }) {
            let words = layouts([.blanks])
            // A header with a name for each word says that the words of a time are columns.
            let mayJoin = words.allSatisfy(\.header.isEmpty)
            let joined = mayJoin ? layouts([.blanks], joinsTimes: true) : []
            found += joined.filter(\.hasLongTimes) + words
            found += joined.filter { $0.header.isEmpty || $0.header.contains { ColumnName($0).time > .none } }
        }
        if found.contains(where: { $0.separator == .none }), Self.hasDecimalCommas(head) {
            found.removeAll { $0.separator == .byte(UInt8(ascii: ",")) && $0.header.isEmpty }
        }
        // Among equals, `max` gives the first.
        guard let best = found.max(by: { $0.rank < $1.rank }) else { return nil }
        self = best
    }

    private var rank: (Int, Content, Int, Int) {
        // A header that cannot be split is that of one column only if it names a time.
        let hasHeader = header.count > 1 || header.contains { ColumnName($0).time > .none }
        return (key == nil ? 0 : 1, strength, hasHeader ? 1 : 0, Int(regularity * 4 + 0.5))
    }

    private init?(_ all: [Row], _ splitter: CellSplitter) {
        self.splitter = splitter
        let lines = all.filter { !$0.isComment }
        guard let (key, strength) = Self.key(of: Self.withoutRepeatedText(lines)) else {
            // A header alone, or times that cannot be read: the reader of columns names the cause.
            guard separator != .blanks, separator == .none || lines.contains(where: { $0.cells.count > 1 }),
                let names = lines.first(where: { $0.cells.contains { ColumnName($0).time == .plain } }),
                names.cells.count > 1 || separator == .none
            else { return nil }
            (header, start, width) = (names.cells, names.line + 1, names.cells.count)
            regularity = Double(min(width, 2))
            return
        }
        func isRow(_ row: Row) -> Bool { row.content(key) >= strength }
        let counts = lines.filter(isRow).map(\.cells.count).sorted()
        width = counts[counts.count / 2]
        guard width > 1 || separator == .none else { return nil }
        (self.key, self.strength) = (key, strength)
        regularity = Double(lines.count { $0.cells.count >= width }) / Double(lines.count)
        let run = lines.indices.first { lines[$0...].prefix(3).allSatisfy(isRow) && $0 + 3 <= lines.count }
        guard let first = (run ?? lines.firstIndex(where: isRow)).map({ lines[$0] }) else { return nil }
        hasLongTimes = strength == .instant && first.cells[key].split(separator: " ").count > 2
        let above = all.filter { $0.line < first.line }
        if let nearest = Self.header(among: above, over: first, key: key, isRow: isRow, separator) {
            // A script that appends to a file may write the header again at each run.
            let names = above.first { $0.cells == nearest.cells } ?? nearest
            (header, start) = (names.cells, names.line + 1)
            // R writes no name for the column of its row numbers.
            if header.count + 1 == first.cells.count, first.cells.first == "1", key > 0 { header.insert("", at: 0) }
            for row in above where row.line >= start && !row.isComment {
                guard !isRow(row), !row.cells.contains(where: { $0.contains(where: \.isNumber) }) else { break }
                appendUnits(row.cells)
                start = row.line + 1
            }
            width = max(header.count, separator == .blanks ? width : 0)
        } else {
            let fitting = above.filter { !$0.isComment && isRow($0) && $0.cells.count >= width }
            start = (fitting.first ?? first).line
        }
        rowsAboveStart = rows(among: lines.filter { $0.line < start }, like: first, isRow: isRow).map(\.line)
    }

    /// Tells rows from the lines of a title, which may also have a time or two.
    private func rows(among skipped: [Row], like first: Row, isRow: (Row) -> Bool) -> [Row] {
        let areManyTimes = strength == .instant && skipped.count(where: isRow) > 2
        return skipped.filter { row in
            if isRow(row), areManyTimes || row.contents == first.contents { return true }
            // Without a header, nothing says where the title ends.
            return header.isEmpty && row.cells.indices.contains(where: row.showsClock)
        }
    }

    /// Repeated headers may be as many as the rows, so each line of text counts once.
    private static func withoutRepeatedText(_ lines: [Row]) -> [Row] {
        var seen: Set<[String]> = []
        return lines.filter { $0.contents.contains { $0 > .text } || seen.insert($0.cells).inserted }
    }

    /// A second line of the header may have units.
    private mutating func appendUnits(_ cells: [String]) {
        for (index, cell) in cells.enumerated().prefix(header.count) where ColumnName(cell).isUnit {
            header[index] += " (\(cell))"
        }
    }

    /// The column with the most telling content in most of the last lines.
    private static func key(of lines: [Row]) -> (column: Int, content: Content)? {
        let last = lines.suffix(max(8, lines.count / 2))
        let columns = 0..<(last.map(\.contents.count).max() ?? 0)
        for content in [Content.instant, .number] {
            let counts = columns.map { column in last.count { $0.content(column) >= content } }
            // A tiny table may consist mostly of a title, its header, and a footer.
            guard let most = counts.max(), most > 0, most * 2 >= last.count || lines.count <= 5 else { continue }
            return counts.firstIndex(of: most).map { ($0, content) }
        }
        return nil
    }

    /// The nearest line above the rows that is as wide as they are, or rather the nearest that names a time.
    private static func header(
        among above: [Row], over first: Row, key: Int, isRow: (Row) -> Bool, _ separator: CellSplitter.Separator
    ) -> Row? {
        let filled = first.cells.count { !$0.isEmpty }
        let fitting = above.filter { row in
            guard !row.showsClock(key) else { return false }
            let names = row.cells.count { !$0.isEmpty }
            guard !isRow(row), !row.contents.contains(.instant), row.cells.count >= key, names * 2 > filled else {
                return names * 2 == filled && !row.isComment && !isRow(row) && row.namesTime && row.cells.count > key
            }
            // Any sentence has blanks, and any comment is one cell.
            if separator == .blanks || row.isComment { return row.cells.count == first.cells.count && filled > 1 }
            return true
        }
        let plain = fitting.filter { !$0.isComment }
        if let named = plain.last(where: \.namesTime) ?? fitting.last(where: \.namesTime) { return named }
        guard let nearest = plain.last else { return nil }
        // Between rows, it is a damaged row.
        let before = above.last { $0.line < nearest.line && !$0.isComment }
        return before.map { isRow($0) && $0.contents == first.contents } == true ? nil : nearest
    }

    private static func rows(of head: TraceHead, _ splitter: CellSplitter, _ reader: TimeReader) -> [Row] {
        let (fields, separator) = (RecordFields(), splitter.separator)
        var isInsideQuotes = false
        // The names of nodes may begin like comments.
        let plain = head.lines.indices.filter { head.lines[$0].first.map { $0 != UInt8(ascii: "#") } ?? false }
        let hasComments = plain != [0]
        return head.lines.enumerated().compactMap { number, line in
            line.withUnsafeBytes { line -> Row? in
                if isInsideQuotes {
                    isInsideQuotes = line.count { $0 == UInt8(ascii: "\"") } % 2 == 0
                    return nil
                }
                guard !TableFormat.isRule(line) else { return nil }
                let isComment =
                    hasComments && TableFormat.isComment(line)
                    && line.dropFirst().first.map(CellSplitter.Separator.byte) != separator
                fields.clear()
                let text = isComment ? UnsafeRawBufferPointer(rebasing: line.dropFirst()) : line
                let row = splitter.split(text, into: fields)
                isInsideQuotes = row.isOpen && !isComment
                guard row.filled > 0 else { return nil }
                let cells = (0..<min(row.count, RecordFields.maxColumns)).map { fields[$0] }
                return Row(
                    line: head.offset + number, cells: cells.map { String(decoding: $0.prefix(256), as: UTF8.self) },
                    contents: cells.prefix(maxColumns).map { content(of: $0, reader) }, isComment: isComment)
            }
        }
    }

    private static func content(of cell: UnsafeRawBufferPointer, _ reader: TimeReader) -> Content {
        guard cell.count <= 128, cell.contains(where: \.isDecimalDigit) else { return .text }
        for style in NumberStyle.allCases {
            guard let whole = style.parse(cell, { $0.scaled(by: 0) }) else { continue }
            return whole.flatMap(TimeColumn.unitSince1970(of:)) == nil ? .number : .instant
        }
        if reader.shape(of: cell) != nil { return .instant }
        return TimeUnit.written(atEndOf: cell) == nil ? .text : .number
    }

    /// Excel reads `sep=;` on the first line.
    private static func declaredSeparator(in head: TraceHead) -> CellSplitter.Separator? {
        guard let line = head.lines.first?.filter({ $0 != UInt8(ascii: "\"") }), line.starts(with: "sep=".utf8),
            line.count > 4
        else { return nil }
        return .byte(line[4])
    }

    /// In `Mon, 17 Mar 2025 13:05:07`, the comma separates no cells. If such a time follows other words, the line is a sentence.
    private static func hasCommasInTimes(_ head: TraceHead, _ reader: TimeReader) -> Bool {
        let lines = head.meanings { line -> Bool in
            let commas = line.indices.filter { line[$0] == UInt8(ascii: ",") }
            guard let comma = commas.first, commas.allSatisfy({ line.part($0...).starts(with: ", ") }) else {
                return false
            }
            let wordStarts = (0..<comma).filter { $0 == 0 ? commas.count == 1 : line[$0 - 1].isOne(of: " [(") }
            return wordStarts.suffix(4).contains { start in
                reader.length(atStartOf: line.part(start...)).map { start + $0 > comma + 1 } ?? false
            }
        }
        return lines.count { $0 } * 2 > lines.count
    }

    /// In `17,05`, the comma separates no cells: whole numbers do not begin with 0.
    private static func hasDecimalCommas(_ head: TraceHead) -> Bool {
        head.lines.contains { line in
            let parts = line.split(separator: UInt8(ascii: ","))
            return parts.count == 2 && parts[1].count > 1 && parts[1].first == UInt8(ascii: "0")
        }
    }
}

extension UnsafeRawBufferPointer {
    /// Whether it is like `7 21,5 40,25`. A single number, as in `door 1,500`, makes no table of numbers.
    fileprivate var hasCommasOnlyInNumbers: Bool {
        let words = split(whereSeparator: \.isPadding).map(UnsafeRawBufferPointer.init(rebasing:))
        return words.count { $0.contains(where: \.isDecimalDigit) } > 1
            && words.allSatisfy { !$0.has(",") || $0.last != UInt8(ascii: ",") && NumberStyle.isNumber($0) }
    }
}
