import DequeModule
import PhiAccrual
import PhiEvents

/// What waits for the event publisher. Verdicts go first, since people and programs act on them, and a reply goes after everything
/// that came before it.
///
/// A large fleet that starts has more first verdicts than can be published in seconds. Other verdicts overtake these, and take
/// those of their own node with them.
struct EventLanes {
    struct PendingEvent {
        var event: Event
        /// Of its node.
        var labels: [String: String]
        var failure: String?
        var target: String?
        var address: SharedAddress?
        /// From instants to civil time, in nanoseconds.
        var wallOffset: Int64
        /// When the detector passed it on.
        var decided: Instant
    }
    /// An event in its batch. A lane of copies would take as much memory again.
    private struct Place {
        let batch: Batch
        let index: Int
    }
    private final class Batch: Sendable {
        let content: DetectorEvents
        init(_ content: DetectorEvents) { self.content = content }
    }
    private struct FirstVerdict {
        let place: Place
        /// Position in the lane of its node's first verdict before it.
        let previous: Int?
        var hasMoved = false
    }
    private enum Entry {
        case event(Place)
        indirect case input(Feed.Input.Numbered)
    }
    private struct Lane<Element> {
        private var elements = Deque<Element>()
        private(set) var added = 0
        private(set) var removed = 0

        var isEmpty: Bool { elements.isEmpty }
        var count: Int { elements.count }
        var first: Element? { elements.first }
        /// - Parameter position: In `removed..<added`.
        subscript(position: Int) -> Element {
            get { elements[position - removed] }
            set { elements[position - removed] = newValue }
        }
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
        case other(Feed.Input.Numbered)
    }
    /// First verdicts keep their place while fewer verdicts wait: these take some hundredths of a second.
    static let maxInOrder = 1000

    private var verdicts = Lane<Entry>()
    private var firstVerdicts = Lane<FirstVerdict>()
    /// Position of each node's last one in `firstVerdicts`.
    private var lastFirstVerdicts: [NodeIdentity: Int] = [:]
    private var others = Lane<Entry>()
    private var replies = Lane<(verdicts: Int, firstVerdicts: Int, others: Int, reply: Feed.Input.Answered)>()

    var count: Int { verdicts.count + firstVerdicts.count + others.count + replies.count }
    var replyCount: Int { replies.count }
    var isEmpty: Bool { count == 0 }
    var hasEvents: Bool { count > replyCount }
    /// When the oldest of the verdicts was decided that others overtake.
    var overtakenSince: Instant? { firstVerdicts.first?.place.batch.content.decided }

    mutating func append(_ events: DetectorEvents) {
        let batch = Batch(events)
        for (index, event) in events.events.enumerated() {
            let place = Place(batch: batch, index: index)
            if !event.isUrgent {
                others.append(.event(place))
            } else if !firstVerdicts.isEmpty || verdicts.count >= Self.maxInOrder, let node = event.subject {
                append(place, of: node, isFirst: event.isFirstVerdict)
            } else {
                verdicts.append(.event(place))
            }
        }
    }

    private mutating func append(_ place: Place, of node: NodeIdentity, isFirst: Bool) {
        if isFirst {
            let previous = lastFirstVerdicts.updateValue(firstVerdicts.added, forKey: node)
            firstVerdicts.append(FirstVerdict(place: place, previous: previous))
        } else {
            moveToVerdicts(upTo: lastFirstVerdicts.removeValue(forKey: node))
            verdicts.append(.event(place))
        }
    }

    /// Moves the first verdicts of one node, of which there are at most two for each level.
    private mutating func moveToVerdicts(upTo position: Int?) {
        guard let position, position >= firstVerdicts.removed else { return }
        moveToVerdicts(upTo: firstVerdicts[position].previous)
        firstVerdicts[position].hasMoved = true
        verdicts.append(.event(firstVerdicts[position].place))
    }

