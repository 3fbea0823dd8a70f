import HeapModule
import PhiAccrual

/// When learned state is persisted: of new nodes soon, of all other nodes gradually, in passes.
struct LearnedStateSchedule {
    /// A pass takes at most ten minutes with so many pages, and a fleet that is all new is persisted within three.
    private static let maxPages = 12_000
    static let pageInterval: Duration = .milliseconds(10)
    /// Interval between pages of a pass, which is not urgent.
    static let passPageInterval: Duration = .milliseconds(50)
    /// Minimum time from the beginning of one pass to the next: an eighth of the time since the start, within these bounds. A service
    /// that is killed again and again then keeps most of the silence that it has observed.
    static let passIntervals: ClosedRange<Duration> = .seconds(1)...(.seconds(10))
    /// Maximum duration of the last pass, when the service stops.
    static let lastPass: Duration = .seconds(1)
    /// Encoding and storing a page keeps two threads busy. So a page keeps this far from deadlines and transitions, and waits for that
    /// up to `maxYield`.
    static let distanceFromEvents: Duration = .milliseconds(2)
    static let maxYield: Duration = .milliseconds(10)

    /// Nodes per page. Whatever is due while a page is encoded waits, so pages are as small as their number allows.
    static func pageSize(for nodes: Int) -> Int { max(5, (nodes + maxPages - 1) / maxPages) }
    /// One more than the nodes fill: the last nodes, and the first ones of the next round.
    static func pagesOfPass(for nodes: Int) -> Int { nodes / pageSize(for: nodes) + 2 }

    /// What to persist next.
    enum Page: Equatable {
        /// Nodes that were not persisted since they changed from `new` or `learning`.
        case unpersisted([NodeKey])
        /// The next page of the present pass over all nodes, from this cursor on.
        case pass(Int)
        /// The groups: a pass begins.
        case groups
    }

    /// Nodes that were not persisted since they changed from `new` or `learning`, and the same as a set. In the order of
    /// their keys, many are stored with a fraction of the work.
    private var unpersisted = Heap<UInt64>()
    private var unpersistedKeys: Set<NodeKey> = []
    /// From when on a page of the pass comes before the next page of those nodes; nil after a page of the pass.
    private var turnOfPass: Instant?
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

    /// Notes a node that should be persisted soon: until then, the store has only its name, or is wrong about its goodbye.
    mutating func note(_ transition: Transition) {
        lastTransition = transition.at
        let hasReturned = transition.from == .left && transition.to != .forgotten
        guard transition.from == .new || transition.from == .learning || hasReturned || transition.to == .left else {
            return
        }
        note(NodeKey(of: transition.node))
    }
    mutating func note(_ key: NodeKey) {
        if unpersistedKeys.insert(key).inserted { unpersisted.insert(key.rawValue) }
    }

    /// Whether enough time has passed since the last page.
    func isDue(at now: Instant) -> Bool { now >= nextPage }

    /// What to persist now, if anything. The pass goes on between pages of changed nodes: after a start many
    /// nodes change, and neither kind may stop the other.
    ///
    /// - Parameter nodes: Number of all nodes.
    mutating func next(of nodes: Int, at now: Instant, nextDeadline: Instant? = nil) -> Page? {
        guard isDue(at: now) else { return nil }
        let isNearEvent =
            nextDeadline.map { $0 < now + Self.distanceFromEvents } == true
            || lastTransition.map { now < $0 + Self.distanceFromEvents } == true
        if isNearEvent, now < nextPage + Self.maxYield { return nil }
        // If events are near all the time, pages are late, but not fewer.
        let due = isNearEvent ? now - Self.maxYield : now
        nextPage = due + (unpersisted.isEmpty ? Self.passPageInterval : Self.pageInterval)
        let isPassDue = pagesLeft > 0 || now >= nextPass
        if !unpersisted.isEmpty, !isPassDue || turnOfPass.map({ due < $0 }) ?? true {
            turnOfPass = turnOfPass ?? due + (Self.passPageInterval - Self.pageInterval)
            let keys = (0..<Self.pageSize(for: nodes)).compactMap { _ in unpersisted.popMin().map(NodeKey.init) }
            unpersistedKeys.subtract(keys)
            return .unpersisted(keys)
        }
        turnOfPass = nil
        if pagesLeft > 0 {
            pagesLeft -= 1
            return .pass(cursor)
        }
        guard isPassDue else { return nil }
        nextPass = now + min(max((now - start) / 8, Self.passIntervals.lowerBound), Self.passIntervals.upperBound)
        pagesLeft = Self.pagesOfPass(for: nodes)
        return .groups
    }
}
