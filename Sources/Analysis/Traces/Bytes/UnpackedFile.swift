import PhiArrivals
import PhiCZlib
import PhiPlatform

/// The bytes of a file, decompressed if the file is gzip.
///
/// zlib's `gzread` also reads both kinds. However, it loses bytes that it decompressed just before damage, and it
/// treats anything that follows a member as the end of the file, such as the damaged start of the next member. This
/// type returns every valid byte, and then the error.
final class UnpackedFile {
    /// Beyond `anyRatioUpTo` bytes, gzip data may unpack to this many times its size. Traces reach a tenth of that.
    static let maxRatio = 250
    private static let anyRatioUpTo = 32 << 20

    private var file: RawFile
    private let input: UnsafeMutableRawBufferPointer
    private let stream: UnsafeMutablePointer<z_stream>  // its state points back at it, so it must not move
    private var isPacked: Bool?  // nil: nothing was read yet
    private var isInsideMember = false  // a packed file consists of one or more gzip members
    private var isAtEnd = false
    private var damage: TraceError?
    private var unpacked = 0  // bytes

    /// - Parameter path: A file, a named pipe, or `-` for standard input.
    init(path: String) throws(TraceError) {
        let file = try RawFile(path: path)
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        stream.initialize(to: z_stream())
        let gzipOnly = MAX_WBITS + 16
        guard inflateInit2_(stream, gzipOnly, ZLIB_VERSION, CInt(MemoryLayout<z_stream>.size)) == Z_OK else {
            stream.deallocate()
            throw TraceError(
                "cannot be unpacked: zlib \(String(cString: zlibVersion())) has too little memory, or is "
                    + "another version than phi was built with")
        }
        input = .allocate(byteCount: 64 << 10, alignment: 64)
        self.file = file
        self.stream = stream
    }
    deinit {
        inflateEnd(stream)
        stream.deallocate()
        input.deallocate()
    }

    /// The share of the file, compressed, that was read so far, 0 ... 1; nil if its length is unknown.
    var share: Double? { file.share }
    var modified: Int64 { file.modified }

    /// - Parameter isLast: Whether no further rewind follows, so that the bytes of a pipe need not be kept.
    func rewind(isLast: Bool = false) throws(TraceError) {
        try file.rewind(isLast: isLast)
        stream.pointee.avail_in = 0
        (isInsideMember, isAtEnd, damage, unpacked) = (false, false, nil, 0)
    }

    /// Reads the next bytes.
    ///
    /// - Returns: The number of bytes of `buffer` that were filled; 0 at the end. The buffer must not be empty.
    func unpack(into buffer: UnsafeMutableRawBufferPointer) throws(TraceError) -> Int {
        while true {
            if let damage { throw damage }
            if stream.pointee.avail_in == 0, !isAtEnd { try fill() }
            if stream.pointee.avail_in == 0, !isInsideMember { return 0 }
            // No text trace begins with this control character, so a file that does is assumed to be gzip, even if it
            // is damaged.
            let isPacked = self.isPacked ?? (input[0] == 0x1F)
            self.isPacked = isPacked
            let count = isPacked ? inflateNext(into: buffer) : copy(into: buffer)
            if count > 0 { return count }
        }
    }

    private func fill() throws(TraceError) {
        let count = try file.read(into: input)
        isAtEnd = count == 0
        stream.pointee.next_in = input.baseAddress?.assumingMemoryBound(to: Bytef.self)
        stream.pointee.avail_in = uInt(count)
    }

    private func copy(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(buffer.count, Int(stream.pointee.avail_in))
        guard let next = stream.pointee.next_in else { return 0 }
        buffer.copyMemory(from: UnsafeRawBufferPointer(start: next, count: count))
        stream.pointee.next_in = next + count
        stream.pointee.avail_in -= uInt(count)
        return count
    }

    private func inflateNext(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        if !isInsideMember { inflateReset(stream) }
        isInsideMember = true
        stream.pointee.next_out = buffer.baseAddress?.assumingMemoryBound(to: Bytef.self)
        stream.pointee.avail_out = uInt(buffer.count)
        switch inflate(stream, Z_NO_FLUSH) {
        case Z_OK: break
        case Z_STREAM_END: isInsideMember = false
        case Z_BUF_ERROR where isAtEnd: damage = TraceError("the gzip data ends early: the file is truncated")
        case Z_BUF_ERROR: break  // needs more input
        default:
            let message = stream.pointee.msg.map { String(cString: $0) } ?? "unknown error"
            damage = TraceError("the gzip data is damaged: \(message)")
        }
        let count = buffer.count - Int(stream.pointee.avail_out)
        unpacked += count
        if unpacked > Self.anyRatioUpTo, unpacked / Self.maxRatio > file.position {
            damage = TraceError(
                "the gzip data unpacks to more than \(Self.maxRatio) times its size, the maximum: "
                    + "if it is a trace, unpack it first")
        }
        return count
    }
}
