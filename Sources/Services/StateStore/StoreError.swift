import PhiAccrual
import PhiCSQLite
import PhiDurableFiles
import PhiPlatform

/// Why a service cannot persist its state, at its start or later.
package enum StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Another service uses this folder; `process` is its process ID, if known.
    case inUse(folder: String, process: Int32?)
    /// Nothing can be stored under this path: it is not a folder, or not writable.
    case unusable(folder: String, reason: String)
    /// A later version of the program wrote the file in a format that this version does not know.
    case tooNew(file: String)
    /// Another program made the file.
    case foreign(file: String)
    /// The disk is full or fails, or the file is locked. Detection can continue without a state store.
    case lost(file: String, reason: String)
    /// The file proved to be damaged while the service ran. `reopen` repairs it.
    case damaged(file: String, reason: String)
    /// Someone deleted or replaced the file while the service ran, perhaps to restore it. So the service leaves it alone.
    case replaced(file: String)
    /// The service had to start without the state in this file. To write to it now would hide that nodes are not watched.
    case notLoaded(file: String)

    /// One sentence without a full stop: what failed, on which path, and what to do.
    package var description: String {
        switch self {
        case .inUse(let folder, let process):
            "state directory \(folder.escapingControls) is in use by \(process.map { "process \($0)" } ?? "another process"): "
                + "stop that detector, or use another directory with --state"
        case .unusable(let folder, let reason):
            "cannot use \(folder.escapingControls) as state directory: \(reason); \(adviceOnStateDirectory)"
        case .tooNew(let file):
            "cannot open \(file.escapingControls): a later version of phi wrote it; use that version, or another directory"
        case .foreign(let file):
            "cannot open \(file.escapingControls): another program made it; name another directory"
        case .lost(let file, let reason):
            "cannot use \(file.escapingControls): \(reason.escapingControls); "
                + "the detector persists nothing meanwhile, and tries again every few seconds"
        case .damaged(let file, let reason):
            "\(file.escapingControls) is damaged (\(reason.escapingControls)); the detector repairs it, and persists nothing meanwhile"
        case .notLoaded(let file):
            "\(file.escapingControls) can be used again, but the detector had to start without the nodes and changes in it; "
                + "restart the detector to load them"
        case .replaced(let file):
            "cannot use \(file.escapingControls): it was deleted or replaced while the detector ran; "
                + "until the next start, the detector persists no events and no changes"
        }
    }

    static let fullDisk = "the disk is full: make room, or lower 'limits.history_size' and restart the detector"

    /// A file, or the folder itself, that cannot be created or opened.
    /// - Parameter code: The error number.
    static func cannotOpen(_ file: String, in folder: String, _ code: Int32) -> StoreError {
        let reason = String(cString: strerror(code))
        return switch code {
        case ENOSPC, EDQUOT: .lost(file: file, reason: "the disk is full, or has no room for another file")
        case EIO: .lost(file: file, reason: reason)
        default:
            .unusable(
                folder: folder, reason: file == folder ? reason : "\(file) cannot be opened for writing: \(reason)")
        }
    }

    /// Whether a folder's disk has no room for data or for another file.
    private static func isDiskFull(at folder: String) -> Bool {
        var disk = statvfs()
        guard statvfs(folder, &disk) == 0 else { return false }
        // Some file systems have no limit on the number of files, and state 0 for it.
        return disk.f_bavail == 0 || disk.f_files > 0 && disk.f_favail == 0
    }

    /// Converts an error of SQLite, at the start or later.
    init(_ error: any Error, with file: String, in folder: String) {
        if let error = error as? StoreError {
            self = error
            return
        }
        if StoreDamage.isProven(by: error) {
            self = .damaged(file: file, reason: String("\(error)".split(separator: "\n").last ?? ""))
            return
        }
        self =
            switch (error as? DatabaseError)?.code {
            case SQLITE_CANTOPEN where Self.isDiskFull(at: folder): .cannotOpen(file, in: folder, ENOSPC)
            case SQLITE_READONLY, SQLITE_CANTOPEN, SQLITE_PERM, SQLITE_AUTH:
                .unusable(folder: folder, reason: "cannot open \(file) for writing")
            case SQLITE_FULL: .lost(file: file, reason: Self.fullDisk)
            case SQLITE_IOERR where Self.isDiskFull(at: folder): .lost(file: file, reason: Self.fullDisk)
            case SQLITE_BUSY, SQLITE_LOCKED: .lost(file: file, reason: "another program has locked it")
            case SQLITE_IOERR: .lost(file: file, reason: "the disk failed or is full (\(error))")
            default: .lost(file: file, reason: "it may be damaged (\(error))")
            }
    }
}

/// Stored data differs from what was written.
struct StoreDamage: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }

    /// Whether the error can have no other cause.
    static func isProven(by error: any Error) -> Bool {
        error is StoreDamage || [SQLITE_CORRUPT, SQLITE_NOTADB].contains((error as? DatabaseError)?.code)
    }

    /// Whether the file itself is damaged, as opposed to a fault of the disk, another program, or permissions.
    static func explains(_ error: any Error) -> Bool {
        guard let error = error as? DatabaseError else { return !(error is StoreError) }
        let elsewhere = [
            SQLITE_FULL, SQLITE_IOERR, SQLITE_BUSY, SQLITE_LOCKED, SQLITE_READONLY, SQLITE_CANTOPEN, SQLITE_PERM,
            SQLITE_AUTH, SQLITE_NOMEM, SQLITE_INTERRUPT, SQLITE_PROTOCOL, SQLITE_NOLFS,
        ]
        return !elsewhere.contains(error.code)
    }
}
