import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiDetectorService
@testable import WholeServiceTests

@Suite struct `What was learned about nodes` {
    private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    @Test(.slow) func `is written a few times an hour for healthy, lossy, paused, and long dead nodes`() throws {
        let fleet = try SteadyNodes(intervals: [1, 1, 1, 5, 30, 60, 86_400])
        fleet.nodes[6].isJob = true
        fleet.nodes[2].lossPeriod = 17
        fleet.nodes[2].next = at(500)
        fleet.run(for: .seconds(600))
        try fleet.service.command(.pause(PauseRequest(fleet.nodes[0].identity, for: .seconds(85_000))))
        for index in 0...1 { fleet.nodes[index].isAlive = false }
        fleet.run(for: .seconds(3300))
        let before = fleet.writes
        fleet.run(for: .seconds(3600))
        #expect((3 * 7...4 * 7).contains(fleet.writes - before))
    }

    @Test(.slow, arguments: seeds(24, quickly: 4))
    func `lets a detector that is killed again and again find the dead nodes, and only those`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func seconds(_ range: ClosedRange<Int>) -> Duration { .seconds(Int.random(in: range, using: &random)) }
        let fleet = try SteadyNodes(intervals: [1, 2, 5, 10, 30, 60, 120, 120].shuffled(using: &random))
        fleet.run(for: seconds(900...2400))
        fleet.nodes[7].interval = seconds(1...100)
        fleet.run(for: .seconds(140))

        let dead = Set(fleet.nodes[..<3].map(\.identity))
        var observed = Duration.zero
        for index in 0..<3 { fleet.nodes[index].isAlive = false }
        while (0..<3).contains(where: { observed < fleet.timeout(of: $0) + .seconds(1) }) {
            let timeouts = fleet.nodes.indices.map(fleet.timeout)
            try fleet.kill(for: seconds(1...3))
            for index in fleet.nodes.indices where fleet.nodes[index].interval > .seconds(20) {
                #expect((0.5...2).contains(fleet.timeout(of: index) / timeouts[index]))
            }
            let life = seconds(10...60)
            fleet.run(for: life)
            // Each kill may cost the time to reconnect, and the silence since the last pass.
            observed += life * 7 / 8 - SelfObservation.reconnectionTime - .seconds(1)
        }
        #expect(fleet.suspected == dead)
    }

    @Test(arguments: 1...3) func `is not needed to find a node that has died after its first heartbeat`(kills: Int)
        throws
    {
        let fleet = try SteadyNodes(intervals: [1])
        fleet.nodes[0].next = at(1010)
        fleet.run(for: .milliseconds(1011))
        fleet.nodes[0].isAlive = false
        for _ in 0..<kills {
            try fleet.kill(for: .seconds(1))
            fleet.run(for: .seconds(29))
        }
        fleet.run(for: .seconds(40))
        #expect(fleet.suspected.count == 1)
    }

    @Test(.slow) func `is rarely written for a slow node that a restarted detector has not heard yet`() throws {
        let fleet = try SteadyNodes(intervals: [86_400])
        fleet.run(for: .seconds(60))
        try fleet.kill(for: .seconds(1))
        fleet.run(for: .seconds(3600))
        let before = fleet.writes
        fleet.run(for: .seconds(3600))
        #expect(fleet.writes - before < 10)
    }

    @Test func `has a new pace within a pass`() throws {
        let fleet = try SteadyNodes(intervals: [1])
        fleet.run(for: .seconds(1300))
        fleet.nodes[0].interval = .seconds(60)
        fleet.run(for: .seconds(12))
        try fleet.kill(for: .seconds(1))
        #expect(fleet.timeout(of: 0) > .seconds(60))
    }

    @Test(.slow) func `excuses only a run that was due while no detector listened`() throws {
        for isExcused in [false, true] {
            let fleet = try SteadyNodes(intervals: [3600])
            fleet.nodes[0].isJob = true
            fleet.nodes[0].next = at(600_000)
            fleet.run(for: .seconds(3 * 3600))
            fleet.nodes[0].isAlive = false
            let margin = fleet.timeout(of: 0) - .seconds(3600)
            fleet.run(for: isExcused ? .seconds(570) : .seconds(630) + margin / 3)
            try #require(fleet.suspected.isEmpty)
            try fleet.kill(for: .seconds(isExcused ? 100 : 2))
            fleet.run(for: .seconds(3000))
            #expect(fleet.suspected.isEmpty == isExcused)
        }
    }

    @Test func `keeps its pages away from deadlines, but has as many if one is always near`() {
        var schedule = LearnedStateSchedule(unpersisted: [], firstSlot: 0, at: at(0))
        let turns = [
            schedule.takesTurn(at: at(10), nextDeadline: at(11)), schedule.takesTurn(at: at(12), nextDeadline: at(15)),
        ]
        #expect(turns == [false, true])
        let times = (13..<250).filter { schedule.takesTurn(at: at($0), nextDeadline: at($0)) }
        #expect(times == [72, 122, 172, 222])
    }

    @Test(arguments: [
        (Verdict.left, Verdict.trusted, true), (.new, .learning, true), (.trusted, .left, true),
        (.left, .forgotten, false),
    ])
    func `is urgent for a new node, a goodbye, and a return`(from: Verdict, to: Verdict, isUrgent: Bool) throws {
        let evidence = Evidence(
            phi: nil, silence: 0, expected: nil, timeout: nil, missing: 0, senderLate: nil, ownLate: 0, samples: 0)
        let fleet = try SteadyNodes(intervals: [1])
        fleet.run(for: .seconds(1))
        var schedule = LearnedStateSchedule(unpersisted: [], firstSlot: 1, at: at(0))
        schedule.note(
            Transition(
                node: fleet.nodes[0].identity, incarnation: 1, life: 1, level: 0,
                effectivePolicy: .init(policy: .phi(8)), from: from,
                to: to, at: at(0), evidence: evidence))
        let detector = try #require(fleet.service.run).detection.fleet.detector
        let page = schedule.nextPage(of: detector.inspector, count: 1, at: fleet.service.now)
        #expect(page.nodes.count == (isUrgent ? 1 : 0))
    }

    @Test func `is written in the order of the keys, and no key waits for ever`() {
        var sweep = KeySweep()
        for key: UInt64 in [9, 3, 5, 3] { sweep.insert(NodeKey(rawValue: key)) }
        var order: [UInt64] = []
        for _ in 0..<4 {
            order += sweep.dequeue(upTo: 1).map(\.rawValue)
            sweep.insert(NodeKey(rawValue: 1))
        }
        #expect(order == [3, 5, 9, 1])
    }
}
