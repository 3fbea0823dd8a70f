import PhiAccrual
import Synchronization

/// How far a thread has come that hears nodes for a detector in the same process.
///
/// If the thread falls behind, the silence of its nodes is its own, and the detector must not count it.
package final class SourceProgress: Sendable {
    private let nanoseconds: Atomic<Int64>

    package init(at now: Instant) { nanoseconds = Atomic(now.nanoseconds) }

    /// The thread has done everything that was due until `now`. To be called at least ten times a second.
    package func note(until now: Instant) { nanoseconds.store(now.nanoseconds, ordering: .releasing) }

    package var instant: Instant { Instant(nanoseconds: nanoseconds.load(ordering: .acquiring)) }
}
