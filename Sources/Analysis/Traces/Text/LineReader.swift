import PhiArrivals
import PhiPlainText
import PhiPlatform

/// One line in UTF-8, without its end. It may have bytes that are no text.
struct Line {
    enum Ending { case newline, endOfFile }

    var bytes: UnsafeRawBufferPointer  // valid until the next line is read
    var ending: Ending
}

/// Decodes a file and splits it into lines, with one reused buffer.
struct LineReader {
    static let maxLineLength = 1 << 20  // bytes
    private static let piece = 256 << 10  // bytes; it stays in the processor's cache

    private final class Storage {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: maxLineLength + piece, alignment: 64)
        deinit { buffer.deallocate() }
    }

    private(set) var number = 0  // number of the line read last; the first is 1
    let bytes: ByteReader
    private var text = TextStream()
    private let storage = Storage()
    private let buffer: UnsafeMutableRawBufferPointer
    private var unread = 0..<0  // in `buffer`
    private var searched = 0  // unread bytes that have no line end
    private var isAtEnd = false

    /// - Parameter bytes: At the start of the file.
    init(_ bytes: ByteReader) {
        self.bytes = bytes
        buffer = storage.buffer
    }

    var encoding: String { text.encoding.rawValue }

    /// - Returns: The next line; nil at the end.
    @inline(__always) mutating func next() throws(TraceError) -> Line? {
        while true {
            let rest = UnsafeRawBufferPointer(rebasing: buffer[unread])
            if let length = rest.firstIndex(ofByte: 0x0A, from: searched), length <= Self.maxLineLength {
                unread = (unread.lowerBound + length + 1)..<unread.upperBound
                searched = 0
                number += 1
                return Line(bytes: UnsafeRawBufferPointer(rebasing: rest[..<length]), ending: .newline)
            }
            guard isAtEnd else {
                try fill()
                continue
            }
            guard !rest.isEmpty else { return nil }
            unread = unread.upperBound..<unread.upperBound
            searched = 0
            number += 1
            return Line(bytes: rest, ending: .endOfFile)
        }
    }

    /// Moves the unread bytes to the front and reads more behind them.
    private mutating func fill() throws(TraceError) {
        guard unread.count <= Self.maxLineLength else {
            throw TraceError(file: bytes.file, line: number + 1, reason: "the line is longer than the maximum of 1 MiB")
        }
        if unread.lowerBound > 0 { buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[unread])) }
        searched = unread.count
        let room = UnsafeMutableRawBufferPointer(rebasing: buffer[searched..<(searched + Self.piece)])
        do throws(Unreadable) {
            let count = try text.read(into: room) { [bytes] room throws(Unreadable) in try bytes.read(into: room) }
            unread = 0..<(searched + count)
            isAtEnd = count == 0
        } catch {
            throw TraceError(file: bytes.file, line: number + 1, reason: error.reason)
        }
    }
}

extension UnsafeRawBufferPointer {
    @inline(__always) func firstIndex(ofByte byte: UInt8, from start: Int = 0) -> Int? {
        guard start < count, let baseAddress, let found = memchr(baseAddress + start, CInt(byte), count - start) else {
            return nil
        }
        return UnsafeRawPointer(found) - baseAddress
    }
}
