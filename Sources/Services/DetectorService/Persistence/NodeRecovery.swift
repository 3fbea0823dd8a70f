import BinaryCoding
import HeartbeatProtocol
import Logging
import PhiAccrual
import PhiConfiguration
import StateStore

/// Restores an earlier run's nodes into the detector of the next run.
///
/// Events are authoritative for verdicts, since subscribers know them. Learned state may be some seconds older.
struct NodeRecovery {
    private struct PublishedState {
        var identity: NodeIdentity
        var incarnation: UInt32 = 0
        var verdicts: [Verdict?]
        var last: UInt64 = 0
        /// The last published transition at any level, including levels that no longer exist. Events come in their order.
        var lastEvent: StoredEvent?
        /// The last transition of each level.
        var events: [Int: StoredEvent] = [:]

        /// In nanoseconds. It takes long to parse them.
        var timeouts: [Int64?] {
            verdicts.indices.map { level in
                guard let event = events[level], case .transition(let transition)? = try? EventMessage(event)
                else { return nil }
                return transition.threshold.seconds.map { Int64(saturating: $0 * 1e9) }
            }
        }
    }
    private let found: StoreContents
    private let levels: [Level]
    private let expected: Set<NodeIdentity>
    private var published: [NodeKey: PublishedState] = [:]

    init(_ found: StoreContents, levels: [Level], expected: Set<NodeIdentity> = []) {
        (self.found, self.levels, self.expected) = (found, levels, expected)
        for event in found.state {
            let names = event.topic.names
            guard let level = names.level, let verdict = event.verdict, let group = names.group, let name = names.node,
                let identity = try? NodeIdentity(group: group, name: name)
            else { continue }
            let key = NodeKey(of: identity)
            var node =
                published[key]
                ?? PublishedState(identity: identity, verdicts: Array(repeating: nil, count: levels.count))
            node.lastEvent = event
            if let index = levels.firstIndex(where: { $0.name.utf8.elementsEqual(level.utf8) }) {
                (node.verdicts[index], node.events[index]) = (verdict, event)
                if event.sequence > node.last { (node.incarnation, node.last) = (event.incarnation, event.sequence) }
            }
            published[key] = node
        }
    }

    /// When nodes that are not heard are suspected.
    struct RejoinDeadlines {
        var now: Instant
        /// From when on nodes can be expected.
        var soonest: Instant
        /// By when nodes without learned state must be heard.
        var latest: Instant
    }

    struct Result {
        /// Changes that remove stored data without use from the state store.
        var obsoleteChanges: [StoreChange] = []
        /// Nodes without learned state, or with state that cannot be read.
        var unpersisted: [NodeKey] = []
        /// Number of nodes and groups whose stored state cannot be read. They start without it.
        var unread = 0
        /// When the earlier run last heard any node, in Unix nanoseconds, as far as it was persisted.
        var lastArrival: Int64 = 0
        /// Verdicts of restored nodes at levels that have not published them yet.
        var events: [Event] = []
    }

