import PhiCLinux

/// A few file descriptors to wait for with poll(2), each in a slot. A negative one is skipped.
package struct WatchedFiles {
    private var files: [pollfd] = []

    package init() {}

    package var count: Int { files.count }

    package mutating func append(_ descriptor: Int32) {
        files.append(pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0))
    }
    package mutating func replace(_ slot: Int, with descriptor: Int32) { files[slot].fd = descriptor }

    /// Whether the last wait found bytes, an end, or an error.
    package subscript(isReadable slot: Int) -> Bool {
        get { files[slot].revents != 0 }
        set { files[slot].revents = newValue ? Int16(POLLIN) : 0 }
    }
    package var readableCount: Int { files.count { $0.revents != 0 } }

    /// Waits until a file is readable, the time is over, or a signal comes.
    ///
    /// - Parameters:
    ///   - nanoseconds: Nil waits for ever.
    ///   - isExact: Whether the time is not rounded up to milliseconds. It then stands still while the process is stopped.
    /// - Returns: The `errno` of a failure, or 0.
    package mutating func wait(for nanoseconds: Int64?, isExact: Bool) -> Int32 {
        let result: Int32
        if isExact, let nanoseconds, nanoseconds > 0 {
            result = pollExactly(for: nanoseconds)
        } else {
            let milliseconds = nanoseconds.map { $0 > 0 ? Int32(clamping: ($0 - 1) / 1_000_000 + 1) : 0 }
            result = poll(&files, nfds_t(files.count), milliseconds ?? -1)
        }
        guard result < 0 else { return 0 }
        let code = errno
        for slot in files.indices { files[slot].revents = 0 }
        return code == EINTR ? 0 : code
    }

    private mutating func pollExactly(for nanoseconds: Int64) -> Int32 {
        let time = timespec(tv_sec: Int(nanoseconds / 1_000_000_000), tv_nsec: Int(nanoseconds % 1_000_000_000))
        return phi_poll_exactly(&files, UInt(files.count), time)
    }
}
