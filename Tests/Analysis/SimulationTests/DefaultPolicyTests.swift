import PhiAccrual
import PhiNetworkProfiles
import PhiTestSupport
import Testing

/// A detector with the settings that a service has by default, and nodes of one group.
private struct Fleet {
    private(set) var detector: Detector
    private(set) var events: [Event] = []
    private var sequences: [Int: UInt32] = [:]

    private static func levels(_ policies: [String]) throws -> [Level] {
        try policies.enumerated().map { try Level(name: "l\($0)", policy: Policy(parsing: $1)) }
    }

    init(_ policies: String...) throws { try self.init(policies) }
    init(_ policies: [String]) throws {
        let stated = try Self.levels(policies)
        var configuration = Detector.Configuration(
            levels: stated.isEmpty ? Level.standard : stated,
            model: .adaptive(.init(profile: NetworkProfile.any?.lateness)),
            retention: .hours(24))
        configuration.rules.all.joinWithin = .seconds(60)
        (configuration.rules.all.stretchesRetention, configuration.rules.all.stretchesJoinWithin) = (true, true)
        detector = Detector(configuration)
    }

    static func key(_ node: Int) -> NodeKey { NodeKey(rawValue: UInt64(node + 1)) }
    private let identities = (0..<8).compactMap { try? NodeIdentity(group: "g", name: "n\($0)") }

    mutating func hear(_ node: Int = 0, at now: Int64, every interval: Int64, sent: Int64? = nil, leaving: Bool = false)
    {
        let (key, instant) = (Self.key(node), Instant(nanoseconds: now))
        if sequences[node] == nil { detector.apply(.announcement(identities[node], key, at: instant), into: &events) }
        advance(to: now)
        sequences[node, default: 0] += 1
        let heartbeat = Heartbeat(
            key: key, incarnation: 1, sequence: sequences[node] ?? 0, sent: sent, announcedInterval: interval,
            isLeaving: leaving)
        detector.receive(heartbeat, at: instant, into: &events)
    }
    mutating func expect(until: Int64) {
        let expectation = DetectorInput.expectation(
            identities[0], Self.key(0), until: Instant(nanoseconds: until), at: Instant(nanoseconds: 0))
        detector.apply(expectation, into: &events)
    }
    mutating func apply(_ policies: [String], at now: Int64) throws {
        detector.apply(PolicyTable(levels: try Self.levels(policies)), at: Instant(nanoseconds: now), into: &events)
    }
    mutating func advance(to now: Int64) { detector.advance(to: Instant(nanoseconds: now), into: &events) }

    func changes(to verdict: Verdict, level: Int = 0) -> [Transition] {
        events.compactMap {
            if case .transition(let change) = $0, change.to == verdict, change.level == level { change } else { nil }
        }
    }
    var notices: [Notice] { events.compactMap { if case .notice(let notice) = $0 { notice } else { nil } } }
}

@Suite struct `The default levels` {
    @Test(
        arguments: [(1, true), (24, true), (7 * 24, true), (30 * 24, true), (1, false), (20, false)] as [(Int64, Bool)])
    func `never suspect a job whose runs vary by minutes, and find the one that stops`(hours: Int64, isAnnounced: Bool)
        throws
    {
        var (fleet, random, last) = (try Fleet(), SplitMix64(seed: UInt64(hours)), Int64(0))
        let interval = Int64.hours(hours)
        for run in 0..<300 {
            last = Int64(run) * interval + Int64.random(in: 0 ... .seconds(600), using: &random)
            fleet.hear(at: last, every: isAnnounced ? interval : 0)
        }
        // Without an announcement, nothing is known after the first run.
        #expect(fleet.changes(to: .suspected).count == (isAnnounced ? 0 : 1) && fleet.notices.isEmpty)
        fleet.advance(to: last + 40 * interval)
        let silences = [0, 1].map { Double(fleet.changes(to: .suspected, level: $0).last?.evidence.silence ?? 0) }
        #expect(abs(silences[0] / Double(interval) - 3.2) < 0.1)
        #expect((19.9...30.5).contains(silences[1] / Double(interval)))
    }