    /// Restores the nodes, what the detector learned of them and of their groups, and their pauses. Removes groups
    /// without nodes from the state store.
    ///
    /// - Parameters:
    ///   - shard: Nodes of other shards are forgotten, with an event: an earlier run had another shard.
    ///   - civilOffset: Offset from instants to civil time, in nanoseconds.
    consuming func restore<Model: ArrivalModel>(
        into detector: inout Detector<Model>, of shard: Shard, from store: StateStore, _ deadlines: RejoinDeadlines,
        civilOffset: Int64,
        logger: Logger
    ) -> Result {
        var (result, published) = (Result(), published)
        let (lives, found, expected) = (self.found.lives, self.found, self.expected)
        func instant(_ time: Int64) -> Instant { Instant(nanoseconds: time.subtractingSaturated(civilOffset)) }
        var groups: [String: StoredGroup] = [:]
        for group in found.groups { groups[group.group] = group }
        func restore(group name: String) {
            guard let group = groups.removeValue(forKey: name) else { return }
            guard Detector<Model>.canRead(group.model) else { return result.unread += 1 }
            do throws(CorruptData) { try detector.restore(group: name, bytes: group.state, version: group.model) } catch
            {
                result.unread += 1
            }
        }
        func restore(_ node: PublishedState, learned: StoredNode?) -> Bool {
            let key = NodeKey(of: node.identity)
            let life = lives[key]
            let wasRoom = detector.nodeCount < detector.configuration.capacity || !shard.contains(key)
            defer {
                // At once, so that the node takes up no capacity.
                if !shard.contains(key) { detector.apply(.forgetting(key, at: deadlines.now), into: &result.events) }
                if wasRoom, !detector.knows(key) { result.obsoleteChanges.append(.forgetting(key)) }
            }
            restore(group: node.identity.group)
            let lastHeard = found.lastHeard(learned, node.lastEvent)
            return detector.restore(
                node.identity, key: key, bytes: learned?.state, version: learned?.model ?? "", verdicts: node.verdicts,
                last: node.lastEvent?.verdict, incarnation: life?.incarnation ?? node.incarnation,
                life: (life?.life ?? 0, life?.restarts ?? 0),
                lastHeard: lastHeard.map(instant),
                persistedArrival: learned.flatMap { $0.lastArrival > 0 ? instant($0.lastArrival) : nil },
                isExpected: expected.contains(node.identity),
                soonest: deadlines.soonest, latest: deadlines.latest, timeouts: node.timeouts,
                at: deadlines.now, into: &result.events)
        }
        detector.restoreFormerLife(found.formerLife)
        restore(group: "")  // for nodes whose names are not known yet
        do throws(StoreError) {
            result.unread += try store.forEachStoredNode { learned in
                result.lastArrival = max(result.lastArrival, learned.lastArrival)
                // A new log does not have events of all nodes yet. A forgotten node is forgotten in the state store as
                // well.
                let unpublished = learned.identity.map { PublishedState(identity: $0, verdicts: []) }
                guard let node = published.removeValue(forKey: learned.key) ?? unpublished else {
                    return result.obsoleteChanges.append(.forgetting(learned.key))
                }
                if !restore(node, learned: learned) {
                    result.unpersisted.append(learned.key)
                    result.unread += 1
                }
            }
        } catch {
            logger.error(
                "cannot read from the state store what was learned about some nodes; they start without it: \(error)")
        }
        for node in published.values.sorted(by: { $0.last < $1.last }) where node.last > 0 {
            _ = restore(node, learned: nil)
            result.unpersisted.append(NodeKey(of: node.identity))
        }
        // A node whose events and learned state are lost comes back as a new one.
        for life in lives.values where !detector.knows(life.key) { detector.restoreFormerLife(life.life) }
        for group in groups.keys { store.enqueue(.formerGroup(group)) }
        if result.unread > 0 {
            let unread = counted(result.unread, "node or group", plural: "nodes and groups")
            logger.warning(
                "cannot read from the state store what was learned about \(unread); they start without it",
                metadata: ["count": "\(result.unread)"])
        }
        for pause in found.pauses {
            guard detector.knows(pause.key) else {
                result.obsoleteChanges.append(.resumption(pause.key))
                continue
            }
            let (until, began) = (instant(pause.until), pause.began > 0 ? instant(pause.began) : nil)
            detector.restore(
                Pause(began: began, until: until, reason: pause.reason, endsWhenHeard: pause.endsWhenHeard),
                of: pause.key)
        }
        return result
    }
}

extension StoreContents {
    /// When the earlier run last heard a node, in Unix nanoseconds. Nil if that run was killed and had not persisted it: the
    /// events then say it only of nodes that were silent.
    fileprivate func lastHeard(_ learned: StoredNode?, _ last: StoredEvent?) -> Int64? {
        if endedCleanly { return learned.flatMap { $0.lastArrival > 0 ? $0.lastArrival : nil } }
        switch last?.verdict {
        case .left: return last?.at
        case .suspected:
            guard let last, case .transition(let suspicion)? = try? EventMessage(last) else { return nil }
            return last.at.subtractingSaturated(Int64(saturating: suspicion.silenceSeconds * 1e9))
        default: return nil
        }
    }

    /// The configured policies with the tuned ones, and the tunings that no longer apply.
    func policies<Model: ArrivalModel>(
        over configured: PolicyTable, for model: Model.Type
    ) -> (policies: PolicyTable, dropped: [Tuning]) {
        var (policies, dropped) = (configured, [Tuning]())
        for tuning in tunings {
            var tuned = policies
            guard Model.refusal(of: tuning.policy) == nil, let level = policies.level(named: tuning.level) else {
                dropped.append(tuning)
                continue
            }
            tuned.set(tuning.policy, level: level, from: Origin(.tune, for: tuning.scope))
            if tuned.isTooLarge { dropped.append(tuning) } else { policies = tuned }
        }
        return (policies, dropped)
    }
}

extension StoredPause {
    init(_ pause: Pause, of node: NodeIdentity, _ key: NodeKey, in clocks: ServiceClocks) {
        self.init(
            key: key, node: node, until: clocks.civilTime(of: pause.until).unixNanoseconds,
            began: pause.began.map { clocks.civilTime(of: $0).unixNanoseconds } ?? 0,
            endsWhenHeard: pause.endsWhenHeard, reason: pause.reason)
    }
}
