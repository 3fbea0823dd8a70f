import EventHooks
import Foundation
import TestSupport
import Testing

@Suite struct `A cursor that cannot be written` {
    enum Obstacle: CaseIterable {
        case folder
        #if os(Linux)
            case fullDisk
        #endif

        func block(_ bench: HookBench) throws {
            let new = bench.path + ".new"
            try #require((self == .folder ? mkdir(new, 0o700) : symlink("/dev/full", new)) == 0)
        }
        var reason: String { String(cString: strerror(self == .folder ? EISDIR : ENOSPC)) }
    }

    @Test(arguments: Obstacle.allCases) func `lets no command start, and keeps its contents`(obstacle: Obstacle) throws
    {
        let bench = try HookBench()
        bench.hooks.receive(through: 4, epoch: 7)
        let before = try bench.cursor
        try obstacle.block(bench)
        try bench.receive(5, of: "a")
        try bench.receive(6, of: "b")
        #expect(bench.stop().isEmpty)
        #expect(bench.hooks.summary == "0 commands run, 0 failed; no command started for 2 events")
        #expect(
            bench.errors.all == [
                "cannot use the cursor file \(bench.path): cannot write \(bench.path).new: \(obstacle.reason)"
            ])
        #expect(try bench.cursor == before)

        let next = try HookBench(cursor: before)
        try next.receive(5, of: "a")
        #expect(next.stop().map(\.attempt) == ["1"])
    }

    @Test func `lets no repetition start`() throws {
        let bench = try HookBench(retries: 1)
        try bench.receive(1, of: "a")
        try bench.calls.next().fail()
        let timer = try bench.timers.next()
        try Obstacle.folder.block(bench)
        timer.fire()
        #expect(bench.stop().isEmpty && bench.errors.all.count == 1)
        #expect(try bench.cursor.contains(#"{"attempts":1,"events":[1]}"#))
    }

    @Test func `lets no command for gathered events start`() throws {
        let bench = try HookBench(gathering: .seconds(1))
        for sequence in [1, 2] as [UInt64] { try bench.receive(sequence, of: "a") }
        try Obstacle.folder.block(bench)
        try bench.timers.next().fire()
        #expect(bench.stop().isEmpty && bench.errors.all.count == 1)
        #expect(bench.hooks.summary.hasSuffix("no command started for 2 events"))
    }

    @Test func `after a command lets no other start, and the next watcher marks the repeat`() throws {
        let bench = try HookBench()
        for sequence in [1, 2] as [UInt64] { try bench.receive(sequence, of: "a") }
        let call = try bench.calls.next()
        try Obstacle.folder.block(bench)
        call.succeed()
        _ = try bench.errors.next()
        #expect(bench.stop().isEmpty && bench.errors.all.isEmpty)

        let next = try HookBench(cursor: bench.cursor)
        try next.receive(1, of: "a")
        #expect(next.stop().map(\.attempt) == ["2"])
    }

    @Test func `at the stop is an error`() throws {
        let bench = try HookBench()
        try bench.receive(1, of: "a", isWanted: false)
        try Obstacle.folder.block(bench)
        bench.stop()
        #expect(bench.errors.all.count == 1)
    }
}

@Suite struct `A cursor file` {
    private let path = temporaryPath()

    private func problem(_ body: () throws -> Void) -> String? {
        defer { for suffix in ["", ".lock"] { remove(path + suffix) } }
        return #expect(throws: CursorError.self, performing: body)?.description
    }

    @Test(arguments: [
        "", "{", "\0\0\0\0", #"{"epoch":7,"finished":[],"started":[],"thr"#,
        #"{"epoch":7,"finished":[3],"started":[],"through":5}"#,
    ]) func `that is damaged is refused, with advice`(contents: String) throws {
        try contents.write(toFile: path, atomically: false, encoding: .utf8)
        #expect(problem { _ = try CursorFile(path: path).read() }?.contains("damaged; remove it") == true)
    }

    @Test func `must be a regular file`() throws {
        try #require(mkdir(path, 0o700) == 0)
        #expect(problem { _ = try CursorFile(path: path).read() }?.hasSuffix("it is not a regular file") == true)
    }

    @Test func `has one watcher at a time`() throws {
        let first = try CursorFile(path: path)
        #expect(problem { _ = try CursorFile(path: path) }?.contains("another 'phi watch' uses it") == true)
        #expect(try first.read() == nil)
    }
}
