import DetectorService
import HeartbeatProtocol
import PhiAccrual

/// One detector's part in a cluster: what it watches, and what it writes. Pure: it is given its detector's events, the changes in etcd, and the time.
///
/// It compares the keys with what they should be, and proposes the difference. It does not need to know how a transaction ended: the keys are
/// compared again, and each write is conditional on what it was derived from. So a transaction may fail, be lost, or arrive late.
struct ClusterMember: Sendable {
    let name: String
    let levels: [String]
    /// How long a node that no detector knows stays suspected.
    let retention: Duration
    /// How long to wait for a node whose timeout is unknown.
    let joinWithin: Duration
    private(set) var view: ClusterView
    /// Of this detector's keys.
    private(set) var lease: Int64 = 0
    private(set) var leaseBegan = Instant(nanoseconds: 0)
    private(set) var registration = Registration()
    private(set) var owners = ShardOwners(among: [], replicas: 0)
    /// The shards that the detector receives, with the end of the handover for those that it no longer owns. Nil before the first are known.
    private(set) var watched: [UInt8: Instant?]?
    var locals: [NodeIdentity: LocalNode] = [:]
    var pending = PendingNodes()
    var pendingGroups: Set<GroupName> = []
    /// Since when it waits for nodes that the cluster trusts, and that this detector has not heard yet.
    var expected: [NodeIdentity: Instant] = [:]
    /// When to examine nodes again without a change.
    var due: [NodeIdentity: Instant] = [:]
    /// When to forget nodes on which no detector has an opinion.
    var orphans: [NodeIdentity: Instant] = [:]
    var requests: [ClusterLink.Request] = []
    private var notListeningSince: Instant?
    private var nextSweep = Instant(nanoseconds: .min)

    /// How long a former owner goes on voting. In this time the new one starts to listen, and hears most nodes three times.
    static let handover = Duration.seconds(15)
    /// A busy machine pauses a detector for moments. If that cost its vote, another's false suspicion would decide alone.
    private static let toleratedPause = Duration.seconds(1)

    init(name: String, cluster: String, levels: [String], retention: Duration, joinWithin: Duration) {
        (self.name, self.levels, self.retention, self.joinWithin) = (name, levels, retention, joinWithin)
        view = ClusterView(ClusterKeys(cluster: cluster))
    }

    var keys: ClusterKeys { view.keys }
    var isRegistered: Bool { view.detectors[name]?.lease == lease }
    /// By another detector, or by an earlier run of this one whose lease has not ended.
    var isNameTaken: Bool { view.detectors[name] != nil && !isRegistered }

    mutating func dequeueRequests() -> [ClusterLink.Request] { exchange(&requests, with: []) }

    // MARK: The detector

    mutating func receive(_ event: EventMessage) {
        let names = event.topic.names
        guard let node = try? NodeIdentity(group: names.group ?? "", name: names.node ?? ""), isWatched(node) else {
            return
        }
        switch event {
        case .transition(let transition):
            guard let level = levels.firstIndex(of: transition.level),
                transition.to != .forgotten || locals[node] != nil
            else { return }
            locals[node, default: LocalNode(levels: levels.count)].apply(
                transition, level: level)
        case .notice(let notice):
            guard notice.code == Notice.Code.restarted.rawValue else { return }
            locals[node]?.apply(restart: notice)
        }
        locals[node]?.heardAtRevision = view.revision
        locals[node]?.awaited = nil
        // Without etcd, ever new names would fill the memory.
        if locals[node]?.isForgotten == true, view.nodes[node] == nil {
            locals[node] = nil
            return pending.remove(node)
        }
        examineSoon(node, isUrgent: event.kind == .notice)
    }

    mutating func noteHeartbeat(of node: NodeIdentity, at arrival: Instant) {
        guard let (since, revision) = locals[node]?.awaited, arrival > since else { return }
        locals[node]?.heardAtRevision = revision
        locals[node]?.awaited = nil
        examineSoon(node)
    }

    mutating func note(isListening: Bool, holds: [GroupName], at now: Instant) {
        notListeningSince = isListening ? nil : notListeningSince ?? now
        if notListeningSince.map({ now - $0 >= Self.toleratedPause }) ?? true { registration.isListening = isListening }
        registration.holds = holds.sorted { $0.description < $1.description }
    }

    // MARK: etcd

    /// Continues with a new copy of all keys.
    mutating func replace(_ view: ClusterView, lease: Int64, at now: Instant) {
        if lease != self.lease { leaseBegan = now }
        (self.view, self.lease) = (view, lease)
        pendingGroups = Set(view.groups.keys)
        followDetectors(at: now)
    }

    mutating func apply(_ changes: [KeyVersion], at now: Instant) {
        var detectorsChanged = false
        for change in changes {
            switch view.apply(change) {
            case .detector: detectorsChanged = true
            case .node(let node), .opinion(let node, _): examineSoon(node)
            case .leader(let group): pendingGroups.insert(group)
            case .presence(let node):
                examineSoon(node)
                pendingGroups.insert(GroupName(node.group))
            case .definition, .formerLife, .hold, nil: break
            }
        }
        if detectorsChanged { followDetectors(at: now) }
    }

    /// Without etcd, a detector keeps its shards. If it has none yet, it watches all.
    mutating func goOnAlone() {
        if watched == nil { watch(Dictionary(uniqueKeysWithValues: (UInt8.min ... .max).map { ($0, nil) })) }
    }

    /// Ends handovers, and finds nodes that are due.
    mutating func advance(to now: Instant) {
        guard now >= nextSweep, let watched else { return }
        nextSweep = now + .seconds(1)
        watch(watched.filter { $0.value.map { $0 > now } ?? true })
        for (node, time) in due where time <= now { examineSoon(node) }
    }

    // MARK: Shards

    func isWatched(_ node: NodeIdentity) -> Bool { watched.map { $0[NodeKey(of: node).firstByte] != nil } ?? true }

    private mutating func followDetectors(at now: Instant) {
        owners = ShardOwners(
            among: Set(view.detectors.keys).union([name]), replicas: view.definition.value?.replicas ?? 1)
        var shards: [UInt8: Instant?] = (watched ?? [:]).mapValues { $0 ?? now + Self.handover }
        for shard in owners.shards(of: name) { shards[shard] = .some(nil) }
        watch(shards)
        for node in Set(view.nodes.keys).union(locals.keys) { examineSoon(node) }
    }

    private mutating func watch(_ shards: [UInt8: Instant?]) {
        let before = exchange(&watched, with: shards)
        guard before.map({ Set($0.keys) }) != Set(shards.keys) else { return }
        requests.append(.watch(Set(shards.keys)))
        for node in Array(locals.keys) where !isWatched(node) {
            locals[node] = nil
            examineSoon(node)
        }
    }

    mutating func examineSoon(_ node: NodeIdentity, isUrgent: Bool = false) {
        let (own, record) = (locals[node]?.opinion, view.nodes[node]?.record.value)
        let isDisputed = own.flatMap { record.map($0.contradicts) }
        pending.insert(node, isUrgent: isUrgent || isDisputed == true)
    }
}
