import Foundation
import PhiEventHooks
import PhiTestSupport
import Testing

@Suite struct `Hooks for events` {
    @Test func `run in order for one node, and side by side for different nodes`() throws {
        let bench = try HookBench()
        for (sequence, node) in zip(1..., ["a", "a", "b", "a"]) { try bench.receive(UInt64(sequence), of: node) }
        let first = try bench.started(2)
        #expect(first.map(\.id) == ["7-1", "7-3"])
        #expect(first[0].input == "{\"sequence\":1}\n" && first[1].environment["PHI_EVENT_NODE"] == "b")
        first[0].succeed()
        for id in ["7-2", "7-4"] {
            let call = try bench.calls.next()
            #expect(call.id == id && call.attempt == "1")
            call.succeed()
        }
        first[1].succeed()
        #expect(bench.stop().isEmpty)
        #expect(bench.hooks.summary == "4 commands run, 0 failed" && !bench.hooks.hasFailures)
        #expect(try bench.cursor == #"{"epoch":7,"finished":[],"started":[],"through":4}"# + "\n")
    }

    @Test func `run at most as many commands as there are jobs, and start none after a stop`() throws {
        let bench = try HookBench(jobs: 2)
        for (sequence, node) in zip(1..., ["a", "b", "c"]) { try bench.receive(UInt64(sequence), of: node) }
        let running = try bench.started(2)
        Thread.detachNewThread {
            #expect((try? bench.notes.next()) == "waiting for 2 running commands to end")
            for call in running { call.succeed() }
        }
        #expect(bench.stop().isEmpty)
        #expect(bench.hooks.summary == "2 commands run, 0 failed; no command started for 1 event")
        #expect(try bench.cursor.contains(#""through":2"#))
    }

    @Test func `repeat a failed command after doubling pauses, and then run the command for failures`() throws {
        let bench = try HookBench(retries: 8, hasAfterFailure: true)
        try bench.receive(1, of: "a")
        for (attempt, pause) in zip(1..., [1, 2, 4, 8, 16, 32, 60, 60]) {
            let call = try bench.calls.next()
            #expect(call.id == "7-1" && call.attempt == "\(attempt)" && !call.isAfterFailure)
            call.fail()
            let timer = try bench.timers.next()
            #expect(timer.delay == .seconds(pause))
            timer.fire()
        }
        try bench.calls.next().fail()
        let last = try bench.calls.next()
        #expect(last.isAfterFailure && last.attempt == "9")
        last.succeed()
        #expect(bench.stop().isEmpty)
        #expect(bench.hooks.summary == "9 commands run, 1 failed" && bench.hooks.hasFailures)
        #expect(bench.notes.all.first == "command for event 1 of edge/a ended with exit status 1")
        #expect(try bench.cursor.contains(#""through":1"#))
    }

    @Test func `delay only the same node while a command waits for its repetition`() throws {
        let bench = try HookBench(jobs: 1, retries: 1)
        for (sequence, node) in zip(1..., ["a", "a", "b"]) { try bench.receive(UInt64(sequence), of: node) }
        try bench.calls.next().fail()
        let other = try bench.calls.next()
        #expect(other.id == "7-3")
        try bench.timers.next().fire()
        other.succeed()
        for id in ["7-1", "7-2"] {
            let call = try bench.calls.next()
            #expect(call.id == id)
            call.succeed()
        }
        bench.stop()
        #expect(!bench.hooks.hasFailures)
    }

    @Test func `repeat after a crash only what was running, with the same ID and the next attempt`() throws {
        let bench = try HookBench()
        let log = Array(zip(1..., ["a", "b", "b", "a"]))
        for (sequence, node) in log { try bench.receive(UInt64(sequence), of: node) }
        let first = try bench.started(2)
        first[1].succeed()
        let third = try bench.calls.next()
        let left = try bench.cursor
        for call in [first[0], third] { call.succeed() }
        bench.stop()
        #expect(
            left == """
                {"epoch":7,"finished":[2],"started":[{"attempts":1,"events":[1]},{"attempts":1,"events":[3]}],"through":0}

                """)

