import PhiDurableFiles
import PhiPlatform
import PhiPlatformFoundation

/// Why a backup cannot be made or restored.
package struct BackupError: Error, CustomStringConvertible {
    package let description: String
    init(_ description: String) { self.description = description }
}

/// A whole state folder in one file.
///
/// The file is the SQLite database of the state store with one more table, `backup_2`. That has the folder's files about alerts, each
/// in a row with its name and its contents. A `BackupSeal` follows the database. Version 0.4 wrote `backup_1` without one.
/// Another format needs another name for this table.
///
/// A detector of a cluster has a second state store in the subfolder `cluster`, with the common verdicts. Its backup is inside the
/// first one, in the rows `cluster/0`, `cluster/1`, and so on. The row `access_1` has the JSON of an `AccessArchive`.
package enum Backup {
    private static let table = "backup_2"
    private static let accessRow = "access_1"
    private static let unsealedTable = "backup_1"
    /// Incidents come first, so that the ledgers of the receivers know of every alert for them. The file `id` is random, and
    /// tells the folder of a backup from a new one that a detector has made in its place. Only the subfolder `cluster` has the last two.
    private static let alertFiles: KeyValuePairs<String, DurableFile.Layout> = [
        "incidents": .twoCopies, "notifications": .twoCopies, "scope": .text, "cluster-alerts": .twoCopies, "id": .text,
        "target-names": .twoCopies, "since": .text, "position": .text,
    ]
    /// In bytes.
    private static let rowSize = 4 << 20
    /// What a copy must leave free on the disk for the state store itself, in bytes.
    private static let spareRoom = 32 << 20

    /// What a restore has done.
    package struct Restoration: Sendable {
        /// Where the folder's earlier database is now; nil if it had none.
        package var formerDatabase: String?
        /// Whether the backup was made of this folder. What the folder knows about alerts is then newer, and has stayed.
        package var hasKeptAlerts: Bool
        /// What the backup knows about keys; nil if nothing.
        package var access: [UInt8]?
    }

    // MARK: Making

    /// Copies a state store that is in use. The service goes on writing meanwhile.
    ///
    /// - Returns: The copy. It has no name, so its space is free again when it is closed.
    package static func make(of store: StateStore, journal: StateStore? = nil, access: [UInt8]? = nil) throws
        -> ReadableFile
    {
        let inner = try journal.map { try make(of: $0) }
        let folder = store.folder.path
        // It must not be ahead of the events in the copy.
        let position = try DurableFile(path: folder + "/position", layout: .text).read()
        try store.checkpointAll()
        let path = folder + "/backup.new"
        Database.remove(at: path)
        defer { Database.remove(at: path) }
        try checkRoom(in: folder, for: store.size + (inner?.size ?? 0) + spareRoom)
        let id = DurableFile(path: folder + "/id", layout: .text)
        if try id.read() == nil { try id.write(Array("\(UUID())\n".utf8)) }
        let copy = try checkedCopy(of: store, at: path)
        try copy.write { database in
            try database.execute("DROP TABLE IF EXISTS \(table); CREATE TABLE \(table) (name TEXT, contents BLOB)")
            for (name, layout) in alertFiles {
                let file = DurableFile(path: "\(folder)/\(name)", layout: layout)
                guard let contents = try name == "position" ? position : file.read() else { continue }
                try database.run("INSERT INTO \(table) VALUES (?, ?)", [.text(name), .bytes(contents)])
            }
            if let access {
                try database.run("INSERT INTO \(table) VALUES (?, ?)", [.text(accessRow), .bytes(access)])
            }
            for offset in stride(from: 0, to: inner?.size ?? 0, by: rowSize) {
                guard let part = inner?.bytes(at: offset, upTo: rowSize) else {
                    throw BackupError("cannot read the copy of the cluster's history: \(lastErrorText)")
                }
                try database.run(
                    "INSERT INTO \(table) VALUES (?, ?)", [.text("cluster/\(offset / rowSize)"), .bytes(part)])
            }
        }
        copy.close()
        try BackupSeal.append(to: path)
        guard let file = ReadableFile(path: path) else { throw BackupError("cannot read \(path): \(lastErrorText)") }
        return file
    }

    /// Changes what a finished backup knows about keys.
    package static func changeAccess(in path: String, _ change: ([UInt8]) throws -> [UInt8]) throws {
        let withoutKeys = BackupError(
            "the backup knows of no key: the detector needs --listen, and version 0.6 or later")
        guard try BackupSeal.remove(from: path) else { throw withoutKeys }
        let database = try Database(path: path)
        try database.write { database in
            let query = "SELECT contents FROM \(table) WHERE name = ?"
            guard let access = try database.value(of: query, [.text(accessRow)], { Array($0.content(at: 0)) }) else {
                throw withoutKeys
            }
            try database.run(
                "UPDATE \(table) SET contents = ? WHERE name = ?", [.bytes(change(access)), .text(accessRow)])
        }
        database.close()
        try BackupSeal.append(to: path)
    }

    /// The copy has no write-ahead log, so it is one file. SQLite copies damaged pages as they are, so the copy is checked as a
    /// restore will check it. If it is damaged, the state store repairs itself.
    private static func checkedCopy(of store: StateStore, at path: String) throws -> Database {
        let copy = try Database(path: path)
        do {
            try copy.copy(from: Database(path: store.folder.database, isReadOnly: true))
            try copy.execute("PRAGMA journal_mode = DELETE")
            try StoreDatabase.checkCompletely(copy)
        } catch let error where StoreDamage.isProven(by: error) {
            try store.perform { _ in throw error }
        }
        return copy
    }

    private static func checkRoom(in folder: String, for size: Int) throws {
        var disk = statvfs()
        guard statvfs(folder, &disk) == 0, Double(disk.f_bavail) * Double(disk.f_frsize) < Double(size) else { return }
        throw BackupError("the disk of the state directory needs \(size / 1_000_000 + 1) MB of free space for the copy")
    }

    // MARK: Restoring

    /// Puts a backup into a state folder that no service uses. The next start there begins a new event log.
    ///
    /// The folder's state store is changed only after the whole backup has been checked.
    package static func restore(_ backup: String, into path: String, at unixMilliseconds: UInt64) throws -> Restoration
    {
        guard let status = FileStatus(of: backup), access(backup, R_OK) == 0 else { throw BackupError(lastErrorText) }
        guard status.isRegular, let header = DatabaseHeader(backup) else { throw notBackup }
        try header.check(backup)
        let folder = try StateFolder(path)
        let new = path + "/restored.new"
        Database.remove(at: new)
        defer { Database.remove(at: new) }
        try checkRoom(in: path, for: status.size)
        let inner = path + "/restored-cluster.new"
        Database.remove(at: inner)
        defer { Database.remove(at: inner) }
        let files = try unpack(backup, to: new, inner: inner)
        if FileStatus(of: inner) != nil {
            // The position in etcd must go back with the history, so no file of the subfolder is kept.
            unlink(path + "/cluster/id")
            _ = try restore(inner, into: path + "/cluster", at: unixMilliseconds)
        }

        guard OriginFile(in: path).markAsCopy() else { throw BackupError("cannot write to \(path): \(lastErrorText)") }
        let id = try? DurableFile(path: path + "/id", layout: .text).read()
        let keepsAlerts = id != nil && id == files["id"]
        for (name, layout) in alertFiles where !keepsAlerts {
            for suffix in ["", ".0", ".1"] { unlink("\(path)/\(name)\(suffix)") }
            if let contents = files[name] { try DurableFile(path: "\(path)/\(name)", layout: layout).write(contents) }
        }
        unlink(folder.repaired)
        let hadDatabase = FileStatus(of: folder.database) != nil
        let former = try folder.setAside(as: .replaced, at: unixMilliseconds)
        guard rename(new, folder.database) == 0 else { throw BackupError("cannot write to \(path): \(lastErrorText)") }
        LossNote(in: path).remove()
        return Restoration(
            formerDatabase: hadDatabase ? former : nil, hasKeptAlerts: keepsAlerts, access: files[accessRow])
    }

    private static func writeInnerBackup(in database: Database, to path: String) throws {
        for number in 0... {
            let query = "SELECT contents FROM \(table) WHERE name = ?"
            guard let part = try database.value(of: query, [.text("cluster/\(number)")], { Array($0.content(at: 0)) })
            else { return }
            try append(part, to: path)
        }
    }

    static func append(_ bytes: [UInt8], to path: String) throws {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        defer { if descriptor >= 0 { close(descriptor) } }
        guard descriptor >= 0, writeAll(bytes, to: descriptor) == nil else {
            throw BackupError("cannot write \(path): \(lastErrorText)")
        }
    }

    private static var notBackup: BackupError { BackupError("it is not a file that 'phi backup' wrote") }

    /// Writes the database of a backup to a path, and the backup inside it, if there is one, to `inner`.
    /// - Returns: The other files, by their names.
    private static func unpack(_ backup: String, to path: String, inner: String) throws -> [String: [UInt8]] {
        try FileManager.default.copyItem(
            atPath: URL(fileURLWithPath: backup).resolvingSymlinksInPath().path, toPath: path)
        chmod(path, 0o600)
        let table = try BackupSeal.remove(from: path) ? table : unsealedTable
        do {
            let database = try Database(path: path)
            defer { database.close() }
            return try database.write { database in
                let verdict = try database.text(of: "PRAGMA integrity_check(1)")
                guard verdict == "ok" else { throw BackupError("it is damaged: \(verdict ?? "")") }
                let found = try database.text(
                    of: "SELECT name FROM sqlite_master WHERE name IN ('\(Self.table)', '\(unsealedTable)')")
                guard found != nil else { throw notBackup }
                // SQLite reads the missing end of a page as zeros.
                let size = try database.integer(
                    of: "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size")
                guard found == table, size.map({ Int($0) }) == FileStatus(of: path)?.size else {
                    throw BackupError("it is damaged or incomplete: its end is missing or was changed")
                }
                var files: [String: [UInt8]] = [:]
                for name in alertFiles.map(\.key) + [accessRow] {
                    let query = "SELECT contents FROM \(table) WHERE name = ?"
                    files[name] = try database.value(of: query, [.text(name)]) { Array($0.content(at: 0)) }
                }
                if table == Self.table { try writeInnerBackup(in: database, to: inner) }
                // The free pages would carry a secret key into later backups.
                try database.execute("PRAGMA secure_delete = ON; DROP TABLE \(table)")
                return files
            }
        } catch let error as DatabaseError where StoreDamage.explains(error) {
            throw BackupError("it is damaged or incomplete: \(error.message)")
        }
    }
}
