import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiDetectorService

private func call(
    _ name: String, _ report: Heartbeat.Report = .alive, life: String? = nil, labels: [String: String] = [:]
) throws -> HeartbeatCall {
    let node = try NodeAnnouncement(identity: NodeIdentity(group: "edge", name: name), labels: labels)
    return HeartbeatCall(report, of: node, interval: report == .alive ? 1_000_000_000 : 0, life: life)
}

extension VirtualStage {
    fileprivate func repeatCall(_ heartbeat: HeartbeatCall, times: Int) throws {
        for _ in 0..<times {
            try run(for: .seconds(1))
            try call(heartbeat)
        }
    }
}

@Suite struct `A call of a heartbeat` {
    @Test func `waits for the detector only if its node is new to it`() throws {
        let world = try VirtualStage {
            $0.limits.nodes = 1
            $0.stated.retention = .seconds(5)
        }
        #expect(try world.call(call("a")) == (.accepted, true))
        #expect(try world.call(call("a", life: "second")) == (.accepted, false))
        for _ in 0..<2 { #expect(try world.call(call("b")) == (.refused(by: .nodes), true)) }
        #expect(try world.call(call("b", .leaving)) == (.accepted, true))

        try world.run(for: .seconds(60))
        #expect(try world.newEvents().transitions(of: "a").last?.to == .forgotten)
        #expect(try world.call(call("b")) == (.accepted, true))
        #expect(try world.call(call("a")) == (.refused(by: .nodes), true))
    }

    @Test func `is refused by the detectors of all other shards`() throws {
        let worlds = try (1...2).map { number in
            let shard = try Shard(parsing: "\(number)/2")
            return try VirtualStage { $0.shard = shard }
        }
        for name in ["a", "b", "c", "d"] {
            #expect(try Set(worlds.map { try $0.call(call(name)).outcome }) == [.accepted, .otherShard])
        }
    }

    @Test(arguments: [Heartbeat.Report.leaving, .failed], [nil, "one"])
    func `can end a node without repeating its life or its labels`(report: Heartbeat.Report, life: String?) throws {
        let world = try VirtualStage()
        try world.repeatCall(call("a", life: life, labels: ["team": "shop"]), times: 5)
        var end = try call("a", report)
        if report == .failed { end.reason = FailureReason("disk full", of: end.node.identity) }
        try world.call(end)
        let last = try #require(try world.newEvents().transitions(of: "a").last)
        #expect(last.to == (report == .failed ? .suspected : .left) && last.labels == ["team": "shop"])
        #expect(last.failure == end.reason?.text)
    }

    @Test(arguments: ["a", "b", "c", "d"]) func `begins a life whose first call was a failure`(name: String) throws {
        let world = try VirtualStage()
        try world.repeatCall(call("a", life: "first"), times: 5)
        try world.call(call("a", .failed, life: name))
        try world.repeatCall(call("a", life: name), times: 1)
        #expect(try world.newEvents().transitions(of: "a").map(\.to).suffix(2) == [.suspected, .trusted])
    }

    @Test func `does not undo a goodbye that has overtaken it`() throws {
        let world = try VirtualStage()
        try world.repeatCall(call("a", life: "one"), times: 5)
        try world.call(call("a", .leaving, life: "one"))
        try world.repeatCall(call("a", life: "one"), times: 4)
        #expect(try world.newEvents().transitions(of: "a").last?.to == .left)
        // A program that uses the name of its life again must not stay unwatched.
        try world.repeatCall(call("a", life: "one"), times: 1)
        #expect(try world.newEvents().transitions(of: "a").last?.to == .trusted)
    }

    @Test func `gives a life the same incarnation at a detector that hears it later`() throws {
        let worlds = try [VirtualStage(), VirtualStage()]
        try worlds[0].repeatCall(call("a", life: "old"), times: 5)
        for world in worlds { try world.repeatCall(call("a", life: "new"), times: 5) }
        let nodes = try worlds.map { try $0.stage.node("a") }
        #expect(nodes[0].incarnation == nodes[1].incarnation && nodes[0].restarts == 1)
    }
}

@Suite struct `An HTTP server that falls behind` {
    private let world: VirtualStage
    private let direct: VirtualStage.Node
    private let step = Duration.milliseconds(50)

    init() throws {
        world = try VirtualStage()
        direct = try world.start("direct")
        try world.repeatCall(call("called"), times: 30)
        _ = try world.newEvents()
    }

    /// Lets the node of ZeroMQ die together with the other one, and returns after how many seconds each was suspected.
    private func secondsUntilSuspicions(readUntil: (Instant) -> Instant) throws -> (direct: Double, called: Double) {
        direct.isSilent = true
        for _ in 0..<900 {
            world.stage.service.monitor.noteCallsRead(until: readUntil(world.clock.now))
            try world.run(for: step)
        }
        let events = try world.newEvents()
        let silences = try ["direct", "called"].map { try #require(events.transitions(of: $0).first).silenceSeconds }
        return (silences[0], silences[1])
    }

    @Test(.slow, arguments: [0, 0.1, 0.5, 2, 10]) func `delays only its own nodes, and only by its delay`(delay: Double)
        throws
    {
        let found = try secondsUntilSuspicions { $0 - .seconds(delay) }
        #expect(abs(found.direct - 3.2) < 0.1)
        #expect((delay - 0.15...delay + 0.5).contains(found.called - found.direct))
    }

    @Test(.slow) func `hides a dead node for at most half a minute`() throws {
        let start = world.clock.now
        #expect((33...34).contains(try secondsUntilSuspicions { _ in start }.called))
    }

    @Test(.slow, arguments: [2, 4, 9, 25]) func `gets no node suspected, and teaches nothing`(seconds: Int) throws {
        let before = try world.stage.timeLeft(of: "called").usual
        let monitor = world.stage.service.monitor
        for _ in 0..<8 {
            monitor.noteCallsRead(until: world.clock.now)
            try world.run(for: .seconds(seconds))
            try world.call(call("called"))
            monitor.noteCallsRead(until: .init(nanoseconds: .max))
            try world.repeatCall(call("called"), times: 5)
        }
        #expect(try world.newEvents().suspicions.isEmpty)
        #expect(try abs(world.stage.timeLeft(of: "called").usual - before) < 0.01)
    }
}

@Suite struct `A job that is pinged often` {
    private func warnings(gaps: [Double], every: Duration? = nil) throws -> Int {
        let node = try NodeAnnouncement(identity: NodeIdentity(group: "api", name: "a"))
        var pings = FrequentPings()
        var now = Instant(nanoseconds: 0)
        return ([0] + gaps).count { gap in
            now = now + .seconds(gap)
            return pings.isFirstTooFrequent(Ping(.alive, of: node, interval: every?.nanoseconds ?? 0), at: now)
        }
    }

    @Test func `gets one warning`() throws {
        #expect(try warnings(gaps: [1], every: .seconds(1)) == 1)
        #expect(try warnings(gaps: Array(repeating: 9, count: 100) + [60] + Array(repeating: 1, count: 100)) == 1)
    }

    @Test func `gets none for retries, or at ten seconds`() throws {
        #expect(try warnings(gaps: [1, 2, 4, 3600, 1, 2, 4]) == 0)
        #expect(try warnings(gaps: Array(repeating: 10, count: 100), every: .seconds(10)) == 0)
    }
}
