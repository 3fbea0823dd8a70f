import PhiPlatform

/// Why a file cannot be read, or not beyond some point.
struct Unreadable: Error, Hashable {
    var reason: String

    static func current(_ operation: String) -> Unreadable {
        Unreadable(reason: "cannot be \(operation): \(String(cString: strerror(errno)))")
    }
}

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
    init(path: String) throws(Unreadable) {
        guard !path.utf8.contains(0) else {
            throw Unreadable(reason: "cannot be opened: its name contains a zero byte")
        }
        let descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .current("opened") }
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
    mutating func read(into buffer: UnsafeMutableRawBufferPointer) throws(Unreadable) -> Int {
        var count = 0
        if position < kept.length {
            count = try kept.read(into: buffer, at: position)
        } else {
            count = try Self.read(descriptor, into: buffer)
            if extent == nil, keeps { try kept.append(UnsafeRawBufferPointer(rebasing: buffer[..<count])) }
        }
        position += count
        return count
    }

    /// - Parameter isLast: Whether no further rewind follows.
    mutating func rewind(isLast: Bool) throws(Unreadable) {
        if let extent, lseek(descriptor, extent.start, SEEK_SET) < 0 { throw .current("read") }
        position = 0
        keeps = !isLast
    }

    private static func read(_ descriptor: CInt, into buffer: UnsafeMutableRawBufferPointer) throws(Unreadable) -> Int {
        while true {
            let count = PhiPlatform.read(descriptor, buffer.baseAddress, buffer.count)
            if count >= 0 { return count }
            guard errno == EINTR else { throw .current("read") }
        }
    }
}
