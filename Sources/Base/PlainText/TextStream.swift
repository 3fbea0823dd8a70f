/// Reads text from a source of bytes, as `TextDecoder` does, in bounded memory. ASCII with LF is not copied.
package struct TextStream: Sendable {
    private var decoder = TextDecoder()
    private var text: [UInt8] = []
    private var delivered = 0  // bytes of `text`
    private var isAtEnd = false

    package init() {}

    package var encoding: TextEncoding { decoder.encoding ?? .utf8 }

    /// Fills the start of a buffer, which must not be empty, with the next text. It may end within a character.
    ///
    /// - Parameter source: Fills the start of the buffer that it is given, and returns the number of bytes; 0 at the end.
    /// - Returns: The number of bytes; 0 at the end.
    package mutating func read<Failure>(
        into buffer: UnsafeMutableRawBufferPointer, from source: (UnsafeMutableRawBufferPointer) throws(Failure) -> Int
    ) throws(Failure) -> Int {
        while delivered == text.count, !isAtEnd {
            text.removeAll(keepingCapacity: true)
            delivered = 0
            let bytes = UnsafeRawBufferPointer(rebasing: buffer[..<(try source(buffer))])
            if decoder.acceptUnchanged(bytes) { return bytes.count }
            isAtEnd = bytes.isEmpty
            if isAtEnd { decoder.finish(into: &text) } else { decoder.decode(bytes, into: &text) }
        }
        let count = min(buffer.count, text.count - delivered)
        text.withUnsafeBytes {
            buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[delivered..<delivered + count]))
        }
        delivered += count
        return count
    }
}
