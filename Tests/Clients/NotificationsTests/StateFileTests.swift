import Foundation
import Notifications
import Testing

@Suite final class `A state file` {
    private let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
    private var path: String { folder.path + "/state" }

    init() throws { try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(at: folder) }

    @Test func `gives the last of versions of any size, also to a later run`() throws {
        #expect(StateFile(path: path).read() == nil)
        for size in [3, 1, 600_000, 2, 5, 4] {
            let contents = [UInt8](repeating: UInt8(size % 251), count: size)
            try StateFile(path: path).write(contents)
            #expect(StateFile(path: path).read() == contents)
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
        let file = StateFile(path: path)
        try file.write([1, 1])
        for _ in 0..<2 {
            try file.write([2, 2])
            try tear(1)
            #expect(file.read() == [1, 1])
        }
        try tear(0)
        #expect(file.read() == [])
    }
}
