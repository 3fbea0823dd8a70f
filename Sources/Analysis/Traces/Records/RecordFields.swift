import PhiArrivals

/// The columns of a file, and the cells that its present record has in them.
final class RecordFields {
    static let maxColumns = 4096
    /// Of the cells of one record that were copied.
    static let maxCopiedBytes = 1 << 20

    /// The names of the columns so far. A name may be empty.
    private(set) var names: [String] = []
    /// The columns whose meaning the format knows.
    private(set) var roles: [ColumnRole: Int] = [:]
    /// The units of numeric times that the format knows, by column.
    private(set) var units: [Int: TimeUnit] = [:]
    /// The columns that have the words of a message in a log.
    var words = 0..<0
    /// The columns in which each cell is a whole message.
    var sentences: [Int] = []
    /// In a format without messages, the columns that tell its kinds of record apart.
    var traits: [Int] = []
    /// The columns that have the level of a message, such as `INFO`.
    private(set) var levels: [Int] = []
    /// The column that says whether a message reports a failure; nil if the file has no messages.
    private(set) var result: Int?
    /// The column in which a `LineSelection` names the nodes.
    private(set) var statedNodes: Int?
    /// The text of the present record; empty if the file is no text.
    var line = UnsafeRawBufferPointer.empty
    /// The number of the present line or record; the first is 1.
    var number = 0
    /// Whether the present record may lack its end, as when its writer is stopped.
    var mayBeTorn = false
    /// False in a binary file, whose errors name a record.
    var hasLines = true

    private static let namesOfSentences: Set<Substring> = ["msg", "message", "event", "log", "prefix"]
    private static let namesOfLevels: Set<Substring> = ["level", "lvl", "levelname", "loglevel", "severity"]

    private let cells = UnsafeMutableBufferPointer<UnsafeRawBufferPointer>.allocate(capacity: maxColumns)
    private let copies = UnsafeMutableRawBufferPointer.allocate(byteCount: maxCopiedBytes, alignment: 1)
    private var copied = 0  // bytes
    private var filled = 0  // the cells from here on are empty, and not initialised
    private var known = NodeNames()
    private var columnOfKnown: [Int] = []

    deinit {
        cells.deallocate()
        copies.deallocate()
    }

    /// The column of this name, which is added if it is new. A known name costs no allocation.
    ///
    /// - Returns: Nil if there are too many columns, or the name is empty, too long, or has control characters.
    func column(named name: UnsafeRawBufferPointer) -> Int? {
        guard names.count < Self.maxColumns else { return known.index(ofKnown: name).map { columnOfKnown[$0] } }
        guard let index = known.index(of: name) else {
            // As in the header of a table, bytes that are no text become U+FFFD.
            return name.isUTF8 ? nil : Array(String(decoding: name, as: UTF8.self).utf8).withUnsafeBytes(column(named:))
        }
        if index == columnOfKnown.count { columnOfKnown.append(addColumn(known.names[index]) ?? 0) }
        return columnOfKnown[index]
    }

    /// Adds a column, even if another has the same name.
    ///
    /// - Returns: Nil if there are too many.
    @discardableResult func addColumn(_ name: String) -> Int? {
        guard names.count < Self.maxColumns else { return nil }
        let lastWord = name.lowercased().split { $0 == "." || $0 == "@" }.last ?? ""
        if Self.namesOfSentences.contains(lastWord) { sentences.append(names.count) }
        if Self.namesOfLevels.contains(lastWord) { levels.append(names.count) }
        names.append(name)
        return names.count - 1
    }

    /// Gives a new file these columns, which are numbered from 0. The first has the times.
    @inline(__always) func begin(with columns: [String], node: Int? = nil, unit: TimeUnit? = nil) {
        guard names.isEmpty else { return }
        for name in columns { addColumn(name) }
        assign(.time, to: 0, unit: unit)
        if let node { assign(.node, to: node) }
    }

    /// Says what a column means. Only an option overrides that.
    func assign(_ role: ColumnRole, to column: Int, unit: TimeUnit? = nil) {
        roles[role] = column
        units[column] = unit
    }

    func state(node: UnsafeRawBufferPointer, inColumn name: String) {
        if statedNodes == nil { statedNodes = addColumn(name) }
        if let statedNodes { self[statedNodes] = node }
    }

    func state(isFailure: Bool) {
        if result == nil { result = addColumn("result") }
        if let result { self[result] = (isFailure ? "failed" : "ok" as StaticString).bytes }
    }

    /// An error at the present record.
    func error(_ reason: String, isOfOneLine: Bool = false) -> TraceError {
        guard hasLines else { return TraceError("record \(number): \(reason)", isOfOneLine: isOfOneLine) }
        let torn = mayBeTorn ? "the last line has no line end, so it may be incomplete: " : ""
        return TraceError(torn + reason, line: number, isOfOneLine: isOfOneLine)
    }

    /// The present record for people: its line, or else its cells.
    var shownRow: String {
        let cells = line.isEmpty ? filledColumns.map { self[$0] }.filter { !$0.isEmpty } : [line.stripped()]
        return cells.map { String(decoding: $0.prefix(400), as: UTF8.self) }.joined(separator: " ")
    }

    var reportsFailure: Bool { result.map { self[$0].spells("failed") } ?? false }
    /// All other cells of the present record are empty.
    var filledColumns: Range<Int> { 0..<filled }

    /// Empty where the record has no cell. The bytes must stay valid until the next record is read.
    subscript(column: Int) -> UnsafeRawBufferPointer {
        @inline(__always) get { column < filled ? cells[column] : .empty }
        @inline(__always) set {
            while filled <= column {
                cells[filled] = .empty
                filled += 1
            }
            cells[column] = newValue
        }
    }

    /// A copy that is valid until the next record is read, and ends where there is no more room.
    func copy(_ bytes: some Sequence<UInt8>) -> UnsafeRawBufferPointer {
        let start = copied
        var end = start
        for byte in bytes where end < copies.count {
            copies[end] = byte
            end += 1
        }
        copied = end
        return UnsafeRawBufferPointer(rebasing: copies[start..<end])
    }

    /// A text that is valid until the next record is read.
    @inline(__always) func cell(_ compose: (inout CellText) -> Void) -> UnsafeRawBufferPointer {
        CellText.with {
            compose(&$0)
            return copy($0.text)
        }
    }

    /// Empties all cells. The reader does that before each record.
    @inline(__always) func clear() {
        filled = 0
        copied = 0
    }
}

/// What a column can mean.
enum ColumnRole: Hashable { case time, node, sequence, sent, status }
