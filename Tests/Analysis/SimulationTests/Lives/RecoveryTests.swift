import PhiAccrual
import PhiTestSupport
import Testing

extension LifeGenerator {
    /// One thing that can happen to a node with this pace.
    fileprivate mutating func trouble(at pace: Double) -> [LifeStep] {
        let size = count(2...300)
        let silence = LifeStep(gap: pace * number(4...100_000), lost: pick([0, 0, UInt32(size)]))
        let round: [LifeStep] =
            switch pick(["another pace", "sleep", "batch", "stall", "restart"]) {
            case "another pace": steps(count(1...20), at: pace * number(0.001...10_000), pick(Spread.allCases))
            case "sleep": [silence] + steps(pick([0, 1, 2]), at: pace)
            case "batch": [LifeStep(gap: pace * Double(size))] + steps(size - 1, at: number(1e-6...0.3))
            case "stall": steps(size, at: pace) + [silence]
            default: [LifeStep(gap: silence.gap, restartsNode: true)]
            }
        return (0..<count(1...20)).flatMap { _ in round }
    }
}

@Suite struct `A node that has kept one pace for 300 heartbeats and for an hour` {
    @Test(arguments: seeds(300, quickly: 60)) func `has at most the maximum of that pace, whatever went before`(
        seed: UInt64
    ) throws {
        var draw = LifeGenerator(seed: seed)
        let pace = draw.number(1...300)
        var past: [LifeStep] = []
        for _ in 0..<draw.count(1...12) {
            past += draw.trouble(at: pace).announcing(draw.pick([0, 0, pace, pace * draw.number(0.01...100)]))
        }
        draw.addRestarts(to: &past)
        let present = draw.steps(max(300, Int(3600 / pace)) + 300, at: pace).announcing(draw.pick([0, pace]))
        let policy = draw.pick([nil, nil, nil, "phi=8", "mistakes=1/30d", "price=1000000"])
        let watched = try WatchedLife(past + present, policy: policy)
        // A single level has the maximum of the last one.
        let maximum = (policy == nil ? 15 : 30) * pace
        #expect(try #require(watched.timeouts.suffix(300).max()) <= 1.02 * maximum)
        #expect(watched.mistakes(in: watched.last(300)) == 0)
    }
}

@Suite struct `Long gaps that a node has always had` {
    @Test(arguments: seeds(60, quickly: 20)) func `are learned if its steps have two lengths`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let share = draw.number(0.08...0.5)
        let factor = draw.number(5...50)
        var life = draw.steps(1500, at: draw.number(0.5...20), .jittery)
        for index in life.indices where draw.random.chance(share) { life[index].gap *= factor }
        let mistakes = try WatchedLife(life).mistakes(in: life.indices)
        #expect(mistakes <= 30, "\(share) of the steps take \(factor) times as long")
    }

    @Test(arguments: seeds(60, quickly: 20)) func `are learned if they lie between batches of any size`(seed: UInt64)
        throws
    {
        var draw = LifeGenerator(seed: seed)
        let pace = draw.number(0.5...60)
        let usual = draw.number(4...200)
        var life: [LifeStep] = []
        for _ in 0..<50 {
            let size = draw.count(usual...1.4 * usual)
            life += [LifeStep(gap: pace * Double(size))] + draw.steps(size - 1, at: 0.001)
        }
        #expect(try WatchedLife(life.announcing(draw.pick([0, pace]))).mistakes(in: life.indices) <= 6)
    }
}

@Suite struct `Late heartbeats that arrive together` {
    @Test(arguments: [100, 600]) func `are soon batches again after an outage of their gateway`(outage: Int) throws {
        let batch = [LifeStep(gap: 30)] + Array(repeating: LifeStep(gap: 1e-4), count: 29)
        let batches = (0..<20).flatMap { _ in batch }
        let life = batches + [LifeStep(gap: Double(outage), lost: UInt32(outage - 1))] + batches
        let watched = try WatchedLife(life.announcing(1))
        #expect(watched.mistakes(in: watched.last(batches.count)) <= 1)
    }

    @Test(arguments: seeds(40, quickly: 10), [true, false])
    func `are a freeze if they were also sent together, and a batch otherwise`(seed: UInt64, wasFrozen: Bool) throws {
        var draw = LifeGenerator(seed: seed)
        let interval = draw.number(0.2...10)
        let usual = draw.number(18...100)
        let punctual = LifeStep(gap: interval, delay: 0)
        var life = Array(repeating: punctual, count: draw.count(20...1000))
        for _ in 0..<20 {
            let size = draw.count(usual...1.2 * usual)
            for place in 0..<size {
                let wait = wasFrozen ? 0 : interval * Double(size - 1 - place)
                life.append(LifeStep(gap: place == 0 ? interval * Double(size) : 1e-4, delay: wait))
            }
            life += Array(repeating: punctual, count: draw.pick([0, 1, 5]))
        }
        let mistakes = try WatchedLife(life.announcing(interval)).mistakes(in: life.indices)
        #expect(wasFrozen ? mistakes == 20 : mistakes <= 4, "\(mistakes)")
    }
}

@Suite struct `Outages that no timeout would have covered` {
    @Test(arguments: seeds(40, quickly: 10)) func `leave a young node its minimum timeout`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let interval = draw.number(1...3600)
        var life: [LifeStep] = []
        for _ in 0..<draw.count(1...6) {
            let length = draw.count(20...1000)
            life += draw.steps(draw.count(150...800), at: interval)
            life.append(LifeStep(gap: Double(length) * interval, lost: draw.pick([0, UInt32(length - 1)])))
        }
        life += draw.steps(400, at: interval)
        let watched = try WatchedLife(life.announcing(draw.pick([0, interval])))
        #expect(watched.meanTimeout(in: watched.last(100)) < 4 * interval)
    }
}
