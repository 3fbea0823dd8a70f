import PhiPlatform

/// A file of results, written in large blocks. The previous contents are kept until the first block is written or the
/// file is finished. The path `-` means standard output.
package struct OutputFile: ~Copyable {
    private let path: String
    private let descriptor: Int32
    private let isTerminal: Bool
    private var pending: [UInt8] = []
    private var isTruncated = false

    /// - Parameter sources: Input files, and files written already. The path must be none of them.
    package init(path: String, apartFrom sources: [String] = []) throws(CannotWrite) {
        let descriptor = try Self.open(path, apartFrom: sources)
        (self.path, self.descriptor) = (path, descriptor)
        isTerminal = isatty(descriptor) == 1
        isTruncated = path == "-"  // the shell may have opened it for appending
    }

    private static func open(_ path: String, apartFrom sources: [String]) throws(CannotWrite) -> Int32 {
        if path == "-" {
            guard Console.takeOutput() else { throw CannotWrite(path: "standard output", code: EEXIST) }
            return dup(STDOUT_FILENO)
        }
        let identity = identity(of: path)
        guard identity == nil || !sources.contains(where: { Self.identity(of: $0) == identity }) else {
            throw CannotWrite(path: path, code: EEXIST)
        }
        let descriptor = posixOpen(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw CannotWrite(path: path, code: errno) }
        return descriptor
    }

    deinit { close(descriptor) }

    /// Why files cannot be written to a folder, which need not exist yet; nil if they can.
    package static func obstacle(to folder: String) -> CannotWrite? {
        var existing = folder
        var status = stat()
        while stat(existing, &status) != 0, errno == ENOENT, let parent = parent(of: existing) { existing = parent }
        var probe = Array("\(existing)/phi-check-XXXXXX".utf8CString)
        guard mkdtemp(&probe) != nil else { return CannotWrite(path: folder, code: errno) }
        rmdir(probe)
        return nil
    }

    /// Nil for the root and for the working directory.
    private static func parent(of path: String) -> String? {
        guard path != "/", path != "." else { return nil }
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// Device and inode of a regular file; nil for anything else, and for a missing file.
    private static func identity(of path: String) -> [UInt64]? {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        return [UInt64(status.st_dev), UInt64(status.st_ino)]
    }

    package mutating func write(_ text: String) throws(CannotWrite) {
        if isTerminal { pending += TerminalSafety.text(text) } else { pending += text.utf8 }
        if pending.count > 65_536 { try flush() }
    }

    /// Writes the remaining text. Without this call, an error in the last block would go unnoticed.
    package mutating func finish() throws(CannotWrite) { try flush() }

    private mutating func flush() throws(CannotWrite) {
        if !isTruncated {
            // `ftruncate` fails with EINVAL for anything but a regular file, where it is not needed.
            guard ftruncate(descriptor, 0) == 0 || errno == EINVAL else { throw CannotWrite(path: path, code: errno) }
            isTruncated = true
        }
        if let code = Console.write(pending, to: descriptor) {
            if code == EPIPE, path == "-" { exit(128 + SIGPIPE) }
            throw CannotWrite(path: path, code: code)
        }
        pending.removeAll(keepingCapacity: true)
    }
}

package struct CannotWrite: Error, CustomStringConvertible {
    package let path: String
    package let code: Int32

    package init(path: String, code: Int32) {
        self.path = path
        self.code = code
    }

    package var description: String {
        let reason =
            code == EEXIST ? "this command already uses the file; name another one" : String(cString: strerror(code))
        return "cannot write \(path): \(reason)"
    }
}

private func posixOpen(_ path: String, _ flags: Int32, _ mode: mode_t) -> Int32 { open(path, flags, mode) }
