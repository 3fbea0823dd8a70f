import PhiAccrual
import PhiStateStore

/// Encodes learned state as its schedule says, and passes it to the feed, which has the state store.
struct LearnedStateWriter {
    private var schedule: LearnedStateSchedule
    private let clocks: ServiceClocks
    /// How often each job was due to be persisted since an instant of the last second, or since its verdict has changed.
    private var persistedJobs: (counts: [NodeKey: Int], since: Instant)
    /// The jobs that have sent a ping to this run of the service.
    private var jobs: Set<NodeKey> = []
    /// The groups whose learned state is in the store.
    private var storedGroups: Set<String> = []
    /// The groups of the nodes that were persisted in this pass. What a group has learned is persisted as often as its nodes are.
    private var changedGroups: Set<String> = []
    /// Maximum duration of the last pass, when the service stops.
    private static let lastPass: Duration = .seconds(1)
    /// So many jobs are encoded in some milliseconds.
    private static let jobsAtOnce = 2000
    /// Enough for the start and the end of a short run, and a retry.
    private static let maxWritesOfJobPerSecond = 4

    init(_ schedule: LearnedStateSchedule, _ clocks: ServiceClocks) {
        self.schedule = schedule
        self.clocks = clocks
        persistedJobs = ([:], clocks.now)
    }

    mutating func note(_ transition: Transition) {
        schedule.note(transition)
        if !persistedJobs.counts.isEmpty { persistedJobs.counts[NodeKey(of: transition.node)] = nil }
        if transition.to == .forgotten { jobs.remove(NodeKey(of: transition.node)) }
    }

    /// The state store works again after a loss.
    mutating func persistAgain(of fleet: inout WatchedFleet, into feed: inout [Feed.Input]) {
        persistJobsAgain(of: &fleet, into: &feed)
        persistRequestsAgain(of: &fleet, into: &feed)
    }

    /// Jobs cannot wait for the next pass: their runs are in no event, and do not come again.
    private mutating func persistJobsAgain(of fleet: inout WatchedFleet, into feed: inout [Feed.Input]) {
        schedule.noteLossOfPages()
        persist(
            schedule.persist(Array(jobs.prefix(Self.jobsAtOnce)), of: fleet.detector.inspector, at: clocks.now),
            of: fleet.detector.model, into: &feed)
        for key in jobs.dropFirst(Self.jobsAtOnce) { schedule.note(key) }
    }

    /// If damage was the cause of the loss, the state store may lack pauses and tunings that are still in effect.
    private func persistRequestsAgain(of fleet: inout WatchedFleet, into feed: inout [Feed.Input]) {
        fleet.pauses.storeAll()
        let policies = fleet.detector.policies
        var changes = policies.entries.filter { $0.origin.source == .tune }.map {
            StoreChange.tuning(level: policies.levels[$0.level].name, $0.origin.scope, $0.policy)
        }
        for (key, node) in fleet.pauses.isEmpty ? [] : fleet.detector.inspector.identities {
            guard let pause = fleet.detector.pause(of: key) else { continue }
            changes.append(.pause(StoredPause(pause, of: node, key, at: clocks.time)))
        }
        if !changes.isEmpty { feed.append(.numbered(.changed(changes))) }
    }

    /// Persists jobs at once, because the next ping may be a month away.
    ///
    /// A client that waits for its answer cannot send faster than the store writes. Other pings can, so their job is written at once
    /// only a few times a second, and then with the next page.
    /// - Parameter answers: They are delivered when the jobs and the events so far are on the disk.
    mutating func persist(
        pinged: [NodeKey], of fleet: inout WatchedFleet, then answers: [PingAnswer], into feed: inout [Feed.Input]
    ) {
        let now = clocks.now
        if now - persistedJobs.since >= .seconds(1) { persistedJobs = ([:], now) }
        jobs.formUnion(pinged.filter { fleet.detector.knows($0) })
        var keys: [NodeKey] = []
        for key in Set(pinged) {
            persistedJobs.counts[key, default: 0] += 1
            if answers.isEmpty, persistedJobs.counts[key, default: 0] > Self.maxWritesOfJobPerSecond {
                schedule.note(key)
            } else {
                keys.append(key)
            }
        }
        persist(schedule.persist(keys, of: fleet.detector.inspector, at: now), of: fleet.detector.model, into: &feed)
        guard !answers.isEmpty || !keys.isEmpty else { return }
        feed.append(.answered(.pings(answers)))
    }

    /// Persists the next page, if one is due.
    /// - Parameter receivedUntil: Until when silence was observed.
    mutating func proceed(
        with fleet: inout WatchedFleet, receivedUntil: Instant, at now: Instant, into feed: inout [Feed.Input]
    ) {
        guard schedule.takesTurn(at: now, nextDeadline: fleet.recorded.nextDeadline) else { return }
        let page = schedule.nextPage(of: fleet.detector.inspector, count: fleet.detector.nodeCount, at: receivedUntil)
        persist(page.nodes, of: fleet.detector.model, into: &feed)
        if page.endsPass, !changedGroups.isEmpty {
            let changed = exchange(&changedGroups, with: [])
            persistGroups(of: fleet, into: &feed, where: changed.contains)
        }
        guard let until = page.observedUntil else { return }
        feed.append(.learned(.observed(until: clocks.civilTime(of: until).unixNanoseconds)))
    }

    /// Begins where the present pass is, with the nodes that were looked at longest ago.
    mutating func persistAll(of fleet: borrowing WatchedFleet, receivedUntil: Instant, into feed: inout [Feed.Input]) {
        let end = clocks.now + Self.lastPass
        persistGroups(of: fleet, into: &feed) { _ in true }
        let first = schedule.cursor ?? 0
        for slots in [first..<Int.max, 0..<first] {
            var cursor: Int? = slots.lowerBound
            while let slot = cursor, slots.contains(slot), clocks.now < end {
                let (page, next) = fleet.detector.inspector.persistedNodes(from: slot, limit: 256, at: receivedUntil)
                persist(page, of: fleet.detector.model, into: &feed)
                cursor = next
            }
        }
    }

    private mutating func persist(
        _ persistedNodes: [PersistedNode], of model: DetectorSpec, into feed: inout [Feed.Input]
    ) {
        guard !persistedNodes.isEmpty else { return }
        for node in persistedNodes { changedGroups.insert(node.identity.group) }
        let (offset, version) = (clocks.civilOffset, model.persistedVersion)
        let nodes = persistedNodes.map { node in
            StoredNode(
                key: node.key, identity: node.identity, model: version, state: node.bytes,
                lastArrival: node.lastArrival?.nanoseconds.addingSaturated(offset) ?? 0)
        }
        feed.append(.learned(.nodes(nodes)))
    }

    private mutating func persistGroups(
        of fleet: borrowing WatchedFleet, into feed: inout [Feed.Input], where hasChanged: (String) -> Bool
    ) {
        let (version, groups) = (fleet.detector.model.persistedVersion, fleet.detector.persistedGroups)
        // The group without a name is for nodes that have not announced theirs.
        for (group, bytes) in groups where hasChanged(group) || group.isEmpty {
            feed.append(.learned(.group(StoredGroup(group: group, model: version, state: bytes))))
        }
        // Their numbers were given to others.
        let names = Set(groups.map(\.group))
        for former in exchange(&storedGroups, with: names).subtracting(names) {
            feed.append(.learned(.formerGroup(former)))
        }
    }
}
