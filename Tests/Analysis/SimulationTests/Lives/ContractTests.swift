import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

extension LifeGenerator {
    /// Watches a life alone or beside punctual neighbours, with or without send times, and with restarts.
    /// - Parameter judged: The steps in which neither the node nor the detector restarts.
    fileprivate mutating func watch(_ steps: [LifeStep], judging judged: [Int] = []) throws -> WatchedLife {
        var life = steps
        addRestarts(to: &life, except: judged)
        if random.chance(0.5) { for index in life.indices { life[index].delay = life[index].delay ?? 0 } }
        let pace = life.duration / 1000
        return try WatchedLife(life, beside: (0..<pick([0, 0, 3])).map { _ in self.steps(1100, at: pace) })
    }

    /// A silence of so many intervals, in one of the ways in which senders wake up.
    fileprivate func freeze(_ intervals: Double, at interval: Double, _ waking: Waking) -> [LifeStep] {
        let gap = intervals * interval
        switch waking {
        case .withNextNumber: return [LifeStep(gap: gap)]
        case .withPresentNumber: return [LifeStep(gap: gap, lost: UInt32(intervals - 1))]
        case .withBoth: return [LifeStep(gap: gap), LifeStep(gap: 0.001, lost: UInt32(intervals - 2))]
        }
    }
}

private enum Waking: CaseIterable { case withNextNumber, withPresentNumber, withBoth }

extension [LifeStep] {
    fileprivate var duration: Double { reduce(0) { $0 + $1.gap } }
}

@Suite struct `A node that keeps its word` {
    @Test(arguments: seeds(200, quickly: 30)) func `never times out, whatever it did before`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        var interval = draw.number(0.1...600)
        var life: [LifeStep] = []
        for _ in 0..<12 {
            if draw.random.chance(0.1) { interval = draw.number(0.1...600) }
            let factor = draw.random.chance(0.2) ? draw.number(2...50) : 1 / draw.number(2...500)
            let other = draw.steps(draw.count(1...600), at: factor * interval, draw.pick(Spread.allCases))
            life += (other + Array(repeating: LifeStep(gap: interval), count: draw.count(1...100))).announcing(interval)
        }
        let kept = life.indices.dropFirst().filter { life[$0].gap <= life[$0 - 1].announced }
        let watched = try draw.watch(life)
        #expect(watched.mistakes(in: kept) == 0)
        #expect(try WatchedLife(life, policy: "price=15000,after=7s").mistakes(in: kept) == 0)
    }

    @Test(arguments: ["price=15000,after=3.2x,within=6s", "timeout=6s"])
    func `has no more time than its policy states, and neither has a node that starts`(policy: String) throws {
        var draw = LifeGenerator(seed: 1)
        let life = draw.steps(100, at: 1) + [LifeStep(gap: 1, restartsNode: true)] + draw.steps(5, at: 1)
        for announced in [0.0, 60] {
            #expect(try WatchedLife(life.announcing(announced), policy: policy).timeouts.allSatisfy { $0 <= 6 })
        }
    }

    @Test(arguments: [(1.0, 24.0), (60, 16.5)])
    func `keeps its pace when only its announcement is corrected`(wrong: Double, longestTimeout: Double) throws {
        var draw = LifeGenerator(seed: 1)
        let watched = try WatchedLife(draw.steps(300, at: 5).announcing(wrong) + draw.steps(100, at: 5).announcing(5))
        #expect(watched.timeouts.suffix(99).allSatisfy { (15.5...longestTimeout).contains($0) })
    }
}

