import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiZeroMQ
import Synchronization

@testable import PhiDetectorService

/// The time of all simulated parts. It moves only between their steps.
final class SimulatedClock: VirtualClock {
    /// The wall clock at the instant 0, in Unix nanoseconds. It is a full hour.
    static let wallOffset: Int64 = 1_800_000_000_000_000_000

    private let nanoseconds: Atomic<Int64>

    init(at start: Instant) { nanoseconds = Atomic(start.nanoseconds) }

    var now: Instant { Instant(nanoseconds: nanoseconds.load(ordering: .relaxed)) }

    var clocks: ServiceClocks {
        ServiceClocks(
            monotonic: LoopClock(virtual: self), boot: { self.now },
            wall: { Timestamp(virtual: self.now).unixNanoseconds })
    }

    func advance(to instant: Instant) { nanoseconds.store(max(now, instant).nanoseconds, ordering: .relaxed) }

    func makeWaiter(for poller: inout Poller) -> any VirtualWaiter {
        fatalError("a simulation has no thread that waits")
    }
}

extension Timestamp {
    /// The wall clock of all simulated parts.
    init(virtual now: Instant) { self.init(unixNanoseconds: SimulatedClock.wallOffset + now.nanoseconds) }
}
