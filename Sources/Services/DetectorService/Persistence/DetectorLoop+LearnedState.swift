import EventLoop
import PhiAccrual
import StateStore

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
    fileprivate var cursor: Int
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

extension DetectorLoop {
    mutating func persistLearnedState(at now: Instant) {
        guard learnedStateSchedule?.isDue(at: now) == true else { return }
        let (pages, nextDeadline) = (pagesOfAll, detector.nextDeadline)
        switch learnedStateSchedule?.next(ofPassWith: pages, at: now, nextDeadline: nextDeadline) {
        case .unpersisted(let keys):
            persist(keys.compactMap { detector.detector.persistedNode(of: $0, at: selfObservation.receivedUntil) })
        case .pass(let cursor):
            let next = persistPage(from: cursor)
            learnedStateSchedule?.cursor = next
        case .groups: persistGroups()
        case nil: break
        }
    }

    /// Begins where the present pass is, with the nodes that were persisted longest ago.
    mutating func persistAllLearnedState() {
        guard var cursor = learnedStateSchedule?.cursor else { return }
        let end = MonotonicClock.now + LearnedStateSchedule.lastPass
        persistGroups()
        for _ in 0..<pagesOfAll where MonotonicClock.now < end { cursor = persistPage(from: cursor) }
    }

    /// One more than the nodes fill: the last nodes, and the first ones of the next round.
    private var pagesOfAll: Int { detector.detector.nodeCount / LearnedStateSchedule.pageSize + 2 }

    /// - Returns: The cursor of the next page.
    private func persistPage(from cursor: Int) -> Int {
        let (page, next) = detector.detector.persistedNodes(
            from: cursor, limit: LearnedStateSchedule.pageSize, at: selfObservation.receivedUntil)
        persist(page)
        return next ?? 0
    }

    private func persist(_ persistedNodes: [PersistedNode]) {
        guard !persistedNodes.isEmpty else { return }
        let (offset, version) = (clocks.civilOffset, Detector<Model>.persistedVersion)
        let nodes = persistedNodes.map { node in
            StoredNode(
                key: node.key, identity: node.identity, model: version, state: node.bytes,
                lastArrival: node.lastArrival?.nanoseconds.addingSaturated(offset) ?? 0)
        }
        publisher.put(.learned(.nodes(nodes)))
    }

    private mutating func persistGroups() {
        let (version, groups) = (Detector<Model>.persistedVersion, detector.detector.persistedGroups)
        for (group, bytes) in groups {
            publisher.put(.learned(.group(StoredGroup(group: group, model: version, state: bytes))))
        }
        // Their numbers were given to others.
        for former in learnedStateSchedule?.replaceGroups(with: Set(groups.map(\.0))) ?? [] {
            publisher.put(.learned(.formerGroup(former)))
        }
    }

    /// A maximum timeout can be compared with the interval once a node is trusted.
    mutating func warnOfShortMaximum(_ transition: Transition) {
        guard transition.to == .trusted, transition.from == .learning,
            let warning = transition.effectivePolicy.policy.warning(
                level: detector.detector.levels[transition.level].name, interval: transition.evidence.expected)
        else { return }
        policyLog.count("within", at: transition.at) { [logger] count in
            logger.warning("\(warning)", metadata: ["node": "\(transition.node)", "count": "\(count)"])
        }
    }

    /// A node that sends less often than once in the retention time is forgotten between two heartbeats, and starts anew
    /// each time.
    mutating func warnOfRetention(_ transition: Transition) {
        guard transition.level == 0, transition.from == .suspected,
            let retention = detector.detector.configuration.rules[transition.node.group].retention,
            let interval = transition.evidence.expected,
            interval > retention, transition.evidence.silence < interval
        else { return }
        policyLog.count("interval", at: transition.at) { [logger] count in
            logger.warning(
                "node forgotten between two heartbeats: its interval is longer than the retention time",
                metadata: [
                    "node": "\(transition.node)", "interval": "\(interval.seconds)",
                    "retention": "\(retention.seconds)", "count": "\(count)",
                ])
        }
    }
}
