import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@Suite struct `The past of a node fades` {
    /// The judge: in its last thousand steps, a node is treated like a new one that took the same steps.
    private func areAlike(_ old: WatchedLife, _ new: WatchedLife, within factor: Double = 2) -> Bool {
        let ratio = old.meanTimeout(in: old.last(1000)) / new.meanTimeout(in: new.last(1000))
        return ratio <= factor && old.mistakes(in: old.last(1000)) <= 2 * new.mistakes(in: new.last(1000)) + 5
    }
    private func expectAlike(_ old: WatchedLife, _ new: WatchedLife, _ place: SourceLocation = #_sourceLocation) {
        let isAlike = areAlike(old, new)
        #expect(isAlike, "\(old.timeouts.suffix(1)) instead of \(new.timeouts.suffix(1))", sourceLocation: place)
    }

    /// The stalls of a former pace can be expected for thousands of steps, so some lives may take longer.
    @Test(.slow) func `after any changes of pace, sudden or gradual, and mostly within 500 steps`() throws {
        let all = seeds(120, quickly: 30)
        var slow = 0
        for seed in all {
            let soon = try changingLife(seed: seed, lastSteps: 1500)
            let cost = soon.old.mistakes(in: soon.old.last(1500).prefix(200)) - soon.new.mistakes(in: 0..<200)
            #expect(cost <= 10, "seed \(seed)")
            if areAlike(soon.old, soon.new) { continue }
            slow += 1
            guard seed != Self.seedWithLastingStall else { continue }
            let later = try changingLife(seed: seed, lastSteps: 30_000)
            let isAlike = areAlike(later.old, later.new)
            #expect(isAlike, "seed \(seed)")
        }
        #expect(slow <= all.count / 3)
    }

    private static let seedWithLastingStall: UInt64 = 69

    @Test func `within 30,000 steps, also if a stall came long before its repetitions`() throws {
        let (old, new) = try changingLife(seed: Self.seedWithLastingStall, lastSteps: 30_000)
        knownLoss(
            "A stall that first came long before its repetitions multiplies a timeout for over 30,000 steps.",
            measured: old.meanTimeout(in: old.last(1000)) / new.meanTimeout(in: new.last(1000)), known: 36.2,
            acceptable: 2)
    }

    /// A node with up to three changes, and a new node that takes only the steps after the last change.
    private func changingLife(seed: UInt64, lastSteps: Int) throws -> (old: WatchedLife, new: WatchedLife) {
        var draw = LifeGenerator(seed: seed)
        let first = draw.number(0.5...4)
        var pace = first
        var past: [LifeStep] = []
        for _ in 0..<draw.pick([1, 1, 2, 3]) {
            past += draw.steps(draw.count(20...3000), at: pace, draw.pick(Spread.allCases))
            let size = draw.number(2...50)
            let factor = pace > 0.4 && draw.random.chance(0.5) ? 1 / size : size
            if draw.random.chance(0.3) {
                past += draw.steps(draw.count(50...2000), at: pace, draw.pick(Spread.bounded), drift: factor)
            }
            pace *= factor
        }
        // The contract keeps a node from moving far from its announced interval.
        let announced = draw.pick([0, 0, (1...3).contains(pace / first) ? first : 0])
        let present = draw.steps(lastSteps, at: pace, draw.pick(Spread.smooth))
        var life = (past + present).announcing(announced)
        draw.addRestarts(to: &life)
        return (try WatchedLife(life), try WatchedLife(present))
    }

    @Test(arguments: 1...2) func `if it reports several times in each slow step`(extra: Int) throws {
        var draw = LifeGenerator(seed: 1)
        let present = (0..<700).flatMap { _ in draw.steps(1, at: 9, .uneven) + draw.steps(extra, at: 0.25) }
        let life = draw.steps(100, at: 0.25) + present
        #expect(try WatchedLife(life).mistakes(in: life.indices) <= 15)
    }

    @Test(arguments: 0..<8 as Range<UInt64>) func `if it speeds up right after a stall`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let past = draw.steps(300, at: 4) + [LifeStep(gap: draw.number(20...60))]
        let present = draw.steps(1300, at: 0.1)
        expectAlike(try WatchedLife(past + present), try WatchedLife(present))
    }

    @Test(.slow, arguments: Spread.allCases, Spread.allCases) func `after a change of spread`(
        from: Spread, to: Spread
    ) throws {
        var draw = LifeGenerator(seed: 1)
        let past = draw.steps(3000, at: 1, from)
        let present = draw.steps(40_000, at: 1, to)
        let isAlike = areAlike(try WatchedLife(past + present), try WatchedLife(present), within: 1.5)
        #expect(isAlike)
        // Stalls take longest to fade.
        let shorter = Array(present.prefix(20_000))
        let factor = from == .stalling ? 2.2 : 1.2
        let isSoonAlike = areAlike(try WatchedLife(past + shorter), try WatchedLife(shorter), within: factor)
        #expect(isSoonAlike)
    }

    /// If all of them slow down at once, each step looks like a failure of their network.
    @Test(arguments: seeds(24, quickly: 8)) func `if its whole group changes`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let pace = seed % 4 == 0 ? 1 / draw.number(2...20) : draw.number(2...60)
        let spread = draw.pick(Spread.bounded)
        let past = draw.steps(draw.count(100...1000), at: 1)
        var present = (0..<draw.count(3...9)).map { _ in draw.steps(1500, at: pace, spread) }
        let waitForEachOther = draw.random.chance(0.5)
        if waitForEachOther { present = present.map { _ in present[0] } }
        expectAlike(
            try WatchedLife(past + present[0], beside: present.dropFirst().map { past + $0 }),
            try WatchedLife(present[0], beside: Array(present.dropFirst())))
    }

    @Test(.slow, arguments: 0..<8 as Range<UInt64>) func `if it changes alone, and its neighbours keep their timeouts`(
        seed: UInt64
    ) throws {
        var draw = LifeGenerator(seed: seed)
        let pace = seed % 2 == 0 ? draw.number(2...6) : 1 / draw.number(2...6)
        let present = draw.steps(1300, at: pace, draw.pick(Spread.bounded))
        let life = draw.steps(300, at: 1) + present
        let neighbours = (0..<3).map { _ in draw.steps(400 + Int(1300 * pace), at: 1) }
        expectAlike(try WatchedLife(life, beside: neighbours), try WatchedLife(present, beside: neighbours))
        let neighbour = try WatchedLife(neighbours[0], beside: neighbours.dropFirst() + [life])
        #expect(neighbour.timeouts.dropFirst(200).allSatisfy { $0 < 4 })
    }
}

