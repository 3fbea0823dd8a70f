import Foundation
import PhiAccrual
import PhiEventLoop
import PhiTestSupport
import PhiZeroMQ

/// A clock that moves only when a test moves it, and only while all event loops that use it are idle.
///
/// So work takes no time, and each loop wakes exactly when it asked to, however slow the machine is.
/// A loop's work may give another loop work. A loop therefore counts as idle only if it has found nothing to do
/// since the last turn of any loop ended.
final class SteppedClock: VirtualClock, @unchecked Sendable {
    struct LoopIsStuck: Error {}

    private struct Loop {
        let bell: WakeUp
        var turns = 0
        var wakeUp: Instant?
        /// The value of `turnsOfAll` when it last found nothing to do; nil while it works.
        var idleAfter: Int?
    }

    /// Guards the other properties.
    private let condition = NSCondition()
    private var instant = Instant(nanoseconds: 1_000_000_000_000)
    /// In the order of their creation.
    private var loops: [Loop] = []
    private var turnsOfAll = 0

    var now: Instant { condition.withLock { instant } }

    /// Lets time pass. It stops at each instant for which a loop waits, until all loops are idle again.
    func advance(to end: Instant) throws {
        try waitUntilIdle()
        while now < end {
            let wakeUps = condition.withLock { loops.compactMap(\.wakeUp) }
            try jump(to: wakeUps.reduce(end, min))
        }
    }

    /// Lets time pass in which no loop runs, as if their process were stopped.
    func jump(to end: Instant) throws {
        condition.withLock { instant = end }
        try waitUntilIdle()
    }

    /// Does something that reaches the first loop through the network, and waits until all that follows from it is done.
    func wakingFirstLoop(by action: () throws -> Void) throws {
        try waitUntilIdle()
        let turnsBefore = condition.withLock { loops[0].turns }
        try action()
        try wait { loops[0].turns != turnsBefore }
        try waitUntilIdle()
    }

    /// Waits until threads that have just started have created their loops, and these are idle.
    func waitForLoops(_ count: Int) throws {
        try wait { loops.count == count }
        try waitUntilIdle()
    }

    private func waitUntilIdle() throws {
        // Each loop must look again, because the caller may have changed the time or sent something.
        condition.withLock { turnsOfAll += 1 }
        try wait {
            let busy = loops.first { $0.idleAfter != turnsOfAll }
            busy?.bell.signal()
            return busy == nil
        }
    }

    private func wait(until isDone: () -> Bool) throws {
        let end = Date.now + testTimeout.nanoseconds.seconds
        try condition.withLock {
            while !isDone() {
                guard condition.wait(until: end), Date.now < end else { throw LoopIsStuck() }
            }
        }
    }

    // MARK: The side of the loops

    func makeWaiter(for poller: inout Poller) -> any VirtualWaiter {
        guard let bell = try? WakeUp() else { fatalError("the test has too many open files") }
        condition.withLock { loops.append(Loop(bell: bell)) }
        return Waiter(clock: self, bell: bell, bellSlot: poller.add(bell))
    }

    private final class Waiter: VirtualWaiter {
        private let clock: SteppedClock
        private let bell: WakeUp
        private let bellSlot: Int

        init(clock: SteppedClock, bell: WakeUp, bellSlot: Int) {
            self.clock = clock
            self.bell = bell
            self.bellSlot = bellSlot
        }

        deinit {
            clock.condition.withLock {
                clock.loops.removeAll { $0.bell === bell }
                clock.condition.broadcast()
            }
        }

        func wait(until wakeUp: Instant?, in poller: inout Poller) throws(ZeroMQError) {
            changeLoop { loop in
                loop.turns += 1
                loop.wakeUp = wakeUp
                clock.turnsOfAll += 1
            }
            defer { changeLoop { $0.idleAfter = nil } }
            while true {
                bell.clear()
                let turnsOfAll = clock.condition.withLock { clock.turnsOfAll }
                let readable = try poller.wait(timeoutMilliseconds: 0)
                if readable > (poller.isReadable(bellSlot) ? 1 : 0) { return }
                if let wakeUp, wakeUp <= clock.now { return }
                changeLoop { $0.idleAfter = turnsOfAll }
                try poller.wait(until: nil)
            }
        }

        private func changeLoop(_ change: (inout Loop) -> Void) {
            clock.condition.withLock {
                guard let index = clock.loops.firstIndex(where: { $0.bell === bell }) else { return }
                change(&clock.loops[index])
                clock.condition.broadcast()
            }
        }
    }
}
