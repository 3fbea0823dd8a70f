import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `A turn of the detector's loop` {
    private var turn = DetectorTurn(at: Instant(nanoseconds: 0))

    private mutating func effects() -> [DetectorTurn.Effect] {
        var effects: [DetectorTurn.Effect] = []
        while let effect = turn.dequeueEffect() { effects.append(effect) }
        return effects
    }
    /// A sleep that a heartbeat ends at once, and the draining after it.
    private mutating func run(
        at now: Instant, isComplete: Bool = true, unread: Range<UInt64>? = nil
    ) -> DetectorTurn.Ending {
        while turn.sleep(at: now, nextDeadline: nil) == nil {}
        turn.woke(at: now, clocks: nil)
        return turn.drained(
            completely: isComplete, since: now,
            unread: unread.map { [UnreadBytes(connection: 1, positions: $0)] } ?? [],
            nextDeadline: nil, at: now)
    }
    private func at(_ milliseconds: Int) -> Instant { Instant(nanoseconds: .seconds(10)) + .milliseconds(milliseconds) }

    @Test mutating func `sleeps until the next deadline, other work, or tick`() {
        #expect(turn.sleep(at: at(1), nextDeadline: Instant(nanoseconds: .seconds(14))) == at(100))
        let (deadline, work) = (at(40), at(20))
        #expect(turn.sleep(at: at(1), nextDeadline: deadline) == deadline)
        #expect(turn.sleep(at: at(1), nextDeadline: deadline, workDue: work) == work)
    }

    @Test mutating func `ticks seldom while no node is heard or due`() {
        #expect(turn.sleep(at: at(1), nextDeadline: nil) == at(500))
        let deadline = at(60_000)
        #expect(turn.sleep(at: at(1), nextDeadline: deadline) == at(500))
        turn.received(at: at(1))
        #expect(turn.sleep(at: at(2), nextDeadline: deadline) == at(100))
    }

    @Test mutating func `counts a rest as uncertainty, and wakes for a deadline within it`() throws {
        var now = at(0)
        for _ in 0..<20 {
            _ = run(at: now)
            turn.advanced()
            turn.rest(after: 9, shortestInterval: .seconds(1))
            now = now + .milliseconds(1)
        }
        let (start, end) = (at(19), try #require(turn.restEnd))
        #expect(end == start + RestRule.longestOfDetector)
        let deadline = start + .microseconds(300)
        #expect(turn.sleep(at: start, nextDeadline: deadline) == deadline)
        _ = turn.sleep(at: start, nextDeadline: nil)
        _ = effects()
        turn.woke(at: end, clocks: nil)
        turn.received(at: end)
        #expect(effects() == [.apply(.timestampUncertainty(RestRule.longestOfDetector.nanoseconds))])
        #expect(turn.restEnd == nil)
    }

    @Test mutating func `handles deadlines only up to what was received`() {
        #expect(run(at: at(0)) == .init(advanceTo: at(0), areClosingsReliable: true))
        turn.advanced()
        #expect(run(at: at(1), isComplete: false) == .init(advanceTo: nil, areClosingsReliable: false))
        #expect(run(at: at(2), unread: 0..<9).advanceTo == at(0))
        turn.advanced()
        #expect(run(at: at(3), unread: 9..<20).advanceTo == at(2))
        #expect(effects() == [.apply(.backlog(true)), .apply(.backlog(false))])
    }

    @Test mutating func `keeps its target, and does not sleep, until the deadlines are handled`() {
        #expect(run(at: at(0)).advanceTo == at(0))
        #expect(turn.isAdvancing)
        #expect(turn.sleep(at: at(5), nextDeadline: nil) == at(5))
        #expect(run(at: at(5)).advanceTo == at(0))
        turn.advanced()
        #expect(run(at: at(6)).advanceTo == at(6))
    }

    @Test mutating func `counts slow work as a pause, but not the handling of that pause`() {
        _ = run(at: at(0))
        turn.advanced()
        #expect(turn.sleep(at: at(500), nextDeadline: nil) == nil)
        #expect(
            effects() == [
                .apply(.ignoredSilence(from: at(0), to: at(600))), .report(.paused(.milliseconds(500)), at: at(500)),
            ])
        #expect(turn.sleep(at: at(900), nextDeadline: nil) != nil)
        #expect(effects().isEmpty)
    }
}