@Suite struct `A silence beyond the maximum` {
    @Test(arguments: seeds(300, quickly: 40))
    func `is suspected each time if the node was frozen, or five times if it announces no interval`(seed: UInt64) throws
    {
        var draw = LifeGenerator(seed: seed)
        let interval = draw.number(0.2...10)
        let length = draw.number(17...400)
        let waking = draw.pick(Waking.allCases)
        let awake = draw.count(1...60) - 1
        // Without an announcement or skipped numbers, one long gap after another is simply a slower pace.
        let announced = waking == .withNextNumber ? interval : draw.pick([0, interval])
        var life = draw.steps(draw.count(announced == 0 ? 200...2000 : 20...2000), at: interval)
        var freezes: [Int] = []
        for _ in 0..<20 {
            freezes.append(life.count)
            life += draw.freeze(length * draw.number(1...1.15), at: interval, waking) + draw.steps(awake, at: interval)
        }
        let judged = Array(freezes[0] - 1..<life.count)
        let mistakes = try draw.watch(life.announcing(announced), judging: judged).mistakes(in: freezes)
        let comment: Comment = "\(length) intervals, \(waking), awake for \(awake), announcing \(announced)"
        #expect(mistakes >= (announced == 0 ? 5 : 20), comment)
    }

    @Test func `does not lengthen the timeout of a node that announces no interval`() throws {
        var draw = LifeGenerator(seed: 1)
        let round = draw.freeze(50, at: 1, .withPresentNumber) + Array(repeating: LifeStep(gap: 1), count: 10)
        let life = draw.steps(500, at: 1) + (0..<20).flatMap { _ in round }
        let timeout = try WatchedLife(life).timeouts[life.count - round.count]
        knownLoss(
            "Frequent freezes of a node that announces no interval are learned, so its crash is found only after a longer silence.",
            measured: timeout, known: 62.5, acceptable: 15)
    }

    @Test(arguments: seeds(100, quickly: 20)) func `is learned only while a gateway brings the missing heartbeats`(
        seed: UInt64
    ) throws {
        var draw = LifeGenerator(seed: seed)
        let size = draw.count(20...200)
        var life = draw.steps(draw.count(20...500), at: 1) + (0..<10).flatMap { _ in batch(of: size) }
        let learned = life.count - 7 * size..<life.count
        let waking = draw.pick([Waking.withPresentNumber, .withBoth])
        let freeze = draw.freeze(Double(size), at: 1, waking)
        life += (0..<10).flatMap { _ in freeze }
        let announced = draw.pick([0.0, 1])
        let watched = try WatchedLife(life.announcing(announced))
        #expect(watched.mistakes(in: learned.suffix(5 * size)) == 0)
        #expect(watched.mistakes(in: learned) <= (announced == 0 ? 2 : 0))
        let suspectedFreezes = watched.mistakes(in: watched.last(7 * freeze.count))
        if announced > 0 { #expect(suspectedFreezes == 7) }
        if waking == .withPresentNumber { #expect(suspectedFreezes >= 5) }
    }

    @Test(arguments: [(Waking.withPresentNumber, 2), (.withBoth, 7)])
    fileprivate func `is suspected if freezes follow the batches of a node that announces no interval`(
        waking: Waking, missed: Int
    ) throws {
        let freeze = LifeGenerator(seed: 1).freeze(50, at: 1, waking)
        var life = Array(repeating: LifeStep(gap: 1), count: 100)
        life += (0..<10).flatMap { _ in batch(of: 50) }
        life += (0..<10).flatMap { _ in freeze }
        let watched = try WatchedLife(life)
        knownLoss(
            "Without an announced interval, freezes that are as long as the batches before them are not suspected.",
            measured: 7 - watched.mistakes(in: watched.last(7 * freeze.count)), known: missed, acceptable: 0)
    }

    /// Heartbeats that were sent a second apart, and arrive together.
    private func batch(of size: Int) -> [LifeStep] {
        (0..<size).map { LifeStep(gap: $0 == 0 ? Double(size) : 1e-4, delay: Double(size - 1 - $0)) }
    }
}

@Suite struct `A node that delivers a small part of what it announces` {
    @Test(arguments: seeds(200, quickly: 30))
    func `is suspected in each silence if it once did better, until it recovers`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let announced = draw.number(0.1...60)
        let best = announced * draw.pick([1, 1, 5])
        let slowness = draw.number(6...300)
        var life = draw.steps(draw.count(25...2000), at: best)
        life += draw.steps(draw.count(1...1000), at: best, drift: slowness) + draw.steps(60, at: slowness * best)
        let sunk = life.count - 20..<life.count
        life += draw.steps(300, at: best)
        let watched = try draw.watch(life.announcing(announced), judging: Array(sunk))
        #expect(watched.mistakes(in: sunk) == 20)
        #expect(watched.mistakes(in: watched.last(300)) == 0)
        #expect(watched.meanTimeout(in: watched.last(50)) <= max(3, 16 * best))
        #expect(!watched.lessons.contains { if case .shortfall = $0 { true } else { false } })
    }

    @Test(arguments: 0..<3) func `is suspected if it stalls nearly all the time`(waking: Int) throws {
        var draw = LifeGenerator(seed: 1)
        let round = draw.freeze(12.4, at: 1, Waking.allCases[waking]) + [LifeStep(gap: 0.6)]
        var life = draw.steps(100, at: 1) + (0..<30).flatMap { _ in round }
        for index in life.indices { life[index].delay = 0 }
        let watched = try WatchedLife(life.announcing(1))
        #expect(watched.mistakes(in: watched.last(20 * round.count)) == 20)
        #expect(watched.lessons == [.shortfall(announced: .seconds(1), proven: .seconds(1))])
    }

    @Test(arguments: seeds(40, quickly: 10)) func `is suspected if its whole group sinks too`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let slowness = draw.number(8...60)
        let sinking = draw.count(1...200)
        var lives = (0..<6).map { _ in
            (draw.steps(100, at: 1) + draw.steps(sinking, at: 1, drift: slowness) + draw.steps(100, at: slowness))
                .announcing(1)
        }
        if draw.random.chance(0.5) { lives = lives.map { _ in lives[0] } }
        let suspicions = try WatchedLife(lives[0], beside: Array(lives.dropFirst())).suspicions
        #expect(suspicions.count { $0 > lives[0].duration - 50 * slowness } >= 25, "to \(slowness) in \(sinking) steps")
    }

