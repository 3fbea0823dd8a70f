import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `The status of a node` {
    /// All combinations: a state is the first in this list that applies.
    @Test func `is the first state that applies`() {
        let order: [(NodeStatus.State, (Verdict, Bool, Bool) -> Bool)] = [
            (.left, { verdict, _, _ in verdict == .left }), (.paused, { _, isPaused, _ in isPaused }),
            (.suspected, { verdict, _, _ in verdict == .suspected }), (.held, { _, _, isHeld in isHeld }),
            (.learning, { verdict, _, _ in verdict == .learning }), (.new, { verdict, _, _ in verdict == .new }),
            (.trusted, { _, _, _ in true }),
        ]
        #expect(order.map(\.0) == NodeStatus.State.allCases)
        for verdict in Verdict.allCases where verdict != .forgotten {
            for (isPaused, isHeld) in [(false, false), (false, true), (true, false), (true, true)] {
                let first = order.first { $0.1(verdict, isPaused, isHeld) }?.0
                #expect(NodeStatus.State(verdict, isPaused: isPaused, isHeld: isHeld) == first)
            }
        }
    }

    @Test func `of a suspected node is paused while its absence is planned, with the verdict underneath`() throws {
        var (watch, events) = (Watch.trusting("a"), [Event]())
        watch.advance(to: .hours(1))
        #expect(watch.status("a")?.levels[0].state == .suspected)
        let (start, end) = (Instant(nanoseconds: .hours(1)), Instant(nanoseconds: .hours(2)))
        watch.detector.pause(.named("a"), Pause(until: end, reason: ""), at: start, into: &events)
        let paused = try #require(watch.status("a", at: .hours(1) + 5)?.levels[0])
        #expect(paused.state == .paused && paused.verdict == .suspected && paused.since == start)
        watch.detector.resume(.named("a"), at: end, into: &events)
        #expect(watch.status("a", at: .hours(2))?.levels[0].state == .suspected)
    }

    @Test func `is late after two intervals and half of its timeout`() throws {
        let watch = Watch.trusting("a", levels: [.suspect(.phi(14))])
        let timeout = try #require(watch.status("a")?.levels[0].timeout)
        let late = watch.lastArrival + max(timeout / 2, .milliseconds(200))
        #expect(watch.status("a", at: late)?.isLate(at: Instant(nanoseconds: late)) == false)
        #expect(watch.status("a", at: late + 2)?.isLate(at: Instant(nanoseconds: late + 2)) == true)
    }

    @Test func `counts the heartbeats that are missing in the present silence`() {
        var watch = Watch.trusting("a")  // every 100 ms
        let arrival = watch.lastArrival
        for (silence, missing) in [(90, 0), (149, 0), (150, 1), (1_040, 9), (300_000, 2999)] as [(Int64, Int64)] {
            #expect(watch.status("a", at: arrival + .milliseconds(silence))?.missing == missing)
        }
        watch.receive("a", watch.lastSequence + 5, at: arrival + .milliseconds(500))
        let status = watch.status("a", at: arrival + .milliseconds(550))
        #expect(status?.missing == 0 && status?.lost == 4)
    }

    @Test func `does not count heartbeats that were due while the detector received nothing`() {
        var watch = Watch.trusting("a")
        let arrival = watch.lastArrival
        // More periods than are kept apart, each of 100 ms in 200 ms.
        for number in 0..<50 as Range<Int64> {
            let start = arrival + number * .milliseconds(200)
            watch.detector.ignoreSilence(
                from: Instant(nanoseconds: start), to: Instant(nanoseconds: start + .milliseconds(100)))
        }
        #expect(watch.status("a", at: arrival + .seconds(10))?.missing == 49)
    }
}
