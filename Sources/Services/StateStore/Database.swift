import PhiCSQLite
import PhiPlatform

/// A connection to an SQLite database. Only one thread at a time may use it: its owner has a lock or a queue for that.
final class Database: @unchecked Sendable {
    /// How long a statement waits for another program that has locked the file.
    private static let lockTimeout: Int32 = 2000  // ms

    /// Nil once the connection is closed.
    private var connection: OpaquePointer?
    /// The statements that `run` has prepared, by their SQL.
    private var statements: [String: Statement] = [:]
    /// Number of pages in the write-ahead log after the last commit of this connection.
    private(set) var logPages = 0

    /// Opens a database. Unless it is only to be read, a missing file is created, for its owner alone.
    init(path: String, isReadOnly: Bool = false) throws(DatabaseError) {
        // SQLite would let all users read the file. It gives the database's permissions to the files beside it.
        if !isReadOnly { mknod(path, S_IFREG | 0o600, 0) }
        let access = isReadOnly ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE
        let code = sqlite3_open_v2(path, &connection, access | SQLITE_OPEN_NOMUTEX, nil)
        guard code == SQLITE_OK else { throw DatabaseError(code, of: connection) }
        sqlite3_busy_timeout(connection, Self.lockTimeout)
    }

    deinit { close() }

    /// Closes the connection, and rolls back an open transaction. Every later statement fails.
    func close() {
        statements = [:]
        sqlite3_close_v2(connection)
        connection = nil
    }

    // MARK: Statements

    /// Runs one or more statements that have no parameters.
    func execute(_ sql: String) throws(DatabaseError) { try check(sqlite3_exec(connection, sql, nil, nil, nil)) }

    /// A statement that is prepared only once for the life of the connection.
    func statement(_ sql: String) throws(DatabaseError) -> Statement {
        if let known = statements[sql] { return known }
        var prepared: OpaquePointer?
        try check(sqlite3_prepare_v2(connection, sql, -1, &prepared, nil))
        let statement = Statement(prepared)
        statements[sql] = statement
        return statement
    }

    /// Runs one statement, and calls `body` for each row of its result. `body` must not run the same statement.
    func run(_ sql: String, _ parameters: [StoredValue] = [], _ body: (Row) throws -> Void = { _ in }) throws {
        try statement(sql).run(parameters, body)
    }

    /// Reads a value from a query whose result has at most one row. Nil if it has none.
    func value<Value>(of sql: String, _ parameters: [StoredValue] = [], _ read: (Row) -> Value?) throws -> Value? {
        var value: Value?
        try run(sql, parameters) { value = read($0) }
        return value
    }

    /// The first column of a query whose result has at most one row. Nil if it has none, or if the value is NULL.
    func integer(of sql: String, _ parameters: [StoredValue] = []) throws -> Int64? {
        try value(of: sql, parameters) { $0.type(at: 0) == SQLITE_NULL ? nil : $0.integer(at: 0) }
    }

    /// The first column of a query whose result has at most one row. Nil if it has none.
    func text(of sql: String) throws -> String? { try value(of: sql) { $0.text(at: 0) } }

    // MARK: Transactions

    /// Runs `body` on one state of the database, whatever other connections write meanwhile.
    func read<Result>(_ body: (Database) throws -> Result) throws -> Result { try transaction("BEGIN", body) }

    /// Runs `body` in one transaction, all or nothing.
    func write<Result>(_ body: (Database) throws -> Result) throws -> Result {
        try transaction("BEGIN IMMEDIATE", body)
    }

    private func transaction<Result>(_ beginning: String, _ body: (Database) throws -> Result) throws -> Result {
        try run(beginning)
        do {
            let result = try body(self)
            try run("COMMIT")
            return result
        } catch {
            // This fails if SQLite has rolled back by itself, as it does on a full disk. The first error names the cause.
            try? run("ROLLBACK")
            throw error
        }
    }

    // MARK: Files

    /// From now on, the owner must call `checkpointIfFree` as `logPages` grows. SQLite no longer does that at the end of a commit.
    func takeOverCheckpoints() {
        sqlite3_wal_hook(
            connection,
            { database, _, _, pages in
                if let database { Unmanaged<Database>.fromOpaque(database).takeUnretainedValue().logPages = Int(pages) }
                return SQLITE_OK
            }, Unmanaged.passUnretained(self).toOpaque())
    }

    /// Moves pages from the write-ahead log to the database file, without waiting for other connections.
    ///
    /// - Returns: Number of pages that had to stay, because a reader needs the state before them; 0 if another checkpoint is running.
    @discardableResult
    func checkpointIfFree() throws(DatabaseError) -> Int {
        guard let connection else { throw DatabaseError(SQLITE_MISUSE, of: nil) }
        var pages: Int32 = 0
        var moved: Int32 = 0
        let code = sqlite3_wal_checkpoint_v2(connection, nil, SQLITE_CHECKPOINT_PASSIVE, &pages, &moved)
        if code == SQLITE_BUSY { return 0 }
        try check(code)
        return Int(pages - moved)
    }

    /// Waits until all commits so far are on the disk. Source: SQLite's page on file controls, `SQLITE_FCNTL_JOURNAL_POINTER`.
    func flushLog() throws(DatabaseError) {
        var log: UnsafeMutablePointer<sqlite3_file>?
        try check(sqlite3_file_control(connection, "main", SQLITE_FCNTL_JOURNAL_POINTER, &log))
        guard let flush = log?.pointee.pMethods?.pointee.xSync, flush(log, SQLITE_SYNC_NORMAL) == SQLITE_OK else {
            throw DatabaseError(SQLITE_IOERR, of: nil)
        }
    }

    /// Takes the disk space for a database file of this size, in bytes.
    func reserve(_ size: Int64) throws(DatabaseError) {
        // SQLite ignores the size unless the file grows in chunks.
        var chunk: Int32 = 4096
        var size = size
        sqlite3_file_control(connection, "main", SQLITE_FCNTL_CHUNK_SIZE, &chunk)
        guard sqlite3_file_control(connection, "main", SQLITE_FCNTL_SIZE_HINT, &size) == SQLITE_OK else {
            throw DatabaseError(SQLITE_FULL, of: nil)
        }
    }

    /// Deletes the files of a database that is not open.
    static func remove(at path: String) {
        for suffix in ["", "-journal", "-wal", "-shm"] { unlink(path + suffix) }
    }

    /// Replaces the contents of this database with one consistent state of another.
    func copy(from source: Database) throws(DatabaseError) {
        guard let backup = sqlite3_backup_init(connection, "main", source.connection, "main") else {
            throw DatabaseError(sqlite3_errcode(connection), of: connection)
        }
        let code = sqlite3_backup_step(backup, -1)
        try check(sqlite3_backup_finish(backup))
        guard code == SQLITE_DONE else { throw DatabaseError(code, of: nil) }
    }

    private func check(_ code: Int32) throws(DatabaseError) {
        guard code == SQLITE_OK else { throw DatabaseError(code, of: connection) }
    }
}

/// An error that SQLite reports.
struct DatabaseError: Error, CustomStringConvertible {
    /// The primary result code, such as `SQLITE_FULL`.
    let code: Int32
    let message: String

    var description: String { "SQLite error \(code): \(message)" }
}

extension DatabaseError {
    /// - Parameter connection: The connection whose last call gave this code. With nil, the message only explains the code.
    init(_ code: Int32, of connection: OpaquePointer?) {
        self.init(
            code: code, message: String(cString: connection == nil ? sqlite3_errstr(code) : sqlite3_errmsg(connection)))
    }
}
