/// Turns the bytes of a text file into UTF-8 with LF at the end of each line.
///
/// - The input is UTF-8, or UTF-16 if its byte order mark says so.
/// - Bytes that are no text stay invalid in the output, so that they do no harm where they are not used. Whoever takes a name or a
///   setting from the output must validate it. Replacing them here with U+FFFD would make different names equal.
/// - LF, CRLF, and CR end a line.
/// - A byte order mark is dropped at the start of each line, since files are joined with `cat`.
///
/// The bytes can come in chunks of any size. A line is complete in the output as soon as its end was decoded.
package struct TextDecoder: Sendable {
    /// Nil until two bytes have come.
    package private(set) var encoding: TextEncoding?

    private let keepsLineEnds: Bool
    private var held: [UInt8] = []  // the start of a byte order mark or of a character
    private var previous: UInt8 = 0x0A  // the last byte of UTF-8 that was read, apart from byte order marks

    private static let byteOrderMark = Array("\u{FEFF}".utf8)

    /// - Parameter keepingLineEnds: Whether CR stays as it is.
    package init(keepingLineEnds: Bool = false) { keepsLineEnds = keepingLineEnds }

    /// The text of a whole file.
    package static func text(of bytes: [UInt8], keepingLineEnds: Bool = false) -> [UInt8] {
        var decoder = TextDecoder(keepingLineEnds: keepingLineEnds)
        var text: [UInt8] = []
        bytes.withUnsafeBytes { decoder.decode($0, into: &text) }
        decoder.finish(into: &text)
        return text
    }

    /// Appends the text of the next bytes.
    package mutating func decode(_ bytes: UnsafeRawBufferPointer, into text: inout [UInt8]) {
        guard held.isEmpty else {
            let joined = held + bytes
            held = []
            return joined.withUnsafeBytes { decode($0, into: &text) }
        }
        if encoding == nil, bytes.count >= 2 { encoding = TextEncoding(startingWith: bytes) }
        let used =
            switch encoding {
            case nil: 0
            case .utf8: append(utf8: bytes, to: &text)
            case .utf16LittleEndian, .utf16BigEndian: append(utf16: bytes, to: &text)
            }
        held += bytes[used...]
    }

    /// Appends what is left at the end of the input: a file of one byte, or a character that is cut off.
    package mutating func finish(into text: inout [UInt8]) {
        guard !held.isEmpty else { return }
        let rest = encoding == nil && held[0] < 0x80 ? held : [TextEncoding.strayByte]
        held = []
        _ = rest.withUnsafeBytes { append(utf8: $0, to: &text) }
    }

    /// Accepts the next bytes if they are their own text, which saves a copy.
    /// - Returns: False if they must be passed to `decode`.
    mutating func acceptUnchanged(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard encoding == .utf8, held.isEmpty, previous != 0x0D, let last = bytes.last,
            Self.endOfPlainRun(in: bytes, from: 0) == bytes.count
        else { return false }
        previous = last
        return true
    }

    /// - Returns: The number of bytes used. The others may be the start of a byte order mark.
    private mutating func append(utf8 bytes: UnsafeRawBufferPointer, to text: inout [UInt8]) -> Int {
        var offset = 0
        while offset < bytes.count {
            let end = previous == 0x0D ? offset : Self.endOfPlainRun(in: bytes, from: offset)
            if end > offset {
                text += UnsafeRawBufferPointer(rebasing: bytes[offset..<end]).assumingMemoryBound(to: UInt8.self)
                previous = bytes[end - 1]
                offset = end
                continue
            }
            let byte = bytes[offset]
            if byte == 0xEF, previous == 0x0A || previous == 0x0D {
                if bytes[offset...].starts(with: Self.byteOrderMark) {
                    offset += Self.byteOrderMark.count
                    continue
                }
                if Self.byteOrderMark.starts(with: bytes[offset...]) { break }
            }
            switch byte {
            case 0x0A where previous == 0x0D && !keepsLineEnds: break
            case 0x0D where !keepsLineEnds: text.append(0x0A)
            default: text.append(byte)
            }
            previous = byte
            offset += 1
        }
        return offset
    }

    /// - Returns: The number of bytes used. The others are the start of a character.
    private mutating func append(utf16 bytes: UnsafeRawBufferPointer, to text: inout [UInt8]) -> Int {
        let isBigEndian = encoding == .utf16BigEndian
        var units = (0..<bytes.count / 2).map { index in
            let unit = bytes.loadUnaligned(fromByteOffset: 2 * index, as: UInt16.self)
            return isBigEndian ? UInt16(bigEndian: unit) : UInt16(littleEndian: unit)
        }
        if let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
        var utf8: [UInt8] = []
        utf8.reserveCapacity(bytes.count)
        var codec = UTF16()
        var rest = units.makeIterator()
        while true {
            switch codec.decode(&rest) {
            case .scalarValue(let scalar) where scalar.isASCII: utf8.append(UInt8(ascii: scalar))
            case .scalarValue(let scalar): UTF8.encode(scalar) { utf8.append($0) }
            case .error: utf8.append(TextEncoding.strayByte)
            case .emptyInput:
                _ = utf8.withUnsafeBytes { append(utf8: $0, to: &text) }
                return 2 * units.count
            }
        }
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
    /// The text of a whole file, as `TextDecoder` reads it. Bytes that are no text become U+FFFD, so ask each name and setting in it
    /// whether it `isGarbled`.
    package init(fileBytes bytes: [UInt8], keepingLineEnds: Bool = false) {
        self.init(decoding: TextDecoder.text(of: bytes, keepingLineEnds: keepingLineEnds), as: UTF8.self)
    }
}
