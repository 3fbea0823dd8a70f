import PhiArrivals

/// The lines of a file by which its format is recognised: the first ones, or those after a long preamble.
struct TraceHead {
    static let maxLines = 200
    static let maxBytes = 4 << 20
    private static let maxPreamble = 100_000  // lines
    /// A header may stand so many lines above the first time.
    private static let linesOfHeader = 3

    /// In UTF-8, without line ends. Empty lines are included.
    var lines: [[UInt8]] = []
    /// The number of lines before these.
    var offset = 0

    /// What `meaning` makes of each line that is neither blank nor a comment. It must not keep the bytes.
    func meanings<Meaning>(_ meaning: (UnsafeRawBufferPointer) -> Meaning) -> [Meaning] {
        lines.compactMap { line in line.withUnsafeBytes { $0.isRemark ? nil : .some(meaning($0)) } }
    }

    /// Whether fewer than a tenth of the lines show a time.
    var mayBePreamble: Bool { lines.count(where: Self.showsTime) * 10 < lines.count && lines.count > 20 }

    /// The lines from the first place on where times follow each other closely.
    ///
    /// - Parameter reader: It has read the lines of this head.
    /// - Returns: Nil if there is no such place.
    func afterPreamble(readingOn reader: inout LineReader) throws(TraceError) -> TraceHead? {
        var all = lines
        var size = 0
        var timed = all.indices.filter { Self.showsTime(all[$0]) }
        while timed.count < Self.maxLines, all.count < Self.maxPreamble, size < 2 * Self.maxBytes,
            let line = try reader.next()
        {
            all.append(Array(line))
            size += line.count
            if Self.showsTime(all[all.count - 1]) { timed.append(all.count - 1) }
        }
        let run = min(Self.maxLines / 10, timed.count / 2)
        let first = zip(timed, timed.dropFirst(run)).first { start, end in run > 1 && end - start <= 8 * run }
        guard let start = first.map({ max(0, $0.0 - Self.linesOfHeader) }) else { return nil }
        return TraceHead(lines: Array(all[start...].prefix(Self.maxLines)), offset: start)
    }

    private static func showsTime(_ line: [UInt8]) -> Bool {
        line.withUnsafeBytes { $0.showsClock || $0.showsUnixTime }
    }
}

extension UnsafeRawBufferPointer {
    /// Whether the text has digits such as `3:05:07`.
    var showsClock: Bool {
        indices.dropLast(6).contains { start in
            self[start + 1] == UInt8(ascii: ":") && self[start + 4] == UInt8(ascii: ":")
                && [0, 2, 3, 5, 6].allSatisfy { self[start + $0].isDecimalDigit }
        }
    }

    fileprivate var showsUnixTime: Bool {
        let numbers = prefix(256).split { !$0.isDecimalDigit && $0 != UInt8(ascii: ".") }
        return numbers.contains { number in
            let whole = wholeNumber(UnsafeRawBufferPointer(rebasing: number.prefix(while: \.isDecimalDigit)))
            return whole.flatMap(TimeColumn.unitSince1970) != nil
        }
    }
}
