import PhiAccrual
import PhiTestSupport
import Testing

/// The promise: trials by hand, of fewer than five gaps and ten seconds, do not make the work that follows them suspected.
/// The converse: after five gaps or ten seconds, and wherever an interval or a maximum is stated, no node has minutes.
@Suite struct `The first heartbeats of a new node` {
    private func trials(_ draw: inout LifeGenerator) -> [LifeStep] {
        let count = draw.pick([1, 2, 3, 4])
        return (0..<count).map { _ in LifeStep(gap: draw.number(0.001...9.9 / Double(count))) }
    }

    @Test(arguments: seeds(500, quickly: 100)) func `may be trials, after which its work is not suspected`(seed: UInt64)
        throws
    {
        var draw = LifeGenerator(seed: seed)
        let first = trials(&draw)
        var life = first + draw.steps(30, at: draw.number(10...290))
        if draw.random.chance(0.2) { life[first.count - 1].restartsNode = true }
        if draw.random.chance(0.2) { life[first.count].restartsDetector = true }
        #expect(try WatchedLife(life).suspicions == [], "\(life.prefix(6).map(\.gap))")
    }

    @Test(arguments: seeds(500, quickly: 100)) func `have five minutes until they span five gaps or ten seconds`(
        seed: UInt64
    ) throws {
        var draw = LifeGenerator(seed: seed)
        let life = draw.steps(12, at: draw.number(0.2...12), draw.pick([Spread.punctual, .jittery]))
        let timeouts = try WatchedLife(life).timeouts
        for gaps in 1..<life.count {
            let span = life.prefix(gaps).reduce(0) { $0 + $1.gap }
            guard abs(span - 10) > 0.001 else { continue }
            #expect((timeouts[gaps] == 300) == (gaps < 5 && span < 10), "after \(gaps) gaps in \(span) s")
        }
    }

    @Test(arguments: seeds(100, quickly: 20)) func `leave no long timeout if a stall comes among them`(seed: UInt64)
        throws
    {
        var draw = LifeGenerator(seed: seed)
        let pace = draw.number(0.2...2)
        let stall = LifeStep(gap: draw.number(10...200))
        let life = draw.steps(draw.pick([1, 2, 3, 4]), at: pace) + [stall] + draw.steps(3, at: pace)
        #expect(try #require(WatchedLife(life).timeouts.last) <= 16 * pace)
    }

    @Test(arguments: ["timeout=7s", "price=15000,after=3.2x,within=7s"]) func `keep a stated maximum`(policy: String)
        throws
    {
        let life = [3, 1, 1].map { LifeStep(gap: $0) }
        #expect(try WatchedLife(life, policy: policy).timeouts == [7, 7, 7])
    }

    @Test(arguments: [false, true]) func `have no allowance if an interval is announced or configured`(
        isAnnounced: Bool
    )
        throws
    {
        var watch = try DefaultDetector()
        var rules = RuleTable()
        rules.all.interval = isAnnounced ? nil : .seconds(1)
        watch.apply(.rules(rules, at: Instant(nanoseconds: 0)))
        for second in 0..<5 as Range<Int64> {
            watch.hear("a", second, announcing: isAnnounced ? .seconds(1) : 0, at: .seconds(second))
            #expect(watch.timeout("a") <= .seconds(15))
        }
    }
}
