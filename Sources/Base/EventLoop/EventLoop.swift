import PhiBasics
import PhiZeroMQ

/// What one thread waits for: its sockets and mailboxes, its next instant, and the signal that ends it.
///
/// It owns the poller and the timer, and it only waits. The thread decides what to do with what is ready, in which order,
/// and for how long. Waiting allocates nothing.
package struct EventLoop: ~Copyable {
    private var poller = Poller()
    private let stopSlot: Int
    private var timer: DeadlineTimer?
    private var timerSlot: Int?
    /// Nil with the system's clock.
    private var virtualWaiter: (any VirtualWaiter)?

    /// Waits to the next millisecond after an instant, which needs no further file descriptor.
    ///
    /// - Parameter stop: Ends every wait once it is signalled.
    package init(until stop: WakeUp, clock: LoopClock = .system) {
        stopSlot = poller.add(stop)
        timer = nil
        virtualWaiter = clock.virtual?.makeWaiter(for: &poller)
    }

    /// Waits until the exact instants of a timer.
    package init(until stop: WakeUp, timer: consuming DeadlineTimer, clock: LoopClock = .system) {
        stopSlot = poller.add(stop)
        timerSlot = poller.add(fileDescriptor: timer.fileDescriptor)
        self.timer = consume timer
        virtualWaiter = clock.virtual?.makeWaiter(for: &poller)
    }

    /// - Returns: The slot to pass to `isReadable(_:)`.
    @discardableResult
    package mutating func add(_ socket: borrowing Socket) -> Int { poller.add(socket) }

    @discardableResult
    package mutating func add(_ monitor: borrowing Monitor) -> Int { poller.add(monitor) }

    /// A wait also ends when the connector has something to do. Call its `advance` after each.
    package mutating func add(_ connector: Connector) { poller.add(connector) }

    /// The file descriptor must stay open as long as the loop waits.
    @discardableResult
    package mutating func add(fileDescriptor: Int32) -> Int { poller.add(fileDescriptor: fileDescriptor) }

    @discardableResult
    package mutating func add<Element>(_ mailbox: Mailbox<Element>) -> Int { poller.add(mailbox.wakeUp) }

    /// Waits until a slot is readable, the thread should stop, or `instant` is reached; nil sets no end.
    ///
    /// - Parameter rest: Until then, the sockets that were just emptied do not end the wait. Everything else does.
    /// - Throws: `poll`, which `isTerminated` if the context of one of the sockets was shut down.
    package mutating func wait(until instant: Instant?, restingUntil rest: Instant? = nil) throws(ZeroMQError) {
        if let virtualWaiter { return try virtualWaiter.wait(until: instant, in: &poller) }
        if let timerSlot {
            // Only now, and not when it fired: callers read the clock first when a wait ends.
            if poller.isReadable(timerSlot) { timer?.clear() }
            timer?.arm(at: instant)
        }
        try poller.wait(until: timerSlot == nil ? instant : nil, restingUntil: rest)
    }

    /// Finds out what is ready, without waiting.
    package mutating func poll() throws(ZeroMQError) { try poller.wait(timeoutMilliseconds: 0) }

    /// Whether the last wait found the signal to stop.
    package var isStopped: Bool { poller.isReadable(stopSlot) }

    /// Whether the last wait found something in a slot.
    package func isReadable(_ slot: Int) -> Bool { poller.isReadable(slot) }
}
