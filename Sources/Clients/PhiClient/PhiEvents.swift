import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiInvitations
import PhiZeroMQ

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

    private let eventsEndpoint: Endpoint?
    private let controlEndpoint: Endpoint?
    private var others: [VantagePoint] = []
    private let start: Start
    private let level: String?
    private let group: String?
    private var states = WantedStates.all
    private var onLag: (@Sendable (FeedLag) -> Void)?

    /// Without endpoints, it finds the detector, or the detectors of a cluster, as the command `phi` does.
    ///
    /// - Parameters:
    ///   - events: Where the detector publishes events.
    ///   - control: Where it answers requests, by which missed events are fetched.
    ///   - level: Only transitions at this level. The detector then sends no others.
    ///   - group: Only events of this group.
    ///   - start: The present state first, all events that are kept, or only new ones.
    public init(
        from events: Endpoint? = nil, control: Endpoint? = nil,
        level: String? = nil, group: String? = nil, start: Start = .snapshot
    ) {
        eventsEndpoint = events
        controlEndpoint = control
        self.start = start
        (self.level, self.group) = (level, group)
    }

    /// Turns to these other detectors of a cluster, in order, whenever the present one is silent. `gap` and the state then follow.
    public func failingOver(to detectors: [VantagePoint]) -> PhiEvents {
        var events = self
        events.others = detectors
        return events
    }

    /// Leaves out the transitions that neither begin nor end in one of these states.
    ///
    /// The detector then does not send them. With `[.suspected]`, no suspicion waits behind the first events of a large fleet.
    public func only(states: Set<Verdict>) -> PhiEvents {
        var events = self
        events.states = WantedStates(states)
        return events
    }

    /// Calls `report` every ten seconds while the loop is more than two seconds behind, and once when it has caught up.
    public func onLag(_ report: @escaping @Sendable (FeedLag) -> Void) -> PhiEvents {
        var events = self
        events.onLag = report
        return events
    }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(events: self) }

    /// Connects at the first call of `next`.
    public struct AsyncIterator: AsyncIteratorProtocol {
        fileprivate let events: PhiEvents
        private var reader: ResourceThread<FeedSubscriber>?
        private var hasEnded = false
        /// A change of threads takes longer than an event, so a fast loop gets several elements at a time.
        private var batch: ArraySlice<Element> = []
        private var batchSize = 0
        private var batchArrival = MonotonicClock.now

        fileprivate init(events: PhiEvents) { self.events = events }

        /// - Returns: Nil once the task is cancelled.
        /// - Throws: `ZeroMQError` if an endpoint cannot be used, `InvalidName` if no group can have this name, `UnknownLevel` if the detector
        ///   has no such level.
        public mutating func next() async throws -> Element? {
            guard !hasEnded else { return nil }
            if batch.isEmpty { try await fetchBatch() }
            if !Task.isCancelled, let element = batch.popFirst() { return element }
            // The thread ends with its last reference, and closes the connections.
            reader = nil
            hasEnded = true
            return nil
        }

        /// The batch stays empty if the task is cancelled.
        private mutating func fetchBatch() async throws {
            let reader = try self.reader ?? events.connect()
            self.reader = reader
            // A slow loop gets one element at a time, so that the subscriber sees how far behind it is.
            let wasFast = MonotonicClock.now - batchArrival < .milliseconds(10)
            let limit = wasFast ? Swift.min(batchSize + 1, 64) : 1
            do {
                batch = try await reader.run { [events] in try events.read(upTo: limit, from: &$0)[...] } ?? []
            } catch is CancellationError {}
            batchSize = batch.count
            batchArrival = MonotonicClock.now
        }
    }

    private func connect() throws -> ResourceThread<FeedSubscriber> {
        if let group { _ = try PolicyScope(groupNamed: group) }
        let stopping = try WakeUp()
        let topics = level.map { FeedTopics(level: $0, group: group) }
        let feeds = DetectorSearch.feeds(events: eventsEndpoint, control: controlEndpoint) + others.map(\.feed)
        let subscriber = try FeedSubscriber(
            events: feeds[0].events, control: feeds[0].control, others: Array(feeds.dropFirst()), from: start,
            only: topics, states: states,
            startingOverAfterGaps: true, waitsForLevels: level != nil, wakeUp: stopping)
        return try ResourceThread(name: "phi-events", owning: subscriber, until: stopping)
    }

    /// Waits for the first element only.
    /// - Returns: No element if the subscriber was stopped.
    private func read(upTo limit: Int, from subscriber: inout FeedSubscriber) throws -> [Element] {
        var elements: [Element] = []
        while elements.count < limit, let item = try elements.isEmpty ? subscriber.next() : subscriber.nextReady() {
            if let level, let known = subscriber.levels, !known.contains(level) { throw UnknownLevel(known: known) }
            if case .lag(let lag) = item { onLag?(lag) }
            if let element = element(of: item) { elements.append(element) }
        }
        return elements
    }

    private func element(of item: FeedSubscriber.Item) -> Element? {
        func isWanted(_ name: String?) -> Bool { group.map { name?.utf8.elementsEqual($0.utf8) ?? false } ?? true }
        if case .event(let message, _) = item, !states.admits(message) { return nil }
        return switch item {
        case .event(.transition(let change), _) where isWanted(change.group): .transition(change)
        case .event(.notice(let notice), _) where isWanted(notice.group): .notice(notice)
        case .live: .live
        case .gap(let number, _), .rolledBack(let number, _): .gap(after: number)
        case .feedSilent, .controlSilent: .silent
        case .listening(let listening): .listening(listening)
        case .event, .unknown, .lag: nil
        }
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

extension VantagePoint {
    /// Its endpoints, with the machine's keys if it needs keys and has none.
    var feed: FeedEndpoints { DetectorSearch.feeds(events: events, control: control)[0] }
}
