import DequeModule
import PhiAccrual
import PhiEvents
import PhiRequests
import PhiStateStore

/// The numbered events of one epoch, and the state that follows from them.
///
/// Two views of one history serve two kinds of subscribers. The newest events are complete, for subscribers that missed
/// some. The last event per topic is kept for all topics, for new subscribers. Both views are in order of sequence, so
/// one query reads either: all events later than a given sequence.
struct EventLog: Sendable {
    let epoch: UInt64
    /// The names of the present levels, in order.
    let levels: [String]
    private(set) var lastSequence: UInt64 = 0
    /// Sequence of the last event per level.
    private(set) var lastOfLevel: [String: UInt64] = [:]
    /// Number of nodes with each verdict, per level.
    private(set) var counts: [String: [Verdict: Int]] = [:]

    /// Number of events that one request may examine: some milliseconds, in which no event is published.
    private static let maxExamined = 10_000
    private let capacity: Int
    private var packer = EventPacker()
    private var recent: Deque<PackedEvent> = []
    /// Includes superseded events, which are dropped: there is a later event on their topic, so no query returns them.
    private(set) var state: [PackedEvent] = []
    private var superseded = 0
    /// Memory of all events in bytes, if none shares its shape. Those in both views count twice.
    private(set) var storedBytes = 0
    /// By the `digest` of the topic.
    private var latest: [Int: UInt64] = [:]
    /// Those that the last event of each node has shown.
    private(set) var labels = NodeLabels()
    private(set) var away = AwayNodes()

    init(epoch: UInt64, levels: [String] = Level.standard.map(\.name), capacity: Int) {
        self.epoch = epoch
        self.levels = levels
        self.capacity = max(1, capacity)
    }

    /// Continues the log of an earlier run.
    ///
    /// - Parameter levels: The present levels. Events of other levels are not part of the state.
    init(_ found: StoreContents, levels: [String], capacity: Int) {
        self.init(epoch: found.epoch, levels: levels, capacity: capacity)
        lastSequence = found.lastSequence
        recent += found.log.suffix(self.capacity)
        for event in recent { if let level = event.names.level { lastOfLevel[level] = event.sequence } }
        storedBytes = recent.reduce(0) { $0 + $1.memory }
        latest.reserveCapacity(found.lastEvents.count)
        labels = NodeLabels(of: found.nodes.values)
        for event in found.presentState {
            guard let level = event.names.level, let verdict = event.verdict else {
                latest[event.topic.digest] = event.sequence
                continue
            }
            guard levels.contains(level) else { continue }
            latest[event.topic.digest] = event.sequence
            state.append(event)
            storedBytes += event.memory
            counts[level, default: [:]][verdict, default: 0] += 1
            lastOfLevel[level] = max(lastOfLevel[level] ?? 0, event.sequence)
        }
        away = AwayNodes(in: found, levels: levels)
    }

    /// Nil if the topic has none, or its node is forgotten.
    func lastTransition(on topic: FeedTopic) -> PackedEvent? {
        latest[topic.digest].flatMap(state.place).map { state[$0] }
    }

    /// Position of the next event on `topic`.
    func nextPlace(on topic: FeedTopic, at time: Timestamp) -> EventPosition {
        EventPosition(epoch: epoch, sequence: lastSequence + 1, previous: latest[topic.digest] ?? 0, at: time)
    }

    /// Appends an event.
    ///
    /// - Parameter message: The same event, with the position from `nextPlace`.
    /// - Returns: The event in the form that the state store takes.
    @discardableResult
    mutating func append(_ event: StoredEvent, of message: EventMessage) -> PackedEvent {
        let event = packer.pack(event)
        let topic = event.topic.digest
        lastSequence = event.sequence
        recent.append(event)
        storedBytes += event.memory
        if recent.count > capacity { storedBytes -= recent.removeFirst().memory }
        let before = latest.updateValue(lastSequence, forKey: topic)
        guard case .transition(let transition) = message else {
            if message.meaning == .forgotten { latest[topic] = nil }
            if case .absence(let change)? = message.meaning, let node = message.node {
                away.note(levels: change.awayLevels, of: node, at: lastSequence)
            }
            if let life = PresentLife(message), let node = message.node {
                labels[node] = message.labels
                updateState(of: node, with: life)
            }
            return event
        }
        lastOfLevel[transition.level] = lastSequence
        count(transition)
        if let node = message.node { labels[node] = transition.to == .forgotten ? [:] : transition.labels }
        if let before, let place = state.place(before) {
            storedBytes -= state[place].memory
            state[place].drop()
            superseded += 1
        }
        if transition.to == .forgotten {
            latest[topic] = nil
            let notices = FeedTopic(level: nil, group: transition.group, node: transition.node)
            latest[notices.digest] = nil
        } else {
            state.append(event)
            storedBytes += event.memory
        }
        if !away.isEmpty, let node = message.node { removeUnlessAway(node) }
        // Superseded events are removed once they are the majority, so an event costs constant time on average.
        if state.count > 64, 2 * superseded > state.count { removeSuperseded() }
        return event
    }

    private mutating func removeUnlessAway(_ node: NodeIdentity) {
        if away.levels(of: node) > 0, overruledLevels(of: node).isEmpty { away.remove(node) }
    }

    private mutating func updateState(of node: NodeIdentity, with life: PresentLife) {
        for place in placesInState(of: node) {
            let updated = packer.pack(life.updating(state[place].unpacked))
            storedBytes += updated.memory - state[place].memory
            state[place] = updated
        }
    }

    private func placesInState(of node: NodeIdentity) -> [Int] {
        counts.keys.compactMap { level in
            latest[FeedTopic(level: level, group: node.group, node: node.name).digest].flatMap(state.place)
        }
    }

