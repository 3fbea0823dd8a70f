import PhiPlatform

/// Keeps other processes from using the same files, as long as this value lives. The lock file has the ID of the process.
package final class FileLock: Sendable {
    package enum Failure: Error, Hashable {
        /// Another process has the lock. It may not have written its ID.
        case inUse(process: Int32?)
        /// The lock file cannot be created or opened, with this `errno`.
        case cannotOpen(Int32)
        case cannotLock(Int32)

        package var isDiskFull: Bool { self == .cannotOpen(ENOSPC) || self == .cannotOpen(EDQUOT) }

        /// - Parameter advice: The sentence for a lock that is in use.
        package func reason(ifInUse advice: String) -> String {
            switch self {
            case .inUse: advice
            case .cannotOpen(let code): String(cString: strerror(code))
            case .cannotLock(let code): "cannot lock it: \(String(cString: strerror(code)))"
            }
        }
    }
    package let descriptor: Int32

    package init(path: String, permissions: mode_t = 0o600) throws(Failure) {
        // Child processes must not inherit the lock.
        var file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, permissions)
        let code = errno
        // A disk becomes read-only after errors.
        if file < 0, code == EROFS { file = open(path, O_RDONLY | O_CLOEXEC) }
        guard file >= 0 else { throw .cannotOpen(code) }
        guard flock(file, LOCK_EX | LOCK_NB) == 0 else {
            let code = errno
            defer { close(file) }
            throw code == EWOULDBLOCK ? .inUse(process: Self.process(in: file)) : .cannotLock(code)
        }
        descriptor = file
        // This is only for the error messages of other processes, and a full disk may refuse it.
        let line = Array("\(getpid())\n".utf8)
        if ftruncate(file, 0) == 0 { _ = pwrite(file, line, line.count, 0) }
    }
    deinit { close(descriptor) }

    private static func process(in file: Int32) -> Int32? {
        var bytes = [UInt8](repeating: 0, count: 16)
        let count = pread(file, &bytes, bytes.count, 0)
        return Int32(String(decoding: bytes.prefix(max(0, count)).prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self))
    }
}
