import PhiAccrual
import PhiEvents
import PhiStateStore

/// What the fleet of a cluster's detector has to tell the others, and what it knows of their nodes.
struct FleetSharing {
    /// Until then, the fleet may be out of date, and tells of no change.
    var isCaughtUp = false
    fileprivate var reports: [ClusterLink.Report] = []
    fileprivate var changes: [SharedChange] = []
    /// The revision of the plan of pauses that was reported last.
    fileprivate var pauseRevision: Int?
    private let snapshot: @Sendable () -> ShownFleet

    init(snapshot: @escaping @Sendable () -> ShownFleet) { self.snapshot = snapshot }

    var nodes: ShownFleet { snapshot() }

    mutating func note(_ change: SharedChange) { if isCaughtUp { changes.append(change) } }
    mutating func report(_ report: ClusterLink.Report) { reports.append(report) }
}

/// Applies a request of its cluster to a fleet.
struct Adoption {
    let now: Instant
    /// The caller gives each node its pause, publishes the tunings, and persists the jobs.
    private(set) var hasChangedPauses = false
    private(set) var tunings: [Feed.Input] = []
    private(set) var jobs: [NodeKey] = []

    init(at now: Instant) { self.now = now }

    /// - Parameter admit: Applies a ping, unless a limit refuses it.
    mutating func apply(
        _ request: ClusterLink.Request, to fleet: inout WatchedFleet,
        admit: (PendingPing, inout WatchedFleet) -> PingOutcome
    ) {
        switch request {
        case .adopt(let changes): apply(changes, to: &fleet)
        case .catchUp(let state): catchUp(with: state, &fleet)
        case .watch(let shards): fleet.updateExpectations(shards: shards, at: now)
        case .expect(let node, let time): fleet.expect(node, within: time, at: now)
        case .expectNoLonger(let node): fleet.expectNoLonger(node, at: now)
        case .ping(let pending):
            let outcome = fleet.watches(pending.ping.node.key) ? admit(pending, &fleet) : .accepted
            if let answer = pending.answer(outcome) { fleet.sharing?.report(.applied(answer)) }
        case .replay(let history):
            if fleet.replay(history, listeningSince: nil, at: now) { jobs.append(history.node.key) }
        case .adoptLabels(let node, let instant): fleet.adoptLabels(of: node, unlessHeardAfter: instant, at: now)
        case .reportSilence(let node):
            let silence = ClusterLink.Silence(of: node, in: fleet, at: now)
            fleet.sharing?.report(.silence(node, silence))
        case .reportJob(let node):
            let record = fleet.record(ofJob: node)
            fleet.sharing?.report(.job(node, record))
        case .reviewRuns(let history):
            let transitions = fleet.transitions(in: history)
            fleet.sharing?.report(.reviewed(history.node.identity, transitions))
        }
    }

    private mutating func catchUp(with state: SharedState, _ fleet: inout WatchedFleet) {
        let nodes = fleet.detector.inspector.identities
        for (_, node) in nodes { fleet.adoptLabels(of: node, at: now) }
        let names = Set(state.records.map(\.name))
        let policies = fleet.detector.policies
        let tuned = policies.entries.filter { $0.origin.source == .tune }.map {
            SharedRecord.tuning(level: policies.levels[$0.level].name, $0.origin.scope, $0.policy)
        }
        let onlyHere = (fleet.pauses.sharedRecords + tuned).filter { !names.contains($0.name) }
        apply(
            (state.keepsOwn ? [] : onlyHere.map { .remove($0.name) }) + state.records.map(SharedChange.put), to: &fleet)
        for history in state.jobs where fleet.replay(history, listeningSince: state.listeningSince, at: now) {
            jobs.append(history.node.key)
        }
        let sharedJobs = Set(state.jobs.map(\.node.key))
        for (key, node) in nodes where !sharedJobs.contains(key) && fleet.record(ofJob: node) != nil {
            let hasMissedGoodbye = fleet.sharing?.nodes[node]?.levels[0].verdict == .left
            if hasMissedGoodbye {
                fleet.release(key, at: now)
            } else {
                fleet.sharing?.report(.jobChanged(node, isGone: false))
            }
        }
        fleet.sharing?.isCaughtUp = true
        for name in state.outdated { fleet.sharing?.note(.remove(name)) }
        for record in onlyHere where state.keepsOwn { fleet.sharing?.note(.put(record)) }
    }

    private mutating func apply(_ changes: [SharedChange], to fleet: inout WatchedFleet) {
        hasChangedPauses = fleet.pauses.follow(changes)
        var wanted: [PolicyChange] = []
        for change in changes {
            switch change {
            case .put(.tuning(let level, let scope, let policy)):
                if fleet.detector.model.refusal(of: policy) == nil {
                    wanted.append(PolicyChange(level: level, scope: scope, policy: policy))
                }
            case .remove(.tuning(let level, let scope)):
                wanted.append(PolicyChange(level: level, scope: scope, policy: nil))
            case .put(.forgotten(let node, _)): fleet.release(NodeKey(of: node), at: now)
            case .put(.pause), .put(.job), .put(.invitation), .put(.secret), .remove: break
            }
        }
        tunings = fleet.tune(wanted, repeating: false, at: now)
    }
}

extension WatchedFleet {
    /// Takes the labels of a node from the cluster. A node that this detector does not hear needs them for the pause of its rack.
    mutating func adoptLabels(
        of node: NodeIdentity, unlessHeardAfter instant: Instant = Instant(nanoseconds: .min), at now: Instant
    ) {
        guard let common = sharing?.nodes[node]?.labels, common != labels[node],
            let status = detector.status(of: NodeKey(of: node), at: now), status.lastArrival ?? instant <= instant,
            let announcement = try? NodeAnnouncement(identity: node, labels: common)
        else { return }
        _ = announce(announcement, at: now)
    }

    /// What the cluster is to get. Call it after `dequeueEvents`.
    mutating func dequeueReports() -> [ClusterLink.Report] {
        for change in pauses.dequeueSharedChanges() { sharing?.note(change) }
        guard var sharing = sharing.take() else { return [] }
        defer { self.sharing = sharing }
        if !sharing.changes.isEmpty { sharing.report(.changed(exchange(&sharing.changes, with: []))) }
        if exchange(&sharing.pauseRevision, with: pauses.revision) != pauses.revision {
            sharing.report(.pauses(.init(plan: pauses)))
        }
        return exchange(&sharing.reports, with: [])
    }
}