    @Test func `is suspected with its whole group under a minimum that is shorter than its interval`() throws {
        var draw = LifeGenerator(seed: 1)
        let life = (draw.steps(100, at: 2) + draw.steps(100, at: 20)).announcing(2)
        let watched = try WatchedLife(life, beside: Array(repeating: life, count: 5), policy: "price=15000,after=1s")
        #expect(watched.suspicions.count { $0 > life.duration - 1000 } >= 25)
    }

    @Test(arguments: seeds(100, quickly: 20)) func `is learned if its announcement was always wrong`(seed: UInt64)
        throws
    {
        var draw = LifeGenerator(seed: seed)
        var life = draw.steps(3000, at: draw.number(3...300), draw.pick(Spread.smooth))
        life.insert(contentsOf: draw.steps(draw.pick([0, 40]), at: 0.001), at: 200)
        let watched = try draw.watch(life.announcing(1))
        #expect(watched.mistakes(in: watched.last(2990)) <= 3)
        #expect(watched.lessons.first?.explanation(atTimeout: nil).contains("never seen it keep that interval") == true)
    }

    @Test(arguments: seeds(100, quickly: 20)) func `is learned if its link loses the heartbeats`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let loss = draw.number(0.3...0.7)
        var life = Array(repeating: LifeStep(gap: 1, announced: 1), count: 2000)
        for index in life.indices.dropFirst(100) {
            while draw.random.chance(loss) { life[index].lost += 1 }
            life[index].gap += Double(life[index].lost)
        }
        life += Array(repeating: LifeStep(gap: 2, lost: 1, announced: 1), count: 2)
        let watched = try draw.watch(life)
        #expect(watched.mistakes(in: watched.last(1700).filter { life[$0].gap < 15 }) <= 4)
        #expect(watched.lessons.first == .lossyLink)
    }
}

