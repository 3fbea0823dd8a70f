import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

/// A node that stalls several times, at about the same length and distance.
private struct StallingLife {
    let interval: Double
    /// The usual number of steps between two stalls.
    let distance: Double
    var steps: [LifeStep] = []
    /// The places of the stalls among the steps.
    private(set) var stalls: [Int] = []

    /// - Parameter lengths: In intervals.
    init(stalls count: Int, lengths: ClosedRange<Double>, distances: ClosedRange<Double>, _ draw: inout LifeGenerator) {
        interval = draw.number(0.2...30)
        distance = draw.number(distances)
        let length = draw.number(lengths)
        let spread = draw.pick([Spread.punctual, .punctual, .jittery])
        let fate = draw.pick(["never sent", "lost", "queued"])
        for _ in 0..<count {
            steps += draw.steps(draw.count(0.8 * distance...1.3 * distance), at: interval, spread)
            stalls.append(steps.count)
            let intervals = length * draw.number(0.9...1.1)
            steps.append(LifeStep(gap: intervals * interval, lost: fate == "lost" ? UInt32(intervals - 1) : 0))
            if fate == "queued" { steps += draw.steps(Int(intervals - 1), at: interval / 1000) }
        }
        steps = steps.announcing(draw.pick([0, interval]))
    }

    mutating func goOn(for count: Int, _ draw: inout LifeGenerator) {
        steps += draw.steps(count, at: interval).announcing(steps[0].announced)
    }
}

@Suite struct `A mistake is not repeated for ever` {
    @Test(.slow, arguments: seeds(36, quickly: 6)) func `the sixth stall is covered, until some time after the last`(
        seed: UInt64
    ) throws {
        var draw = LifeGenerator(seed: seed)
        var life = StallingLife(stalls: 8, lengths: 4...13, distances: 150...4000, &draw)
        draw.addRestarts(to: &life.steps, except: life.stalls)
        let neighbours = seed % 3 == 0 ? [draw.steps(life.steps.count, at: life.interval)] : []
        life.goOn(for: 10_000 + Int(13 * life.distance), &draw)
        let watched = try WatchedLife(life.steps, beside: neighbours)
        #expect(watched.mistakes(in: life.stalls.dropFirst(5)) == 0)
        #expect(watched.meanTimeout(in: watched.last(100)) < 5 * life.interval)
    }

    @Test func `if its stalls have two distances that take turns`() throws {
        var draw = LifeGenerator(seed: 1)
        let day = [240, 2640].flatMap { draw.steps($0, at: 30) + [LifeStep(gap: 400)] }
        let life = (0..<6).flatMap { _ in day }
        #expect(try WatchedLife(life.announcing(30)).mistakes(in: life.indices) == 5)
    }

    enum Between: CaseIterable { case anotherPace, batches }

    @Test(arguments: Between.allCases) func `whatever happens between the stalls`(between: Between) throws {
        var draw = LifeGenerator(seed: 1)
        let batch = [LifeStep(gap: 4)] + draw.steps(3, at: 1e-4)
        let round: [LifeStep] =
            switch between {
            case .anotherPace: draw.steps(300, at: 0.6) + draw.steps(3000, at: 1) + [LifeStep(gap: 8)]
            case .batches: (0..<900).flatMap { _ in batch } + [LifeStep(gap: 12)] + draw.steps(11, at: 1e-4)
            }
        let watched = try WatchedLife((0..<9).flatMap { _ in round })
        #expect(watched.mistakes(in: watched.last(4 * round.count)) == 0)
    }

    @Test func `of stalls around the maximum, the shorter ones are covered`() throws {
        var draw = LifeGenerator(seed: 1)
        let life = (0..<40).flatMap { _ in draw.steps(300, at: 1) + [LifeStep(gap: draw.number(14...15.5))] }
        let shorter = life.indices.dropFirst(1000).filter { life[$0].gap < 14.9 }
        #expect(try WatchedLife(life).mistakes(in: shorter) == 0)
    }

    @Test func `rare long stalls are learned beside frequent short ones`() throws {
        let life = (1...50_000).map { number -> LifeStep in
            if number % 5000 == 0 { return LifeStep(gap: 11) }
            return LifeStep(gap: number % 100 == 0 ? 4 : 1)
        }
        let watched = try WatchedLife(life)
        #expect(watched.mistakes(in: 25_000..<50_000) == 0)
        #expect(
            watched.lessons.first?.explanation(atTimeout: nil).contains("10 silences of about 11 s. The timeout covers")
                == true)
    }

    @Test(.slow, arguments: 0..<16 as Range<UInt64>)
    func `stalls beyond the maximum do not delay the detection of a crash`(
        seed: UInt64
    ) throws {
        var draw = LifeGenerator(seed: seed)
        let life = StallingLife(stalls: 20, lengths: 18...60, distances: 300...1000, &draw)
        // Without an announcement, a stall that recurs within the hour lifts the maximum.
        let watched = try WatchedLife(life.steps.announcing(life.interval))
        #expect(watched.meanTimeout(in: life.stalls[10]..<life.steps.count) < 5 * life.interval)
        #expect(watched.lessons.last?.explanation(atTimeout: nil).contains("phi tune") == true)
    }
}

