import PhiAccrual
import PhiEventHooks
import PhiEvents
import PhiTestSupport
import Testing

@Suite struct `A suspicion that may be over` {
    /// Nodes die and return in batches of events, and commands fail and are repeated at any time.
    @Test(.slow, arguments: 0..<20 as Range<UInt64>)
    func `gets a command without recoveries if it holds, and only then`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let bench = try HookBench(jobs: 10, retries: 1000, hearsOfRecoveries: false)
        var dead: Set<String> = []
        var unhandled: [String: UInt64] = [:]
        var repetitions: [String: HookBench.Timer] = [:]
        var sequence: UInt64 = 0
        for _ in 0..<30 {
            for _ in 0..<Int.random(in: 1...6, using: &random) {
                let node = "n\(Int.random(in: 0..<3, using: &random))"
                let dies = dead.remove(node) == nil
                if dies { dead.insert(node) }
                sequence += 1
                unhandled[node] = dies ? sequence : nil
                try bench.receive(sequence, of: node, to: dies ? .suspected : .trusted, isWanted: dies)
                if Bool.random(using: &random) { repetitions.removeValue(forKey: node)?.fire() }
            }
            bench.hooks.noteAllRead()
            let due = unhandled.filter { repetitions[$0.key] == nil }
            let calls = try bench.started(due.count)
            try #require(Set(calls.map(\.id)) == Set(due.values.map { "7-\($0)" }))
            for call in calls {
                let node = try #require(call.environment["PHI_EVENT_NODE"])
                if Bool.random(using: &random) {
                    call.succeed()
                    unhandled[node] = nil
                } else {
                    call.fail()
                    repetitions[node] = try bench.timers.next()
                }
            }
        }
        #expect(bench.stop().isEmpty)
    }

    @Test func `is skipped, logged, and done for the next watcher`() throws {
        let bench = try HookBench(hearsOfRecoveries: false)
        try bench.receive(1, of: "a", to: .suspected, isWanted: true)
        try bench.receive(2, of: "a", to: .trusted, isWanted: false)
        bench.hooks.noteAllRead()
        #expect(bench.stop().isEmpty)
        #expect(bench.notes.all == ["no command for event 1 of edge/a, because the suspicion is over"])
        #expect(bench.hooks.summary == "0 commands run, 0 failed; 1 suspicion skipped")
        #expect(try bench.cursor.contains(#""through":2"#))
    }

    @Test(arguments: [nil, "retention", "displaced", "state-lost"])
    func `still holds for a forgotten node, unless an operator has forgotten it`(cause: String?) throws {
        let bench = try HookBench(hearsOfRecoveries: false)
        try bench.receive(1, of: "a", to: .suspected, isWanted: true)
        try bench.receive(2, of: "a", to: .forgotten, cause: cause, isWanted: false)
        bench.hooks.noteAllRead()
        #expect(bench.stop().map(\.id) == (cause == nil ? [] : ["7-1"]))
    }

    @Test func `waits for the end of a pause, and keeps no other node waiting`() throws {
        let bench = try HookBench(gathering: .seconds(1), hearsOfRecoveries: false)
        bench.paused.put("a")
        try bench.receive(1, of: "a", to: .suspected, isWanted: true)
        try bench.receive(2, of: "b", to: .suspected, isWanted: true)
        bench.hooks.noteAllRead()
        try bench.timers.next().fire()
        let other = try bench.calls.next()
        #expect(other.input == "[2]\n")
        other.succeed()
        _ = try bench.paused.next()
        try bench.timers.next().fire()
        let late = try bench.calls.next()
        #expect(late.input == "[1]\n" && late.attempt == "1")
        late.succeed()
        #expect(bench.stop().isEmpty)
    }

    @Test(arguments: [false, true]) func `waits for a detector in trouble only without recoveries`(hears: Bool) throws {
        let bench = try HookBench(hearsOfRecoveries: hears)
        try bench.receive(1, of: "a", to: .suspected, isWanted: true)
        bench.hooks.note(hasTrouble: true)
        #expect(bench.stop().map(\.environment["PHI_EVENT_HOLDS"]) == (hears ? [""] : []))
    }

    @Test func `reaches a command with recoveries, which learns whether it holds`() throws {
        let bench = try HookBench()
        for (sequence, verdict) in zip(1..., [Verdict.suspected, .trusted, .suspected]) {
            try bench.receive(UInt64(sequence), of: "a", to: verdict, isWanted: true)
        }
        bench.hooks.noteAllRead()
        for holds in ["false", "false", "true"] {
            let call = try bench.calls.next()
            #expect(call.environment["PHI_EVENT_HOLDS"] == holds)
            call.succeed()
        }
        bench.stop()
    }

    @Test func `is found among more events than the queue holds`() throws {
        let bench = try HookBench(hearsOfRecoveries: false)
        for sequence in 1...3001 as ClosedRange<UInt64> {
            let dies = !sequence.isMultiple(of: 2)
            try bench.receive(sequence, of: "a", to: dies ? .suspected : .trusted, isWanted: dies)
        }
        bench.hooks.noteAllRead()
        #expect(bench.stop().map(\.id) == ["7-3001"])
    }
}
