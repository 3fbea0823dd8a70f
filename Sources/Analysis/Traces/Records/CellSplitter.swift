import PhiCivilTime
import PhiPlainText

/// Splits a row of a table into cells, with quotes as in RFC 4180.
///
/// It is lenient where programs deviate: padding around cells is dropped, and a quote ends a cell only before a separator.
struct CellSplitter {
    enum Separator: Hashable {
        case byte(UInt8)
        /// Any number of spaces and tabs.
        case blanks
        /// The table has one column.
        case none
    }
    struct Row {
        var count = 0
        /// The number of cells up to the last one that is not empty.
        var filled = 0
        /// Whether the last cell has a quote that is not closed, so that it may continue on the next line.
        var isOpen = false
        /// Whether a cell begins with a quote that has no proper partner. Its quotes are then a part of it.
        var hasStrayQuote = false
    }

    var separator: Separator
    var honoursQuotes = true
    /// If set, the blanks within a time that it reads separate no cells.
    var times: TimeReader?

    private static let quote = UInt8(ascii: "\"")

    /// Cells beyond the maximum of columns are only counted.
    @inline(__always) func split(_ line: UnsafeRawBufferPointer, into fields: RecordFields) -> Row {
        var row = Row()
        var index = 0
        while index <= line.count {
            while index < line.count, line[index].isPadding, separator != .byte(line[index]) { index += 1 }
            if separator == .blanks, index == line.count, row.count > 0 { break }
            var cell = UnsafeRawBufferPointer.empty
            let isQuoted = index < line.count && line[index] == Self.quote && honoursQuotes
            if isQuoted, let found = quotedCell(line, from: index + 1, fields) {
                (cell, index, row.isOpen) = found
            } else if separator == .blanks, let time = time(in: line, at: index) {
                (cell, index) = time
            } else {
                if isQuoted { row.hasStrayQuote = true }
                let end = end(ofCellIn: line, from: index)
                cell = UnsafeRawBufferPointer(rebasing: line[index..<end]).withoutPadding
                index = end
            }
            if row.count < RecordFields.maxColumns { fields[row.count] = cell }
            row.count += 1
            if !cell.isEmpty { row.filled = row.count }
            index += 1
        }
        return row
    }

    @inline(__always) private func end(ofCellIn line: UnsafeRawBufferPointer, from start: Int) -> Int {
        var index = start
        switch separator {
        case .byte(let byte): while index < line.count, line[index] != byte { index += 1 }
        case .blanks: while index < line.count, !line[index].isPadding { index += 1 }
        case .none: index = line.count
        }
        return index
    }

    /// The time that begins here, without the brackets and the punctuation that a sentence puts around it.
    ///
    /// - Returns: Also the index of the blank that follows, or the length of the line. Nil if no time begins here.
    private func time(in line: UnsafeRawBufferPointer, at index: Int) -> (cell: UnsafeRawBufferPointer, end: Int)? {
        guard let times, index < line.count else { return nil }
        let start = line[index].isOne(of: "[(") ? index + 1 : index
        guard let length = times.length(atStartOf: line.part(start...)) else { return nil }
        let end = end(ofCellIn: line, from: start + length)
        let isPunctuation = line[(start + length)..<end].allSatisfy { $0.isOne(of: "]):,.;!") }
        return (line.part(start..<(isPunctuation ? start + length : end)), end)
    }

    /// - Parameter start: Behind the opening quote.
    /// - Returns: Also the index of the separator that follows, or the length of the line. Nil for a stray quote.
    private func quotedCell(
        _ line: UnsafeRawBufferPointer, from start: Int, _ fields: RecordFields
    ) -> (cell: UnsafeRawBufferPointer, end: Int, isOpen: Bool)? {
        var (index, hasPairs, hasStray) = (start, false, false)
        while let found = line.firstIndex(ofByte: Self.quote, from: index) {
            index = found + 1
            if index < line.count, line[index] == Self.quote {
                hasPairs = true
                index += 1
            } else if let end = separator(in: line, at: index) {
                var cell = UnsafeRawBufferPointer(rebasing: line[start..<found])
                if hasPairs { cell = Self.withSingleQuotes(cell, fields) }
                return (CSVCell.hasGuard(cell) ? UnsafeRawBufferPointer(rebasing: cell.dropFirst()) : cell, end, false)
            } else if line[found - 1] != UInt8(ascii: "\\") {
                hasStray = true
            }
        }
        return hasStray ? nil : (UnsafeRawBufferPointer(rebasing: line[start...]), line.count, true)
    }

    /// - Returns: The index of the separator or of the line's end, if only padding comes before it.
    private func separator(in line: UnsafeRawBufferPointer, at start: Int) -> Int? {
        for index in start..<line.count {
            if separator == .byte(line[index]) || (separator == .blanks && line[index].isPadding) { return index }
            guard line[index].isPadding else { return nil }
        }
        return line.count
    }

    private static func withSingleQuotes(_ cell: UnsafeRawBufferPointer, _ fields: RecordFields)
        -> UnsafeRawBufferPointer
    {
        fields.copy(
            sequence(state: 0) { (index: inout Int) -> UInt8? in
                guard index < cell.count else { return nil }
                let byte = cell[index]
                index += byte == quote && index + 1 < cell.count && cell[index + 1] == quote ? 2 : 1
                return byte
            })
    }
}