        let next = try HookBench(cursor: left)
        for (sequence, node) in log { try next.receive(UInt64(sequence), of: node) }
        let repeated = try next.started(2)
        #expect(repeated.map(\.id) == ["7-1", "7-3"] && repeated.map(\.attempt) == ["2", "2"])
        for call in repeated { call.succeed() }
        let new = try next.calls.next()
        #expect(new.id == "7-4" && new.attempt == "1")
        new.succeed()
        #expect(next.stop().isEmpty)
    }

    @Test func `leave a command that waits for its repetition to the next watcher`() throws {
        let bench = try HookBench(retries: 3)
        try bench.receive(1, of: "a")
        try bench.calls.next().fail()
        let timer = try bench.timers.next()
        bench.stop()
        timer.fire()
        #expect(!bench.hooks.hasFailures)
        let next = try HookBench(cursor: bench.cursor)
        try next.receive(1, of: "a")
        #expect(next.stop().map(\.attempt) == ["2"])
    }

    @Test func `give gathered events to one command, also when they repeat it after a crash`() throws {
        let bench = try HookBench(gathering: .seconds(5))
        for (sequence, node) in zip(1..., ["a", "b"]) { try bench.receive(UInt64(sequence), of: node) }
        let timer = try bench.timers.next()
        #expect(timer.delay == .seconds(5))
        timer.fire()
        let first = try bench.calls.next()
        let next = try HookBench(gathering: .seconds(5), cursor: bench.cursor)
        for (sequence, node) in zip(1..., ["a", "b", "c"]) { try next.receive(UInt64(sequence), of: node) }
        first.succeed()
        let calls = [first] + bench.stop() + next.stop()
        #expect(calls.map(\.attempt) == ["1", "2"])
        #expect(calls.allSatisfy { $0.id == "7-1" && $0.input == #"[{"sequence":1},{"sequence":2}]"# + "\n" })
    }

    @Test func `keep a readable cursor if a part of an interrupted command is not wanted any more`() throws {
        let left = #"{"epoch":7,"finished":[],"started":[{"attempts":1,"events":[1,2]}],"through":0}"#
        let bench = try HookBench(gathering: .seconds(5), cursor: left)
        try bench.receive(1, of: "a", isWanted: false)
        bench.stop()
        let next = try HookBench(gathering: .seconds(5), cursor: bench.cursor)
        try next.receive(2, of: "b")
        #expect(next.stop().map(\.attempt) == ["2"])
    }

    @Test(arguments: [7, 8] as [UInt64])
    func `do not count events of a lost log as those that reuse their numbers`(epoch: UInt64) throws {
        let bench = try HookBench()
        for sequence in [5, 6, 7] as [UInt64] { try bench.receive(sequence, of: "a") }
        if epoch == 7 { bench.hooks.forgetEvents() }
        bench.hooks.receive(through: 2, epoch: epoch)
        for _ in 0..<2 { try bench.calls.next().succeed() }
        let last = try bench.calls.next()
        #expect(try bench.cursor == #"{"epoch":\#(epoch),"finished":[],"started":[],"through":2}"# + "\n")
        try bench.receive(6, of: "b", epoch: epoch)
        last.succeed()
        #expect(bench.stop().map(\.environment["PHI_EVENT_NODE"]) == ["b"])
    }

    @Test func `block the feed while a thousand events wait, and say so once`() throws {
        let bench = try HookBench(jobs: 1)
        for sequence in 1...1001 as ClosedRange<UInt64> { try bench.receive(sequence, of: "a") }
        let returned = Mailbox<Bool>()
        Thread.detachNewThread { returned.put((try? bench.receive(1002, of: "a")) != nil) }
        #expect(try bench.notes.next().hasPrefix("the commands of --exec are slower than events"))
        #expect(returned.all.isEmpty)
        try bench.calls.next().succeed()
        #expect(try returned.next())
        bench.stop()
    }

    @Test func `give a shell command its input and variables`() {
        let command = HookPlan.shell(#"read -r line; exit $((line + MORE))"#, timeLimit: testTimeout)
        #expect(command(Array("3\n".utf8), ["MORE": "4"]) == .exited(7))
    }
}
