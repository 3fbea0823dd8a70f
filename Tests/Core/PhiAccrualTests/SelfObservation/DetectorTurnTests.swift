import TestSupport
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
        #expect(turn.sleep(at: at(1), nextDeadline: Instant(nanoseconds: .max)) == at(100))
        let (deadline, work) = (at(40), at(20))
        #expect(turn.sleep(at: at(1), nextDeadline: deadline) == deadline)
        #expect(turn.sleep(at: at(1), nextDeadline: deadline, workDue: work) == work)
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
