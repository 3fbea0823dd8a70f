import PhiAccrual
import PhiTestSupport
import Testing

/// The life of a healthy node that comes back from the same kind of silence again and again.
private struct RepeatingLife {
    var steps: [LifeStep] = []
    /// The places of those silences among the steps.
    var silences: [Int] = []

    mutating func appendSilence(_ step: LifeStep) {
        silences.append(steps.count)
        steps.append(step)
    }

    /// A sensor sends in bursts, over a link that loses up to 40 % of the heartbeats.
    static func bursts(_ draw: inout LifeGenerator) -> Self {
        let size = draw.count(5...20)
        let inside = draw.number(0.2...2)
        let pause = inside * draw.number(10...60)
        let loss = draw.number(0.01...0.4)
        var life = Self()
        var next = LifeStep(gap: 0)
        for _ in 0..<150 {
            for sent in draw.steps(size - 1, at: inside, .jittery) + [LifeStep(gap: pause * draw.number(0.9...1.1))] {
                next.gap += sent.gap
                guard !draw.random.chance(loss) else {
                    next.lost += 1
                    continue
                }
                if next.gap > 0.9 * pause { life.appendSilence(next) } else { life.steps.append(next) }
                next = LifeStep(gap: 0)
            }
        }
        return life
    }

    /// A worker has up to half an hour of quick steps, and then slow ones.
    static func phases(_ draw: inout LifeGenerator) -> Self {
        let quick = draw.number(0.3...3)
        let slow = quick * draw.number(3...60)
        let quickSteps = draw.count(50...min(1000, 1800 / quick))
        let slowSteps = min(draw.count(5...50), Int(1200 / slow))
        var life = Self()
        for _ in 0..<20 {
            life.steps += draw.steps(quickSteps, at: quick, .jittery)
            life.appendSilence(LifeStep(gap: slow * draw.number(0.8...1.2)))
            life.steps += draw.steps(slowSteps, at: slow, .jittery)
        }
        return life
    }

    /// A backup stalls a node on some days of the week, at some hours.
    static func calendar(_ draw: inout LifeGenerator) -> Self {
        let days = draw.pick([5, 7])
        let someHours = Array((0..<24).shuffled(using: &draw.random).prefix(draw.pick([1, 2, 4]))).sorted()
        let hours = draw.pick([someHours, someHours, Array(9..<17)])
        let minutes = (0..<28).filter { $0 % 7 < days }.flatMap { day in hours.map { 10 + 60 * (24 * day + $0) } }
        return stalling(atHeartbeats: minutes, interval: 60, &draw)
    }

    static func chance(_ draw: inout LifeGenerator) -> Self {
        let end = 20 * draw.count(500...3000)
        return stalling(
            atHeartbeats: (0..<20).map { _ in .random(in: 100..<end, using: &draw.random) }, interval: 1, &draw)
    }

    private static func stalling(atHeartbeats starts: [Int], interval: Double, _ draw: inout LifeGenerator) -> Self {
        let length = draw.number(5...11)
        var life = Self()
        var sent = 0
        for start in starts.sorted() {
            let missed = Int((length * draw.number(0.9...1.1)).rounded())
            life.steps += draw.steps(max(1, start - sent), at: interval)
            life.appendSilence(LifeStep(gap: Double(missed) * interval, lost: UInt32(missed - 1)))
            sent = max(sent, start) + missed
        }
        life.steps = life.steps.announcing(interval)
        return life
    }
}

@Suite struct `A silence that a node has come back from five times` {
    enum Kind: CaseIterable { case bursts, phases, calendar, chance }

    /// A life is right if at most a tenth of the later half of its silences is suspected.
    @Test(.slow, arguments: Kind.allCases) func `is expected, with or without a rhythm`(kind: Kind) throws {
        let all = seeds(40, quickly: 10)
        let wrong = try all.filter { seed in
            var draw = LifeGenerator(seed: seed)
            let life: RepeatingLife =
                switch kind {
                case .bursts: .bursts(&draw)
                case .phases: .phases(&draw)
                case .calendar: .calendar(&draw)
                case .chance: .chance(&draw)
                }
            let later = life.silences.suffix(life.silences.count / 2)
            return try WatchedLife(life.steps).mistakes(in: later) > later.count / 10
        }
        #expect(wrong.count <= all.count / 10, "seeds \(wrong)")
    }

    /// A node sends every 10 s, and has eight silences of 30 intervals.
    @Test(arguments: [0.0, 10], [250, 400]) func `lifts the maximum only within the hour, and without an announcement`(
        announced: Double, distance: Int
    ) throws {
        var draw = LifeGenerator(seed: 1)
        let life = (0..<8).flatMap { _ in draw.steps(distance, at: 10) + [LifeStep(gap: 300, lost: 2)] }
        let watched = try WatchedLife(life.announcing(announced))
        #expect(watched.mistakes(in: life.indices) == (announced == 0 && distance == 250 ? 5 : 8))
    }

    @Test(.slow, arguments: seeds(20, quickly: 5)) func `is not expected after four`(seed: UInt64) throws {
        var draw = LifeGenerator(seed: seed)
        let stall = LifeStep(gap: draw.number(7...12))
        var life = (0..<4).flatMap { _ in draw.steps(draw.count(9000...12_000), at: 1) + [stall] }
        life += draw.steps(3000, at: 1)
        let watched = try WatchedLife(life.announcing(1))
        #expect(watched.lessons.isEmpty)
    }

    @Test func `is forgotten after a hundred days, however far apart the silences were`() throws {
        var draw = LifeGenerator(seed: 1)
        let stalls = (0..<6).flatMap { _ in draw.steps(60 * 24, at: 3600) + [LifeStep(gap: 8 * 3600)] }
        for (days, isExpected) in [(99, true), (101, false)] {
            let watched = try WatchedLife((stalls + draw.steps(days * 24, at: 3600)).announcing(3600))
            #expect(watched.lessons.isEmpty != isExpected, "after \(days) days")
        }
    }
}