    @Test func `give the same timeouts in intervals, from a millisecond to a month`() throws {
        for interval in [Int64.milliseconds(1), .seconds(1), .hours(30 * 24)] {
            var fleet = try Fleet()
            for number in 0..<2000 as Range<Int64> { fleet.hear(at: number * interval, every: interval) }
            fleet.advance(to: 2100 * interval)
            let silences = [0, 1].map { fleet.changes(to: .suspected, level: $0).map(\.evidence.silence) }
            #expect(silences.map { $0.map { (Double($0) / Double(interval) * 10).rounded() } } == [[32], [200]])
        }
    }

    @Test func `suspect a slow node that loses heartbeats less than once in a thousand`() throws {
        var (fleet, random) = (try Fleet(), SplitMix64(seed: 3))
        var heard = 0
        for number in 0..<20_000 as Range<Int64> where !random.chance(0.1) {
            fleet.hear(at: number * .hours(1) + Int64.random(in: 0 ... .seconds(60), using: &random), every: .hours(1))
            heard += 1
        }
        #expect(fleet.changes(to: .suspected).count * 1000 < heard)
    }

    @Test func `say nothing in a day of a quiet fleet`() throws {
        var (fleet, random) = (try Fleet(), SplitMix64(seed: 4))
        let intervals: [Int64] = [1, 5, 10, 60, 3600]
        for second in 0..<86_400 as Range<Int64> {
            for (node, interval) in intervals.enumerated() where second % interval == 0 {
                let delay = Int64(node) * .milliseconds(100) + min(.milliseconds(99), Int64(random.exponential() * 2e6))
                fleet.hear(node, at: .seconds(second) + delay, every: .seconds(interval))
            }
        }
        #expect(fleet.changes(to: .suspected).isEmpty && fleet.notices.isEmpty)
        #expect(fleet.changes(to: .trusted).count == intervals.count)
    }

    @Test(arguments: [3, 10, 30, 100, 999] as [Int64]) func `leave young nodes the timeouts of their budget`(
        heartbeats: Int64
    ) throws {
        let silences = try [Fleet(), Fleet("mistakes=1/1d", "mistakes=1/365d")].map { fleet in
            var fleet = fleet
            for number in 0..<heartbeats {
                fleet.hear(at: .seconds(number) + .milliseconds(number % 3), every: .seconds(1))
            }
            fleet.advance(to: .hours(1))
            return fleet.changes(to: .suspected).map(\.evidence.silence)
        }
        #expect(silences[0].count == 1 && silences[0] == silences[1])
    }

    @Test func `stretch the time to return and the retention with the interval`() throws {
        let week = Int64.hours(7 * 24)
        var left = try Fleet()
        left.hear(at: 0, every: week, sent: 1)
        left.hear(at: .seconds(5), every: week, sent: .seconds(5), leaving: true)
        left.advance(to: 10 * week)
        let forgotten = try #require(left.changes(to: .forgotten).first)
        #expect(
            abs(Double(forgotten.evidence.silence) / Double(week) - 3) < 0.01 && forgotten.evidence.cause == .retention)

        var expected = try Fleet()
        expected.expect(until: .seconds(60))
        expected.hear(at: 0, every: week, sent: 1)
        expected.hear(at: .seconds(5), every: week, sent: .seconds(5), leaving: true)
        expected.advance(to: 10 * week)
        let missed = try #require(expected.changes(to: .suspected).first)
        #expect(abs(Double(missed.evidence.silence) / Double(week) - 3) < 0.01 && missed.evidence.cause == .notBack)
    }

    @Test func `suspect a yearly job before it is forgotten`() throws {
        var fleet = try Fleet()
        let year = Int64.hours(365 * 24)
        fleet.hear(at: 0, every: year)
        fleet.advance(to: 100 * year)
        #expect([0, 1].map { fleet.changes(to: .suspected, level: $0).count } == [1, 1])
        #expect(fleet.changes(to: .forgotten).count == 1)
    }
}

