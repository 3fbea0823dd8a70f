import EventLoop
import PhiAccrual
import StateStore

/// Encodes learned state as its schedule says, and sends it to the state store.
struct LearnedStateWriter {
    private var schedule: LearnedStateSchedule
    private let links: ServiceLinks
    /// How often each job was persisted since an instant of the last second, or since its verdict has changed.
    private var persistedJobs: (counts: [NodeKey: Int], since: Instant)
    /// The jobs that have sent a ping to this run of the service.
    private var jobs: Set<NodeKey> = []
    /// So many jobs are encoded in some milliseconds.
    private static let jobsAtOnce = 2000
    /// Enough for the start and the end of a short run, and a retry.
    private static let maxWritesOfJobPerSecond = 4

    init(_ schedule: LearnedStateSchedule, _ links: ServiceLinks) {
        self.schedule = schedule
        self.links = links
        persistedJobs = ([:], links.now)
    }

    mutating func note(_ transition: Transition) {
        schedule.note(transition)
        if !persistedJobs.counts.isEmpty { persistedJobs.counts[NodeKey(of: transition.node)] = nil }
        if transition.to == .forgotten { jobs.remove(NodeKey(of: transition.node)) }
    }

    /// After a loss of the state store, jobs cannot wait for the next pass: their runs are in no event, and do not come again.
    mutating func persistJobsAgain<Model>(of fleet: inout WatchedFleet<Model>) {
        let now = links.now
        persist(
            jobs.prefix(Self.jobsAtOnce).compactMap { fleet.detector.inspector.persistedNode(of: $0, at: now) },
            of: Model.self)
        for key in jobs.dropFirst(Self.jobsAtOnce) { schedule.note(key) }
    }

    /// Persists jobs at once, each a few times a second at most: the next ping may be a month away.
    /// - Parameter receipts: They are held until that is done, and until the events so far are persisted.
    mutating func persist<Model>(
        pinged: [NodeKey], of fleet: inout WatchedFleet<Model>, holding receipts: [PingReceipt]
    ) {
        let now = links.now
        if now - persistedJobs.since >= .seconds(1) { persistedJobs = ([:], now) }
        jobs.formUnion(pinged.filter { fleet.detector.knows($0) })
        let keys = Set(pinged).filter { persistedJobs.counts[$0, default: 0] < Self.maxWritesOfJobPerSecond }
        guard !keys.isEmpty else { return }
        for key in keys { persistedJobs.counts[key, default: 0] += 1 }
        persist(keys.compactMap { fleet.detector.inspector.persistedNode(of: $0, at: now) }, of: Model.self)
        guard !receipts.isEmpty else { return }
        links.publisher.put(.learned(.holding(receipts)))
        links.publisher.put(.reading { _ in withExtendedLifetime(receipts) {} })
    }

    /// Persists the next page, if one is due.
    /// - Parameter receivedUntil: Until when silence was observed.
    mutating func proceed<Model>(with fleet: inout WatchedFleet<Model>, receivedUntil: Instant, at now: Instant) {
        guard schedule.isDue(at: now) else { return }
        switch schedule.next(of: fleet.detector.nodeCount, at: now, nextDeadline: fleet.recorded.nextDeadline) {
        case .unpersisted(let keys):
            persist(
                keys.compactMap { fleet.detector.inspector.persistedNode(of: $0, at: receivedUntil) }, of: Model.self)
        case .pass(let cursor): persistPage(from: cursor, of: fleet, receivedUntil: receivedUntil)
        case .groups: persistGroups(of: fleet)
        case nil: break
        }
    }

    /// Begins where the present pass is, with the nodes that were persisted longest ago.
    mutating func persistAll<Model>(of fleet: borrowing WatchedFleet<Model>, receivedUntil: Instant) {
        let end = links.now + LearnedStateSchedule.lastPass
        persistGroups(of: fleet)
        for _ in 0..<LearnedStateSchedule.pagesOfPass(for: fleet.detector.nodeCount) where links.now < end {
            persistPage(from: schedule.cursor, of: fleet, receivedUntil: receivedUntil)
        }
    }

    private mutating func persistPage<Model>(
        from cursor: Int, of fleet: borrowing WatchedFleet<Model>, receivedUntil: Instant
    ) {
        let (page, next) = fleet.detector.inspector.persistedNodes(
            from: cursor, limit: LearnedStateSchedule.pageSize(for: fleet.detector.nodeCount), at: receivedUntil)
        persist(page, of: Model.self)
        schedule.cursor = next ?? 0
    }

    private func persist<Model: ArrivalModel>(_ persistedNodes: [PersistedNode], of model: Model.Type) {
        guard !persistedNodes.isEmpty else { return }
        let (offset, version) = (links.clocks.civilOffset, Model.persistedVersion)
        let nodes = persistedNodes.map { node in
            StoredNode(
                key: node.key, identity: node.identity, model: version, state: node.bytes,
                lastArrival: node.lastArrival?.nanoseconds.addingSaturated(offset) ?? 0)
        }
        links.publisher.put(.learned(.nodes(nodes)))
    }

    private mutating func persistGroups<Model>(of fleet: borrowing WatchedFleet<Model>) {
        let (version, groups) = (Model.persistedVersion, fleet.detector.persistedGroups)
        for (group, bytes) in groups {
            links.publisher.put(.learned(.group(StoredGroup(group: group, model: version, state: bytes))))
        }
        // Their numbers were given to others.
        for former in schedule.replaceGroups(with: Set(groups.map(\.0))) {
            links.publisher.put(.learned(.formerGroup(former)))
        }
    }
}
