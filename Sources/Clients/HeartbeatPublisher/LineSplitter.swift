import PhiPlainText

/// Splits a stream of bytes into lines, as `TextDecoder` reads them, in bounded memory.
struct LineSplitter {
    /// In bytes. Of a longer line only this many are kept, and `isTooLong` says so.
    static let maxLength = 65_536

    struct Line: Equatable {
        var bytes: [UInt8]
        var isTooLong = false
    }
    private var rest = Line(bytes: [])
    private var decoder = TextDecoder()

    /// - Returns: The lines that end in these bytes, without their ends.
    mutating func split(_ bytes: UnsafeRawBufferPointer) -> [Line] {
        var text: [UInt8] = []
        decoder.decode(bytes, into: &text)
        return lines(of: text)
    }

    /// The lines that are left at the end of the stream. The last needs no line end.
    mutating func finish() -> [Line] {
        var text: [UInt8] = []
        decoder.finish(into: &text)
        return lines(of: text) + (rest.bytes.isEmpty ? [] : [end()])
    }

    private mutating func lines(of text: [UInt8]) -> [Line] {
        var lines: [Line] = []
        for (index, part) in text.split(separator: 0x0A, omittingEmptySubsequences: false).enumerated() {
            if index > 0 { lines.append(end()) }
            let room = Self.maxLength - rest.bytes.count
            rest.bytes.append(contentsOf: part.prefix(room))
            if part.count > room { rest.isTooLong = true }
        }
        return lines
    }

    private mutating func end() -> Line {
        defer { rest = Line(bytes: []) }
        return rest
    }
}
