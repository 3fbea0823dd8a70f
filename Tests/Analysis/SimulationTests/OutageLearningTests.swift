import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

/// A punctual node whose heartbeats stop now and then.
private struct PunctualNode {
    /// What becomes of the heartbeats that are due in an outage.
    enum Outage: CaseIterable { case lost, queued, neverSent }

    let name: String
    let interval: Int64
    let isAnnounced: Bool
    var random: SplitMix64
    private(set) var now: Int64 = 0
    private var sequence: Int64 = 0

    init(_ name: String = "a", seed: UInt64 = 1) {
        self.name = name
        random = SplitMix64(seed: seed)
        interval = [.milliseconds(250), .seconds(1), .seconds(10)][Int(seed % 3)]
        isAnnounced = seed % 4 != 0
    }

    /// - Returns: After how many of these heartbeats the timeout was above four intervals.
    @discardableResult mutating func live(_ count: Int64, in watch: inout DefaultDetector) -> Int {
        (0..<count).count { _ in
            now += interval
            return send(at: now + .random(in: 0...interval / 100, using: &random), to: &watch)
        }
    }

    /// - Returns: As `live`, for the queued heartbeats.
    @discardableResult mutating func stop(_ length: Int64, _ outage: Outage = .lost, in watch: inout DefaultDetector)
        -> Int
    {
        now += length * interval
        if outage == .lost { sequence += length }
        return (0..<(outage == .queued ? length : 0)).count { send(at: now + $0, to: &watch) }
    }

    private mutating func send(at arrival: Int64, to watch: inout DefaultDetector) -> Bool {
        sequence += 1
        watch.hear(name, sequence, announcing: isAnnounced ? interval : 0, at: arrival)
        return watch.timeout(name) > 4 * interval
    }
}

@Suite struct `An outage is not lateness` {
    @Test(.slow, arguments: 0..<72 as Range<UInt64>) func `one of any length makes a node cautious only briefly`(
        seed: UInt64
    )
        throws
    {
        var node = PunctualNode(seed: seed)
        var watch = try DefaultDetector()
        node.live([60, 200, 600, 3600][Int(seed / 3 % 4)], in: &watch)
        let length = Int64.random(in: 6...120, using: &node.random)
        let outage = try #require(PunctualNode.Outage.allCases.randomElement(using: &node.random))
        let cautious = node.stop(length, outage, in: &watch) + node.live(2000, in: &watch)
        // Queued heartbeats take no time.
        #expect(cautious <= 100 + (outage == .queued ? length : 0), "\(length) intervals, \(outage)")
    }

    @Test(arguments: 0..<12 as Range<UInt64>) func `repeated ones are learned`(seed: UInt64) throws {
        var node = PunctualNode(seed: seed)
        var watch = try DefaultDetector()
        for _ in 0..<12 {
            node.live(.random(in: 80...160, using: &node.random), in: &watch)
            node.stop(8, in: &watch)
        }
        #expect(watch.transitions.count { $0.to == .suspected && $0.level == 0 } <= 3)
    }

    @Test func `one that is much shorter than an earlier one is no repetition`() throws {
        var node = PunctualNode()
        var watch = try DefaultDetector()
        node.live(60, in: &watch)
        for length in [120, 7] as [Int64] {
            node.stop(length, in: &watch)
            #expect(node.live(500, in: &watch) <= 100)
            #expect(abs(try #require(watch.status("a")?.expected) - node.interval) < node.interval / 50)
        }
    }