@Suite struct `A budget on a perfect link` {
    @Test(arguments: ["mistakes=1/365d", "mistakes=1/1d,within=3x", "mistakes=1/1000000000000hb"])
    func `is never called infeasible`(policy: String) throws {
        var fleet = try Fleet("mistakes=1/1d,within=3x", policy)
        for second in 0..<5000 as Range<Int64> { fleet.hear(at: .seconds(second), every: .seconds(1)) }
        #expect(fleet.notices.isEmpty)
    }
}

@Suite struct `Silences that are no mistakes` {
    @Test(arguments: [["mistakes=1/1d,after=300s"], ["mistakes=1/1d", "price=1000000"]])
    func `make no budget infeasible`(policies: [String]) throws {
        var fleet = try Fleet(policies)
        for number in 0..<3000 as Range<Int64> {
            fleet.hear(at: .seconds(number + number / 400 * 200), every: .seconds(1))
        }
        #expect(fleet.notices.isEmpty)
    }
}

@Suite struct `A plain timeout` {
    @Test func `that is removed leaves no timeout behind`() throws {
        var fleet = try Fleet("timeout=25h", "price=1000000")
        fleet.hear(at: 0, every: 0)
        try fleet.apply(["price=15000", "price=1000000"], at: 0)
        fleet.hear(at: .milliseconds(1), every: 0)
        fleet.advance(to: .hours(1))
        #expect([0, 1].map { fleet.changes(to: .suspected, level: $0).count } == [1, 1])
    }

    @Test(arguments: [0, 1, 2, 500] as [Int64]) func `applies from the first heartbeat on, without an interval too`(
        gaps: Int64
    ) throws {
        var fleet = try Fleet("timeout=25h", "price=1000000")
        for number in 0...gaps { fleet.hear(at: number * .hours(24), every: 0) }
        fleet.advance(to: .hours(24 * (gaps + 40)))
        #expect(fleet.changes(to: .suspected).map(\.evidence.silence) == [.hours(25)])
        #expect(try #require(fleet.changes(to: .suspected, level: 1).first).evidence.silence >= .hours(25))
    }

    @Test func `in intervals ignores what was learned`() throws {
        var fleet = try Fleet("timeout=3x")
        for number in 0..<1000 as Range<Int64> {
            fleet.hear(at: .seconds(number + (number < 100 ? 0 : number / 50 * 4 - 8)), every: .seconds(1))
        }
        let silences = fleet.changes(to: .suspected).map(\.evidence.silence)
        #expect(silences.count == 17 && silences.allSatisfy { abs($0 - .seconds(3)) < .milliseconds(10) })
    }
}

@Suite struct `A gateway that delivers in batches` {
    struct Gateway: CustomTestStringConvertible {
        var interval, period, spacing: Int64  // ms
        var testDescription: String { "every \(interval) ms, delivered every \(period) ms, \(spacing) ms apart" }
    }
    static let gateways = [
        (10, 5000, 1), (10, 2000, 5), (100, 3000, 0), (100, 5000, 5), (100, 2500, 20), (1000, 5000, 5),
        (1000, 5500, 50),
        (1000, 60_000, 10), (1000, 20_000, 150), (60_000, 3_600_000, 2),
    ].map(Gateway.init)

