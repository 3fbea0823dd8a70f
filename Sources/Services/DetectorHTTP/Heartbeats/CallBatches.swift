import NIOCore
import PhiAccrual
import PhiEventLoop
import Synchronization

/// Lets frequent calls gather, because waking the server's thread and the detector's costs several times as much as a call.
///
/// The detector is woken once for all calls that the server has read together. If calls are frequent, the server's loop then rests
/// for a few milliseconds, by the same rule as the detector loop. It does not rest while new connections arrive, because each of
/// them needs several turns of the thread.
final class CallBatches: Sendable {
    private struct Batch {
        let start: Instant
        var calls = 0
        var shortestInterval = Int64.max  // ns
    }
    private struct State {
        var batch: Batch?
        var rests = RestRule(longest: .milliseconds(5), at: MonotonicClock.now)
        var acceptedConnections = 0
    }
    private let detector: ServedDetector
    private let progress: CallProgress
    private let turns: LoopTurns
    private let state = Mutex(State())

    init(of detector: ServedDetector, _ progress: CallProgress, turns: LoopTurns) {
        self.detector = detector
        self.progress = progress
        self.turns = turns
    }

    /// A call was passed to the detector.
    /// - Parameter interval: What it announces, in nanoseconds; 0 if nothing.
    func noteCall(announcing interval: Int64, on loop: any NIOCore.EventLoop) {
        let isFirst = state.withLock { state in
            var batch = state.batch ?? Batch(start: MonotonicClock.now)
            batch.calls += 1
            if interval > 0 { batch.shortestInterval = min(batch.shortestInterval, interval) }
            state.batch = batch
            return batch.calls == 1
        }
        guard isFirst else { return }
        progress.begin()
        // The loop runs its tasks after it has read all connections that were ready.
        loop.execute { self.endBatch() }
    }

    private func endBatch() {
        detector.monitor?.wakeForCalls()
        let accepted = progress.acceptedConnections
        let restEnd: Instant? = state.withLock { state in
            guard let batch = state.batch.take() else { return nil }
            let end = state.rests.rest(after: batch.calls, shortestInterval: batch.shortestInterval, since: batch.start)
            return exchange(&state.acceptedConnections, with: accepted) == accepted ? end : nil
        }
        if let restEnd { turns.rest(until: restEnd) }
    }
}
