import NIOCore
import NIOPosix
import PhiAccrual
import PhiEventLoop
import PhiPlatform
import Synchronization

/// Acts between the turns of the server's event loop. In each turn, the loop reads its sockets once, and then runs tasks until none is left.
///
/// So tasks that each start another task keep all sockets unread. `afterPresentTurn` breaks such a chain.
final class LoopTurns: NIOEventLoopMetricsDelegate {
    private let ended = Atomic(0)
    private let restEnd = Mutex<Instant?>(nil)
    private let waiting = Mutex<[@Sendable () -> Void]>([])

    /// NIO has no task for the next turn, but it ends a turn while it waits for a timer.
    private static let checkInterval = TimeAmount.microseconds(100)

    /// The number of turns that have ended.
    var count: Int { ended.load(ordering: .relaxed) }

    /// Lets input gather after the present turn. The rest begins only when the loop has nothing left to do.
    ///
    /// The thread sleeps, because NIO cannot wait for its timers alone. Taking each socket out of its poll for the rest would cost two
    /// more system calls for each heartbeat. New input, timers, and tasks from other threads wait until the end of the rest.
    func rest(until end: Instant) { restEnd.withLock { $0 = end } }

    func processedTick(info: NIOEventLoopTickInfo) {
        ended.add(1, ordering: .relaxed)
        guard let end = restEnd.withLock({ $0.take() }), waiting.withLock(\.isEmpty) else { return }
        let time = end - MonotonicClock.now
        if time > .zero { usleep(UInt32(clamping: time.nanoseconds / 1000)) }
    }

    /// Runs `work` on the loop, when that has read its sockets again.
    func afterPresentTurn(of loop: any NIOCore.EventLoop, _ work: @escaping @Sendable () -> Void) {
        let isFirst = waiting.withLock { waiting in
            waiting.append(work)
            return waiting.count == 1
        }
        if isFirst { runWaiting(after: count, on: loop) }
    }

    private func runWaiting(after turn: Int, on loop: any NIOCore.EventLoop) {
        loop.scheduleTask(in: Self.checkInterval) { [self] in
            guard count > turn else { return runWaiting(after: turn, on: loop) }
            for work in waiting.withLock({ exchange(&$0, with: []) }) { work() }
        }
    }
}
