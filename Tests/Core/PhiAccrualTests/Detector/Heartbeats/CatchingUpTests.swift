import Testing

@testable import PhiAccrual

@Suite struct `A detector that catches up in steps` {
    @Test(arguments: 0..<8 as Range<UInt64>) func `emits the same events as one that advances at once`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        var plain = Detector(.init(levels: Level.standard, model: .adaptive(), seed: seed))
        var (expected, events, steps): ([Event], [Event], Int) = ([], [], 0)
        let keys = (0..<50).map { NodeKey(rawValue: $0) }
        for key in keys {
            let node = try NodeIdentity(group: "g", name: "\(key)")
            plain.announce(node, key: key, at: Instant(nanoseconds: 0), into: &expected)
        }
        var stepping = plain
        var target: Instant?
        for round in 0..<60 {
            for (number, key) in keys.enumerated() {
                let now = Instant(nanoseconds: Int64(round * 50 + number) * 20_000_000)
                // Some nodes die, one after the other.
                if number % 5 != 0 || round < 10 + number / 2 {
                    let heartbeat = Heartbeat(key: key, sequence: UInt32(round))
                    plain.receive(heartbeat, at: now, into: &expected)
                    stepping.receive(heartbeat, at: now, into: &events)
                }
                if target == nil, Int.random(in: 0..<100, using: &random) == 0 { target = now }
                guard let instant = target else { continue }
                if stepping.prepareAdvance(to: instant) {
                    steps += 1
                } else {
                    plain.advance(to: instant, into: &expected)
                    stepping.advance(to: instant, into: &events)
                    target = nil
                }
            }
        }
        #expect(events == expected && steps > 100)
        #expect(events.contains { if case .transition(let change) = $0 { change.to == .suspected } else { false } })
    }
}

@Suite struct `An array for random access` {
    @Test func `keeps its elements when it moves to huge pages`() {
        var numbers: [Int] = []
        for number in 0..<600_000 { numbers.appendForRandomAccess(number) }
        #expect(numbers.elementsEqual(0..<600_000))
    }
}