    @Test(arguments: gateways, [0, 300] as [Int64]) func `is learned within six`(gateway: Gateway, before: Int64)
        throws
    {
        let (interval, period) = (Int64.milliseconds(gateway.interval), Int64.milliseconds(gateway.period))
        for (isAnnounced, hasTimes) in [(true, true), (true, false), (false, true), (false, false)] {
            var (fleet, random) = (try Fleet(), SplitMix64(seed: 5))
            var (sent, now) = (Int64(0), Int64(0))
            var flushes: [Int64] = []
            func hear() {
                fleet.hear(at: now, every: isAnnounced ? interval : 0, sent: hasTimes ? 1 + sent : nil)
                sent += interval
            }
            for _ in 0..<before {
                now = sent
                hear()
            }
            for batch in 1...12 as ClosedRange<Int64> {
                let flush = before * interval + batch * period + Int64.random(in: 0...period / 20, using: &random)
                now = flush
                flushes.append(flush)
                while sent <= flush {
                    hear()
                    now += .milliseconds(gateway.spacing)
                }
            }
            let comment: Comment = "announced: \(isAnnounced), send times: \(hasTimes)"
            let lastMistake = fleet.changes(to: .suspected).last?.at.nanoseconds ?? 0
            #expect(lastMistake <= flushes[isAnnounced ? 3 : 5], comment)
            fleet.advance(to: now + 8 * period)
            let found = try #require(fleet.changes(to: .suspected).last, comment)
            #expect(
                found.at.nanoseconds > now
                    && found.evidence.silence <= max((isAnnounced ? 16 : 33) * period / 10, 16 * interval), comment)
            // Only an announcement together with send times shows the interval. Otherwise any gap up to the period may be expected.
            let expected = Double(try #require(found.evidence.expected, comment))
            #expect(expected < 1.05 * Double(isAnnounced ? interval : period), comment)
            if isAnnounced, hasTimes { #expect(expected > 0.95 * Double(interval), comment) }
        }
    }

    @Test func `is learned if its silences take turns, and its first batch leaves the announced interval`() throws {
        var (fleet, sent, flush) = (try Fleet(), Int64(0), Int64(0))
        for batch in 0..<20 {
            flush += batch % 2 == 0 ? 20 : 8
            for place in 0..<flush - sent {
                fleet.hear(at: .seconds(flush) + .milliseconds(11 * place), every: .seconds(1))
            }
            sent = flush
        }
        let silences = fleet.changes(to: .suspected).map(\.evidence.silence)
        #expect(silences.count <= 4 && silences.allSatisfy { $0 > .seconds(3) })
    }

    @Test func `is learned if it takes long for each heartbeat`() throws {
        var fleet = try Fleet()
        for number in 0..<600 as Range<Int64> {
            let arrival = Int64.seconds(number / 30 * 60 + 60) + .milliseconds(number % 30 * 400)
            fleet.hear(at: arrival, every: 0, sent: 1 + .seconds(2 * number))
        }
        #expect(fleet.changes(to: .suspected).count <= 4)
    }

    @Test func `is not assumed of a node that hangs again and again`() throws {
        var (fleet, now) = (try Fleet(), Int64(0))
        for _ in 0..<5 {
            for _ in 0..<100 {
                fleet.hear(at: now, every: .seconds(1))
                now += .seconds(1)
            }
            now += .seconds(60)
        }
        fleet.advance(to: now)
        let silences = fleet.changes(to: .suspected).map(\.evidence.silence)
        #expect(silences.count == 5 && silences.allSatisfy { $0 < .seconds(26) }, "\(silences)")
    }

    @Test func `no longer lengthens the timeout once heartbeats come one by one`() throws {
        var fleet = try Fleet()
        for number in 0..<1500 as Range<Int64> {
            let now =
                number < 1200 ? .seconds(number / 200 * 200 + 199) + .milliseconds(number % 200) : Int64.seconds(number)
            fleet.hear(at: now, every: .seconds(1), sent: 1 + .seconds(number))
        }
        fleet.advance(to: .hours(1))
        #expect(try #require(fleet.changes(to: .suspected).last).evidence.silence < .seconds(16))
    }
}