    @Test func `one that many nodes share lengthens no timeout for long`() throws {
        var watch = try DefaultDetector()
        for second in 0..<600 as Range<Int64> {
            let members = (60..<85).contains(second) ? 5..<8 : 0..<(second < 200 ? 8 : 9)
            for member in members {
                watch.hear("\(member)", second, announcing: .seconds(1), at: .seconds(second) + Int64(member))
            }
            if second > 185 { #expect(watch.timeout("0") < .seconds(4)) }
            if second > 230 { #expect(watch.timeout("8") < .seconds(4)) }
        }
    }

    enum Cause: CaseIterable { case failure, domain, pause }

    @Test(arguments: Cause.allCases, 0..<6 as Range<UInt64>)
    func `those with a known cause teach nothing`(cause: Cause, seed: UInt64) throws {
        var node = PunctualNode(seed: seed)
        var watch = try DefaultDetector()
        node.live(60, in: &watch)
        for _ in 0..<3 {
            let key = NodeKey.named("a")
            let early = Instant(nanoseconds: node.now + node.interval)
            let late = Instant(nanoseconds: node.now + 13 * node.interval)
            switch cause {
            case .failure:
                let last = try #require(watch.status("a")?.sequence)
                var report = Heartbeat(key: key, incarnation: 1, sequence: last + 1)
                report.report = .failed
                watch.apply(.heartbeats([report], at: early))
            case .domain: watch.apply(.commonCause([key], at: late))
            case .pause: watch.apply(.pause(key, until: late, reason: "", at: early))
            }
            let outage: PunctualNode.Outage = cause == .failure ? .lost : .queued
            #expect(node.stop(30, outage, in: &watch) + node.live(100, in: &watch) == 0)
        }
    }

    @Test func `a common cause that is found too late spares no later silence`() throws {
        var node = PunctualNode()
        var watch = try DefaultDetector()
        node.live(60, in: &watch)
        watch.apply(.commonCause([.named("a")], at: Instant(nanoseconds: node.now + node.interval)))
        node.stop(30, in: &watch)
        #expect(node.live(100, in: &watch) > 0)
    }

    @Test(arguments: [2, 3, 10], [20, 100] as [Int64])
    func `one odd member does not spoil its group`(size: Int, period: Int64) throws {
        var watch = try DefaultDetector()
        var cautious = 0
        for second in 0..<2500 as Range<Int64> {
            let isOddOneHeard = second < 40 || second % period >= 10
            let names = (isOddOneHeard ? ["odd"] : []) + (1..<size).map(String.init) + (second >= 400 ? ["new"] : [])
            for (index, name) in names.enumerated() {
                watch.hear(name, second, announcing: .seconds(1), at: .seconds(second) + Int64(index))
            }
            let healthy = second >= 485 ? ["1", "new"] : second >= 30 ? ["1"] : []
            cautious += healthy.count { watch.timeout($0) > .seconds(4) }
        }
        #expect(cautious == 0)
        #expect(watch.timeout("odd") > .seconds(11))
    }

    @Test func `a group learns what several of its members show`() throws {
        var watch = try DefaultDetector()
        for second in 0..<1000 as Range<Int64> {
            for member in 0..<5 as Range<Int64> where second < 40 || (second + 20 * member) % 100 >= 8 {
                watch.hear("\(member)", second, announcing: .seconds(1), at: .seconds(second) + member)
            }
        }
        watch.hear("new", 0, announcing: .seconds(1), at: .seconds(1000))
        #expect(watch.timeout("new") > .milliseconds(8500))
    }

    /// The second outage begins before the queue of the first one has drained.
    @Test(arguments: seeds(150, quickly: 30)) func `two are no batches`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var watch = try DefaultDetector()
        let interval = [.milliseconds(50), .milliseconds(200), Int64.seconds(1)][Int(seed % 3)]
        let start = Double.random(in: 110...600, using: &random)
        let first = Double.random(in: 20...600, using: &random)
        let drain = Double.random(in: 0.05...0.6, using: &random)
        let between = first * drain * .random(in: 0.2...1, using: &random)
        let second = first * .random(in: 0.4...2, using: &random)
        var arrival = 0.0  // in intervals
        for number in 0..<3000 as Range<Int64> {
            arrival = max(Double(number), arrival + drain)
            if (start..<start + first).contains(arrival) { arrival = start + first }
            let relapse = start + first + between
            if (relapse..<relapse + second).contains(arrival) { arrival = relapse + second }
            let sent = seed % 5 == 0 ? (number + 1) * interval : nil
            watch.hear(
                "a", number, sent: sent, announcing: seed % 2 == 0 ? interval : 0, at: Int64(arrival * Double(interval))
            )
            // A new node without an announcement has the allowance of a start for five gaps. Its first 0.1 s count as one gap.
            let isStarting = seed % 2 == 1 && (number - 4) * interval <= .milliseconds(150)
            guard !isStarting else { continue }
            try #require(watch.timeout("a") <= max(.seconds(3), 16 * interval), "after heartbeat \(number)")
        }
    }

    @Test func `a node that moves behind a gateway is learned from three silences`() throws {
        var node = PunctualNode()
        var watch = try DefaultDetector()
        node.live(500, in: &watch)
        for _ in 0..<20 { node.stop(60, .queued, in: &watch) }
        #expect(watch.transitions.count { $0.to == .suspected && $0.level == 0 } == 3)
        #expect(
            watch.detector.inspector.longTimeout(of: .named("a"))?.explanation(afterSilence: 0).contains("in batches")
                == true)
    }

    @Test func `a timeout that was long before a silence is not blamed on it`() throws {
        var node = PunctualNode()
        var watch = try DefaultDetector(policy: "threshold=5,after=3.2x")
        node.live(20, in: &watch)
        let before = watch.timeout("a")
        node.stop(19, in: &watch)
        node.live(2, in: &watch)
        let long = try #require(watch.detector.inspector.longTimeout(of: .named("a")))
        #expect(long.timeout == before && long.explanation(afterSilence: 0).contains("learned from only"))
    }

    @Test(arguments: [1, 3]) func `a long timeout says why, and for how long`(outages: Int) throws {
        var node = PunctualNode()
        var watch = try DefaultDetector()
        for outage in 0..<outages {
            node.live(100, in: &watch)
            if outage == 0 { #expect(watch.detector.inspector.longTimeout(of: .named("a")) == nil) }
            node.stop([11, 5, 8][outage], in: &watch)
        }
        node.live(11, in: &watch)
        let long = try #require(watch.detector.inspector.longTimeout(of: .named("a")))
        let cause = outages == 1 ? "heartbeats stopped for 12 s and returned 10 s ago" : "about 4 in "
        #expect(long.explanation(afterSilence: 0).contains("instead of 3.2 s, because \(cause)"))
        let forecast = try #require(long.heartbeatsLeft)
        #expect(abs(node.live(5000, in: &watch) - forecast) <= max(10, forecast / 4))
    }
}
