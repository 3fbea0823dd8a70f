import PhiAccrual
import PhiCSQLite

/// A value stored as one row of a table.
protocol StoredRow {
    /// The row's values in the order of the table's columns, without the checksum.
    var columns: [StoredValue] { get }
    init(from row: inout RowReader) throws(StoreDamage)
}

/// The last column of each row: a CRC-32 of all others. SQLite detects a torn page, but not a flipped bit in a policy or in learned
/// state.
///
/// It includes the kind and length of each value, so that bytes that move to a neighbouring one are detected.
private struct RowChecksum {
    enum Kind: UInt64 { case integer = 1, text = 3, bytes = 4 }
    private var sum: UInt32 = 0

    var value: Int64 { Int64(sum) }

    mutating func add(_ bytes: UnsafeRawBufferPointer, as kind: Kind) {
        withUnsafeBytes(of: (UInt64(bytes.count) << 8 | kind.rawValue).littleEndian) { sum = crc32(of: $0, after: sum) }
        sum = crc32(of: bytes, after: sum)
    }
    mutating func add(_ number: Int64) { withUnsafeBytes(of: number.littleEndian) { add($0, as: .integer) } }
}

extension StoredRow {
    /// The values of all columns, with the checksum.
    var row: [StoredValue] {
        var (values, checksum) = (columns, RowChecksum())
        for value in values {
            switch value {
            case .integer(let number): checksum.add(number)
            case .text(var text): text.withUTF8 { checksum.add(UnsafeRawBufferPointer($0), as: .text) }
            case .bytes(let bytes): bytes.withUnsafeBytes { checksum.add($0, as: .bytes) }
            }
        }
        values.append(.integer(checksum.value))
        return values
    }
}

/// Reads the values of a statement's present row in the order in which they were written, after verifying its checksum.
struct RowReader {
    private let row: Row
    private var unread: Range<Int32>

    fileprivate init(_ row: Row, from first: Int32 = 0) throws(StoreDamage) {
        self.row = row
        unread = first..<max(first, row.columnCount - 1)
        var checksum = RowChecksum()
        for column in unread {
            switch row.type(at: column) {
            case SQLITE_INTEGER: checksum.add(row.integer(at: column))
            case SQLITE_TEXT: checksum.add(row.content(at: column), as: .text)
            case SQLITE_BLOB: checksum.add(row.content(at: column), as: .bytes)
            default: throw StoreDamage("a row has a value of a wrong kind")
            }
        }
        guard row.type(at: unread.upperBound) == SQLITE_INTEGER,
            row.integer(at: unread.upperBound) == checksum.value
        else { throw StoreDamage("a row has a wrong checksum") }
    }

    private mutating func nextColumn(of type: Int32) throws(StoreDamage) -> Int32 {
        guard let column = unread.popFirst() else { throw StoreDamage("a row has too few columns") }
        guard row.type(at: column) == type else {
            throw StoreDamage("a row has a value of a wrong kind")
        }
        return column
    }
    mutating func integer<Value: FixedWidthInteger>(_ type: Value.Type = Value.self) throws(StoreDamage) -> Value {
        let column = try nextColumn(of: SQLITE_INTEGER)
        guard let value = Value(exactly: row.integer(at: column)) else {
            throw StoreDamage("a row has an invalid number")
        }
        return value
    }
    mutating func key() throws(StoreDamage) -> NodeKey {
        NodeKey(rawValue: UInt64(bitPattern: try integer(Int64.self)))
    }
    mutating func text() throws(StoreDamage) -> String {
        let column = try nextColumn(of: SQLITE_TEXT)
        return row.text(at: column)
    }
    /// A name; nil if the column contains `noName`.
    mutating func name() throws(StoreDamage) -> String? {
        let name = try text()
        return name == noName ? nil : name
    }
    mutating func identity() throws(StoreDamage) -> NodeIdentity? {
        let (group, name) = (try name(), try name())
        guard let group, let name else { return nil }
        do { return try NodeIdentity(group: group, name: name) } catch { throw StoreDamage("\(error)") }
    }
    mutating func bytes() throws(StoreDamage) -> [UInt8] {
        let column = try nextColumn(of: SQLITE_BLOB)
        return Array(row.content(at: column))
    }
}

extension Row {
    /// Whether the columns from this one on have the checksum that the last one states.
    func isIntact(from first: Int32 = 0) -> Bool { (try? RowReader(self, from: first)) != nil }
}

extension Database {
    /// - Throws: `StoreDamage` if a row of these tables has a wrong checksum.
    func checkRows(of tables: [String]) throws {
        for table in tables {
            try run("SELECT * FROM [\(table)]") { row in
                if !row.isIntact() { throw StoreDamage("a row of the table \(table) has a wrong checksum") }
            }
        }
    }

    /// Writes a row. It replaces a row with the same primary key.
    func put(_ value: some StoredRow, into table: String) throws {
        let row = value.row
        try run("REPLACE INTO \(table) VALUES (\(String(repeating: "?,", count: row.count - 1))?)", row)
    }

    /// Reads the rows of a table one by one; damaged ones are nil.
    func forEach<Value: StoredRow>(
        _ type: Value.Type = Value.self, of table: String, orderedBy order: String, _ body: (Value?) throws -> Void
    ) throws {
        try run("SELECT * FROM \(table) ORDER BY \(order)") { try body(Value(reading: $0)) }
    }

    /// The rows of a query for all columns of a table.
    /// - Throws: `StoreDamage` if one that is wanted has a wrong checksum.
    func select<Value: StoredRow>(
        _ sql: String, _ parameters: [StoredValue], where isWanted: (Row) -> Bool = { _ in true }
    ) throws -> [Value] {
        var values: [Value] = []
        try run(sql, parameters) { row in
            guard isWanted(row) else { return }
            if let value = Value(reading: row) { return values.append(value) }
            if !row.isIntact() { throw StoreDamage("a row has a wrong checksum") }
        }
        return values
    }
}

extension StoredRow {
    /// Nil if the row is damaged.
    init?(reading row: Row) {
        do throws(StoreDamage) {
            var reader = try RowReader(row)
            try self.init(from: &reader)
        } catch {
            return nil
        }
    }
}
