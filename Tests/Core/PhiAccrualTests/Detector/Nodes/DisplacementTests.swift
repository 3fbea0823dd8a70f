import Testing

@testable import PhiAccrual

@Suite struct `A full detector` {
    private var detector: Detector
    private var events: [Event] = []
    private var now = Instant(nanoseconds: 0)
    private var sequence: UInt32 = 0

    init() throws {
        let levels = try [("suspect", "timeout=4s"), ("evict", "timeout=1h")].map {
            try Level(name: $0, policy: Policy(parsing: $1))
        }
        detector = Detector(Detector.Configuration(levels: levels, model: .adaptive(), capacity: 6, seed: 1))
    }

    private func node(_ number: Int) throws -> NodeIdentity { try NodeIdentity(group: "lab", name: "n\(number)") }
    private func key(_ number: Int) -> NodeKey { NodeKey(rawValue: UInt64(number + 1)) }

    private mutating func send(_ number: Int, _ report: Heartbeat.Report = .alive) throws {
        sequence += 1
        var heartbeat = Heartbeat(
            key: key(number), incarnation: 1, sequence: sequence, announcedInterval: 1_000_000_000)
        heartbeat.report = report
        if report != .leaving { detector.announce(try node(number), key: key(number), at: now, into: &events) }
        detector.receive(heartbeat, at: now, into: &events)
    }

    private mutating func pass(seconds: Int, hearing living: some Sequence<Int>) throws {
        for _ in 0..<seconds {
            now = now + .seconds(1)
            for number in living { try send(number) }
            detector.advance(to: now, into: &events)
        }
    }

    @Test mutating func `spares a node that stalls, and lets each level suspect a dead one that loses its place`()
        throws
    {
        try pass(seconds: 20, hearing: 0..<6)
        try pass(seconds: 59, hearing: 1..<7)
        #expect(detector.knows(key(0)) && !detector.knows(key(6)))
        events = []
        try pass(seconds: 10, hearing: 1..<7)
        var changes: [String] = []
        for case .transition(let change) in events where change.node.name == "n0" {
            changes.append("\(change.level) \(change.to)")
        }
        #expect(changes == ["1 suspected", "0 forgotten", "1 forgotten"] && detector.knows(key(6)))
    }

    @Test mutating func `keeps the place of a node that has announced its return, until it is missed`() throws {
        try pass(seconds: 20, hearing: 0..<6)
        try send(0, .leaving)
        detector.apply(.absence(key(0), for: .seconds(300), at: now), into: &events)
        try pass(seconds: 299, hearing: 1..<7)
        #expect(detector.knows(key(0)))
        try pass(seconds: 20, hearing: 1..<7)
        #expect(detector.knows(key(6)))
    }

    /// A replay from a checkpoint builds the queues anew.
    @Test(arguments: 0..<20 as Range<UInt64>)
    mutating func `chooses the node that a look at all nodes would choose`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var choices = 0
        for _ in 0..<600 {
            let number = Int.random(in: 0..<12, using: &random)
            let later = now + .seconds(Int.random(in: 1...100, using: &random))
            switch Int.random(in: 0..<16, using: &random) {
            case 0: try send(number, .leaving)
            case 1: try send(number, .failed)
            case 2: detector.pause(key(number), Pause(until: later, reason: ""), at: now, into: &events)
            case 3: detector.resume(key(number), at: now, into: &events)
            case 4: detector.expect(try node(number), key: key(number), until: later, at: now, into: &events)
            case 5, 6: detector.expectNoLonger(key(number), at: now, into: &events)
            case 7: detector.apply(.absence(key(number), for: later - now, at: now), into: &events)
            case 8: detector.forget(key(number), at: now, into: &events)
            default: try pass(seconds: Int.random(in: 1...20, using: &random), hearing: [number])
            }
            var clocks = detector.clocks
            var rebuilt = Displacement()
            let expected = rebuilt.firstSlot(in: detector.nodes, clocks: &clocks, at: now)
            let chosen = detector.displacement.firstSlot(in: detector.nodes, clocks: &detector.clocks, at: now)
            try #require(chosen == expected)
            if chosen != nil { choices += 1 }
        }
        #expect(choices > 0)
    }
}
