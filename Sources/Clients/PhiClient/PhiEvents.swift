import EventLoop
import PhiAccrual
import ZeroMQ

/// The events of a detector, in order and without gaps.
///
/// ```swift
/// for try await event in PhiEvents(level: "suspect", group: "edge") {
///     if case .transition(let change) = event, change.to == .suspected { page(change.node, change.explanation) }
/// }
/// ```
///
/// It goes on when the detector is restarted. Events are read as the loop asks for them, so a slow loop uses no more memory: what it
/// misses meanwhile is fetched. The loop ends when its task is cancelled, and the connections close.
public struct PhiEvents: AsyncSequence, Sendable {
    /// What the loop receives.
    public enum Element: Sendable {
        /// The verdict on a node changed.
        case transition(TransitionMessage)
        /// Something else happened, such as a hold, a restart, or a change by an operator. Only without a level.
        case notice(NoticeMessage)
        /// Everything that happened so far was delivered. What follows is new.
        case live
        /// The detector no longer has the events after this number. Discard what you know: the last event of each node follows, up to
        /// `live`.
        case gap(after: UInt64)
        /// Nothing came from the detector for five seconds. It is down or cannot be reached, and the verdicts may be outdated.
        case silent
        /// Whether the detector can hear its nodes has changed.
        case listening(Listening)
    }

    /// Where to begin in a log not seen before.
    public enum Start: String, Hashable, Sendable, CaseIterable {
        /// With the last event of every topic: the current state.
        case snapshot
        /// With the oldest event that is still kept.
        case beginning
        /// With the next event.
        case now
    }

    private let endpoints: (events: Endpoint, control: Endpoint)
    private let start: Start
    private let level: String?
    private let group: String?

    /// - Parameters:
    ///   - events: Where the detector publishes events.
    ///   - control: Where it answers requests, by which missed events are fetched.
    ///   - level: Only transitions at this level. The detector then sends no others.
    ///   - group: Only events of this group.
    ///   - start: The present state first, all events that are kept, or only new ones.
    public init(
        from events: Endpoint = "tcp://127.0.0.1:7711", control: Endpoint = "tcp://127.0.0.1:7712",
        level: String? = nil, group: String? = nil, start: Start = .snapshot
    ) {
        (endpoints, self.start) = ((events, control), start)
        (self.level, self.group) = (level, group)
    }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(events: self) }

    /// Connects at the first call of `next`.
    public struct AsyncIterator: AsyncIteratorProtocol {
        fileprivate let events: PhiEvents
        private var reader: ResourceThread<FeedSubscriber>?
        private var hasEnded = false

        fileprivate init(events: PhiEvents) { self.events = events }

        /// - Returns: Nil once the task is cancelled.
        /// - Throws: `ZeroMQError` if an endpoint cannot be used, `InvalidName` if no group can have this name, `UnknownLevel` if the detector
        ///   has no such level.
        public mutating func next() async throws -> Element? {
            guard !hasEnded else { return nil }
            let reader = try self.reader ?? events.connect()
            self.reader = reader
            let group = events.group
            let element: Element?
            do {
                element = try await reader.run { subscriber in try subscriber.nextElement(ofGroup: group) } ?? nil
            } catch is CancellationError {
                element = nil
            }
            // The thread ends with its last reference, and closes the connections.
            if element == nil { (self.reader, hasEnded) = (nil, true) }
            return element
        }
    }

    private func connect() throws -> ResourceThread<FeedSubscriber> {
        if let group { _ = try PolicyScope(groupNamed: group) }
        let stopping = try WakeUp()
        let topics = level.map { FeedTopics(level: $0, group: group) }
        let subscriber = try FeedSubscriber(
            events: endpoints.events, control: endpoints.control, from: start, only: topics,
            startingOverAfterGaps: true, wakeUp: stopping)
        return try ResourceThread(name: "phi-events", owning: subscriber, until: stopping)
    }
}

extension FeedSubscriber {
    /// - Returns: Nil if the subscriber was stopped.
    fileprivate mutating func nextElement(ofGroup group: String?) throws -> PhiEvents.Element? {
        func isWanted(_ name: String?) -> Bool { group.map { name?.utf8.elementsEqual($0.utf8) ?? false } ?? true }
        while let item = try next() {
            if let knownLevels { throw UnknownLevel(known: knownLevels) }
            switch item {
            case .event(.transition(let change), _) where isWanted(change.group): return .transition(change)
            case .event(.notice(let notice), _) where isWanted(notice.group): return .notice(notice)
            case .live: return .live
            case .gap(let number, _): return .gap(after: number)
            case .rolledBack(let number, _): return .gap(after: number)
            case .feedSilent, .controlSilent: return .silent
            case .listening(let listening): return .listening(listening)
            case .event, .unknown: continue
            }
        }
        return nil
    }
}

/// The detector does not have the level whose events were asked for.
public struct UnknownLevel: Error, Hashable, Sendable, CustomStringConvertible {
    /// The levels that it has.
    public let known: [String]
    public var description: String {
        "the detector has no such level: expected one of \(known.joined(separator: ", "))"
    }
}