@Suite struct `A node does not learn` {
    private func expectShortTimeout(_ watched: WatchedLife, _ interval: Double, _ at: SourceLocation = #_sourceLocation)
    {
        #expect(watched.meanTimeout(in: watched.last(100)) < 4 * interval, sourceLocation: at)
        #expect(watched.lessons.isEmpty, sourceLocation: at)
    }

    @Test(arguments: 0..<16 as Range<UInt64>) func `from one or two outages`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        var life = StallingLife(stalls: draw.pick([1, 2]), lengths: 5...1000, distances: 4000...5000, &draw)
        life.goOn(for: 300, &draw)
        expectShortTimeout(try WatchedLife(life.steps), life.interval)
    }

    @Test func `from one outage, long after its stalls have ended`() throws {
        var draw = LifeGenerator(seed: 1)
        let life = [100, 100, 100, 20_000].flatMap { draw.steps($0, at: 1) + [LifeStep(gap: 10)] }
        expectShortTimeout(try WatchedLife(life + draw.steps(300, at: 1)), 1)
    }

    @Test func `phases that contradict its announced interval`() throws {
        var draw = LifeGenerator(seed: 1)
        let life = (0..<5).flatMap { _ in draw.steps(500, at: 1) + draw.steps(10, at: 60) }
        let watched = try WatchedLife((life + draw.steps(300, at: 1)).announcing(1))
        #expect(watched.meanTimeout(in: watched.last(100)) < 4)
    }

    @Test func `anew after each bad time of its link`() throws {
        var draw = LifeGenerator(seed: 1)
        let bad = (0..<40).flatMap { _ in draw.steps(4, at: 1) + [LifeStep(gap: 2.5)] }
        let watched = try WatchedLife((0..<15).flatMap { _ in draw.steps(1000, at: 1) + bad })
        #expect(try #require(watched.watch.status("0")).samples > 10_000)
    }

    @Test(arguments: 0..<16 as Range<UInt64>) func `from a crash loop`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let crash = LifeStep(gap: draw.number(4...100), restartsNode: true)
        let uptime = draw.pick([0, 1, 3, 50])
        var life = draw.steps(200, at: 1)
        for _ in 0..<100 { life += [crash] + draw.steps(uptime, at: 1) }
        life += draw.steps(2, at: 1)
        let watched = try WatchedLife(life.announcing(draw.pick([0, 1])))
        #expect(watched.meanTimeout(in: watched.last(1)) < 4)
        #expect(watched.lessons.isEmpty)
    }

    @Test(arguments: seeds(8, quickly: 2)) func `from a rack that fails again and again`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let life = StallingLife(stalls: 12, lengths: 6...12, distances: 150...300, &draw)
        expectShortTimeout(try WatchedLife(life.steps, beside: Array(repeating: life.steps, count: 5)), life.interval)
    }

    @Test(arguments: 0..<8 as Range<UInt64>) func `from the stalls of a neighbour`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let odd = StallingLife(stalls: 12, lengths: 5...12, distances: 150...500, &draw)
        let life = draw.steps(odd.steps.count, at: odd.interval)
        expectShortTimeout(try WatchedLife(life, beside: [odd.steps]), odd.interval)
    }

    @Test(arguments: 0..<16 as Range<UInt64>) func `a pace from a queue that drains`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let outage = draw.number(20...200)
        let drain = draw.number(0.001...0.5)
        var life = draw.steps(300, at: 1) + [LifeStep(gap: outage)]
        life += draw.steps(Int(outage / (1 - drain)), at: drain) + draw.steps(1000, at: 1)
        let announced = draw.pick([0.0, 1])
        let watched = try WatchedLife(life.announcing(announced))
        // Without an announcement, a queue that drains for many intervals cannot be told from a quicker pace.
        #expect(watched.mistakes(in: life.indices) <= (announced == 0 && outage * drain > 5 ? 4 : 1))
        expectShortTimeout(watched, 1)
        #expect(watched.meanTimeout(in: watched.last(800).prefix(100)) < 4)
    }

    @Test(arguments: [0.3, 0.6, 0.9]) func `a pace from lost heartbeats`(loss: Double) throws {
        var draw = LifeGenerator(seed: 1)
        var life = draw.steps(1000, at: 1).announcing(1)
        for index in life.indices.dropFirst(100) {
            while draw.random.chance(loss) { life[index].lost += 1 }
            life[index].gap += Double(life[index].lost)
        }
        #expect(try WatchedLife(life).timeouts.allSatisfy { $0 < 15.2 })
    }
}
