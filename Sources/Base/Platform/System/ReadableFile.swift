/// A regular file that is open for reading. It stays readable after it is deleted, and is closed with this object.
package final class ReadableFile: Sendable {
    /// In bytes, when the file was opened.
    package let size: Int
    private let descriptor: Int32

    /// Nil with `errno` if the file cannot be opened, or is not a regular file.
    package init?(path: String) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return nil }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            errno = EINVAL
            return nil
        }
        self.descriptor = descriptor
        size = Int(status.st_size)
    }

    deinit { close(descriptor) }

    /// Up to `count` bytes; fewer only at the end of the file. Nil with `errno` if the disk fails.
    package func bytes(at offset: Int = 0, upTo count: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: max(0, min(count, size - offset)))
        let received = pread(descriptor, &bytes, bytes.count, off_t(min(offset, size)))
        guard received >= 0 else { return nil }
        bytes.removeLast(bytes.count - received)
        return bytes
    }
}
