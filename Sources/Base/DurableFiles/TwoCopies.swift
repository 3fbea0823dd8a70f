import PhiBasics
import PhiBinaryCoding
import PhiPlatform
import Synchronization

/// The layout `twoCopies` of a `DurableFile`.
///
/// Versions go in turn to `PATH.0` and `PATH.1`, and overwrite disk space that was reserved beforehand. Each has a checksum, a
/// number, its size, and its bytes. The intact one with the higher number counts. The turn passes only after a flush, so one copy is
/// always on the disk.
final class TwoCopies: Sendable {
    private let path: String
    /// That of the next version; nil until the files are read.
    private let nextNumber = Mutex<UInt64?>(nil)

    private static let maxSize = 1 << 30
    private static let checksumSize = 24
    private static let headSize = checksumSize + 16
    /// Some hundreds of incidents fit in.
    private static let spareRoom = 256 << 10

    private enum Copy {
        case unused, damaged
        case intact(number: UInt64, contents: [UInt8])
    }

    /// Takes its room, if there is any.
    init(path: String) {
        self.path = path
        reserve(for: 0)
    }

    func read() throws(FileError) -> [UInt8]? {
        let (contents, next, isDamaged) = newest()
        nextNumber.withLock { $0 = next }
        if contents == nil, isDamaged { throw FileError("it is damaged") }
        return contents
    }

    func write(_ contents: [UInt8]) throws(FileError) {
        try nextNumber.withLock { next throws(FileError) in
            let number = next ?? newest().next
            var writer = BinaryWriter()
            writer.write(number)
            writer.write(UInt64(contents.count))
            let body = writer.bytes + contents
            let file = openCopy(number, O_WRONLY | O_CREAT)
            defer { if file >= 0 { close(file) } }
            guard file >= 0, writeAll(fingerprint(bytes: body).utf8 + body, to: file) == nil else {
                throw FileError(cannotWrite: name(number))
            }
            next = number
            let room = Self.room(for: contents.count)
            if lseek(file, 0, SEEK_END) > room * 4 { _ = ftruncate(file, off_t(room)) }
            reserve(for: contents.count)
        }
    }

    /// - Precondition: The last `write` has succeeded.
    func flush() throws(FileError) {
        try nextNumber.withLock { next throws(FileError) in
            guard let number = next else { return }
            let file = openCopy(number, O_WRONLY)
            defer { if file >= 0 { close(file) } }
            guard file >= 0, flushToDisk(file) else { throw FileError(cannotWrite: name(number)) }
            next = number &+ 1
        }
    }

    private func name(_ number: UInt64) -> String { "\(path).\(number % 2)" }

    /// A pipe in its place must not block.
    private func openCopy(_ number: UInt64, _ flags: Int32) -> Int32 {
        open(name(number), flags | O_CLOEXEC | O_NONBLOCK, 0o600)
    }

    private static func room(for size: Int) -> Int { spareRoom + size * 2 }

    /// Appends zeros, since only written blocks are certain to exist.
    private func reserve(for size: Int) {
        for number: UInt64 in 0...1 {
            let file = openCopy(number, O_WRONLY | O_CREAT)
            guard file >= 0 else { continue }
            defer { close(file) }
            let end = Int(lseek(file, 0, SEEK_END))
            guard end >= 0, end < Self.room(for: size) else { continue }
            _ = writeAll([UInt8](repeating: 0, count: Self.room(for: size) - end), to: file)
        }
    }

    private func newest() -> (contents: [UInt8]?, next: UInt64, isDamaged: Bool) {
        var (best, isDamaged): ((number: UInt64, contents: [UInt8])?, Bool) = (nil, false)
        for place: UInt64 in 0...1 {
            switch copy(at: place) {
            case .unused: break
            case .damaged: isDamaged = true
            case .intact(let number, let contents): if number >= best?.number ?? 0 { best = (number, contents) }
            }
        }
        guard let best else { return (nil, 0, isDamaged) }
        // Its writer may have been killed before the flush, and the next version overwrites the other copy.
        let file = openCopy(best.number, O_RDONLY)
        defer { if file >= 0 { close(file) } }
        if file >= 0 { _ = flushToDisk(file) }
        return (best.contents, best.number &+ 1, isDamaged)
    }

    private func copy(at place: UInt64) -> Copy {
        guard let status = FileStatus(of: name(place)) else { return errno == ENOENT ? .unused : .damaged }
        let file = openCopy(place, O_RDONLY)
        defer { if file >= 0 { close(file) } }
        var head = [UInt8](repeating: 0, count: Self.headSize)
        guard status.isRegular, pread(file, &head, Self.headSize, 0) >= 0 else { return .damaged }
        if head.allSatisfy({ $0 == 0 }) { return .unused }
        var reader = BinaryReader(Array(head[Self.checksumSize...]))
        guard let number = try? reader.integer(UInt64.self), let size = try? reader.integer(UInt64.self),
            size <= min(status.size, Self.maxSize)
        else { return .damaged }
        var contents = [UInt8](repeating: 0, count: Int(size))
        guard pread(file, &contents, Int(size), off_t(Self.headSize)) == size,
            head.starts(with: fingerprint(bytes: head[Self.checksumSize...] + contents).utf8)
        else { return .damaged }
        return .intact(number: number, contents: contents)
    }
}
