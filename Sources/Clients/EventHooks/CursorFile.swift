import HeartbeatProtocol
import PhiClient
import Platform

/// The file of `phi watch --cursor`: a watcher that starts again goes on where the last one ended.
///
/// Each write replaces the file, so that a crash leaves the old contents or the new ones. Where that fails, as on a full disk,
/// it overwrites the file's first block, which needs no room.
package final class CursorFile: Sendable {
    let path: String
    /// Nil if the disk had no room for it.
    private let lock: Int32?

    /// Enough for millions of events that are done while an earlier one is not.
    private static let maxSize = 64 << 20
    private static let blockSize = 4096

    /// Locks the file until this value ends.
    /// - Throws: If another watcher uses it, or if its folder cannot be used. A full disk is no error.
    package init(path: String) throws(CursorError) {
        var lock = open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
        let code = errno
        // A disk becomes read-only after errors.
        if lock < 0, code == EROFS { lock = open(path + ".lock", O_RDONLY | O_CLOEXEC) }
        guard lock >= 0 else {
            guard code == ENOSPC || code == EDQUOT else {
                throw CursorError(path: path, reason: String(cString: strerror(code)))
            }
            (self.path, self.lock) = (path, nil)
            return
        }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            close(lock)
            throw CursorError(path: path, reason: "another 'phi watch' uses it; give each its own file")
        }
        (self.path, self.lock) = (path, lock)
    }
    deinit { if let lock { close(lock) } }

    /// Nil if the file does not exist yet.
    package func read() throws(CursorError) -> WatchRecord? {
        guard let status = FileStatus(of: path) else {
            if errno == ENOENT { return nil }
            throw CursorError(path: path, reason: lastErrorText)
        }
        guard status.isRegular else { throw CursorError(path: path, reason: "it is not a regular file") }
        guard let text = readText(of: path, size: min(status.size, Self.maxSize)) else {
            throw CursorError(path: path, reason: lastErrorText)
        }
        guard let record = try? WireJSON.decode(WatchRecord.self, from: text.utf8) else {
            throw CursorError(
                path: path,
                reason: "its contents are damaged; remove it to begin at --start, and expect repeated events")
        }
        return record
    }

    /// Returns when the contents are on the disk.
    func write(_ record: WatchRecord) throws(CursorError) {
        let line: [UInt8]
        do { line = try WireJSON.encode(record) + [UInt8(ascii: "\n")] } catch {
            throw CursorError(path: path, reason: "\(error)")
        }
        do { try replace(with: line) } catch {
            guard overwrite(with: line) else { throw error }
        }
    }

    /// One write within one block, so that a crash cannot leave a part of it. Blanks cover the rest of the old contents.
    private func overwrite(with line: [UInt8]) -> Bool {
        guard let status = FileStatus(of: path), status.isRegular, max(status.size, line.count) <= Self.blockSize else {
            return false
        }
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        let blanks = repeatElement(UInt8(ascii: " "), count: max(0, status.size - line.count))
        return writeAll(line + blanks, to: file) == nil && (fsync(file) == 0 || errno == EINVAL)
    }

    private func replace(with line: [UInt8]) throws(CursorError) {
        let new = path + ".new"
        func failure(_ code: Int32) -> CursorError {
            unlink(new)  // a part of it would keep the last room of a full disk
            return CursorError(path: path, reason: "cannot write \(new): \(String(cString: strerror(code)))")
        }
        let file = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw failure(errno) }
        defer { close(file) }
        if let code = writeAll(line, to: file) { throw failure(code) }
        guard fsync(file) == 0 || errno == EINVAL else { throw failure(errno) }
        guard rename(new, path) == 0 else { throw CursorError(path: path, reason: lastErrorText) }
        try syncFolder()
    }

    /// Without this, a loss of power can undo the renaming. Not every folder can be read, or synchronised.
    private func syncFolder() throws(CursorError) {
        let folder = open(path.lastIndex(of: "/").map { String(path[...$0]) } ?? ".", O_RDONLY | O_CLOEXEC)
        guard folder >= 0 else { return }
        defer { close(folder) }
        guard fsync(folder) == 0 || errno == EINVAL else { throw CursorError(path: path, reason: lastErrorText) }
    }
}

package struct CursorError: Error, CustomStringConvertible {
    let path: String
    let reason: String
    package var description: String { "cannot use the cursor file \(path): \(reason)" }
}
