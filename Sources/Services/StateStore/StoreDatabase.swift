import Dispatch
import PhiCSQLite
import PhiPlatform
import Synchronization

/// The open SQLite database: one connection for the thread that writes, another for concurrent checkpoints. Only one
/// thread at a time may use it.
///
/// Commits go to SQLite's write-ahead log and do not wait for the disk (`synchronous=NORMAL`). The kernel has them when
/// a commit returns, so the end of this process loses none; a machine stop may lose the last ones.
final class StoreDatabase: Sendable {
    /// Databases up to this size, in bytes, are checked at each start, which takes some tenths of a second. Larger ones
    /// are checked only if something went wrong.
    private static let maxCheckedSize = 256 << 20
    /// Pages written to the write-ahead log before they are moved to the file. Each checkpoint costs one commit a write
    /// to the disk itself.
    private static let pagesPerCheckpoint = 4000

    /// In KiB. Few pages are needed again, and the kernel has those.
    private static let cacheSize = 512

    private let database: Database
    private let checkpoints: CheckpointThread
    /// The length of the write-ahead log when the last checkpoint began, in pages.
    private let checkpointedPages = Atomic(0)

    /// - Parameter needsCheck: Whether to check the database whatever its size.
    /// - Throws: `StoreDamage`, `StoreError.tooNew`, `StoreError.foreign`, or an SQLite error.
    init(_ path: String, needsCheck: Bool) throws {
        // Before SQLite opens the file, which changes it.
        try DatabaseHeader(path)?.check(path)
        database = try Self.connect(to: path)
        checkpoints = CheckpointThread(try Self.connect(to: path))
        if needsCheck || FileStatus(of: path)?.size ?? 0 <= Self.maxCheckedSize { try check() }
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
        guard try database.text(of: "PRAGMA journal_mode = WAL") == "wal" else {
            throw DatabaseError(code: SQLITE_IOERR, message: "the file system does not support a write-ahead log")
        }
        try database.execute(
            """
            PRAGMA synchronous = NORMAL;
            PRAGMA journal_size_limit = 20000000;
            PRAGMA cache_size = -\(cacheSize);
            PRAGMA secure_delete = FAST;
            """)
        database.takeOverCheckpoints()
        return database
    }

    private func check() throws {
        let verdict = try database.text(of: "PRAGMA quick_check(1)")
        if verdict != "ok" { throw StoreDamage(verdict ?? "the integrity check gave no result") }
    }

    func read<Result>(_ body: (Database) throws -> Result) throws -> Result { try database.read(body) }

    /// Runs `body` in one transaction, all or nothing.
    func write(_ body: (Database) throws -> Void) throws {
        if let failure = checkpoints.failure { throw failure }
        try database.write(body)
        // SQLite reuses the log from its start only after a checkpoint has moved all of it. A concurrent checkpoint
        // never does while commits do not pause. It has moved most by then, so this costs two waits for the disk.
        if checkpoints.consumeLongLogFlag() { _ = try database.checkpointIfFree() }
        // A shorter log has been reused from its start.
        if database.logPages < checkpointedPages.load(ordering: .relaxed) {
            checkpointedPages.store(0, ordering: .relaxed)
        }
        if database.logPages - checkpointedPages.load(ordering: .relaxed) >= Self.pagesPerCheckpoint { checkpoint() }
    }

    /// Runs `body` in one transaction that survives a machine stop, and waits for the disk.
    func writeDurably(_ body: (Database) throws -> Void) throws {
        try database.execute("PRAGMA synchronous = FULL")
        try database.write(body)
        try database.execute("PRAGMA synchronous = NORMAL")
    }

    /// Starts a checkpoint in the background: what was committed reaches the disk soon.
    func checkpoint() {
        checkpointedPages.store(database.logPages, ordering: .relaxed)
        checkpoints.begin()
    }

    func close() {
        checkpoints.close()
        database.close()
    }
}

/// The part of an SQLite file that says which program made it. Source: SQLite's file format, section 1.3.
struct DatabaseHeader {
    /// “Phi1” in ASCII.
    static let application: UInt32 = 0x5068_6931
    static let version: UInt32 = 6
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

/// Moves commits from the write-ahead log to the database file, on a thread that no other thread waits for.
///
/// A checkpoint waits for the disk several times. Commits continue meanwhile at the end of the write-ahead log.
private final class CheckpointThread: Sendable {
    /// Number of pages above which the write-ahead log counts as long.
    private static let longLog = 16_384
    private struct Progress {
        var isRunning = false
        var longLogFlag = false
        var failure: DatabaseError?
    }
    /// Used only on `queue`.
    private let connection: Database
    private let queue = DispatchQueue(label: "phi.checkpoints")
    private let progress = Mutex(Progress())

    init(_ connection: Database) { self.connection = connection }

    /// Why the last checkpoint failed; nil if it did not. Without checkpoints, the write-ahead log would grow without
    /// bound.
    var failure: DatabaseError? { progress.withLock(\.failure) }

    /// Whether a checkpoint since the last call ended with a long write-ahead log. Resets the flag.
    func consumeLongLogFlag() -> Bool {
        progress.withLock { progress in
            defer { progress.longLogFlag = false }
            return progress.longLogFlag
        }
    }

    func begin() {
        let isFirst = progress.withLock { progress in
            defer { progress.isRunning = true }
            return !progress.isRunning
        }
        guard isFirst else { return }
        queue.async { [self] in
            var after = Progress()
            do throws(DatabaseError) { after.longLogFlag = try connection.checkpointIfFree() > Self.longLog } catch {
                after.failure = error
            }
            progress.withLock { [after] in $0 = after }
        }
    }

    func close() { queue.sync { connection.close() } }
}