    mutating func append(_ input: Feed.Input.Numbered) {
        let node: NodeIdentity
        switch input {
        case .notice(.node(let notice), _) where notice.change == .relabelled || notice.change == .forgotten:
            node = notice.node
        case .unpublished(let identity, _), .absence(let identity, _): node = identity
        default: return others.append(.input(input))
        }
        // If later verdicts of the node overtook this, subscribers and the state store would end with older facts.
        moveToVerdicts(upTo: lastFirstVerdicts.removeValue(forKey: node))
        verdicts.append(.input(input))
    }

    mutating func append(_ input: Feed.Input.Answered) {
        replies.append((verdicts.added, firstVerdicts.added, others.added, input))
    }

    /// The next verdict; without one, the next other element.
    mutating func next() -> Element? {
        switch verdicts.popFirst() ?? nextFirstVerdict().map(Entry.event) ?? others.popFirst() {
        case .event(let place): element(at: place)
        case .input(let input): .other(input)
        case nil: nil
        }
    }

    private mutating func nextFirstVerdict() -> Place? {
        while let first = firstVerdicts.popFirst() {
            if let node = first.place.batch.content.events[first.place.index].subject,
                let index = lastFirstVerdicts.index(forKey: node),
                lastFirstVerdicts.values[index] < firstVerdicts.removed
            {
                lastFirstVerdicts.remove(at: index)
            }
            if firstVerdicts.isEmpty { lastFirstVerdicts = [:] }  // frees its memory
            if !first.hasMoved { return first.place }
        }
        return nil
    }

    private func element(at place: Place) -> Element {
        let batch = place.batch.content
        let event = batch.events[place.index]
        let node = event.subject
        return .event(
            PendingEvent(
                event: event, labels: node.map { batch.labels[$0] } ?? [:],
                failure: node.flatMap { batch.failures[$0] }, target: node.flatMap { batch.targets[$0] },
                address: node.flatMap { batch.addresses[$0] }, wallOffset: batch.wallOffset, decided: batch.decided))
    }

    /// The next reply, if everything that came before it was returned by `next`.
    mutating func nextReply() -> Feed.Input.Answered? {
        guard let first = replies.first, first.verdicts <= verdicts.removed,
            first.firstVerdicts <= firstVerdicts.removed, first.others <= others.removed
        else { return nil }
        return replies.popFirst()?.reply
    }
}

extension EventLanes.PendingEvent {
    func message(nextIn log: EventLog, levels: [Level], publishedLate: Duration) -> EventMessage {
        var message = EventMessage(event, levels: levels, publishedLate: publishedLate) { topic, instant in
            log.nextPlace(on: topic, at: Timestamp(unixNanoseconds: instant.nanoseconds.addingSaturated(wallOffset)))
        }
        if event.subject != nil { message.labels = labels }
        guard failure != nil || target != nil || address != nil else { return message }
        switch message {
        case .transition(var change):
            change.note(address)
            guard change.to == .suspected else { return .transition(change) }
            change.target = target
            if let failure { change.quote(failure: failure) }
            return .transition(change)
        case .notice(var notice) where notice.meaning == .failureReported:
            if let failure { notice.quote(failure: failure) }
            return .notice(notice)
        default: return message
        }
    }
}

extension Event {
    /// Whether it is a verdict, or changes what is stored of a node, so that it must keep its place among the node's verdicts.
    var isUrgent: Bool {
        guard case .notice(let notice) = self else { return true }
        switch notice.code {
        case .restarted, .paused, .resumed, .connectionClosed, .failureReported, .heardAgain, .silentAgain: return true
        default: return false
        }
    }

    /// Whether a new node was heard or trusted for the first time.
    fileprivate var isFirstVerdict: Bool {
        guard case .transition(let transition) = self else { return false }
        return (transition.from == .new || transition.from == .learning)
            && (transition.to == .learning || transition.to == .trusted)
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
