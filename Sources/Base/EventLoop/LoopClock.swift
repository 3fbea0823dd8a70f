import PhiBasics
import PhiZeroMQ

/// The monotonic clock that a thread reads and waits for: that of the system, or one that a test moves.
package struct LoopClock: Sendable {
    /// Nil for `MonotonicClock`.
    let virtual: (any VirtualClock)?

    package static let system = LoopClock(virtual: nil)

    package init(virtual: (any VirtualClock)?) { self.virtual = virtual }

    package var now: Instant { virtual?.now ?? MonotonicClock.now }
}

/// A replacement for `MonotonicClock`. It also does the waiting, because only it knows when an instant has come.
package protocol VirtualClock: AnyObject, Sendable {
    var now: Instant { get }

    /// Called once for each `EventLoop`. The waiter may add what wakes it to the loop's poller.
    func makeWaiter(for poller: inout Poller) -> any VirtualWaiter
}

/// Waits for one `EventLoop` in the time of a `VirtualClock`.
package protocol VirtualWaiter: AnyObject, Sendable {
    /// Returns when a slot of the poller is readable, or the clock has reached `instant`. Nil sets no end.
    func wait(until instant: Instant?, in poller: inout Poller) throws(ZeroMQError)
}
