import PhiBinaryCoding
import PhiDurableFiles
import PhiPlatform
import PhiPlatformFoundation

/// Which file a path leads to.
package struct FileIdentity: Hashable, Sendable {
    private let device: UInt64
    private let number: UInt64

    /// Nil if there is no such file.
    package init?(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        self.init(status)
    }
    init?(_ descriptor: Int32) {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return nil }
        self.init(status)
    }
    private init(_ status: stat) { (device, number) = (UInt64(status.st_dev), UInt64(status.st_ino)) }
}

/// The folder in which one service persists its state. It stays locked as long as this value lives.
///
/// | file | content |
/// |---|---|
/// | `lock` | locked by the running service; contains its process ID |
/// | `phi.sqlite`, `-wal`, `-shm` | the database |
/// | `phi.sqlite-events` | the journal: the newest records, not yet in the tables |
/// | `complete` | present as long as every published event is in the state store; the number of the last journal record |
/// | `id` | a random text, from the first backup on |
/// | `origin` | says which file it is itself, so that a copy of the folder is noticed |
/// | `incidents`, `notifications`, `scope` | open incidents, what receivers have acknowledged, and the scope of alerts; no part of the state store |
/// | `lost` | what damage has cost; a person deletes it |
/// | `repaired` | a repaired database that is about to replace the damaged one |
/// | `phi.sqlite.damaged-…` | files that were damaged; the last two sets are kept |
/// | `phi.sqlite.replaced-…` | files that a backup has replaced; the last two sets are kept |
///
/// Deleting `complete` signals that events are missing, because deleting needs no space on a full disk.
struct StateFolder: ~Copyable {
    private static let setsKeptAside = 2
    /// Suffixes of the files that together form one state store.
    private static let suffixes = ["", "-wal", "-shm", "-events"]

    let path: String
    /// The folder itself, also after it was moved.
    private let folder: Int32
    private let lock: FileLock

    var database: String { path + "/phi.sqlite" }
    var journal: String { database + "-events" }
    var repaired: String { path + "/repaired" }
    /// The bytes that the write-ahead log has, or can still take.
    var room: Double {
        var disk = statvfs()
        guard statvfs(path, &disk) == 0, disk.f_blocks > 0 else { return .infinity }
        return Double(disk.f_bavail) * Double(disk.f_frsize) + Double(FileStatus(of: database + "-wal")?.size ?? 0)
    }
    /// Of the database and the journal, in bytes.
    var size: Int {
        Self.suffixes.reduce(0) { sum, suffix in
            var status = stat()
            return stat(database + suffix, &status) == 0 ? sum + Int(status.st_size) : sum
        }
    }
    private var completeness: String { path + "/complete" }

    /// Creates the folder if it does not exist, readable only by its owner, and locks it.
    ///
    /// - Throws: `.inUse` if another service has locked the folder; `.lost` if the disk is full or fails; `.unusable` if the folder cannot be
    ///   created or locked for another reason.
    init(_ path: String) throws(StoreError) {
        guard makeDirectory(path) else { throw .cannotOpen(path, in: path, errno) }
        let lock = try Self.lock(path)
        // Up to version 0.9.0, all users could read these files, which have the output of jobs.
        for suffix in Self.suffixes where FileStatus(of: "\(path)/phi.sqlite\(suffix)")?.permissions == 0o644 {
            chmod("\(path)/phi.sqlite\(suffix)", 0o600)
        }
        self.path = path
        self.lock = lock
        folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    }
    deinit { close(folder) }

    private static func lock(_ path: String) throws(StoreError) -> FileLock {
        do { return try FileLock(path: path + "/lock") } catch {
            switch error {
            case .inUse(let process): throw .inUse(folder: path, process: process)
            case .cannotOpen(let code): throw .cannotOpen(path, in: path, code)
            case .cannotLock(let code): throw .unusable(folder: path, reason: "cannot lock it: \(reason(code))")
            }
        }
    }

    private static func reason(_ code: Int32 = errno) -> String { String(cString: strerror(code)) }

    // MARK: Completeness

    /// Whether every published event is in the state store, unless the machine stopped without warning.
    var isComplete: Bool { access(completeness, F_OK) == 0 }