@Suite struct `A gateway that loses every second heartbeat` {
    @Test(arguments: [8, 30]) func `is still learned`(period: Int) throws {
        var draw = LifeGenerator(seed: 1)
        let batch = (0..<period / 2).map {
            LifeStep(gap: $0 == 0 ? Double(period) : 1e-4, lost: 1, delay: Double(period - 2 - 2 * $0))
        }
        let life = draw.steps(100, at: 1) + (0..<50).flatMap { _ in batch }
        #expect(try WatchedLife(life.announcing(1)).mistakes(in: life.indices) <= 3)
    }
}

@Suite struct `A node that announces no interval` {
    @Test(arguments: seeds(100, quickly: 20)) func `has five minutes for the first step of each life, and for no other`(
        seed: UInt64
    ) throws {
        var draw = LifeGenerator(seed: seed)
        let pace = draw.number(0.2...5)
        let loading = draw.number(5...280)
        var life: [LifeStep] = []
        var firstSteps: [Int] = []
        for _ in 0..<6 {
            if !life.isEmpty { life.append(LifeStep(gap: draw.number(0.1...100), restartsNode: true)) }
            if draw.random.chance(0.3) { life.append(LifeStep(gap: 0.001)) }
            firstSteps.append(life.count)
            life += [LifeStep(gap: loading, restartsDetector: draw.random.chance(0.2))] + draw.steps(200, at: pace)
        }
        let neighbours = (0..<draw.pick([0, 3])).map { _ in draw.steps(2000, at: pace) }
        let timeouts = try WatchedLife(life, beside: neighbours).timeouts
        #expect(firstSteps.dropFirst().allSatisfy { timeouts[$0] == 300 && timeouts[$0 + 1] < 7 * pace })
    }

    @Test func `has five minutes beside running nodes`() throws {
        var watch = try DefaultDetector()
        for second in 0..<500 as Range<Int64> {
            watch.hear("running", second, announcing: 0, at: .seconds(second))
            if second == 100 { watch.hear("new", 0, announcing: 0, at: .seconds(second)) }
        }
        #expect(watch.transitions.filter { $0.to == .suspected }.map(\.evidence.silence) == [.seconds(300)])
    }

    /// If bursts are fewer than twelve steps apart, one step may be late.
    @Test(arguments: seeds(300, quickly: 40, kept: [298]), [12.0, 3]) func `keeps its pace through short bursts`(
        seed: UInt64, fewestStepsBetween: Double
    ) throws {
        var draw = LifeGenerator(seed: seed)
        let pace = draw.number(2...200)
        let spread = draw.pick([Spread.punctual, .jittery])
        var life = draw.steps(draw.count(5...2000), at: pace, spread)
        for _ in 0..<5 {
            let quick = pace / draw.number(5...300)
            life += draw.steps(Int(draw.number(0.5...3) * pace / quick), at: quick)
            life += draw.steps(draw.count(fewestStepsBetween...50), at: pace, spread)
        }
        let watched = try draw.watch(life)
        let late = life.indices.filter { watched.mistakes(in: [$0]) > 0 }
        #expect(late.count <= (fewestStepsBetween < 12 ? 1 : 0), "steps \(late)")
    }
}

@Suite struct `Silences at scattered times` {
    @Test(arguments: seeds(20, quickly: 4)) func `are no habit if they are rare`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let interval = draw.number(0.5...30)
        let outage = draw.freeze(draw.number(7...12), at: interval, draw.pick(Waking.allCases))
        let near = draw.number(2500...4000)
        let distances = [near, near * draw.number(1.2...4)].shuffled(using: &draw.random)
        let life =
            ([1000] + distances).flatMap { draw.steps(Int($0), at: interval) + outage } + draw.steps(2000, at: interval)
        let watched = try draw.watch(life.announcing(interval))
        #expect(watched.meanTimeout(in: watched.last(1900)) < 4 * interval)
    }

    @Test(arguments: seeds(20, quickly: 4)) func `are a habit if they are frequent`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let stall = LifeStep(gap: draw.number(5...10))
        let life = (0..<30).flatMap { _ in draw.steps(20 + Int(300 * draw.random.exponential()), at: 1) + [stall] }
        #expect(try draw.watch(life.announcing(1)).mistakes(in: life.indices) <= 7)
    }
}
