import PhiTestSupport
import Testing

@testable import PhiAccrual

extension IsolatedNode {
    fileprivate var timeouts: [Int64] { thresholds.indices.map { timeout($0) ?? .max } }
    fileprivate func budget(_ level: Int = 0) -> ProvisionalBudget? {
        model.provisionalBudget(of: thresholds[level], in: levelStates[level])
    }
}

/// Gaps of a random network: jitter, losses, bursts of lateness, and now and then an outage or heartbeats that arrive
/// together.
private struct RandomGaps {
    private var random: SplitMix64
    private let (jitter, lossRate, burstRate): (Double, Double, Double)

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        jitter = [0.001, 0.05, 0.3][Int.random(in: 0..<3, using: &random)]
        lossRate = [0, 0.01, 0.2][Int.random(in: 0..<3, using: &random)]
        burstRate = [0, 0.02][Int.random(in: 0..<2, using: &random)]
    }
    mutating func next() -> Arrival {
        var (gap, step) = (1 + jitter * random.exponential(), Int64(1))
        while random.chance(lossRate) { (gap, step) = (gap + 1, step + 1) }
        if random.chance(burstRate) { gap += 8 * random.exponential() }
        if random.chance(0.002) { gap += 300 }
        if random.chance(0.01) { gap = 0.0001 }
        return Arrival(gap: Int64(gap * 1e9), step: step)
    }
    mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int.random(in: elements.indices, using: &random)]
    }
}

@Suite struct `The timeouts of a node's levels` {
    private static let texts = [
        "mistakes=1/1d", "mistakes=1/365d", "mistakes=1/100hb", "mistakes=1/1h,within=4s", "price=1000", "phi=2",
        "phi=8",
        "mistakes=1/1d,after=2s", "phi=1,after=1.5x", "mistakes=1/30d,initially=1/100hb,within=8x",
        "price=30,within=2.5x",
        "mistakes=1/1d,initially=stated,within=never",
    ]

    @Test(.slow, arguments: 0..<60 as Range<UInt64>) func `keep their order and their bounds in random lives`(
        seed: UInt64
    ) throws {
        var gaps = RandomGaps(seed: seed)
        let policies = try (0...gaps.pick([0, 1, 2])).map { _ in try Policy(parsing: gaps.pick(Self.texts)) }
        var node = IsolatedNode(levels: policies)
        for _ in 0..<1500 {
            let uncertainty: Int64 = gaps.pick([0, 0, 0, .milliseconds(20)])
            node.observe(gaps.next(), timestampUncertainty: uncertainty)
            let (timeouts, maxima) = (node.timeouts, node.maxima)
            let interval = Int64(node.interval)
            for level in policies.indices {
                let context = "\(policies), level \(level), after \(node.model.samples) gaps"
                #expect(timeouts[level] <= maxima[level], "\(context)")
                if timeouts[level] < maxima[level] {
                    if uncertainty > 0 { #expect(timeouts[level] >= uncertainty, "\(context)") }
                    switch policies[level].after {
                    case .time(let after): #expect(timeouts[level] >= after, "\(context)")
                    case .intervals(let after):
                        #expect(Double(timeouts[level]) >= 0.999 * after * Double(interval), "\(context)")
                    case .never, nil: break
                    }
                }
                guard level > 0 else { continue }
                #expect(timeouts[level] >= timeouts[level - 1], "\(context)")
                if node.budget() != nil {
                    #expect(
                        timeouts[level] >= 2 * timeouts[level - 1] || timeouts[level] == maxima[level], "\(context)")
                }
            }
        }
    }

    @Test(arguments: 0..<30 as Range<UInt64>) func `never follow a looser budget than before`(seed: UInt64) throws {
        var gaps = RandomGaps(seed: seed)
        let text = gaps.pick(["mistakes=1/1d", "mistakes=1/1h", "mistakes=1/30d,initially=1/300hb"])
        var node = IsolatedNode(levels: [try Policy(parsing: text)])
        var last = 1.0
        for _ in 0..<1200 {
            node.observe(gaps.next())
            guard let budget = node.budget() else {
                last = 0
                continue
            }
            #expect(budget.mistakesPerHeartbeat <= last)
            last = budget.mistakesPerHeartbeat
        }
    }

    @Test(arguments: 0..<30 as Range<UInt64>)
    func `reach the minimum soon and stay there if heartbeats are in time`(seed: UInt64) {
        let timeouts = timeouts(underJitter: [0.001, 0.1, 0.2][Int(seed % 3)], seed: seed)
        #expect(timeouts.prefix(100).max() ?? .max <= .seconds(8))
        #expect(timeouts.dropFirst(100).max() ?? .max <= .milliseconds(3201))
    }

    @Test(arguments: 0..<30 as Range<UInt64>) func `settle at about five intervals at most under strong jitter`(
        seed: UInt64
    ) {
        let timeouts = timeouts(underJitter: 0.9, seed: seed)
        #expect(timeouts.prefix(100).max() ?? .max <= .seconds(9))
        #expect(timeouts.dropFirst(100).max() ?? .max <= .milliseconds(5200))
    }

    /// The first level's timeout after each of 2,000 gaps of about a second.
    private func timeouts(underJitter jitter: Double, seed: UInt64) -> [Int64] {
        var random = SplitMix64(seed: seed)
        var node = IsolatedNode(levels: Level.standard.map(\.policy))
        return (0..<2000).map { _ in
            node.observe(Int64(1e9 * (1 + Double.random(in: -jitter...jitter, using: &random))))
            return node.timeouts[0]
        }
    }

