/// How the bytes of a file stand for text.
package enum TextEncoding: String, Sendable {
    case utf8 = "UTF-8"
    /// Not all of the text is UTF-8. Each byte that is not stands for its character in Windows-1252.
    case windows1252 = "Windows-1252"
    case utf16LittleEndian = "UTF-16LE"
    case utf16BigEndian = "UTF-16BE"
    case utf32LittleEndian = "UTF-32LE"
    case utf32BigEndian = "UTF-32BE"

    /// The number of bytes at the start of a file that decide its encoding.
    static let sampleSize = 512

    /// By the byte order mark. Without one, by zero bytes: UTF-8 text has none, and UTF-16 has one in each ASCII character.
    init(startingWith bytes: [UInt8]) {
        let marks: [(TextEncoding, [UInt8])] = [
            (.utf32LittleEndian, [0xFF, 0xFE, 0, 0]), (.utf32BigEndian, [0, 0, 0xFE, 0xFF]),
            (.utf16LittleEndian, [0xFF, 0xFE]), (.utf16BigEndian, [0xFE, 0xFF]), (.utf8, [0xEF, 0xBB, 0xBF]),
        ]
        if let (encoding, _) = marks.first(where: { bytes.starts(with: $0.1) }) {
            self = encoding
            return
        }
        let (little, big) = bytes.withUnsafeBytes { sample in
            (Self.utf16LittleEndian.asciiUnits(in: sample), Self.utf16BigEndian.asciiUnits(in: sample))
        }
        self = max(little, big) == 0 ? .utf8 : little >= big ? .utf16LittleEndian : .utf16BigEndian
    }

    /// In bytes.
    var unitSize: Int {
        switch self {
        case .utf8, .windows1252: 1
        case .utf16LittleEndian, .utf16BigEndian: 2
        case .utf32LittleEndian, .utf32BigEndian: 4
        }
    }

    func unit(at offset: Int, in bytes: UnsafeRawBufferPointer) -> UInt32 {
        switch self {
        case .utf8, .windows1252: UInt32(bytes[offset])
        case .utf16LittleEndian:
            UInt32(UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self)))
        case .utf16BigEndian: UInt32(UInt16(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self)))
        case .utf32LittleEndian: UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
        case .utf32BigEndian: UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
        }
    }

    /// The number of ASCII characters in a sample of UTF-16. It is 0 for binary data, which gives control characters, and for
    /// UTF-8 with a stray zero byte, whose line ends and letters are one byte wide.
    private func asciiUnits(in sample: UnsafeRawBufferPointer) -> Int {
        let size = min(sample.count, Self.sampleSize) & ~1
        let units = stride(from: 0, to: size, by: 2).map { unit(at: $0, in: sample) }
        guard units.allSatisfy({ $0 >= 0x20 || (0x09...0x0D).contains($0) || $0 == 0x1B }),
            units.contains(0x0A) || units.contains(0x0D) || !sample[..<size].contains(0x0A)
        else { return 0 }
        let ascii = units.count { $0 < 0x80 }
        let pairsOfASCII = units.count { (0x20..<0x7F).contains($0 >> 8) && (0x20..<0x7F).contains($0 & 0xFF) }
        return ascii > pairsOfASCII && ascii * 16 >= units.count ? ascii : 0
    }

    /// The five bytes without a character give control characters, as on Windows.
    static func scalar(ofWindows1252 byte: UInt8) -> UInt32 {
        (0x80..<0xA0).contains(byte) ? windows1252Table[Int(byte) - 0x80] : UInt32(byte)
    }

    private static let windows1252Table: [UInt32] = [
        0x20AC, 0x81, 0x201A, 0x192, 0x201E, 0x2026, 0x2020, 0x2021, 0x2C6, 0x2030, 0x160, 0x2039, 0x152, 0x8D, 0x17D,
        0x8F,
        0x90, 0x2018, 0x2019, 0x201C, 0x201D, 0x2022, 0x2013, 0x2014, 0x2DC, 0x2122, 0x161, 0x203A, 0x153, 0x9D, 0x17E,
        0x178,
    ]
}
