import PhiAccrual
import PhiEvaluation
import PhiTestSupport
import Testing

@Suite struct `A suspicion` {
    /// One node that sends each second, with timeouts of 3 s and 10 s.
    private struct Life {
        private var detector: Detector
        private var events: [Event] = []
        private var (second, incarnation): (Int64, UInt32) = (0, 1)
        private let key = NodeKey(rawValue: 1)
        private var now: Instant { Instant(nanoseconds: .seconds(second)) }

        init(levels: Int = 2) throws {
            let all = try [("suspect", 3), ("evict", 10)].map { try Level(name: $0, policy: Self.timeout($1)) }
            detector = Detector(.init(levels: Array(all.prefix(levels)), model: .adaptive(), retention: nil))
            detector.announce(try NodeIdentity(group: "a", name: "b"), key: key, at: now, into: &events)
            for _ in 0..<5 { beat(after: 1) }
        }
        private static func timeout(_ seconds: Int) throws -> Policy {
            try Policy(parsing: "mistakes=1/1d,after=\(seconds)s,within=\(seconds)s")
        }

        mutating func wait(_ seconds: Int64) {
            second += seconds
            detector.advanceIdeally(before: now, into: &events)
        }
        mutating func beat(after seconds: Int64, isRestart: Bool = false, hasFailed: Bool = false) {
            wait(seconds)
            if isRestart { incarnation += 1 }
            var heartbeat = Heartbeat(
                key: key, incarnation: incarnation, sequence: UInt32(second), announcedInterval: .seconds(1))
            if hasFailed { heartbeat.report = .failed }
            detector.receive(heartbeat, at: now, into: &events)
        }
        mutating func pause(for seconds: Int64) {
            detector.apply(.pause(key, until: now + .seconds(seconds), reason: "", at: now), into: &events)
        }
        mutating func forget() { detector.apply(.forgetting(key, at: now), into: &events) }
        mutating func tune(toTimeout seconds: Int) throws {
            var policies = detector.policies
            policies.set(try Self.timeout(seconds), level: 0, from: Origin(.tune, for: .everyone))
            detector.apply(.policies(policies, at: now), into: &events)
        }

        func counts(atLevel level: Int = 0) -> SuspicionCounts {
            var endings = SuspicionEndings(level: level, of: detector.levels.count)
            for event in events { endings.apply(event) }
            return endings.counts
        }
    }

    @Test func `is false if the node was only late`() throws {
        var life = try Life()
        life.wait(5)
        #expect(life.counts() == SuspicionCounts())
        life.beat(after: 1)
        #expect(life.counts() == SuspicionCounts(mistakes: 1) && life.counts(atLevel: 1) == SuspicionCounts())
    }
    @Test func `is one outage at each level from the moment when the last level agrees`() throws {
        var life = try Life()
        life.wait(11)
        #expect(life.counts() == SuspicionCounts(outages: 1))
        life.pause(for: 60)
        life.beat(after: 1, isRestart: true)
        #expect(life.counts() == SuspicionCounts(outages: 1) && life.counts(atLevel: 1) == life.counts())
    }
    @Test func `is no outage by its length if there is only one level`() throws {
        var life = try Life(levels: 1)
        life.beat(after: 100)
        life.beat(after: 5, isRestart: true)
        #expect(life.counts() == SuspicionCounts(mistakes: 1, outages: 1))
    }
    @Test func `is an outage if its silence overlaps a pause at either end, but not after a pause`() throws {
        var life = try Life()
        life.wait(4)
        life.pause(for: 2)
        life.beat(after: 1)
        life.beat(after: 5)
        #expect(life.counts() == SuspicionCounts(outages: 2))
        life.pause(for: 1)
        life.beat(after: 2)
        life.beat(after: 5)
        #expect(life.counts() == SuspicionCounts(mistakes: 1, outages: 2))
    }
    @Test func `is an outage if a failure was reported, or the node is forgotten`() throws {
        var life = try Life()
        life.beat(after: 1, hasFailed: true)
        life.beat(after: 1)
        life.wait(5)
        life.forget()
        #expect(life.counts() == SuspicionCounts(outages: 2))
    }
    @Test func `is false even if a new policy would have spared it`() throws {
        var life = try Life()
        life.wait(4)
        try life.tune(toTimeout: 8)
        life.beat(after: 1)
        #expect(life.counts() == SuspicionCounts(mistakes: 1))
    }
}
