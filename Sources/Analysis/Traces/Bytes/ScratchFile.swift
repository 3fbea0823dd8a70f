import PhiArrivals
import PhiPlatform

/// Bytes that are appended and read again: in memory while they are few, and then in a temporary file without a name.
final class ScratchFile {
    static let maxLength = 64 << 30  // bytes
    private static let maxInMemory = 4 << 20  // bytes

    private(set) var length = 0
    private var held: [UInt8] = []
    private var descriptor: CInt = -1
    private let folder = environmentValue("TMPDIR") ?? "/tmp"

    deinit { if descriptor >= 0 { close(descriptor) } }

    func append(_ bytes: UnsafeRawBufferPointer) throws(TraceError) {
        guard length + bytes.count <= Self.maxLength else {
            throw TraceError("it needs a temporary file above the maximum of 64 GiB: split the trace")
        }
        if descriptor < 0, length + bytes.count > Self.maxInMemory { try moveToDisk() }
        if descriptor < 0 { held += bytes } else { try store(bytes) }
        length += bytes.count
    }

    /// - Returns: The number of bytes of `buffer` that were filled: all, unless the end comes first.
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(TraceError) -> Int {
        let count = min(buffer.count, length - offset)
        guard descriptor >= 0, let start = buffer.baseAddress else {
            held.withUnsafeBytes {
                buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[offset...].prefix(count)))
            }
            return count
        }
        var done = 0
        while done < count {
            let found = pread(descriptor, start + done, count - done, off_t(offset + done))
            guard found > 0 || (found < 0 && errno == EINTR) else { throw failure }
            done += max(0, found)
        }
        return count
    }

    private func moveToDisk() throws(TraceError) {
        var path = Array((folder + "/phi-XXXXXX").utf8CString)
        descriptor = mkstemp(&path)
        guard descriptor >= 0 else { throw failure }
        unlink(path)
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        try held.withUnsafeBytes { bytes in Result { () throws(TraceError) in try store(bytes) } }.get()
        held = []
    }

    private func store(_ bytes: UnsafeRawBufferPointer) throws(TraceError) {
        var done = 0
        while done < bytes.count, let start = bytes.baseAddress {
            let written = write(descriptor, start + done, bytes.count - done)
            guard written > 0 || (written < 0 && errno == EINTR) else { throw failure }
            done += max(0, written)
        }
    }

    private var failure: TraceError {
        TraceError(
            "cannot use a temporary file in \(folder): \(lastErrorText); "
                + "set TMPDIR to a directory with more free space")
    }
}
