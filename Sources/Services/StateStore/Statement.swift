import PhiCSQLite

/// A prepared statement of a `Database`.
final class Statement {
    private let statement: OpaquePointer?

    init(_ statement: OpaquePointer?) { self.statement = statement }
    deinit { sqlite3_finalize(statement) }

    /// Runs the statement with these parameters, and calls `body` for each row of its result.
    func run(_ parameters: [StoredValue], _ body: (Row) throws -> Void = { _ in }) throws {
        defer { sqlite3_reset(statement) }
        for (index, value) in zip(Int32(1)..., parameters) { try check(bind(value, at: index), is: SQLITE_OK) }
        while true {
            let code = sqlite3_step(statement)
            guard code == SQLITE_ROW else { return try check(code, is: SQLITE_DONE) }
            try body(Row(statement: statement))
        }
    }

    private func bind(_ value: StoredValue, at index: Int32) -> Int32 {
        let copying = unsafeBitCast(-1, to: sqlite3_destructor_type.self)  // SQLITE_TRANSIENT
        return switch value {
        case .integer(let number): sqlite3_bind_int64(statement, index, number)
        case .text(let text): sqlite3_bind_text(statement, index, text, -1, copying)
        // Without an address, the value would be NULL.
        case .bytes(let bytes) where bytes.isEmpty: sqlite3_bind_zeroblob(statement, index, 0)
        case .bytes(let bytes): sqlite3_bind_blob64(statement, index, bytes, UInt64(bytes.count), copying)
        }
    }

    private func check(_ code: Int32, is expected: Int32) throws(DatabaseError) {
        guard code == expected else { throw DatabaseError(code, of: sqlite3_db_handle(statement)) }
    }
}

/// The present row of a statement's result. It is valid only until the statement goes on to the next row.
struct Row {
    fileprivate let statement: OpaquePointer?

    var columnCount: Int32 { sqlite3_column_count(statement) }

    /// `SQLITE_INTEGER`, `SQLITE_TEXT`, and so on.
    func type(at column: Int32) -> Int32 { sqlite3_column_type(statement, column) }
    func integer(at column: Int32) -> Int64 { sqlite3_column_int64(statement, column) }
    func text(at column: Int32) -> String { String(decoding: content(at: column), as: UTF8.self) }

    func content(at column: Int32) -> UnsafeRawBufferPointer {
        let start = sqlite3_column_blob(statement, column)
        let count = start == nil ? 0 : Int(sqlite3_column_bytes(statement, column))
        return UnsafeRawBufferPointer(start: start, count: count)
    }
}
