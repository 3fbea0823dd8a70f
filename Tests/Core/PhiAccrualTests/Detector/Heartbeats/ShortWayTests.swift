import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `The short way of a heartbeat` {
    /// A detector of the default model that may take the short way, or may not.
    private struct Way {
        var detector: Detector
        let isShort: Bool
        var events: [Event] = []
        var shortened = 0

        mutating func live(_ step: RandomLife.Step, then input: DetectorInput?) throws {
            let now = Instant(nanoseconds: step.now)
            events = []
            detector.advance(to: now - .nanoseconds(1), into: &events)
            switch step.input {
            case .announced(let name):
                detector.announce(try NodeIdentity(group: "lab", name: name), key: .named(name), at: now, into: &events)
            case .heard(let heartbeat):
                let slot = detector.nodes.slot(of: heartbeat.key)
                if isShort, detector.acceptRoutine(heartbeat, slot, at: now, into: &events) {
                    shortened += 1
                } else {
                    _ = detector.apply(heartbeat, at: now, into: &events)
                }
            case .idle: detector.advance(to: now, into: &events)
            }
            if let input { detector.apply(input, into: &events) }
        }

        var bytes: [UInt8] {
            var writer = BinaryWriter()
            detector.write(to: &writer)
            return writer.bytes
        }
    }

    /// The random lives of nodes 0 to 3, whose heartbeats are seldom routine, and nodes 4 and 5, which only lose some.
    private func steps(seed: UInt64, using random: inout SplitMix64) throws -> [RandomLife.Step] {
        var steps = Array(RandomLife(seed: seed, nodes: 4, steps: 1500))
        let seconds = try #require(steps.last).now / .seconds(1)
        for name in ["4", "5"] {
            steps.append(.init(now: 0, input: .announced(name)))
            for second in 1...seconds where !random.chance(0.01) {
                let sent = second * .seconds(1)
                let heartbeat = Heartbeat(
                    key: .named(name), incarnation: 1, sequence: UInt32(second), sent: sent,
                    announcedInterval: .seconds(1))
                let delay = Int64.random(in: 0...(random.chance(0.02) ? 900_000_000 : 5_000_000), using: &random)
                steps.append(.init(now: sent + delay, input: .heard(heartbeat)))
            }
        }
        return steps.sorted { $0.now < $1.now }
    }

    /// Now and then, something besides heartbeats that the short way must respect.
    private func otherInput(at instant: Int64, using random: inout SplitMix64) -> DetectorInput? {
        let (now, key) = (Instant(nanoseconds: instant), NodeKey.named("\(Int.random(in: 0..<6, using: &random))"))
        switch Int.random(in: 0..<300, using: &random) {
        case 0...2: return .closing(ClosedConnection(nodes: [key]), at: now)
        case 3: return .pause(key, until: now + .seconds(5), reason: "", endsWhenHeard: random.chance(0.5), at: now)
        case 4: return .ignoredSilence(from: now - .milliseconds(300), to: now + .milliseconds(100))
        case 5: return .timestampUncertainty(.random(in: 0...50_000_000, using: &random))
        case 6...8: return .backlog(random.chance(0.2))
        case 9: return .refusal(DiscardedHeartbeats(count: 1, outcome: .keyNotValid), of: key, at: now)
        case 10: return .commonCause([key], at: now)
        default: return nil
        }
    }

    @Test(arguments: seeds(24, quickly: 8))
    func `gives the same events and the same state as the long way`(seed: UInt64) throws {
        let policies = ["mistakes=1/1d,within=1500ms", "phi=3", "price=100"]
        var levels = Level.standard(for: .adaptive(.init()))
        if seed % 4 < 3 { levels[0] = .suspect(try Policy(parsing: policies[Int(seed % 4)])) }
        var configuration = Detector.Configuration(levels: levels, model: .adaptive(), seed: seed)
        configuration.rules.all.onClose = .intervals(2)
        configuration.rules.all.confirmations = seed % 3 == 0 ? 1 : 0
        configuration.rules.all.hold = seed % 5 == 0 ? nil : HoldRule()
        configuration.rules.all.retention = seed % 7 == 0 ? .seconds(20) : nil
        var short = Way(detector: Detector(configuration), isShort: true)
        var long = Way(detector: Detector(configuration), isShort: false)
        var random = SplitMix64(seed: ~seed)
        for (number, step) in try steps(seed: seed, using: &random).enumerated() {
            let input = otherInput(at: step.now, using: &random)
            try short.live(step, then: input)
            try long.live(step, then: input)
            try #require(short.events == long.events, "step \(number)")
            guard number % 100 == 99 else { continue }
            let isStateEqual = short.bytes == long.bytes
            try #require(isStateEqual, "step \(number)")
        }
        #expect(short.shortened > 200)
    }
}
