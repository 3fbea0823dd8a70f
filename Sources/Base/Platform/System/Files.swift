import PhiCLinux
import PhiPlainText

/// Raises the limit on open files to the maximum that the system allows. Each connection uses one. At the limit, libzmq
/// keeps one core busy and accepts no connections.
package func raiseOpenFileLimit() {
    let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    var limit = rlimit()
    guard getrlimit(resource, &limit) == 0, limit.rlim_cur < limit.rlim_max else { return }
    limit.rlim_cur = limit.rlim_max
    setrlimit(resource, &limit)
}

/// `write(2)`, under a name that does not collide with the method `write` of a type that calls it.
///
/// - Returns: The number of bytes written, or −1 with `errno`.
package func writeBytes(_ bytes: UnsafeRawBufferPointer, to descriptor: Int32) -> Int {
    write(descriptor, bytes.baseAddress, bytes.count)
}

/// Writes everything, and waits as long as that takes.
///
/// - Returns: The `errno` of a failed write; nil if everything was written.
package func writeAll(_ bytes: [UInt8], to descriptor: Int32) -> Int32? {
    var rest = bytes[...]
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { writeBytes($0, to: descriptor) }
        if count > 0 {
            rest = rest.dropFirst(count)
        } else if errno == EAGAIN {
            // Another process made the pipe non-blocking. Wait until it has room.
            var waiting = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
            poll(&waiting, 1, -1)
        } else if errno != EINTR {
            return errno
        }
    }
    return nil
}

/// Fills a new file, and renames it. A crash or a power cut leaves at `path` either the old file or the whole new one.
///
/// - Parameters:
///   - descriptor: The new file, which is empty. The caller chooses its owner and permissions, and closes it.
///   - new: Its path, in the same directory as `path`.
/// - Returns: True when the file is on the disk, or false with `errno`. In both cases, nothing is left at `new`.
package func writeAndRename(_ bytes: [UInt8], descriptor: Int32, from new: String, to path: String) -> Bool {
    guard writeAll(bytes, to: descriptor) == nil, flushToDisk(descriptor), rename(new, path) == 0 else {
        let code = errno
        unlink(new)  // a part of it would keep the last space of a full disk
        errno = code
        return false
    }
    // Without this, a power cut can undo the renaming. Not every directory can be read.
    let slash = path.utf8.lastIndex(of: UInt8(ascii: "/"))
    let folder = open(slash.map { String(decoding: path.utf8[...$0], as: UTF8.self) } ?? ".", O_RDONLY | O_CLOEXEC)
    guard folder >= 0 else { return true }
    defer { close(folder) }
    return flushToDisk(folder)
}

/// `fsync(2)`. A file system that does not offer it is no failure.
package func flushToDisk(_ descriptor: Int32) -> Bool { fsync(descriptor) == 0 || errno == EINVAL }

/// The names in a directory, including `.` and `..`, in no order. Nil with `errno` if it cannot be read.
package func names(inFolder path: String) -> [String]? {
    guard let folder = opendir(path) else { return nil }
    defer { closedir(folder) }
    var names: [String] = []
    while let entry = readdir(folder) {
        guard let name = entry.pointer(to: \.d_name) else { continue }
        names.append(String(cString: UnsafeRawPointer(name).assumingMemoryBound(to: CChar.self)))
    }
    return names
}

/// What the system knows about a file. It differs after every change of the file.
package struct FileStatus: Hashable, Sendable {
    package let permissions: UInt16
    package let isRegular: Bool
    package let isFolder: Bool
    package let owner: UInt32
    package let group: UInt32
    package let size: Int
    private let version: SIMD3<Int>

    /// Follows links. Nil with `errno` if there is no such file, or it cannot be reached.
    package init?(of path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        (isRegular, isFolder) = (status.st_mode & S_IFMT == S_IFREG, status.st_mode & S_IFMT == S_IFDIR)
        (permissions, owner, size) = (UInt16(status.st_mode & 0o777), status.st_uid, Int(status.st_size))
        group = status.st_gid
        version = [Int(truncatingIfNeeded: status.st_ino), status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
    }
}

/// A number that an open file keeps for its whole life, and that a copy of it does not have. That is the time of its creation, or its
/// inode if the file system does not keep that time. Inodes alone are not enough, because a new file often gets that of a deleted one.
package func birthmark(of descriptor: Int32) -> Int64? {
    let time = phi_creation_time(descriptor)
    if time != 0 { return time }
    var status = stat()
    return fstat(descriptor, &status) == 0 ? Int64(truncatingIfNeeded: status.st_ino) : nil
}

/// The first `size` bytes of a file, or all if it has fewer. Nil with `errno` if it cannot be read.
///
/// - Parameter waits: Whether to wait for the end of a pipe. Otherwise, a pipe gives only what it has now.
package func readBytes(of path: String, size: Int, waits: Bool = false) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC | (waits ? 0 : O_NONBLOCK))
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    var piece = [UInt8](repeating: 0, count: min(size, 65_536))
    while bytes.count < size {
        let count = read(descriptor, &piece, min(piece.count, size - bytes.count))
        if count > 0 {
            bytes += piece[..<count]
        } else if count == 0 || errno == EAGAIN && !bytes.isEmpty {
            break
        } else if errno != EINTR {
            return nil
        }
    }
    return bytes
}

/// The text of `readBytes`, as `String(fileBytes:)` gives it, but with its own line ends.
package func readText(of path: String, size: Int) -> String? {
    readBytes(of: path, size: size).map { String(fileBytes: $0, keepingLineEnds: true) }
}

/// What `errno` says, for people.
package var lastErrorText: String { String(cString: strerror(errno)) }

/// The value of an environment variable; nil if it is not set, or empty.
package func environmentValue(_ name: String) -> String? {
    getenv(name).flatMap { $0.pointee == 0 ? nil : String(cString: $0) }
}

/// How to let this process read a secret, and no other user.
package func adviceOnReading(secretIn path: String) -> String {
    let group = getgrgid(getegid()).map { String(cString: $0.pointee.gr_name) } ?? ""
    // All units of the package are in the group phi.
    guard ["phi", "phi-watch", "phi-probe", "phi-relay"].contains(group) else {
        return "give it to this user with 'chown \(geteuid()) \(path)'"
    }
    return "let the service read it with 'chown root:phi \(path); chmod 640 \(path)'"
}
