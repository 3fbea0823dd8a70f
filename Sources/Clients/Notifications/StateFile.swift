import Basics
import Platform

/// A file that each write replaces as a whole, so that a crash or a full disk leaves the old contents or the new ones.
package struct StateFile: Sendable {
    package let path: String
    private static let maxSize = 1 << 30

    package struct Unwritable: Error, CustomStringConvertible { package let description: String }

    package init(path: String) { self.path = path }

    /// Nil if there is no such file. One that cannot be read gives no bytes, which is a damaged state.
    package func read() -> [UInt8]? {
        guard let status = FileStatus(of: path) else { return errno == ENOENT ? nil : [] }
        guard status.isRegular, status.size <= Self.maxSize else { return [] }
        let file = open(path, O_RDONLY | O_CLOEXEC)
        defer { if file >= 0 { close(file) } }
        var bytes = [UInt8](repeating: 0, count: status.size)
        return pread(file, &bytes, status.size, 0) == status.size ? bytes : []
    }

    /// Returns when the contents are on the disk.
    package func write(_ bytes: [UInt8]) throws(Unwritable) {
        let new = path + ".new"
        let file = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        defer { if file >= 0 { close(file) } }
        guard file >= 0, writeAll(bytes, to: file) == nil, fsync(file) == 0 || errno == EINVAL, rename(new, path) == 0
        else {
            let reason = lastErrorText
            unlink(new)  // a part of it would keep the last room of a full disk
            throw Unwritable(description: "cannot write \(path.escapingControls): \(reason)")
        }
    }
}
