import Foundation
import PhiDurableFiles
import Testing

@Suite final class `A durable file` {
    private let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
    private var path: String { folder.path + "/state" }

    init() throws { try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(at: folder) }

    @Test(arguments: [DurableFile.Layout.text, .twoCopies])
    func `gives the last of versions of any size, also to a later run`(layout: DurableFile.Layout) throws {
        #expect(try DurableFile(path: path, layout: layout).read() == nil)
        for size in [3, 1, 600_000, 2, 5, 4] {
            let contents = [UInt8](repeating: UInt8(48 + size % 10), count: size)
            try DurableFile(path: path, layout: layout).write(contents)
            #expect(try DurableFile(path: path, layout: layout).read() == contents)
        }
    }

    @Test func `has unflushed contents after a crash, and keeps the flushed ones beside them`() throws {
        let file = DurableFile(path: path, layout: .twoCopies)
        try file.write([1])
        let flushed = FileManager.default.contents(atPath: "\(path).0")
        for contents: [UInt8] in [[2], [3]] {
            try file.writeWithoutFlush(contents)
            #expect(try DurableFile(path: path, layout: .twoCopies).read() == contents)
            #expect(FileManager.default.contents(atPath: "\(path).0") == flushed)
        }
    }

    @Test(arguments: [0, 24, 32, 39, 41])
    func `gives the version before a torn one, and keeps it during the next write`(offset: UInt64) throws {
        func tear(_ copy: Int) throws {
            let file = try #require(FileHandle(forWritingAtPath: "\(path).\(copy)"))
            try file.seek(toOffset: offset)
            try file.write(contentsOf: Data([0xFF]))
            try file.close()
        }
        let file = DurableFile(path: path, layout: .twoCopies)
        try file.write([1, 1])
        for _ in 0..<2 {
            try file.write([2, 2])
            try tear(1)
            #expect(try file.read() == [1, 1])
        }
        try tear(0)
        #expect(throws: FileError.self) { try file.read() }
    }

    @Test func `has a lock that names its owner, in a directory that is created with its parents`() throws {
        let directory = folder.path + "/a/b/"
        try #require(makeDirectory(directory))
        var lock: FileLock? = try FileLock(path: directory + "lock")
        #expect(throws: FileLock.Failure.inUse(process: getpid())) { try FileLock(path: directory + "lock") }
        #expect(lock != nil)
        lock = nil
        _ = try FileLock(path: directory + "lock")
    }
}
