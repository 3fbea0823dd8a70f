import HeartbeatProtocol
import PhiClient
import Platform

/// The file of `phi watch --cursor`: a watcher that starts again goes on where the last one ended.
///
/// Each write replaces the file, so that a crash leaves the old contents or the new ones.
package final class CursorFile: Sendable {
    let path: String
    private let lock: Int32

    /// Enough for millions of events that are done while an earlier one is not.
    private static let maxSize = 64 << 20

    /// Locks the file until this value ends.
    /// - Throws: If another watcher uses it, or if it cannot be written.
    package init(path: String) throws(CursorError) {
        let lock = open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
        guard lock >= 0 else { throw CursorError(path: path, reason: String(cString: strerror(errno))) }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            close(lock)
            throw CursorError(path: path, reason: "another 'phi watch' uses it; give each its own file")
        }
        (self.path, self.lock) = (path, lock)
    }
    deinit { close(lock) }

    /// Nil if the file does not exist yet.
    package func read() throws(CursorError) -> EventCursor? {
        guard let status = FileStatus(of: path) else {
            if errno == ENOENT { return nil }
            throw CursorError(path: path, reason: lastErrorText)
        }
        guard status.isRegular else { throw CursorError(path: path, reason: "it is not a regular file") }
        guard let text = readText(of: path, size: min(status.size, Self.maxSize)) else {
            throw CursorError(path: path, reason: lastErrorText)
        }
        guard let cursor = try? WireJSON.decode(EventCursor.self, from: text.utf8) else {
            throw CursorError(
                path: path,
                reason: "its contents are damaged; remove it to begin at --start, and expect repeated events")
        }
        return cursor
    }

    /// Returns when the contents are on the disk.
    func write(_ cursor: EventCursor) throws(CursorError) {
        let new = path + ".new"
        func failure(_ code: Int32) -> CursorError {
            unlink(new)  // a part of it would keep the last room of a full disk
            return CursorError(path: path, reason: "cannot write \(new): \(String(cString: strerror(code)))")
        }
        let json: [UInt8]
        do { json = try WireJSON.encode(cursor) } catch { throw CursorError(path: path, reason: "\(error)") }
        let file = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw failure(errno) }
        defer { close(file) }
        if let code = writeAll(json + [UInt8(ascii: "\n")], to: file) { throw failure(code) }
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
