import PhiAccrual

/// When learned state is persisted: of new nodes soon, of all other nodes gradually, in passes.
struct LearnedStateSchedule {
    /// Nodes per page. Encoding a page takes a tenth of a millisecond. Whatever is due in that time waits.
    static let pageSize = 5
    static let pageInterval: Duration = .milliseconds(10)
    /// Interval between pages of a pass, which is not urgent. It is shorter with many nodes, to bound the pass.
    static let passPageInterval: Duration = .milliseconds(50)
    static let maxPassDuration: Duration = .seconds(600)
    /// Minimum time from the beginning of one pass to the next: an eighth of the time since the start, within these bounds. A service
    /// that is killed again and again then keeps most of the silence that it has observed.
    static let passIntervals: ClosedRange<Duration> = .seconds(1)...(.seconds(10))
    /// Maximum duration of the last pass, when the service stops.
    static let lastPass: Duration = .seconds(1)
    /// Encoding and storing a page keeps two threads busy. So a page keeps this far from deadlines and transitions, and waits for that
    /// up to `maxYield`.
    static let distanceFromEvents: Duration = .milliseconds(2)
    static let maxYield: Duration = .milliseconds(10)

    /// What to persist next.
    enum Page: Equatable {
        /// Nodes that were not persisted since they changed from `new` or `learning`.
        case unpersisted([NodeKey])
        /// The next page of the present pass over all nodes, from this cursor on.
        case pass(Int)
        /// The groups: a pass begins.
        case groups
    }

    /// Nodes that were not persisted since they changed from `new` or `learning`, in order, and the same as a set.
    private var unpersisted: ArraySlice<NodeKey> = []
    private var unpersistedKeys: Set<NodeKey> = []
    /// Whether a page of the pass comes before the next page of those nodes.
    private var isTurnOfPass = false
    /// Where the next page of a pass begins. The first pass begins at a random slot: a service that is killed again and
    /// again then persists every node eventually.
    var cursor: Int
    /// Pages left in the present pass.
    private var pagesLeft = 0
    private var nextPage: Instant
    private var nextPass: Instant
    private let start: Instant
    private var lastTransition: Instant?
    /// Groups whose learned state is in the store.
    private var groups: Set<String> = []

    /// Notes the groups that are persisted now. Returns those of the pass before that no longer exist.
    mutating func replaceGroups(with names: Set<String>) -> Set<String> {
        defer { groups = names }
        return groups.subtracting(names)
    }

    init(unpersisted: [NodeKey], nodes: Int, at now: Instant) {
        cursor = Int.random(in: 0...nodes)
        (nextPage, nextPass, start) = (now + Self.pageInterval, now, now)
        for key in unpersisted { note(key) }
    }

    /// Notes a node that should be persisted soon: until then, the store has only its name.
    mutating func note(_ transition: Transition) {
        lastTransition = transition.at
        guard transition.from == .new || transition.from == .learning else { return }
        note(NodeKey(of: transition.node))
    }
    private mutating func note(_ key: NodeKey) {
        if unpersistedKeys.insert(key).inserted { unpersisted.append(key) }
    }

    /// Whether enough time has passed since the last page.
    func isDue(at now: Instant) -> Bool { now >= nextPage }

    /// What to persist now, if anything. Pages of the pass and pages of changed nodes alternate: after a start many
    /// nodes change, and neither kind may delay the other.
    ///
    /// - Parameter pages: Number of pages in a pass.
    mutating func next(ofPassWith pages: Int, at now: Instant, nextDeadline: Instant? = nil) -> Page? {
        guard isDue(at: now) else { return nil }
        let isNearEvent =
            nextDeadline.map { $0 < now + Self.distanceFromEvents } == true
            || lastTransition.map { now < $0 + Self.distanceFromEvents } == true
        if isNearEvent, now < nextPage + Self.maxYield { return nil }
        let pause = min(Self.passPageInterval, Self.maxPassDuration / max(1, pages))
        // If events are near all the time, pages are late, but not fewer.
        let due = isNearEvent ? now - Self.maxYield : now
        nextPage = due + (unpersisted.isEmpty ? pause : min(pause, Self.pageInterval))
        let isPassDue = pagesLeft > 0 || now >= nextPass
        if !unpersisted.isEmpty, !isTurnOfPass || !isPassDue {
            isTurnOfPass = true
            let keys = Array(unpersisted.prefix(Self.pageSize))
            unpersisted.removeFirst(keys.count)
            unpersistedKeys.subtract(keys)
            return .unpersisted(keys)
        }
        isTurnOfPass = false
        if pagesLeft > 0 {
            pagesLeft -= 1
            return .pass(cursor)
        }
        guard isPassDue else { return nil }
        nextPass = now + min(max((now - start) / 8, Self.passIntervals.lowerBound), Self.passIntervals.upperBound)
        pagesLeft = pages
        return .groups
    }
}
