import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiZeroMQ

/// The verdicts on which enough detectors agree, each once.
///
/// ```swift
/// let detectors = try [7711, 7721, 7731].map { try VantagePoint(events: Endpoint("tcp://127.0.0.1:\($0)")) }
/// for try await case .event(let event) in QuorumEvents(try Quorum(2, of: detectors)) { print(event.message) }
/// ```
///
/// The reader counts the votes, and the detectors do not know of each other. This is no consensus: two readers may see a short suspicion
/// differently. The loop ends when its task is cancelled.
public struct QuorumEvents: AsyncSequence, Sendable {
    /// What the loop receives.
    public enum Element: Sendable {
        /// A verdict, or a notice about the voting.
        case event(QuorumEvent)
        /// The present state was delivered, and what follows is new. It comes once, when enough detectors vote.
        case live(epoch: UInt64, sequence: UInt64)
    }
    private let quorum: Quorum
    private let skipsState: Bool

    /// - Parameter skipsState: Whether to begin with new verdicts, and not with the present ones.
    public init(_ quorum: Quorum, skipsState: Bool = false) { (self.quorum, self.skipsState) = (quorum, skipsState) }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(events: self) }

    /// Connects at the first call of `next`.
    public struct AsyncIterator: AsyncIteratorProtocol {
        private let events: QuorumEvents
        private var reader: ResourceThread<QuorumSubscriber>?

        fileprivate init(events: QuorumEvents) { self.events = events }

        /// - Returns: Nil once the task is cancelled.
        /// - Throws: `ZeroMQError` if an endpoint cannot be used, `InvalidQuorum` if the detectors have different levels.
        public mutating func next() async throws -> Element? {
            if reader == nil, !Task.isCancelled {
                let stopping = try WakeUp()
                reader = try ResourceThread(
                    name: "phi-quorum",
                    owning: QuorumSubscriber(events.quorum, skipsState: events.skipsState, wakeUp: stopping),
                    until: stopping)
            }
            do { return try await reader?.run { try $0.next() } ?? nil } catch is CancellationError {
                reader = nil
                return nil
            }
        }
    }
}

/// Reads the feeds of all detectors on one thread, and passes them to a `QuorumTally`.
package struct QuorumSubscriber: ~Copyable {
    /// An array cannot hold a subscriber itself.
    private final class Source {
        var subscriber: FeedSubscriber
        init(_ subscriber: consuming FeedSubscriber) { self.subscriber = subscriber }
    }
    private var loop: EventLoop
    private let sources: [Source]
    private let required: Int
    private var tally: QuorumTally
    private var ready: ArraySlice<QuorumEvents.Element> = []

    /// - Parameter wakeUp: A signal on it ends a waiting `next`.
    package init(_ quorum: Quorum, skipsState: Bool, wakeUp: WakeUp) throws {
        let tally = try QuorumTally(
            quorum, skipsState: skipsState, at: MonotonicClock.now, civil: Timestamp(unixNanoseconds: WallClock.now))
        let sources = try quorum.detectors.map(\.feed).map {
            Source(
                try FeedSubscriber(events: $0.events, control: $0.control, startingOverAfterGaps: true, wakeUp: wakeUp))
        }
        (self.tally, self.sources) = (tally, sources)
        required = quorum.required
        loop = EventLoop(until: wakeUp)
        for source in sources { source.subscriber.add(to: &loop) }
    }

    /// The levels that enough detectors have for a verdict, sorted; nil until so many have named theirs.
    package var levels: [String]? {
        let lists = sources.compactMap { $0.subscriber.levels }
        guard lists.count >= required else { return nil }
        return Set(lists.joined()).filter { level in lists.count { $0.contains(level) } >= required }.sorted()
    }

    /// Whether it has delivered all verdicts that the votes have given so far.
    package var isUpToDate: Bool { ready.isEmpty }

    /// Waits for the next element; nil if `wakeUp` was signalled.
    package mutating func next() throws -> QuorumEvents.Element? {
        while ready.isEmpty {
            try tally.advance(to: MonotonicClock.now, civil: Timestamp(unixNanoseconds: WallClock.now))
            var isDrained = true
            for detector in sources.indices where try !drain(detector) { isDrained = false }
            ready = tally.dequeueElements()[...]
            if isDrained, ready.isEmpty {
                try loop.wait(until: MonotonicClock.now + .milliseconds(100))
            } else {
                try loop.poll()
            }
            if loop.isStopped { return nil }
        }
        return ready.popFirst()
    }

    /// Bounded, so that one detector cannot keep the others from voting.
    /// - Returns: Whether nothing more is waiting.
    private mutating func drain(_ detector: Int) throws -> Bool {
        for _ in 0..<1000 {
            guard let item = try sources[detector].subscriber.next(timeout: .zero) else {
                if let beacon = sources[detector].subscriber.dequeueBeacon() {
                    try tally.receive(beacon, from: detector)
                }
                return true
            }
            tally.receive(item, from: detector)
        }
        return false
    }
}
