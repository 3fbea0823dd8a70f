import Logging
import PhiAccrual
import PhiBinaryCoding
import PhiConfiguration
import PhiEvents
import PhiStateStore

/// Restores an earlier run's nodes into the detector of the next run.
///
/// The stored facts are authoritative for verdicts, since subscribers know them. Learned state may be many minutes older.
struct NodeRecovery {
    private let found: StoreContents
    private let levels: [Level]
    private let expected: Set<NodeIdentity>

    init(_ found: StoreContents, levels: [Level], expected: Set<NodeIdentity> = []) {
        (self.found, self.levels, self.expected) = (found, levels, expected)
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
        /// Until when the earlier run heard any node or observed its silence, in Unix nanoseconds, as far as that was persisted.
        var lastArrival: Int64 = 0
        /// Verdicts of restored nodes at levels that have not published them yet.
        var events: [Event] = []
        var resharding = Resharding()
        /// The nodes that have not left, and for which a lower `limits.nodes` has no room.
        var refused: [NodeIdentity] = []
    }

    /// Restores the nodes, what the detector learned of them and of their groups, and their pauses. Removes groups
    /// without nodes from the state store.
    ///
    /// - Parameters:
    ///   - shard: An earlier run may have had another one. `Resharding` decides about the nodes that have moved.
    ///   - civilOffset: Offset from instants to civil time, in nanoseconds.
    func restore(
        into detector: inout Detector, of shard: Shard, from store: StateStore, _ deadlines: RejoinDeadlines,
        civilOffset: Int64,
        logger: Logger
    ) -> Result {
        var result = Result()
        var resharding = Resharding()
        var withLearnedState: Set<NodeKey> = []
        let (lives, paused) = (found.lives, Set(found.pauses.map(\.key)))
        func instant(_ time: Int64) -> Instant { Instant(nanoseconds: time.subtractingSaturated(civilOffset)) }
        var groups: [String: StoredGroup] = [:]
        for group in found.groups { groups[group.group] = group }
        func restore(group name: String) {
            guard let group = groups.removeValue(forKey: name) else { return }
            guard detector.model.canRead(group.model) else { return result.unread += 1 }
            do throws(CorruptData) { try detector.restore(group: name, bytes: group.state, version: group.model) } catch
            {
                result.unread += 1
            }
        }
        func restore(_ facts: NodeFacts, learned: StoredNode?) -> Bool {
            let key = facts.key
            let shown = levels.map { facts[$0.name] }
            let newest = shown.compactMap(\.self).max { $0.since < $1.since }
            let life = lives[key]
            let wasRoom = detector.nodeCount < detector.configuration.capacity || !shard.contains(key)
            defer {
                if !shard.contains(key) {
                    resharding.handOver(
                        facts.node, isJob: facts.isJob, isPaused: paused.contains(key), in: &detector,
                        at: deadlines.now, into: &result.events)
                }
                if wasRoom, !detector.knows(key) { result.obsoleteChanges.append(.forgetting(key)) }
                if !wasRoom, !detector.knows(key), newest?.verdict != .left { result.refused.append(facts.node) }
            }
            restore(group: facts.node.group)
            let lastHeard = found.lastHeard(learned, facts)
            return detector.restore(
                facts.node, key: key, bytes: learned?.state, version: learned?.model ?? "",
                verdicts: shown.map { $0?.verdict }, logged: shown.map { $0?.epoch == found.epoch ? $0?.verdict : nil },
                last: facts.verdicts.last?.verdict, incarnation: life?.incarnation ?? newest?.incarnation ?? 0,
                life: (life?.life ?? 0, life?.restarts ?? 0),
                lastHeard: lastHeard.map(instant),
                persistedArrival: learned.flatMap { $0.lastArrival > 0 ? instant($0.lastArrival) : nil },
                observedUntil: found.observedUntil.map(instant), isExpected: expected.contains(facts.node),
                isJob: facts.isJob,
                soonest: deadlines.soonest, latest: deadlines.latest, timeouts: shown.map { $0?.timeout },
                at: deadlines.now, into: &result.events)
        }
        detector.restoreFormerLife(found.formerLife)
        restore(group: "")  // for nodes whose names are not known yet
        do throws(StoreError) {
            result.unread += try store.forEachStoredNode { learned in
                if learned.lastArrival > 0 {
                    let silence = detector.model.persistedSilence(in: learned.state, of: learned.model)
                    result.lastArrival = max(result.lastArrival, learned.lastArrival.addingSaturated(silence))
                }
                withLearnedState.insert(learned.key)
                guard let facts = found.nodes[learned.key] ?? learned.identity.map({ NodeFacts(of: $0, labels: nil) })
                else {
                    return result.obsoleteChanges.append(.forgetting(learned.key))
                }
                if !restore(facts, learned: learned) {
                    result.unpersisted.append(learned.key)
                    result.unread += 1
                }
            }
        } catch {
            logger.error(
                "cannot read from the state store what was learned about some nodes; they start without it: \(error)")
        }
        let others = found.nodes.values.filter { !withLearnedState.contains($0.key) }
        for facts in others.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            guard levels.contains(where: { facts[$0.name] != nil }) else {
                result.obsoleteChanges.append(.forgetting(facts.key))
                continue
            }
            _ = restore(facts, learned: nil)
            result.unpersisted.append(facts.key)
        }
        // A node whose facts and learned state are lost comes back as a new one.
        for life in lives.values where !detector.knows(life.key) { detector.restoreFormerLife(life.life) }
        for group in groups.keys { store.enqueue(.formerGroup(group)) }
        if result.unread > 0 { warn(ofUnread: result.unread, logger) }
        result.obsoleteChanges += restorePauses(into: &detector, instant: instant)
        result.resharding = resharding
        return result
    }

    private func warn(ofUnread count: Int, _ logger: Logger) {
        let unread = counted(count, "node or group", plural: "nodes and groups")
        logger.warning(
            "cannot read from the state store what was learned about \(unread); they start without it",
            metadata: ["count": "\(count)"])
    }

    /// - Returns: The changes that remove the pauses of unknown nodes.
    private func restorePauses(into detector: inout Detector, instant: (Int64) -> Instant)
        -> [StoreChange]
    {
        var obsolete: [StoreChange] = []
        for pause in found.pauses {
            guard detector.knows(pause.key) else {
                obsolete.append(.resumption(pause.key))
                continue
            }
            let (until, began) = (instant(pause.until), pause.began > 0 ? instant(pause.began) : nil)
            detector.restore(
                Pause(began: began, until: until, reason: pause.reason, endsWhenHeard: pause.endsWhenHeard),
                of: pause.key)
        }
        return obsolete
    }
}

extension StoreContents {
    /// When the earlier run last heard a node, in Unix nanoseconds. Nil if that run was killed and had not persisted it: the
    /// facts then say it only of nodes that were silent.
    fileprivate func lastHeard(_ learned: StoredNode?, _ facts: NodeFacts) -> Int64? {
        if endedCleanly { return learned.flatMap { $0.lastArrival > 0 ? $0.lastArrival : nil } }
        return facts.verdicts.last?.lastHeard
    }

    /// The configured policies with the tuned ones, and the tunings that no longer apply.
    func policies(over configured: PolicyTable, for model: DetectorSpec) -> (policies: PolicyTable, dropped: [Tuning]) {
        var (policies, dropped) = (configured, [Tuning]())
        for tuning in tunings {
            var tuned = policies
            guard model.refusal(of: tuning.policy) == nil, let level = policies.level(named: tuning.level) else {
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
    init(_ pause: Pause, of node: NodeIdentity, _ key: NodeKey, at time: ServiceTime) {
        self.init(
            key: key, node: node, until: time.civil(of: pause.until).unixNanoseconds,
            began: pause.began.map { time.civil(of: $0).unixNanoseconds } ?? 0,
            endsWhenHeard: pause.endsWhenHeard, reason: pause.reason)
    }
}
