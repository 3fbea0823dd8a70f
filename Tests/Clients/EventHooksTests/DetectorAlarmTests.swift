import PhiEventHooks
import PhiEvents
import Testing

@Suite struct `A detector that cannot judge` {
    private func alarm(of bench: HookBench, left: String? = nil, isWanted: Bool = true) throws -> DetectorAlarm {
        try DetectorAlarm(
            for: "/run/phi", level: "evict", after: .seconds(30),
            outage: left.flatMap { try WireJSON.decode(WatchRecord.self, from: $0.utf8).outage },
            schedule: { bench.timers.put(HookBench.Timer(delay: $0, fire: $1)) },
            now: { Timestamp(unixNanoseconds: left == nil ? 5_000_000 : 9_000_000) },
            report: { bench.hooks.receive(ofDetector: $0, isWanted: isWanted) })
    }

    @Test func `is suspected once after the delay, and trusted when it is back`() throws {
        let bench = try HookBench()
        bench.hooks.receive(through: 4, epoch: 7)
        let (before, alarm) = (try bench.cursor, try alarm(of: bench))
        for canJudge in [true, false, false] { alarm.note(canJudge: canJudge) }
        let timer = try bench.timers.next()
        #expect(timer.delay == .seconds(30) && bench.timers.all.isEmpty)
        timer.fire()
        let loss = try bench.calls.next()
        #expect(
            ["GROUP", "NODE", "LEVEL", "TO", "ID"].map { loss.environment["PHI_EVENT_" + $0] }
                == ["phi", "detector@_run_phi", "evict", "suspected", "5-1"])
        alarm.note(canJudge: true)
        loss.succeed()
        let back = try bench.calls.next()
        #expect(back.id == "5-2" && back.environment["PHI_EVENT_TO"] == "trusted")
        back.succeed()
        #expect(bench.stop().isEmpty)
        #expect(try bench.cursor == before)
    }

    @Test func `for less than the delay, again and again, is not suspected`() throws {
        let bench = try HookBench()
        let alarm = try alarm(of: bench)
        for canJudge in [false, true, false] { alarm.note(canJudge: canJudge) }
        try bench.timers.next().fire()
        alarm.note(canJudge: true)
        try bench.timers.next().fire()
        #expect(bench.stop().isEmpty)
    }

    @Test(arguments: [false, true])
    func `is reported by the next watcher only if its command had not ended`(hadEnded: Bool) throws {
        let bench = try HookBench()
        bench.hooks.receive(through: 4, epoch: 7)
        try alarm(of: bench).expire()
        let running = try bench.cursor
        bench.stop()
        let left = hadEnded ? try bench.cursor : running

        let next = try HookBench(cursor: left)
        let alarm = try alarm(of: next, left: left)
        alarm.expire()
        alarm.note(canJudge: true)
        for id in hadEnded ? ["5-2"] : ["5-1", "5-2"] {
            let call = try next.calls.next()
            #expect(call.id == id)
            call.succeed()
        }
        #expect(next.stop().isEmpty)
        #expect(try !next.cursor.contains("outage"))
    }

    @Test func `goes to the command for failures if the filters leave it out`() throws {
        let bench = try HookBench(hasAfterFailure: true)
        let alarm = try alarm(of: bench, isWanted: false)
        alarm.expire()
        alarm.note(canJudge: true)
        #expect(bench.stop().map(\.isAfterFailure) == [true])
    }

    @Test func `does not wait for other events to gather`() throws {
        let bench = try HookBench(gathering: .seconds(60))
        try alarm(of: bench).expire()
        #expect(bench.stop().map(\.input.first) == ["["])
    }
}