    @Test(arguments: [
        ["phi=1", "phi=2", "phi=4", "phi=8"], ["price=10", "price=100", "price=1000", "price=10000"],
        ["mistakes=1/10m", "mistakes=1/1h", "mistakes=1/1d", "mistakes=1/30d"],
    ]) func `are never shorter under a stricter policy`(ladder: [String]) throws {
        for jitter in [0.002, 0.2] {
            var random = SplitMix64(seed: 7)
            var nodes = try ladder.map { IsolatedNode(levels: [try Policy(parsing: $0)]) }
            var sums = ladder.map { _ in 0.0 }
            var lateness = 0.0
            for number in 1...10_000 {
                let next = jitter * random.exponential()
                let arrival = Arrival(gap: Int64(1e9 * max(0, 1 + next - lateness)), step: 1)
                lateness = next
                for index in nodes.indices {
                    nodes[index].observe(arrival)
                    sums[index] += Double(nodes[index].timeouts[0])
                }
                guard jitter < 0.1 else { continue }
                let timeouts = nodes.map { $0.timeouts[0] }
                let isOrdered = zip(timeouts, timeouts.dropFirst()).allSatisfy { Double($0) <= 1.01 * Double($1) }
                #expect(isOrdered, "after \(number) gaps: \(timeouts)")
                if !isOrdered { break }
            }
            #expect(sums == sums.sorted())
        }
    }

    // MARK: A wrong announcement

    @Test func `are at least half a second before the first gap`() {
        for interval in [Int64(1), .milliseconds(1)] {
            let node = IsolatedNode(levels: Level.standard(for: .adaptive()).map(\.policy), announcedInterval: interval)
            #expect(node.timeouts[0] >= .milliseconds(500))
        }
    }

    @Test(arguments: [0.001, 0.1, 10, 1000], [30, 200])
    func `allow for both the pace of a node and what it announced`(factor: Double, gaps: Int) {
        var node = IsolatedNode(
            levels:
                Level.standard(for: .adaptive()).map(\.policy), announcedInterval: Int64(1e9 * factor))
        for _ in 0..<gaps { node.observe(Arrival(gap: .seconds(1), step: 1)) }
        #expect((3...7).contains(Double(node.timeouts[0]) / 1e9 / max(1, factor)))
    }

    @Test(arguments: [(0.001, 30), (0.1, 30), (10, 150), (1000, 1800)])
    func `rest on the true interval after enough gaps`(factor: Double, gaps: Int) {
        let policies = Level.standard(for: .adaptive()).map(\.policy)
        var node = IsolatedNode(levels: policies, announcedInterval: Int64(1e9 * factor))
        for number in 1...gaps + 200 {
            node.observe(Arrival(gap: .seconds(1), step: 1))
            if number >= gaps { #expect(abs(node.interval / 1e9 - 1) < 0.3, "after \(number) gaps") }
        }
    }

    @Test func `keep the announced interval if the first heartbeats arrive together`() {
        var node = IsolatedNode(levels: Level.standard(for: .adaptive()).map(\.policy))
        node.observe(Arrival(gap: .milliseconds(50), step: 1))
        #expect(node.timeouts[0] > .seconds(2))
        for _ in 0..<20 { node.observe(Arrival(gap: .seconds(1), step: 1)) }
        #expect(abs(node.interval / 1e9 - 1) < 0.1 && node.timeouts[0] < .seconds(5))
    }
}

@Suite struct `The default maximum of a level` {
    private func maxima(_ texts: [String], unit: Float) throws -> [Int64] {
        var last: Int64 = 0
        return TimeoutRule.rules(of: try texts.map { try Policy(parsing: $0) }).map { rule in
            last = rule.maximum(unit: TimeSpan(nanoseconds: unit), previous: last, hasGap: true)
            return last
        }
    }

    @Test func `is thirty intervals at the last level, and half of the next at earlier ones`() throws {
        let three = try maxima(["phi=1", "mistakes=1/1d", "price=9"], unit: 1e9)
        #expect(three == [.milliseconds(7500), .seconds(15), .seconds(30)])
        #expect(try maxima(["phi=8"], unit: 1e9) == [.seconds(30)])
    }
    @Test func `is at least three seconds, unless a later level states less`() throws {
        #expect(try maxima(["phi=1", "phi=2"], unit: 1e7) == [.seconds(3), .seconds(3)])
        #expect(try maxima(["phi=1", "phi=2,within=2s"], unit: 1e7) == [.seconds(2), .seconds(2)])
        #expect(try maxima(["phi=1,within=50ms", "phi=2"], unit: 1e7) == [.milliseconds(50), .seconds(3)])
    }
    @Test func `is at least the stated maximum of the level before`() throws {
        #expect(try maxima(["phi=1,within=60s", "phi=2"], unit: 1e9) == [.seconds(60), .seconds(60)])
        #expect(try maxima(["phi=1,within=60s", "phi=2,within=10x"], unit: 1e9) == [.seconds(60), .seconds(60)])
        let endless = try maxima(["phi=1", "phi=2,within=never"], unit: 1e9)
        #expect(endless == [.seconds(15), .max])
    }
    @Test func `is shown in the notation of a policy`() throws {
        let policies = try ["mistakes=1/1d", "mistakes=1/365d"].map(Policy.init(parsing:))
        #expect(
            TimeoutRule.completePolicies(policies).map(\.description) == [
                "mistakes=1/1d,initially=1/1000hb,within=15x", "mistakes=1/365d,within=30x",
            ])
    }
}
