import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEventLoop
import PhiEvents
import PhiZeroMQ
import Synchronization

/// Follows a feed on its own thread, and calls `onItem` there for every item.
package final class SubscriberThread: Sendable {
    private let wakeUp: WakeUp
    private let thread: SocketThread
    private let failure: Failure
    /// Finishes when the thread ends.
    package let ended: AsyncStream<Void>

    private final class Failure: Sendable {
        let error = Mutex<(any Error)?>(nil)
    }

    /// - Parameters:
    ///   - onState: If given, it receives the present state before the first item.
    ///   - onLevels: If given, it learns the detector's levels before the first event, and then at least once a second.
    ///   - onJudging: Learns at least once a second whether the detector can judge.
    ///   - onAllRead: Called whenever no further event is known.
    package convenience init(
        events: Endpoint, control: Endpoint, others: [FeedEndpoints] = [], from start: PhiEvents.Start,
        after cursor: EventCursor? = nil,
        states: WantedStates = .all, startingOverAfterGaps: Bool = false,
        onState: (@Sendable (EventMessage) -> Void)? = nil,
        onLevels: (@Sendable ([String]) -> Void)? = nil,
        onJudging: @escaping @Sendable (Bool) -> Void = { _ in },
        onAllRead: @escaping @Sendable () -> Void = {},
        onItem: @escaping @Sendable (FeedSubscriber.Item) -> Void
    ) throws {
        let wakeUp = try WakeUp()
        @Sendable func next(of subscriber: inout FeedSubscriber, onAllRead: () -> Void = {}) throws
            -> FeedSubscriber.Item?
        {
            var timeout = Duration.zero
            while true {
                let item = try subscriber.next(timeout: exchange(&timeout, with: .seconds(1)))
                if let levels = subscriber.levels { onLevels?(levels) }
                onJudging(subscriber.detectorCanJudge)
                if item != nil || subscriber.isStopped { return item }
                if subscriber.isUpToDate { onAllRead() }
            }
        }
        try self.init(
            FeedSubscriber(
                events: events, control: control, others: others, from: start, after: cursor, states: states,
                startingOverAfterGaps: startingOverAfterGaps, waitsForLevels: onLevels != nil,
                wakeUp: wakeUp), wakeUp
        ) { subscriber in
            if let onState {
                var state = try FeedSubscriber(
                    events: events, control: control, others: others, states: states, wakeUp: wakeUp)
                reading: while true {
                    switch try next(of: &state) {
                    case nil: return
                    case .live: break reading
                    case .event(let message, _): onState(message)
                    case .feedSilent: onItem(.feedSilent)
                    case .controlSilent: onItem(.controlSilent)
                    default: break
                    }
                }
            }
            while let item = try next(of: &subscriber, onAllRead: onAllRead) { onItem(item) }
        }
    }

    /// - Parameter onLevels: Learns the levels of the quorum before each element, once they are known.
    package convenience init(
        _ quorum: Quorum, skipsState: Bool, onLevels: (@Sendable ([String]) -> Void)? = nil,
        onAllRead: @escaping @Sendable () -> Void = {},
        onElement: @escaping @Sendable (QuorumEvents.Element) -> Void
    )
        throws
    {
        let wakeUp = try WakeUp()
        try self.init(QuorumSubscriber(quorum, skipsState: skipsState, wakeUp: wakeUp), wakeUp) { subscriber in
            while let element = try subscriber.next() {
                if let onLevels, let levels = subscriber.levels { onLevels(levels) }
                onElement(element)
                if subscriber.isUpToDate { onAllRead() }
            }
        }
    }

    /// - Parameter follow: Returns when its argument is signalled.
    package convenience init(_ follow: @escaping @Sendable (WakeUp) throws -> Void) throws {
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
    package func stop() throws {
        wakeUp.signal()
        thread.join()
        if let error = failure.error.withLock({ $0 }) { throw error }
    }
}
