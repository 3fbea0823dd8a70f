import PhiPlatform

/// The layout `text` of a `DurableFile`.
///
/// Each write replaces the file. Where that fails, as on a full disk, it overwrites the file's first block, which needs no space.
struct TextFile: Sendable {
    let path: String

    private static let maxSize = 64 << 20
    private static let blockSize = 4096

    func read() throws(FileError) -> [UInt8]? {
        guard let status = FileStatus(of: path) else {
            if errno == ENOENT { return nil }
            throw FileError(lastErrorText)
        }
        guard status.isRegular else { throw FileError("it is not a regular file") }
        guard let text = readText(of: path, size: min(status.size, Self.maxSize)) else {
            throw FileError(lastErrorText)
        }
        return Array(text.utf8)
    }

    func write(_ contents: [UInt8]) throws(FileError) {
        do { try replace(with: contents) } catch {
            guard overwrite(with: contents) else { throw error }
        }
    }

    /// One write within one block, so that a crash cannot leave a part of it. Spaces cover the rest of the old contents.
    private func overwrite(with contents: [UInt8]) -> Bool {
        guard let status = FileStatus(of: path), status.isRegular, max(status.size, contents.count) <= Self.blockSize
        else {
            return false
        }
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        let spaces = repeatElement(UInt8(ascii: " "), count: max(0, status.size - contents.count))
        return writeAll(contents + spaces, to: file) == nil && flushToDisk(file)
    }

    private func replace(with contents: [UInt8]) throws(FileError) {
        let new = path + ".new"
        let file = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            defer { unlink(new) }  // the next attempt may then be able to create it
            throw FileError(cannotWrite: new)
        }
        defer { close(file) }
        guard writeAndRename(contents, descriptor: file, from: new, to: path) else { throw FileError(cannotWrite: new) }
    }
}
