import PhiAccrual
import PhiEvents
import PhiStateStore

/// The nodes that the notices of an event log say are away in a pause. `PausedNodes` has the rule.
///
/// A state store keeps only the last notice of each node for good. So each notice about such a node says at how many levels it is away,
/// and a restart finds them all.
struct AwayNodes: Sendable {
    private struct Mark {
        var levels: Int
        /// A later transition says more about its level.
        var sequence: UInt64
    }
    private var marks: [NodeIdentity: Mark] = [:]

    init() {}

    /// - Parameter levels: The names of the present levels.
    init(in found: StoreContents, levels: [String]) {
        for packed in found.lastEvents where packed.verdict == nil && packed.names.node != nil {
            let stored = packed.unpacked
            guard stored.mentionsAwayLevels, let event = try? EventMessage(stored), let node = event.node,
                case .notice(let notice) = event, notice.awayLevels > 0
            else { continue }
            marks[node] = Mark(levels: notice.awayLevels, sequence: stored.sequence)
        }
        guard !marks.isEmpty else { return }
        // Later transitions have ended the other absences.
        var lasting: Set<NodeIdentity> = []
        for packed in found.lastEvents where packed.verdict?.isUp == true {
            guard case (let name?, let group?, let nodeName?) = packed.names, let level = levels.firstIndex(of: name),
                let node = try? NodeIdentity(group: group, name: nodeName)
            else { continue }
            if overrules(packed.sequence, of: node, level: level) { lasting.insert(node) }
        }
        marks = marks.filter { lasting.contains($0.key) }
    }

    var isEmpty: Bool { marks.isEmpty }
    /// By node, the number of levels at which it is away.
    var all: [NodeIdentity: Int] { marks.mapValues(\.levels) }

    func levels(of node: NodeIdentity) -> Int { marks[node]?.levels ?? 0 }

    /// Whether a node is away although its last transition at this level says that it is up.
    func overrules(_ sequence: UInt64, of node: NodeIdentity, level: Int) -> Bool {
        marks[node].map { level < $0.levels && sequence < $0.sequence } ?? false
    }

    mutating func note(levels: Int, of node: NodeIdentity, at sequence: UInt64) {
        marks[node] = levels > 0 ? Mark(levels: levels, sequence: sequence) : nil
    }

    mutating func remove(_ node: NodeIdentity) { marks[node] = nil }
}

extension EventLog {
    private func lastTransitions(of node: NodeIdentity) -> [PackedEvent?] {
        levels.map { lastTransition(on: FeedTopic(level: $0, group: node.group, node: node.name)) }
    }

    /// The levels at which the node is no member only because it is away.
    func overruledLevels(of node: NodeIdentity) -> [Int] {
        lastTransitions(of: node).enumerated().compactMap { level, last in
            guard let last, last.verdict?.isUp == true else { return nil }
            return away.overrules(last.sequence, of: node, level: level) ? level : nil
        }
    }

    /// The next event, if the node is now away at so many levels; nil if that changes no members.
    func notice(ofAwayLevels count: Int, of node: NodeIdentity, at time: Timestamp) -> EventMessage? {
        guard count > 0 || away.levels(of: node) > 0 else { return nil }
        let last = lastTransitions(of: node)
        let up = last.indices.filter { last[$0]?.verdict?.isUp == true }
        guard up.filter({ $0 < count }) != overruledLevels(of: node), let first = up.first, let packed = last[first],
            case .transition(let present)? = try? EventMessage(packed.unpacked)
        else { return nil }
        let place = nextPlace(on: FeedTopic(level: nil, group: node.group, node: node.name), at: time)
        let change = AbsenceChange(
            awayLevels: count, suspectedLevels: first, incarnation: present.incarnation, life: present.life)
        return .notice(NoticeMessage(change, of: node, labels: labels[node], levels: levels, at: place))
    }

    /// Call it for each event before it is appended.
    func addingAwayLevels(to event: EventMessage) -> EventMessage {
        guard case .notice(var notice) = event, notice.meaning.isAboutAbsence == false,
            !away.isEmpty || notice.awayLevels > 0, let node = event.node
        else { return event }
        notice.awayLevels = away.levels(of: node)
        return .notice(notice)
    }

    // MARK: Members

    /// What a request for members gets in the place of a new event, if anything.
    ///
    /// A node that is away looks suspected, and one that is back looks trusted. So no client needs a rule for pauses.
    func forMembers(news event: StoredEvent, level: Int) -> StoredEvent? {
        guard let meaning = event.meaning, !meaning.isAboutPresentLife else { return event }
        guard meaning.isAboutAbsence, let message = try? EventMessage(event), let node = message.node,
            case .notice(let notice) = message, case .absence(let change) = notice.meaning,
            level >= change.suspectedLevels
        else { return nil }
        var transition = TransitionMessage(about: node, level: levels[level])
        transition.place = notice.place
        transition.labels = notice.labels
        transition.incarnation = change.incarnation
        transition.life = change.life
        transition.from = .suspected
        transition.to = .trusted
        transition.explanation = notice.explanation
        // Clients derive from these for how long to wait for the node after a loss of state.
        if let last = lastTransitions(of: node)[level], case .transition(let known)? = try? EventMessage(last.unpacked)
        {
            transition.expectedSeconds = known.expectedSeconds
            transition.threshold = known.threshold
            transition.scope = known.scope
        }
        return StoredEvent(.transition(level < change.awayLevels ? transition.asAway : transition))
    }

    /// What a request for members gets in the place of a transition of the present state.
    func forMembers(state event: StoredEvent, level: Int) -> StoredEvent {
        guard !away.isEmpty, event.verdict?.isUp == true, case (_, let group?, let name?) = event.topic.names,
            let node = try? NodeIdentity(group: group, name: name),
            away.overrules(event.sequence, of: node, level: level),
            case .transition(let transition)? = try? EventMessage(event)
        else { return event }
        return StoredEvent(.transition(transition.asAway))
    }
}

extension TransitionMessage {
    fileprivate var asAway: TransitionMessage {
        var away = self
        away.from = to
        away.to = .suspected
        away.cause = "away"
        away.explanation = "The node was paused, and has been silent for longer than its timeout."
        return away
    }
}
