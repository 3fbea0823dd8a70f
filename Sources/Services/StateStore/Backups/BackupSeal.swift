import PhiPlatform

/// The end of a backup: the eight bytes `PhiSeal1`, and the CRC-32 of all bytes before them, little-endian.
enum BackupSeal {
    private static let mark = Array("PhiSeal1".utf8)
    private static let size = mark.count + 4

    static func append(to path: String) throws {
        let file = try opened(path)
        try Backup.append(seal(of: file, upTo: file.size), to: path)
    }

    /// Checks the seal, and cuts it off.
    /// - Returns: False if the file has none.
    static func remove(from path: String) throws -> Bool {
        let file = try opened(path)
        let end = max(0, file.size - size)
        guard let found = file.bytes(at: end, upTo: size), found.starts(with: mark) else { return false }
        guard try found == seal(of: file, upTo: end) else { throw BackupError("it is damaged: its checksum is wrong") }
        guard truncate(path, off_t(end)) == 0 else { throw BackupError("cannot write \(path): \(lastErrorText)") }
        return true
    }

    private static func opened(_ path: String) throws -> ReadableFile {
        guard let file = ReadableFile(path: path) else { throw BackupError("cannot read \(path): \(lastErrorText)") }
        return file
    }

    private static func seal(of file: ReadableFile, upTo end: Int) throws -> [UInt8] {
        var sum: UInt32 = 0
        var offset = 0
        while offset < end {
            guard let block = file.bytes(at: offset, upTo: min(1 << 20, end - offset)), !block.isEmpty else {
                throw BackupError("cannot read the backup: \(lastErrorText)")
            }
            sum = block.withUnsafeBytes { crc32(of: $0, after: sum) }
            offset += block.count
        }
        return mark + withUnsafeBytes(of: sum.littleEndian, Array.init)
    }
}
