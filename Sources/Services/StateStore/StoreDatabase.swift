import PhiCSQLite
import PhiPlatform
import Synchronization

/// The open SQLite database. Only one thread at a time may use it.
///
/// Its one connection both commits and checkpoints. Before version 3.51.3, SQLite can lose a commit that one connection makes while
/// another begins a checkpoint. Source: SQLite's page on the write-ahead log, section 11, "The WAL-Reset Bug".
///
/// Commits go to SQLite's write-ahead log and do not wait for the disk (`synchronous=NORMAL`). The kernel has them when
/// a commit returns, so the end of this process loses none; a machine stop may lose those after the last `flush`.
final class StoreDatabase: Sendable {
    /// Databases up to this size, in bytes, are checked at each start, which takes some tenths of a second. In larger ones,
    /// the history and the structure are checked only if something went wrong.
    private static let maxCheckedSize = 256 << 20
    /// In bytes.
    private static let pageSize = 4096
    private static let pagesFreedAtOnce = 128

    /// In KiB. Few pages are needed again, and the kernel has those.
    private static let cacheSize = 512

    private let database: Database
    /// Pages written to the write-ahead log before they are moved to the file. Each checkpoint waits for the disk, so a large
    /// database gathers more.
    private let pagesPerCheckpoint = Atomic(0)
    /// Whether pages were freed that the file still has.
    private let isShrinking = Atomic(false)
    private let hasTriedRewriting = Atomic(false)

    /// - Parameter needsCheck: Whether to check the database whatever its size.
    /// - Throws: `StoreDamage`, `StoreError.tooNew`, `StoreError.foreign`, or an SQLite error.
    init(_ path: String, needsCheck: Bool) throws {
        // Before SQLite opens the file, which changes it.
        try DatabaseHeader(path)?.check(path)
        database = try Self.connect(to: path)
        try Self.check(database, isThorough: needsCheck || FileStatus(of: path)?.size ?? 0 <= Self.maxCheckedSize)
        try Schema.migrate(database, at: path)
        try database.write { database in
            let version = try database.integer(of: "PRAGMA user_version") ?? 0
            // It may be only in the write-ahead log so far.
            guard version <= DatabaseHeader.version else { throw StoreError.tooNew(file: path) }
            guard version < DatabaseHeader.version else { return }
            try database.execute(
                """
                PRAGMA application_id = \(DatabaseHeader.application);
                PRAGMA user_version = \(DatabaseHeader.version);
                """)
        }
    }

    private static func connect(to path: String) throws -> Database {
        let database = try Database(path: path)
        if try database.integer(of: "PRAGMA page_count") == 0 {
            try database.execute("PRAGMA auto_vacuum = INCREMENTAL")
        }
        guard try database.text(of: "PRAGMA journal_mode = WAL") == "wal" else {
            throw DatabaseError(code: SQLITE_IOERR, message: "the file system does not support a write-ahead log")
        }
        try database.execute(
            """
            PRAGMA synchronous = NORMAL;
            PRAGMA cache_size = -\(cacheSize);
            PRAGMA secure_delete = FAST;
            """)
        database.takeOverCheckpoints()
        return database
    }

    /// - Throws: `StoreDamage`, or an SQLite error.
    static func check(_ database: Database, isThorough: Bool) throws {
        if isThorough {
            let verdict = try database.text(of: "PRAGMA quick_check(1)")
            if verdict != "ok" { throw StoreDamage(verdict ?? "the integrity check gave no result") }
        }
        try database.checkRows(of: Schema.tables(in: database).filter { isThorough || $0 != "history" })
    }

    /// Also compares each index with its table, which takes several times as long as `check`.
    static func checkCompletely(_ database: Database) throws {
        let verdict = try database.text(of: "PRAGMA integrity_check(1)")
        guard verdict == "ok" else { throw StoreDamage(verdict ?? "the integrity check gave no result") }
        try database.checkRows(of: Schema.tables(in: database))
    }

    func read<Result>(_ body: (Database) throws -> Result) throws -> Result { try database.read(body) }

