import HeartbeatProtocol
import PhiAccrual
import StateStore

/// What the fleet of a cluster's detector has to tell the others, and what it knows of their nodes.
struct FleetSharing {
    let nodes: CommonNodes
    /// Until then, the fleet may be out of date, and tells nothing.
    var isCaughtUp = false
    private(set) var changes: [SharedChange] = []

    init(_ nodes: CommonNodes) { self.nodes = nodes }

    mutating func note(_ change: SharedChange) { if isCaughtUp { changes.append(change) } }
    mutating func dequeueChanges() -> [SharedChange] { changes.isEmpty ? [] : exchange(&changes, with: []) }
}

/// Brings a fleet in line with the records of its cluster.
struct Adoption {
    typealias Tuning = (level: Int, scope: PolicyScope, policy: Policy?)

    let now: Instant
    /// The caller gives each node its pause, publishes the tunings, and persists the jobs.
    private(set) var hasChangedPauses = false
    private(set) var tunings: [Tuning] = []
    private(set) var jobs: [NodeKey] = []
    private var listeningSince = Int64.max

    init(at now: Instant) { self.now = now }

    mutating func catchUp<Model>(with state: SharedState, _ fleet: inout WatchedFleet<Model>) {
        listeningSince = state.listeningSince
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
        // It has missed their goodbyes.
        for (key, node) in nodes where !names.contains(.job(node)) {
            if let job = fleet.detector.inspector.sharedJob(of: key), fleet.hasLeft(key, after: job, at: now) {
                fleet.release(key, at: now)
            }
        }
        fleet.sharing?.isCaughtUp = true
        for name in state.outdated { fleet.sharing?.note(.remove(name)) }
        for record in onlyHere where state.keepsOwn { fleet.sharing?.note(.put(record)) }
        for (_, node) in nodes { fleet.shareJob(node) }
    }

    mutating func apply<Model>(_ changes: [SharedChange], to fleet: inout WatchedFleet<Model>) {
        hasChangedPauses = fleet.pauses.follow(changes)
        var policies = fleet.detector.policies
        for change in changes {
            switch change {
            case .put(.tuning(let level, let scope, let policy)):
                if Model.refusal(of: policy) == nil { tune(level, scope, to: policy, in: &policies) }
            case .remove(.tuning(let level, let scope)): tune(level, scope, to: nil, in: &policies)
            case .put(.job(let node, let job)): adopt(job, of: node, in: &fleet)
            case .put(.forgotten(let node, _)): fleet.release(NodeKey(of: node), at: now)
            case .put(.pause), .put(.invitation), .remove: break
            }
        }
        if !tunings.isEmpty { fleet.apply(.policies(policies, isGradual: true, at: now)) }
    }

    private mutating func tune(_ name: String, _ scope: PolicyScope, to policy: Policy?, in policies: inout PolicyTable)
    {
        let origin = Origin(.tune, for: scope)
        guard let level = policies.level(named: name) else { return }
        let present = policies.effectivePolicy(within: scope, level: level)
        guard (present.origin == origin ? present.policy.description : nil) != policy?.description else { return }
        policies.set(policy, level: level, from: origin)
        tunings.append((level, scope, policy))
    }

    private mutating func adopt<Model>(_ job: SharedJob, of node: NodeAnnouncement, in fleet: inout WatchedFleet<Model>)
    {
        guard fleet.watches(node.key) else { return }
        guard !fleet.hasLeft(node.key, after: job, at: now) else {
            fleet.sharing?.note(.remove(.job(node.identity)))
            return
        }
        if let own = fleet.detector.inspector.sharedJob(of: node.key) {
            guard job.isNewer(than: own) || job.refutesExcuse(of: own, listeningSince: listeningSince) else { return }
        }
        guard !fleet.isNews(inPing: node) || fleet.announce(node, at: now) else { return }
        fleet.apply(.sharedJob(job, of: node.key, at: now))
        jobs.append(node.key)
    }
}

extension WatchedFleet {
    /// Whether this detector or its cluster has got a goodbye that is later than the job's last ping.
    fileprivate func hasLeft(_ key: NodeKey, after job: SharedJob, at now: Instant) -> Bool {
        var goodbye: Timestamp?
        if let common = sharing?.nodes[key]?.levels[0], common.verdict == .left { goodbye = common.since }
        if goodbye == nil, let own = detector.status(of: key, at: now), own.levels[0].verdict == .left,
            !own.isSilenceMinimum
        {
            goodbye = own.lastArrival.map { civilTime(of: $0) }
        }
        return job.lastPing < goodbye?.unixNanoseconds ?? .min
    }

    /// Does nothing outside a cluster, or if the node is no job.
    mutating func shareJob(_ node: NodeIdentity) {
        guard sharing != nil, let job = detector.inspector.sharedJob(of: NodeKey(of: node)),
            let announcement = try? NodeAnnouncement(identity: node, labels: labels[node])
        else { return }
        sharing?.note(.put(.job(announcement, job)))
    }

    /// The end of a pause may excuse a run. A job that has left or is forgotten must not come back with the next new detector.
    mutating func shareJobs(after events: [Event]) {
        for event in events {
            switch event {
            case .notice(let notice) where notice.code == .resumed: if let node = notice.node { shareJob(node) }
            case .transition(let change) where change.to == .left || change.to == .forgotten:
                if watches(NodeKey(of: change.node)) { sharing?.note(.remove(.job(change.node))) }
            default: break
            }
        }
    }

    /// A node that this detector has never heard needs its labels for the pause of its rack.
    mutating func adoptLabels(of node: NodeIdentity, at now: Instant) {
        let key = NodeKey(of: node)
        guard labels[node].isEmpty, let common = sharing?.nodes[key]?.labels, !common.isEmpty,
            detector.status(of: key, at: now)?.lastArrival == nil,
            let announcement = try? NodeAnnouncement(identity: node, labels: common)
        else { return }
        _ = announce(announcement, at: now)
    }

    /// What the other detectors are to get.
    mutating func dequeueSharedChanges() -> [SharedChange] {
        for change in pauses.dequeueSharedChanges() { sharing?.note(change) }
        return sharing?.dequeueChanges() ?? []
    }
}