    func markComplete() throws(StoreError) {
        guard !isComplete else { return }
        let file = open(completeness, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw .cannotOpen(completeness, in: path, errno) }
        close(file)
        let folder = open(path, O_RDONLY | O_CLOEXEC)
        guard folder >= 0 else { return }
        fsync(folder)
        close(folder)
    }
    /// Events are published from now on that the folder lacks. That concerns the folder that was opened, and also what lies at its path by
    /// now, perhaps an older copy, unless another service uses that.
    func markIncomplete() {
        unlinkat(folder, "complete", 0)
        let other = open(path + "/lock", O_RDWR | O_CLOEXEC)
        defer { if other >= 0 { close(other) } }
        if other < 0 || FileIdentity(other) == FileIdentity(lock.descriptor) || flock(other, LOCK_EX | LOCK_NB) == 0 {
            unlink(completeness)
        }
    }

    /// What the last run says about the end of its journal.
    enum LastRecord: Equatable {
        /// The file `complete` is missing, or empty as version 0.1.0 writes it.
        case unknown
        case damaged
        case number(UInt64)
    }
    var lastRecord: LastRecord {
        guard let bytes = try? Data(contentsOf: URL(fileURLWithPath: completeness)), !bytes.isEmpty else {
            return .unknown
        }
        var reader = BinaryReader(Array(bytes)[...])
        guard let number: UInt64 = try? reader.integer(), let sum: UInt32 = try? reader.integer(), reader.isAtEnd,
            Self.entry(for: number).suffix(4).elementsEqual(withUnsafeBytes(of: sum.littleEndian, Array.init))
        else { return .damaged }
        return .number(number)
    }
    /// Notes the last record beside the files that have it. What is truncated, or replaced by an older copy, is noticed by it at the next
    /// start. One write to a file that has its size, so it works on a full disk.
    func note(lastRecord number: UInt64) {
        let file = openat(folder, "complete", O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        let entry = Self.entry(for: number)
        if pwrite(file, entry, entry.count, 0) != entry.count { markIncomplete() }
        close(file)
    }
    /// The number and its checksum.
    private static func entry(for number: UInt64) -> [UInt8] {
        var entry = BinaryWriter()
        entry.write(number)
        entry.write(entry.bytes.withUnsafeBytes { crc32(of: $0) })
        return entry.bytes
    }

    /// Whether the folder and its database are still those that this service uses.
    func isInPlace(_ file: FileIdentity?) -> Bool {
        FileIdentity(path + "/lock") == FileIdentity(lock.descriptor) && FileIdentity(database) == file
    }

    // MARK: Files that are no longer used

    /// Why files are moved aside. It is a part of their new names.
    enum Discard: String { case damaged, replaced }

    /// Puts the repaired database in the place of the damaged one, if a repair has come so far.
    ///
    /// - Returns: The new path of the damaged database.
    @discardableResult
    func adoptRepaired(at unixMilliseconds: UInt64) throws(StoreError) -> String? {
        guard access(repaired, F_OK) == 0 else { return nil }
        let place = try setAside(as: .damaged, at: unixMilliseconds)
        guard rename(repaired, database) == 0 else { throw .cannotOpen(database, in: path, errno) }
        fsync(folder)
        return place
    }

    /// Moves the database out of the way. The journal goes with one that is replaced, and stays for one that is repaired.
    ///
    /// - Returns: The new path of the database.
    @discardableResult
    func setAside(as discard: Discard, at unixMilliseconds: UInt64) throws(StoreError) -> String {
        if discard == .replaced { markIncomplete() }
        let stamp = Date(timeIntervalSince1970: Double(unixMilliseconds / 1000)).formatted(
            Date.ISO8601FormatStyle(dateSeparator: .omitted, timeSeparator: .omitted, timeZone: .gmt))
        var place = "\(database).\(discard)-\(stamp)"
        while access(place, F_OK) == 0 { place += "+" }
        if discard == .replaced, FileStatus(of: journal)?.size == 0 { unlink(journal) }
        for suffix in discard == .replaced ? Self.suffixes : Self.suffixes.dropLast() {
            guard rename(database + suffix, place + suffix) == 0 || errno == ENOENT else {
                throw .unusable(
                    folder: path, reason: "\(database)\(suffix) is \(discard) and cannot be moved: \(Self.reason())")
            }
        }
        removeOldSets(discard)
        return place
    }

    private func removeOldSets(_ discard: Discard) {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        let databases = names.filter { name in
            name.hasPrefix("phi.sqlite.\(discard)-") && !Self.suffixes.dropFirst().contains { name.hasSuffix($0) }
        }
        for name in databases.sorted().dropLast(Self.setsKeptAside) {
            for suffix in Self.suffixes { unlink("\(path)/\(name)\(suffix)") }
        }
    }
}
