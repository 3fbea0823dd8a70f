/// Turns the bytes of a text file, as any editor saves it, into valid UTF-8 with LF at the end of each line.
///
/// - The input is UTF-8, UTF-16, or UTF-32 with a byte order mark. In UTF-8, a byte that belongs to no character is read as
///   Windows-1252. In the others, it becomes U+FFFD. So decoding never fails, and gives at most three bytes for one.
/// - LF, CRLF, and CR end a line.
/// - A byte order mark is dropped at the start of each line, since files are joined with `cat`.
///
/// The bytes can come in chunks of any size. A line is complete in the output as soon as its end was decoded.
package struct TextDecoder: Sendable {
    /// As far as the input has shown it.
    package private(set) var encoding = TextEncoding.utf8

    private let keepsLineEnds: Bool
    private var isEncodingKnown = false
    private var held: [UInt8] = []  // the start of the file until the encoding is known, then part of a character
    private var previous: UInt32 = 0x0A  // the last character of the input

    /// - Parameter keepingLineEnds: Whether CR stays as it is.
    package init(keepingLineEnds: Bool = false) { keepsLineEnds = keepingLineEnds }

    /// Appends the text of the next bytes.
    package mutating func decode(_ bytes: UnsafeRawBufferPointer, into text: inout [UInt8]) {
        if isEncodingKnown, held.isEmpty {
            held += bytes[convert(bytes, isLast: false, into: &text)...]
            return
        }
        held += bytes
        let endsLine = held.count > 1 && held.contains { $0 == 0x0A || $0 == 0x0D }
        if isEncodingKnown || endsLine || held.count >= TextEncoding.sampleSize {
            convertHeld(isLast: false, into: &text)
        }
    }

    /// Appends what is left at the end of the input.
    package mutating func finish(into text: inout [UInt8]) { convertHeld(isLast: true, into: &text) }

    /// Accepts the next bytes if they are their own text, which saves a copy.
    /// - Returns: False if they must be passed to `decode`.
    mutating func acceptUnchanged(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard isEncodingKnown, encoding.unitSize == 1, held.isEmpty, previous != 0x0D, let last = bytes.last,
            Self.endOfPlainRun(in: bytes, from: 0) == bytes.count
        else { return false }
        previous = UInt32(last)
        return true
    }

    private mutating func convertHeld(isLast: Bool, into text: inout [UInt8]) {
        let bytes = held
        if !isEncodingKnown { encoding = TextEncoding(startingWith: bytes) }
        isEncodingKnown = true
        let used = bytes.withUnsafeBytes { convert($0, isLast: isLast, into: &text) }
        held = Array(bytes[used...])
    }

    /// - Returns: The number of bytes used. The others are the start of a character.
    private mutating func convert(_ bytes: UnsafeRawBufferPointer, isLast: Bool, into text: inout [UInt8]) -> Int {
        let isNarrow = encoding.unitSize == 1
        var offset = 0
        while offset < bytes.count {
            let end = isNarrow && previous != 0x0D ? Self.endOfPlainRun(in: bytes, from: offset) : offset
            if end > offset {
                text.append(
                    contentsOf: UnsafeRawBufferPointer(rebasing: bytes[offset..<end]).assumingMemoryBound(
                        to: UInt8.self))
                previous = UInt32(bytes[end - 1])
                offset = end
                continue
            }
            let next =
                isNarrow ? narrow(at: offset, in: bytes, isLast: isLast) : wide(at: offset, in: bytes, isLast: isLast)
            guard let (scalar, size) = next else { break }
            append(scalar, to: &text)
            offset += size
        }
        return offset
    }

    private mutating func append(_ scalar: UInt32, to text: inout [UInt8]) {
        switch scalar {
        case 0xFEFF where previous == 0x0A || previous == 0x0D: return
        case 0x0A where previous == 0x0D && !keepsLineEnds: break
        case 0x0D where !keepsLineEnds: text.append(0x0A)
        case ..<0x80: text.append(UInt8(scalar))
        default: UTF8.encode(Unicode.Scalar(scalar) ?? "\u{FFFD}") { text.append($0) }
        }
        previous = scalar
    }

    /// The next character of UTF-8 (RFC 3629, section 4) or Windows-1252; nil if more bytes must come.
    private mutating func narrow(at offset: Int, in bytes: UnsafeRawBufferPointer, isLast: Bool) -> (UInt32, size: Int)?
    {
        let first = bytes[offset]
        guard first >= 0x80 else { return (UInt32(first), 1) }
        let size = (~first).leadingZeroBitCount
        var scalar = UInt32(first & (0x7F >> size))
        var count = 1
        if (2...4).contains(size) {
            while count < size, offset + count < bytes.count, bytes[offset + count] & 0xC0 == 0x80 {
                scalar = scalar << 6 | UInt32(bytes[offset + count] & 0x3F)
                count += 1
            }
            if count == size, Unicode.Scalar(scalar).map(UTF8.width) == size { return (scalar, size) }
            if count < size, offset + count == bytes.count, !isLast { return nil }
        }
        encoding = .windows1252
        return (TextEncoding.scalar(ofWindows1252: first), 1)
    }

    /// The next character of UTF-16 or UTF-32, which may be invalid; nil if more bytes must come.
    private func wide(at offset: Int, in bytes: UnsafeRawBufferPointer, isLast: Bool) -> (UInt32, size: Int)? {
        let (size, left) = (encoding.unitSize, bytes.count - offset)
        guard left >= size else { return isLast ? (0xFFFD, left) : nil }
        let first = encoding.unit(at: offset, in: bytes)
        guard size == 2, (0xD800..<0xDC00).contains(first) else { return (first, size) }
        guard left >= 4 else { return isLast ? (0xFFFD, left) : nil }
        let second = encoding.unit(at: offset + 2, in: bytes)
        guard (0xDC00..<0xE000).contains(second) else { return (first, 2) }
        return (0x10000 + (first - 0xD800) << 10 + (second - 0xDC00), 4)
    }

    /// The offset of the next byte that is CR or not ASCII; the count if there is none.
    private static func endOfPlainRun(in bytes: UnsafeRawBufferPointer, from start: Int) -> Int {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var offset = start
        while offset &+ 8 <= bytes.count {
            // In a word of ASCII, only a CR gives a zero byte here, and only a zero byte borrows.
            let word = bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            guard (word | ((word ^ (ones &* 0x0D)) &- ones)) & (ones &* 0x80) == 0 else { break }
            offset &+= 8
        }
        while offset < bytes.count, bytes[offset] < 0x80, bytes[offset] != 0x0D { offset += 1 }
        return offset
    }
}

extension String {
    /// The text of a whole file, as `TextDecoder` reads it.
    package init(fileBytes bytes: [UInt8], keepingLineEnds: Bool = false) {
        var decoder = TextDecoder(keepingLineEnds: keepingLineEnds)
        var text: [UInt8] = []
        bytes.withUnsafeBytes { decoder.decode($0, into: &text) }
        decoder.finish(into: &text)
        self.init(decoding: text, as: UTF8.self)
    }
}
