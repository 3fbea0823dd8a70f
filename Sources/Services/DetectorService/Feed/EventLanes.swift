import DequeModule
import PhiAccrual

/// What waits for the event publisher. Verdicts go first, since people and programs act on them, and a reply goes after everything
/// that came before it.
struct EventLanes {
    struct PendingEvent {
        var event: Event
        /// Of its node.
        var labels: [String: String]
        var failure: String?
        /// From instants to civil time, in nanoseconds.
        var wallOffset: Int64
        /// When the detector passed it on.
        var decided: Instant
    }
    private struct Lane<Element> {
        private var elements = Deque<Element>()
        private(set) var added = 0
        private(set) var removed = 0

        var isEmpty: Bool { elements.isEmpty }
        var count: Int { elements.count }
        var first: Element? { elements.first }
        mutating func append(_ element: Element) {
            elements.append(element)
            added += 1
        }
        mutating func popFirst() -> Element? {
            guard let first = elements.popFirst() else { return nil }
            removed += 1
            if elements.isEmpty { elements = [] }  // frees the memory of a long queue
            return first
        }
    }
    enum Element {
        case event(PendingEvent)
        case other(EventPublisherInput.Numbered)
    }
    private var verdicts = Lane<PendingEvent>()
    private var others = Lane<Element>()
    private var replies = Lane<(verdicts: Int, others: Int, reply: EventPublisherInput.Answered)>()

    var count: Int { verdicts.count + others.count + replies.count }
    var replyCount: Int { replies.count }
    var isEmpty: Bool { verdicts.isEmpty && others.isEmpty && replies.isEmpty }

    mutating func append(_ batch: DetectorEvents) {
        for event in batch.events {
            let pending = PendingEvent(
                event: event, labels: event.subject.map { batch.labels[$0] } ?? [:],
                failure: event.subject.flatMap { batch.failures[$0] }, wallOffset: batch.wallOffset,
                decided: batch.decided)
            if event.isUrgent { verdicts.append(pending) } else { others.append(.event(pending)) }
        }
    }
    mutating func append(_ input: EventPublisherInput.Numbered) { others.append(.other(input)) }
    mutating func append(_ input: EventPublisherInput.Answered) {
        replies.append((verdicts.added, others.added, input))
    }

    /// The next verdict; without one, the next other element.
    mutating func next() -> Element? { verdicts.popFirst().map(Element.event) ?? others.popFirst() }

    /// The next reply, if everything that came before it was returned by `next`.
    mutating func nextReply() -> EventPublisherInput.Answered? {
        guard let first = replies.first, first.verdicts <= verdicts.removed, first.others <= others.removed else {
            return nil
        }
        return replies.popFirst()?.reply
    }
}

extension Event {
    /// Whether it is a verdict, or changes what is stored of a node, so that it must keep its place among the node's verdicts.
    var isUrgent: Bool {
        guard case .notice(let notice) = self else { return true }
        return notice.code == .restarted || notice.code == .paused || notice.code == .resumed
    }
}

/// Notices when events are published late, as `SelfObservation` does for heartbeats that are received late.
struct FeedLateness {
    enum Change: Equatable {
        case behind
        /// It was late for this long.
        case caughtUp(Duration)
    }
    private var behindSince: Instant?

    private static let late: Duration = .seconds(1)
    private static let inTime: Duration = .milliseconds(100)

    /// - Parameter lateness: How long the event that is published now has waited.
    mutating func publish(after lateness: Duration, at now: Instant) -> Change? {
        if let since = behindSince {
            guard lateness < Self.inTime else { return nil }
            behindSince = nil
            return .caughtUp(now - since)
        }
        guard lateness >= Self.late else { return nil }
        behindSince = now
        return .behind
    }
}