@Suite struct `Phases are one behaviour` {
    @Test(arguments: seeds(48, quickly: 12)) func `whose timeout fits the slow steps, until they end`(seed: UInt64)
        throws
    {
        var draw = LifeGenerator(seed: seed)
        let spread = draw.pick(Spread.bounded)
        let slow = draw.number(1...20)
        let quick = slow / draw.number(3...60)
        let quickSteps = draw.number(20...1000)
        let slowSteps = draw.number(12...100)
        let rounds = (0..<12).map { _ in
            draw.steps(draw.count(quickSteps...1.5 * quickSteps), at: quick, spread)
                + draw.steps(draw.count(slowSteps...1.5 * slowSteps), at: slow, spread)
        }
        var life = Array(rounds.joined())
        draw.addRestarts(to: &life)
        let judged = rounds.prefix(6).joined().count..<life.count
        let roundInQuickSteps = 1.5 * (quickSteps + slowSteps * slow / quick)
        if seed % 4 == 0 { life += draw.steps(30_000 + Int(10 * roundInQuickSteps), at: quick) }
        let watched = try WatchedLife(life)
        #expect(watched.mistakes(in: judged) <= 3)
        #expect(watched.meanTimeout(in: judged) < 10 * slow)
        guard seed % 4 == 0 else { return }
        #expect(watched.meanTimeout(in: watched.last(100)) < 5 * quick)
        #expect(watched.meanTimeout(in: watched.last(20_100).prefix(100)) < 6 * quick)
    }

    @Test(arguments: ["price=15000,after=3.2x,within=6s", "mistakes=1/1d,within=6s", "phi=4,within=6s", "timeout=6s"])
    func `but a stated limit holds`(policy: String) throws {
        var draw = LifeGenerator(seed: 1)
        var life: [LifeStep] = []
        for _ in 0..<6 { life += draw.steps(200, at: 1) + [LifeStep(gap: 5.5)] }
        for _ in 0..<6 { life += draw.steps(30, at: 20) + draw.steps(200, at: 1) }
        let watched = try WatchedLife(life, policy: policy)
        #expect(watched.timeouts.dropFirst().allSatisfy { $0 <= 6 })
    }
}

@Suite struct `The threshold of a node` {
    @Test(arguments: [nil, "mistakes=1/1h", "timeout=5s", "phi=2"], Spread.allCases)
    func `is the φ at which it is suspected`(policy: String?, spread: Spread) throws {
        var draw = LifeGenerator(seed: 2)
        var watch = try WatchedLife(draw.steps(500, at: 1, spread), policy: policy).watch
        let shown = watch.detector.levels.indices.map {
            watch.detector.inspector.thresholdPhi(of: WatchedLife.key, level: $0)
        }
        watch.events = []
        watch.apply(.advance(to: Instant(nanoseconds: .hours(1))))
        #expect(!shown.contains(nil))
        #expect(watch.transitions.map(\.evidence.phi) == shown)
        #expect(watch.transitions.map(\.evidence.thresholdPhi) == shown)
        if policy == "phi=2" { #expect(abs(try #require(shown[0]) - 2) < 1e-6) }
    }
}
