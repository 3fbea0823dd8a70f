import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiZeroMQ
import Synchronization

protocol SimulatedProcess: AnyObject {
    /// When it has something to do.
    var nextStep: Instant { get }
    /// Takes all steps that are due now.
    func turn()
}

/// The time of all simulated parts. It moves only between their steps.
final class SimulatedClock: VirtualClock {
    /// The wall clock at the instant 0, in Unix nanoseconds. It is a full hour.
    static let wallOffset: Int64 = 1_800_000_000_000_000_000

    private let nanoseconds: Atomic<Int64>

    init(at start: Instant) { nanoseconds = Atomic(start.nanoseconds) }

    var now: Instant { Instant(nanoseconds: nanoseconds.load(ordering: .relaxed)) }

    /// Lets the processes take all their steps up to an instant.
    func run(_ processes: [any SimulatedProcess], until end: Instant) {
        while let next = processes.lazy.map(\.nextStep).min(), next <= end {
            advance(to: next)
            for process in processes { process.turn() }
        }
        advance(to: end)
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
