import PhiArrivals
import PhiPlatform

/// The bytes of a file or pipe, which can be read again from the start. What comes from a pipe is kept for that.
struct RawFile: ~Copyable {
    /// Bytes that were read since the start.
    private(set) var position = 0
    /// The time of the last change, in Unix seconds. That of a pipe is the present.
    let modified: Int64

    private let descriptor: CInt
    private let extent: (start: off_t, length: Int)?  // nil: a pipe
    private let kept = ScratchFile()
    private var keeps = true

    /// - Parameter path: A file, a named pipe, or `-` for standard input.
    init(path: String) throws(TraceError) {
        guard !path.utf8.contains(0) else {
            throw TraceError("cannot be opened: its name contains a zero byte")
        }
        let descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw TraceError("cannot be opened: \(lastErrorText)") }
        var status = stat()
        let start = lseek(descriptor, 0, SEEK_CUR)
        let isFile = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        extent = isFile && start >= 0 && status.st_size > start ? (start, Int(status.st_size - start)) : nil
        modified = Int64(isFile ? status.st_mtim.tv_sec : time(nil))
        self.descriptor = descriptor
    }
    deinit { close(descriptor) }

    /// The share that was read so far, 0 ... 1; nil for a pipe.
    var share: Double? { extent.map { min(1, Double(position) / Double($0.length)) } }

    /// - Returns: The number of bytes of `buffer` that were filled; 0 at the end.
    mutating func read(into buffer: UnsafeMutableRawBufferPointer) throws(TraceError) -> Int {
        var count = 0
        if position < kept.length {
            count = try kept.read(into: buffer, at: position)
        } else {
            repeat {
                count = PhiPlatform.read(descriptor, buffer.baseAddress, buffer.count)
            } while count < 0 && errno == EINTR
            guard count >= 0 else { throw TraceError("cannot be read: \(lastErrorText)") }
            if extent == nil, keeps { try kept.append(UnsafeRawBufferPointer(rebasing: buffer[..<count])) }
        }
        position += count
        return count
    }

    /// - Parameter isLast: Whether no further rewind follows.
    mutating func rewind(isLast: Bool) throws(TraceError) {
        if let extent, lseek(descriptor, extent.start, SEEK_SET) < 0 {
            throw TraceError("cannot be read: \(lastErrorText)")
        }
        position = 0
        keeps = !isLast
    }
}
