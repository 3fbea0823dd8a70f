/// Splits a stream of bytes into lines, in bounded memory.
struct LineSplitter {
    /// In bytes. Of a longer line only this many are kept, and `isTooLong` says so.
    static let maxLength = 65_536

    struct Line: Equatable {
        var bytes: [UInt8]
        var isTooLong = false
    }
    private var rest = Line(bytes: [])

    /// - Returns: The lines that end in these bytes, without LF or CRLF.
    mutating func split(_ bytes: UnsafeRawBufferPointer) -> [Line] {
        var lines: [Line] = []
        for (index, part) in bytes.split(separator: 0x0A, omittingEmptySubsequences: false).enumerated() {
            if index > 0 { lines.append(end()) }
            let room = Self.maxLength - rest.bytes.count
            rest.bytes.append(contentsOf: part.prefix(room))
            if part.count > room { rest.isTooLong = true }
        }
        return lines
    }

    /// The last line, if it has no end; nil if nothing is left.
    mutating func finish() -> Line? { rest.bytes.isEmpty ? nil : end() }

    private mutating func end() -> Line {
        defer { rest = Line(bytes: []) }
        if rest.bytes.last == 0x0D, !rest.isTooLong { rest.bytes.removeLast() }
        return rest
    }
}
