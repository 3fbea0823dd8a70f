import GRDB
import GRDBSQLite
import PhiAccrual

// Values go to SQLite and come from it by its own functions. Those of GRDB box and copy each one, which takes longer than the
// work of the database.

/// The value of a column, or of a parameter of a statement.
enum StoredValue {
    case integer(Int64)
    case text(String)
    case bytes([UInt8])

    static func number(_ value: some FixedWidthInteger) -> StoredValue { .integer(Int64(clamping: value)) }
    static func key(_ key: NodeKey) -> StoredValue { .integer(Int64(bitPattern: key.rawValue)) }
    static func name(_ name: String?) -> StoredValue { .text(name ?? noName) }
}

/// Stands for nil among names, as in topics. It is not a valid name. NULL would not do: NULLs are never equal in an
/// index.
let noName = "-"

extension Statement {
    /// Runs the statement with these parameters, and calls `body` at each row of its result.
    func run(_ parameters: [StoredValue], _ body: (SQLiteStatement) throws -> Void = { _ in }) throws {
        let statement = sqliteStatement
        defer { sqlite3_reset(statement) }
        for (index, value) in zip(Int32(1)..., parameters) { try check(bind(value, at: index), is: SQLITE_OK) }
        while true {
            let code = sqlite3_step(statement)
            guard code == SQLITE_ROW else { return try check(code, is: SQLITE_DONE) }
            try body(statement)
        }
    }

    private func bind(_ value: StoredValue, at index: Int32) -> Int32 {
        let copying = unsafeBitCast(-1, to: sqlite3_destructor_type.self)  // SQLITE_TRANSIENT
        return switch value {
        case .integer(let number): sqlite3_bind_int64(sqliteStatement, index, number)
        case .text(let text): sqlite3_bind_text(sqliteStatement, index, text, -1, copying)
        // Without an address, the value would be NULL.
        case .bytes(let bytes) where bytes.isEmpty: sqlite3_bind_zeroblob(sqliteStatement, index, 0)
        case .bytes(let bytes): sqlite3_bind_blob64(sqliteStatement, index, bytes, UInt64(bytes.count), copying)
        }
    }

    private func check(_ code: Int32, is expected: Int32) throws {
        guard code != expected else { return }
        let message = String(cString: sqlite3_errmsg(sqlite3_db_handle(sqliteStatement)))
        throw DatabaseError(resultCode: ResultCode(rawValue: code), message: message, sql: sql)
    }
}

extension Database {
    func run(_ sql: String, _ parameters: [StoredValue]) throws { try cachedStatement(sql: sql).run(parameters) }
}