    /// Runs `body` in one transaction, all or nothing.
    func write(_ body: (Database) throws -> Void) throws {
        var pages = 0
        try database.write { database in
            try body(database)
            // If a checkpoint needed room, a full disk would keep the write-ahead log from being reused, even to delete rows.
            pages = Int(try database.integer(of: "PRAGMA page_count") ?? 0)
            try database.reserve(Int64(pages * Self.pageSize))
        }
        try boundLog(pagesPerCheckpoint: min(max(pages / 4 / 256, 1), 16) * 256)
    }

    /// Keeps the write-ahead log at about 1 MB for a small database, and 16 MB for a large one.
    private func boundLog(pagesPerCheckpoint step: Int) throws {
        if pagesPerCheckpoint.exchange(step, ordering: .relaxed) != step {
            try database.execute("PRAGMA journal_size_limit = \(2 * step * Self.pageSize)")
        }
        if database.logPages >= step { try checkpoint(toleratingPages: 16 * step) }
    }

    /// Moves the write-ahead log to the database file, and waits for the disk.
    /// - Throws: Also if a reader keeps more pages than these in the write-ahead log, which would then grow without bound.
    func checkpoint(toleratingPages tolerated: Int) throws {
        guard try database.checkpointIfFree() <= tolerated else { throw DatabaseError(SQLITE_BUSY, of: nil) }
    }

    /// Moves the write-ahead log to the database file and gives its room back, unless a reader still needs it.
    func emptyLog() throws {
        if try database.checkpointIfFree() == 0 { _ = try database.text(of: "PRAGMA wal_checkpoint(TRUNCATE)") }
    }

    /// Runs `body` in one transaction that survives a machine stop, and waits for the disk.
    func writeDurably(_ body: (Database) throws -> Void) throws {
        try database.execute("PRAGMA synchronous = FULL")
        try write(body)
        try database.execute("PRAGMA synchronous = NORMAL")
    }

    /// Waits until all commits so far survive a machine stop.
    func flush() throws { try database.flushLog() }

    /// Takes one step in giving free pages back to the file system, and returns whether there was anything to do.
    ///
    /// A tenth of the file may stay free, because the next rows will need it.
    func releaseFreePages() throws -> Bool {
        let free = try database.integer(of: "PRAGMA freelist_count") ?? 0
        let all = try database.integer(of: "PRAGMA page_count") ?? 0
        guard free > max(32, all / 10) else {
            if isShrinking.exchange(false, ordering: .relaxed) { try emptyLog() }
            return false
        }
        if try database.integer(of: "PRAGMA auto_vacuum") != 0 {
            try write { try $0.execute("PRAGMA incremental_vacuum(\(Self.pagesFreedAtOnce))") }
            isShrinking.store(true, ordering: .relaxed)
            return true
        }
        // A file of schema 6 or earlier must be written anew first. That needs room, and may fail without harm.
        guard free > all / 4, !hasTriedRewriting.exchange(true, ordering: .relaxed) else { return false }
        try? database.execute("PRAGMA auto_vacuum = INCREMENTAL; VACUUM")
        try emptyLog()
        return true
    }

    func close() { database.close() }
}

/// The part of an SQLite file that says which program made it. Source: SQLite's file format, section 1.3.
struct DatabaseHeader {
    /// “Phi1” in ASCII.
    static let application: UInt32 = 0x5068_6931
    static let version: UInt32 = 7
    /// 0 in files of Phi 0.1.
    private let application: UInt32
    private let version: UInt32

    /// Nil if there is no file, or if it is no SQLite database.
    init?(_ path: String) {
        guard let head = ReadableFile(path: path)?.bytes(upTo: 100), head.count == 100,
            head.starts(with: Array("SQLite format 3\0".utf8))
        else { return nil }
        func number(at start: Int) -> UInt32 { head[start..<start + 4].reduce(0) { $0 << 8 | UInt32($1) } }
        (version, application) = (number(at: 60), number(at: 68))
    }

    func check(_ path: String) throws(StoreError) {
        guard application == 0 || application == Self.application else { throw .foreign(file: path) }
        guard version <= Self.version else { throw .tooNew(file: path) }
    }
}
