import PhiArrivals

/// The unpacked bytes of a trace, in pieces of any length.
final class ByteReader {
    static let maxPiece = 1 << 20  // bytes

    /// The name of the file in messages.
    let file: String
    private var source: UnpackedFile
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: maxPiece, alignment: 64)
    private var unread = 0..<0  // in `buffer`

    /// - Parameter path: A file, a named pipe, or `-` for standard input.
    init(path: String) throws(TraceError) {
        let file = path == "-" ? "standard input" : path
        do { source = try UnpackedFile(path: path) } catch { throw TraceError(file: file, reason: error.reason) }
        self.file = file
    }
    deinit { buffer.deallocate() }

    /// The share of the file that was read so far, 0 ... 1; nil if its length is unknown, as for a pipe.
    var share: Double? { source.share }
    /// The time of the last change, in Unix seconds.
    var modified: Int64 { source.modified }

    /// - Parameter count: At most `maxPiece`.
    /// - Returns: Fewer bytes only at the end of the file. They are valid until the next call.
    func take(_ count: Int) throws(MalformedLine) -> UnsafeRawBufferPointer {
        let count = min(max(0, count), Self.maxPiece)
        while unread.count < count, try fill() {}
        let piece = unread.prefix(count)
        unread = piece.upperBound..<unread.upperBound
        return UnsafeRawBufferPointer(rebasing: buffer[piece])
    }

    /// - Returns: Whether the file had that many bytes.
    func skip(_ count: Int) throws(MalformedLine) -> Bool {
        var left = count
        while left > 0 {
            let taken = try take(left).count
            guard taken > 0 else { return false }
            left -= taken
        }
        return true
    }

    /// The first 512 bytes, or fewer if the file or its first line ends. Damage is left for the next reading to report.
    func magic() throws(TraceError) -> [UInt8] {
        func isEnough() -> Bool { unread.count >= 512 || (unread.count >= 8 && buffer[unread].contains(0x0A)) }
        while !isEnough(), (try? fill()) == true {}
        let magic = Array(buffer[unread].prefix(512))
        try rewind()
        return magic
    }

    /// Reads without a copy, instead of `take`.
    ///
    /// - Returns: The number of bytes of `room` that were filled; 0 at the end.
    func read(into room: UnsafeMutableRawBufferPointer) throws(Unreadable) -> Int { try source.unpack(into: room) }

    /// - Parameter isLast: Whether no further rewind follows, so that the bytes of a pipe need not be kept.
    func rewind(isLast: Bool = false) throws(TraceError) {
        unread = 0..<0
        do { try source.rewind(isLast: isLast) } catch { throw TraceError(file: file, reason: error.reason) }
    }

    /// - Returns: False at the end.
    private func fill() throws(MalformedLine) -> Bool {
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[unread]))
        unread = 0..<unread.count
        do {
            let count = try source.unpack(into: UnsafeMutableRawBufferPointer(rebasing: buffer[unread.count...]))
            unread = 0..<(unread.count + count)
            return count > 0
        } catch {
            throw MalformedLine(error.reason)
        }
    }
}
