import PhiAccrual

/// Decides which nodes are persisted, and when. Pure.
///
/// New nodes and goodbyes are urgent. For everything else, a pass looks at all nodes, and persists those that `SavedOutlines` finds
/// changed. So a healthy fleet costs almost no writes.
struct LearnedStateSchedule {
    /// If all nodes have changed, a pass takes ten minutes with so many pages. A fleet that is all new is persisted within three.
    private static let maxPages = 12_000
    private static let urgentPageInterval: Duration = .milliseconds(10)
    private static let passPageInterval: Duration = .milliseconds(50)
    /// How many nodes a pass looks at for one page.
    private static let nodesPerStep = 512
    /// Minimum time from the beginning of one pass to the next: an eighth of the time since the start, within these bounds. A service
    /// that is killed again and again then keeps most of the silence that it has observed.
    private static let passIntervals: ClosedRange<Duration> = .seconds(1)...(.seconds(10))
    /// Encoding and storing a page keeps two threads busy. So a page keeps this far from deadlines and transitions, and waits for that
    /// up to `maxYield`.
    private static let distanceFromEvents: Duration = .milliseconds(2)
    private static let maxYield: Duration = .milliseconds(10)

    /// Nodes per page. Whatever is due while a page is encoded waits, so pages are as small as their number allows.
    static func pageSize(for nodes: Int) -> Int { max(8, (nodes + maxPages - 1) / maxPages) }

    /// What to persist next.
    struct Page {
        var nodes: [PersistedNode] = []
        /// Whether a pass ends with it.
        var endsPass = false
        /// With this page, the store has all that a restart needs of the time up to this instant.
        var observedUntil: Instant?
    }

    /// Where the pass goes on; nil between passes.
    private(set) var cursor: Int?
    /// When the pass began; nil if it does not cover all nodes.
    private var startOfPass: Instant?
    private var saved = SavedOutlines()
    private var urgent = KeySweep()
    /// The nodes of which only the statistics are out of date. They get the room that a pass leaves.
    private var outdated = KeySweep()
    private var nextPage: Instant
    private var nextPageOfPass: Instant
    private var nextPass: Instant
    private let start: Instant
    private var lastTransition: Instant?

    /// - Parameter firstSlot: Where the first pass begins. With a random one, a service that is killed again and again persists every
    ///   node eventually.
    init(unpersisted: [NodeKey], firstSlot: Int, at now: Instant) {
        cursor = firstSlot
        start = now
        nextPage = now + Self.urgentPageInterval
        nextPageOfPass = now
        nextPass = now
        for key in unpersisted { note(key) }
    }

    /// Until an urgent node is persisted, the store has only its name, or is wrong about its goodbye.
    mutating func note(_ transition: Transition) {
        lastTransition = transition.at
        let hasReturned = transition.from == .left && transition.to != .forgotten
        if transition.from == .new || transition.from == .learning || hasReturned || transition.to == .left {
            note(NodeKey(of: transition.node))
        } else if transition.to == .trusted {
            // No pass may have seen the suspicion, which counts towards flapping.
            outdated.insert(NodeKey(of: transition.node))
        }
    }

    mutating func note(_ key: NodeKey) { urgent.insert(key) }

    /// A state store that was lost has dropped its pages.
    mutating func noteLossOfPages() {
        saved = SavedOutlines()
        startOfPass = nil
    }

    /// Whether to take the next page now.
    mutating func takesTurn(at now: Instant, nextDeadline: @autoclosure () -> Instant?) -> Bool {
        guard now >= nextPage else { return false }
        let isNearEvent =
            nextDeadline().map { $0 < now + Self.distanceFromEvents } == true
            || lastTransition.map { now < $0 + Self.distanceFromEvents } == true
        if isNearEvent, now < nextPage + Self.maxYield { return false }
        // If events are near all the time, pages are late, but not fewer.
        let due = isNearEvent ? now - Self.maxYield : now
        nextPage = due + (urgent.isEmpty ? Self.passPageInterval : Self.urgentPageInterval)
        return !urgent.isEmpty || !outdated.isEmpty || cursor != nil || now >= nextPass
    }

    /// After a start many nodes are urgent. They and the pass must not stop each other.
    /// - Parameter now: Until when silence was observed.
    mutating func nextPage(of nodes: Inspector, count: Int, at now: Instant) -> Page {
        let size = Self.pageSize(for: count)
        var page = Page(nodes: persist(urgent.dequeue(upTo: size), of: nodes, at: now))
        guard urgent.isEmpty || nextPage >= nextPageOfPass else { return page }
        nextPageOfPass = nextPage + Self.passPageInterval
        let interval = min(max((now - start) / 8, Self.passIntervals.lowerBound), Self.passIntervals.upperBound)
        if cursor == nil, now >= nextPass {
            cursor = 0
            startOfPass = now
            nextPass = now + interval
        }
        var changed: [NodeKey] = []
        if let first = cursor {
            // A node that has only just become overdue has most likely lost one heartbeat, which is not worth two writes.
            let (outlines, next) = nodes.outlines(from: first, limit: Self.nodesPerStep, at: now - interval / 4)
            cursor = next
            changed = examine(outlines, limit: size, at: now)
            page.endsPass = cursor == nil
            if page.endsPass, urgent.isEmpty { page.observedUntil = startOfPass }
        }
        page.nodes += persist(changed + outdated.dequeue(upTo: max(1, size - changed.count)), of: nodes, at: now)
        return page
    }

    /// - Returns: The nodes whose facts have changed. If they are too many, the cursor goes back to the first one that is left out.
    private mutating func examine(_ outlines: [NodeOutline], limit: Int, at now: Instant) -> [NodeKey] {
        var changed: [NodeKey] = []
        for node in outlines where !urgent.contains(node.key) {
            guard changed.count < limit else {
                cursor = node.slot
                break
            }
            switch saved.change(of: node, at: now) {
            case .facts: changed.append(node.key)
            case .statistics: outdated.insert(node.key)
            case .none: break
            }
        }
        return changed
    }

    /// Encodes nodes, which the caller must store.
    mutating func persist(_ keys: [NodeKey], of nodes: Inspector, at now: Instant) -> [PersistedNode] {
        keys.compactMap { key in
            guard let node = nodes.persistedNode(of: key, at: now), let outline = nodes.outline(of: key, at: now) else {
                return nil
            }
            saved.note(persisted: outline, at: now)
            return node
        }
    }
}
