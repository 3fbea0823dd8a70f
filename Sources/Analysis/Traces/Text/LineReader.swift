import PhiArrivals
import PhiPlainText

/// Decodes a file and splits it into lines, with one reused buffer.
struct LineReader {
    static let maxLineLength = 1 << 20  // bytes
    private static let piece = 256 << 10  // bytes; it stays in the processor's cache

    private final class Storage {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: maxLineLength + piece, alignment: 64)
        deinit { buffer.deallocate() }
    }

    private(set) var number = 0  // number of the line read last; the first is 1
    /// Whether the line read last has no line end.
    private(set) var isUnfinished = false
    private let file: UnpackedFile
    private var text = TextStream()
    private let storage = Storage()
    private let buffer: UnsafeMutableRawBufferPointer
    private var unread = 0..<0  // in `buffer`
    private var searched = 0  // unread bytes that have no line end
    private var isAtEnd = false

    /// - Parameter file: At its start.
    init(_ file: UnpackedFile) {
        self.file = file
        buffer = storage.buffer
    }

    var encoding: String { text.encoding.rawValue }

    /// - Returns: The next line in UTF-8, which may have bytes that are no text. It is valid until the next call. Nil at the end.
    @inline(__always) mutating func next() throws(TraceError) -> UnsafeRawBufferPointer? {
        while true {
            let rest = UnsafeRawBufferPointer(rebasing: buffer[unread])
            let end = rest.firstIndex(ofByte: 0x0A, from: searched)
            guard isAtEnd || (end ?? .max) <= Self.maxLineLength else {
                try fill()
                continue
            }
            guard !rest.isEmpty else { return nil }
            let line = rest.part(0..<(end ?? rest.count))
            unread = unread.dropFirst(line.count + 1)
            searched = 0
            number += 1
            isUnfinished = end == nil
            return line
        }
    }

    /// Moves the unread bytes to the front and reads more behind them.
    private mutating func fill() throws(TraceError) {
        guard unread.count <= Self.maxLineLength else {
            throw TraceError("the line is longer than the maximum of 1 MiB", line: number + 1)
        }
        if unread.lowerBound > 0 { buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[unread])) }
        searched = unread.count
        let room = UnsafeMutableRawBufferPointer(rebasing: buffer[searched..<(searched + Self.piece)])
        do throws(TraceError) {
            let count = try text.read(into: room) { [file] room throws(TraceError) in try file.unpack(into: room) }
            unread = 0..<(searched + count)
            isAtEnd = count == 0
        } catch {
            throw TraceError(error.reason, line: number + 1)
        }
    }
}
