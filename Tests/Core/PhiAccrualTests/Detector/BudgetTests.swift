import Foundation
import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `A mistake budget` {
    @Test func `that its limit makes infeasible is reported once`() throws {
        var random = SplitMix64(seed: 21)
        let budget = Policy.mistakes(MistakeBudget(.perHeartbeat(0.001)), within: .time(.milliseconds(1500)))
        var detector = Detector(.init(levels: [.suspect(budget)], model: .adaptive()))
        var events: [Event] = []
        var now = Instant(nanoseconds: 0)
        func notices() -> [Notice] {
            events.compactMap { if case .notice(let notice) = $0, notice.code != .unnamed { notice } else { nil } }
        }
        func beat(_ sequence: Int, late: Double) {
            now = Instant(nanoseconds: now.nanoseconds + Int64(1e9 + late * 1e9))
            let heartbeat = Heartbeat(key: .named("a"), incarnation: 1, sequence: UInt32(sequence))
            detector.receive(heartbeat, at: now, into: &events)
        }
        for sequence in 1...3000 { beat(sequence, late: 0.01 * Double.random(in: 0...1, using: &random)) }
        #expect(notices() == [])
        for sequence in 3001...4000 {
            beat(sequence, late: random.chance(0.1) ? Double.random(in: 0...3, using: &random) : 0)
        }
        let emitted = notices()
        #expect(emitted.map(\.code) == [.budgetInfeasible])
        #expect(emitted.first?.level == 0)
        let shortfall = try #require(emitted.first?.shortfall)
        #expect(shortfall.mistakesPerHeartbeat > 0.0015)
        #expect(try #require(shortfall.possibleWithin) > .milliseconds(1500))

        // A budget that no node has any more is reported as over.
        events = []
        detector.apply(PolicyTable(levels: [.suspect(.phi(8))]), at: now, into: &events)
        #expect(notices().map(\.code) == [.budgetFeasible])
        #expect(notices().first?.effectivePolicy?.policy == budget)
    }

    /// Notices about new nodes of a network with jitter: a share `tail` of heartbeats has a mean delay of 1 s, the
    /// others 50 ms.
    private func notices(ofNodes nodes: Int, heartbeats: Int, tail: Double) -> [Notice] {
        var random = SplitMix64(seed: 22)
        let budget = Policy.mistakes(MistakeBudget(.every(86_400e9)), within: .time(.milliseconds(2500)))
        var detector = Detector(.init(levels: [.suspect(budget)], model: .adaptive()))
        var events: [Event] = []
        for node in 0..<nodes {
            // Nodes run one after another, so time advances for one at a time. They still learn together.
            var now = Int64.hours(Int64(node))
            for sequence in 0..<heartbeats {
                now += .seconds(1) + Int64(random.exponential() * (random.chance(tail) ? 1e9 : 5e7))
                let heartbeat = Heartbeat(
                    key: NodeKey(rawValue: UInt64(node)), incarnation: 1, sequence: UInt32(sequence))
                detector.receive(heartbeat, at: Instant(nanoseconds: now), into: &events)
            }
        }
        return events.compactMap { event in
            if case .notice(let notice) = event, notice.level != nil { notice } else { nil }
        }
    }

    @Test(arguments: [0.003, 0.02, 0.1]) func `of many nodes near the limit is reported rarely`(tail: Double) throws {
        let notices = notices(ofNodes: 30, heartbeats: 1800, tail: tail)
        // The nodes run one after another, so each may be the first and the last of its group.
        #expect(notices.count <= 30 * 3)
        // Notices alternate and begin with infeasible.
        for (number, notice) in notices.enumerated() {
            #expect(notice.code == (number % 2 == 0 ? .budgetInfeasible : .budgetFeasible))
        }
        // About 2 % of heartbeats are later than the limit, so most nodes cannot meet the budget, and the first is reported.
        if tail == 0.1 { #expect(notices.count == 1) }
    }
    @Test func `is not reported for a node with few heartbeats`() {
        #expect(notices(ofNodes: 100, heartbeats: 200, tail: 0.1).isEmpty)
    }

    @Test func `is not reported again after a restart`() throws {
        let budget = Policy.mistakes(MistakeBudget(.perHeartbeat(0.001)), within: .time(.milliseconds(1500)))
        let identity = try NodeIdentity(group: "lab", name: "a")
        func detector() -> Detector {
            Detector(.init(levels: [.suspect(budget)], model: .adaptive()))
        }
        var (random, events, now) = (SplitMix64(seed: 23), [Event](), Int64(0))
        var before = detector()
        func beat(_ detector: inout Detector, _ sequences: Range<UInt32>) -> Int {
            events = []
            for sequence in sequences {
                now += .seconds(1) + Int64(random.exponential() * 3e8)
                let heartbeat = Heartbeat(key: .named("a"), incarnation: 1, sequence: sequence)
                detector.receive(heartbeat, at: Instant(nanoseconds: now), into: &events)
            }
            return events.count { if case .notice = $0 { true } else { false } }
        }
        before.announce(identity, key: .named("a"), at: Instant(nanoseconds: 0), into: &events)
        #expect(beat(&before, 0..<2000) == 1)
        let persisted = try #require(before.inspector.persistedNode(of: .named("a"), at: Instant(nanoseconds: now)))
        var after = detector()
        after.restore(
            identity, key: .named("a"), bytes: persisted.bytes, verdicts: [.trusted], incarnation: 1,
            soonest: Instant(nanoseconds: now), latest: Instant(nanoseconds: now), at: Instant(nanoseconds: now),
            into: &events)
        #expect(beat(&after, 2000..<4000) == 0)
    }
}