    /// What an event changes of the stored facts of its node. Call it before the event is appended.
    func change(by message: EventMessage) -> StoreChange? {
        if case .transition(let transition) = message, transition.to == .forgotten, let node = message.node {
            let key = NodeKey(of: node)
            return transition.isForgottenByOperator ? .requestedForgetting(key) : .forgetting(key)
        }
        guard var facts = NodeFacts(shownBy: message) else { return nil }
        // A node without a verdict may have had other labels, which no event has shown.
        let isFirst = facts.verdicts.contains { $0.watchedSince != nil }
        if !isFirst, facts.labels == labels[facts.node] { facts.labels = nil }
        return .node(facts)
    }

    /// Gives the memory of superseded events back, if they are many. After many nodes began, they are half of the state.
    mutating func releaseExcess() { if 4 * superseded > state.count { removeSuperseded() } }

    private mutating func removeSuperseded() {
        var kept: [PackedEvent] = []
        kept.reserveCapacity(2 * (state.count - superseded))  // what is not written to takes no memory
        kept += state.lazy.filter { !$0.isDropped }
        (state, superseded) = (kept, 0)
    }

    private mutating func count(_ transition: TransitionMessage) {
        var counts = counts.removeValue(forKey: transition.level) ?? [:]
        // The first event of a node decreases no count: the node was in none.
        if let before = counts[transition.from], before > 0, transition.place.previous != 0 {
            counts[transition.from] = before - 1
        }
        if transition.to != .forgotten { counts[transition.to, default: 0] += 1 }
        self.counts[transition.level] = counts
    }

    /// All events later than `sequence`; nil if some of them are no longer kept.
    func events(since sequence: UInt64, prefixes: [[UInt8]], states: WantedStates = .all, limit: Int) -> EventPage? {
        guard sequence <= lastSequence, sequence + 1 >= (recent.first?.sequence ?? lastSequence + 1) else { return nil }
        return page(recent, since: sequence, prefixes: prefixes, states: states, limit: limit)
    }

    /// Sequence of the first event in memory; that of the next event if memory has none.
    var firstInMemory: UInt64 { recent.first?.sequence ?? lastSequence + 1 }

    /// Events in memory later than `sequence`, at most `limit`.
    func recentEvents(since sequence: UInt64, limit: Int) -> [PackedEvent] {
        Array(recent[recent.firstLater(than: sequence)...].prefix(limit))
    }

    /// The last event per topic, of those later than `sequence`. Notices are not part of the state.
    func snapshot(since sequence: UInt64, prefixes: [[UInt8]], states: WantedStates = .all, limit: Int) -> EventPage {
        page(state, since: sequence, prefixes: prefixes, states: states, limit: limit)
    }

    /// Adds to a node's status what only the events say: when its states began, and why it is suspected.
    func complete(_ node: inout NodesAnswer.Node, levels: [Level]) {
        for level in levels {
            let topic = FeedTopic(level: level.name, group: node.group, node: node.node)
            let last = lastTransition(on: topic)
            let since = node.levels[level.name]?.since ?? last.map { Timestamp(unixNanoseconds: $0.at) }
            node.levels[level.name]?.since = since
            guard node.since == nil, node.levels[level.name]?.state == node.state else { continue }
            node.since = since
            if node.state == NodeStatus.State.suspected.rawValue { node.cause = last?.unpacked.cause }
        }
    }

    /// The last events of a node, in order, as far as they are kept and this version can parse them.
    func lastEvents(of identity: NodeIdentity, limit: Int) -> [EventMessage] {
        var next = (counts.keys.map(Optional.some) + [nil]).compactMap { level in
            latest[FeedTopic(level: level, group: identity.group, node: identity.name).digest]
        }
        var found: [EventMessage] = []
        while found.count < limit, let sequence = next.max() {
            next.removeAll { $0 == sequence }
            guard let place = recent.place(sequence) else { break }
            guard let message = try? EventMessage(recent[place].unpacked) else { continue }
            found.append(message)
            if message.place.previous > 0 { next.append(message.place.previous) }
        }
        return found.reversed()
    }

    private func page<Events: RandomAccessCollection<PackedEvent>>(
        _ events: Events, since sequence: UInt64, prefixes: [[UInt8]], states: WantedStates, limit: Int
    ) -> EventPage where Events.Index == Int {
        var page = EventPage(
            epoch: epoch, available: firstInMemory - 1...lastSequence, events: [], through: lastSequence, more: false)
        for (examined, event) in events[events.firstLater(than: sequence)...].enumerated() where !event.isDropped {
            // The next request continues here.
            if examined >= Self.maxExamined {
                page.through = event.sequence - 1
                page.more = true
                break
            }
            guard states.admits(from: event.formerVerdict, to: event.verdict) else { continue }
            let topic = event.topic.bytes
            guard prefixes.contains(where: { topic.starts(with: $0) }) else { continue }
            if page.events.count == limit {
                page.through = page.events.last?.sequence ?? sequence
                page.more = true
                break
            }
            page.events.append(event.unpacked)
        }
        return page
    }
}

extension PackedEvent {
    /// Bytes that it needs in memory if it has a shape of its own, with its place by topic.
    fileprivate var memory: Int { size + 500 }
}

extension RandomAccessCollection<PackedEvent> where Index == Int {
    /// Index of the event with this sequence; nil if no event has it.
    fileprivate func place(_ sequence: UInt64) -> Int? {
        let index = firstLater(than: sequence) - 1
        return index >= startIndex && self[index].sequence == sequence ? index : nil
    }

    /// Index of the first event later than `sequence`.
    fileprivate func firstLater(than sequence: UInt64) -> Int {
        partitioningIndex(where: { $0.sequence > sequence })
    }
}
