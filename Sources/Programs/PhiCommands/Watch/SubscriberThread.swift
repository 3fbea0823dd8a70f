import CommandSupport
import EventLoop
import PhiClient
import Synchronization
import ZeroMQ

/// Follows a feed on its own thread, and calls `onItem` there for every item.
final class SubscriberThread: Sendable {
    private let wakeUp: WakeUp
    private let thread: SocketThread
    private let failure: Failure
    /// Finishes when the thread ends.
    let ended: AsyncStream<Void>

    private final class Failure: Sendable {
        let error = Mutex<(any Error)?>(nil)
    }

    convenience init(
        events: Endpoint, control: Endpoint, from start: PhiEvents.Start, after cursor: EventCursor? = nil,
        onItem: @escaping @Sendable (FeedSubscriber.Item) -> Void
    ) throws {
        let wakeUp = try WakeUp()
        try self.init(
            FeedSubscriber(events: events, control: control, from: start, after: cursor, wakeUp: wakeUp), wakeUp
        ) {
            while let item = try $0.next() { onItem(item) }
        }
    }

    /// The merged feed has the items of a single one.
    convenience init(_ quorum: Quorum, skipsState: Bool, onItem: @escaping @Sendable (FeedSubscriber.Item) -> Void)
        throws
    {
        let wakeUp = try WakeUp()
        try self.init(QuorumSubscriber(quorum, skipsState: skipsState, wakeUp: wakeUp), wakeUp) {
            while let element = try $0.next() {
                switch element {
                case .event(let event): onItem(.event(event.message, json: event.json))
                case .live(let epoch, let sequence): onItem(.live(epoch: epoch, sequence: sequence))
                }
            }
        }
    }

    /// - Parameter follow: Returns when its argument is signalled.
    convenience init(_ follow: @escaping @Sendable (WakeUp) throws -> Void) throws {
        let wakeUp = try WakeUp()
        try self.init(wakeUp, wakeUp) { try follow($0) }
    }

    private init<Subscriber: ~Copyable>(
        _ subscriber: consuming sending Subscriber, _ wakeUp: WakeUp,
        run: @escaping @Sendable (inout Subscriber) throws -> Void
    ) throws {
        let (failure, (ended, continuation)) = (Failure(), AsyncStream<Void>.makeStream())
        (self.wakeUp, self.failure, self.ended) = (wakeUp, failure, ended)
        thread = try SocketThread(name: "phi-watch", owning: subscriber) { subscriber in
            var subscriber = subscriber
            do { try run(&subscriber) } catch { failure.error.withLock { $0 = error } }
            continuation.finish()
        }
    }

    /// - Throws: The error that ended the thread, if any.
    func stop() throws {
        wakeUp.signal()
        thread.join()
        if let error = failure.error.withLock({ $0 }) { throw error }
    }
}
