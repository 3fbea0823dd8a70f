import PhiArrivals

/// Gives the bytes of a binary file in pieces of any length.
final class ByteReader {
    static let maxPiece = 1 << 20  // bytes

    private let file: UnpackedFile
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: maxPiece, alignment: 64)
    private var unread = 0..<0  // in `buffer`

    /// - Parameter file: At its start.
    init(_ file: UnpackedFile) { self.file = file }
    deinit { buffer.deallocate() }

    /// - Parameter count: At most `maxPiece`.
    /// - Returns: Fewer bytes only at the end of the file. They are valid until the next call.
    func take(_ count: Int) throws(TraceError) -> UnsafeRawBufferPointer {
        let count = min(max(0, count), Self.maxPiece)
        while unread.count < count, try fill() {}
        let piece = unread.prefix(count)
        unread = piece.upperBound..<unread.upperBound
        return UnsafeRawBufferPointer(rebasing: buffer[piece])
    }

    /// The first 512 bytes, or fewer if the file or its first line ends. Damage is left for the next reading to report.
    func magic() -> [UInt8] {
        func isEnough() -> Bool { unread.count >= 512 || (unread.count >= 8 && buffer[unread].contains(0x0A)) }
        while !isEnough(), (try? fill()) == true {}
        return Array(buffer[unread].prefix(512))
    }

    /// - Returns: False at the end.
    private func fill() throws(TraceError) -> Bool {
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[unread]))
        unread = 0..<unread.count
        let count = try file.unpack(into: UnsafeMutableRawBufferPointer(rebasing: buffer[unread.count...]))
        unread = 0..<(unread.count + count)
        return count > 0
    }
}
