import Foundation
import PhiEventHooks
import PhiTestSupport
import Testing

@Suite struct `A cursor that cannot be written` {
    enum Obstacle: CaseIterable {
        case folder
        case fullDisk

        func block(_ bench: HookBench) throws {
            let new = bench.path + ".new"
            try #require((self == .folder ? mkdir(new, 0o700) : symlink("/dev/full", new)) == 0)
        }
        var reason: String { String(cString: strerror(self == .folder ? EISDIR : ENOSPC)) }
    }

    @Test(arguments: Obstacle.allCases) func `by replacing it is overwritten`(obstacle: Obstacle) throws {
        let bench = try HookBench()
        bench.hooks.receive(through: 4, epoch: 7)
        try obstacle.block(bench)
        try bench.receive(5, of: "a")
        let call = try bench.calls.next()
        let running = try bench.cursor
        try? FileManager.default.removeItem(atPath: bench.path + ".new")
        try obstacle.block(bench)
        call.succeed()
        bench.stop()
        #expect(bench.hooks.cursorError == nil && !bench.notes.all.contains { $0.contains("cursor") })

        for (left, attempts) in [(running, ["2"]), (try bench.cursor, [])] {
            let next = try HookBench(cursor: left)
            try next.receive(5, of: "a")
            #expect(next.stop().map(\.attempt) == attempts)
        }
    }

    @Test func `at all stops no command, is reported once, and catches up`() throws {
        let bench = try HookBench(retries: 1)
        try Obstacle.folder.block(bench)
        try bench.receive(5, of: "a")
        let writeAgain = try bench.timers.next()
        try bench.calls.next().fail()
        try bench.timers.next().fire()
        let repeated = try bench.calls.next()
        #expect(repeated.id == "7-5" && repeated.attempt == "2")
        #expect(
            bench.notes.all.filter { $0.contains("cursor") } == [
                "cannot use the cursor file \(bench.path): cannot write \(bench.path).new: \(Obstacle.folder.reason); "
                    + "commands go on, but the next watcher may repeat them"
            ])
        rmdir(bench.path + ".new")
        writeAgain.fire()
        #expect(try bench.cursor.contains(#"{"attempts":2,"events":[5]}"#))
        #expect(bench.notes.all.last?.hasSuffix("is up to date again") == true)
        repeated.succeed()
        bench.stop()
        #expect(bench.hooks.cursorError == nil)
    }

    @Test func `at all stops no command for gathered events`() throws {
        let bench = try HookBench(gathering: .seconds(1))
        for sequence in [1, 2] as [UInt64] { try bench.receive(sequence, of: "a") }
        try Obstacle.folder.block(bench)
        try bench.timers.next().fire()
        #expect(bench.stop().map(\.environment["PHI_EVENT_COUNT"]) == ["2"])
    }

    @Test func `at the stop is an error`() throws {
        let bench = try HookBench()
        try bench.receive(1, of: "a", isWanted: false)
        try Obstacle.folder.block(bench)
        bench.stop()
        #expect(bench.hooks.cursorError != nil)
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
        #"{"epoch":7,"finished":[],"outage":{"epoch":-1},"started":[],"through":5}"#,
    ]) func `that is damaged is refused, with advice`(contents: String) throws {
        try contents.write(toFile: path, atomically: false, encoding: .utf8)
        #expect(problem { _ = try CursorFile(path: path).read() }?.contains("damaged; remove it") == true)
    }

    @Test func `has a gap until the next watcher is up to date`() throws {
        let bench = try HookBench()
        bench.hooks.receive(through: 4, epoch: 7)
        bench.hooks.noteGap()
        bench.stop()
        #expect(try bench.cursor.contains(#""gap":true"#))
        let next = try HookBench(cursor: bench.cursor)
        next.hooks.receive(through: 2, epoch: 8)
        #expect(try next.cursor == #"{"epoch":8,"finished":[],"started":[],"through":2}"# + "\n")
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
