import PhiAccrual
import PhiDetectorService
import PhiEvents

/// A detector's copy of the keys of its cluster, as they were at one revision.
struct ClusterView: Sendable {
    struct Node: Sendable {
        var record = Stored<NodeRecord>()
        /// By detector.
        var opinions: [String: Stored<Opinion>] = [:]
    }
    struct Group: Sendable {
        var leader = Stored<LeaderRecord>()
        /// For each job, the process that has claimed it under this or an earlier leader.
        var claims: [JobName: Stored<Candidate>] = [:]
        /// With their labels.
        var present: [NodeIdentity: Stored<[String: String]>] = [:]
    }
    let keys: ClusterKeys
    var revision: Int64 = 0
    private(set) var definition = Stored<ClusterDefinition>()
    /// The highest life of a node whose keys were deleted.
    private(set) var formerLife = Stored<UInt32>()
    private(set) var detectors: [String: Stored<Registration>] = [:]
    /// The revision at which each hold began.
    private(set) var holds: [GroupName: Int64] = [:]
    /// By their keys.
    private(set) var silentCarriers: [String: Stored<Carrier>] = [:]
    private(set) var nodes: [NodeIdentity: Node] = [:]
    private(set) var groups: [GroupName: Group] = [:]
    /// By their ids.
    private(set) var candidates: [GroupName: [String: Candidate]] = [:]
    private(set) var records: [SharedRecord.Name: KeyVersion] = [:]
    /// The detectors that should be registered, each with the address of its `listen`, or an empty text.
    private(set) var members: [String: String] = [:]
    /// When detectors have stopped cleanly, in Unix nanoseconds.
    private(set) var stops: [String: Int64] = [:]
    private(set) var reports: [String: MemberReport] = [:]
    private(set) var targets: [String: TargetList] = [:]
    /// The keys with the pings of each job, in the order of their revisions.
    private(set) var runs: [NodeIdentity: [KeyVersion]] = [:]
    private(set) var sender = Stored<String>()
    private(set) var alerts: [UInt8]?
    /// How many keys of presence and leaders each lease has.
    private(set) var leases: [Int64: Int] = [:]
    private(set) var lastWriter: KeyVersion?
    private var lastChange: KeyVersion?
    private var levelsOfOpinions = Interner<[Opinion.AtLevel]>()

    /// For each write with a lease, etcd checks a role's right to all keys of that lease. So each should have few.
    private static let keysPerLease = 100
    /// Each costs every detector a request every few seconds.
    private static let maxLeases = 128

    init(_ keys: ClusterKeys) { self.keys = keys }

    /// The registered detectors that count votes by other rules than this one, sorted by name.
    var tooOldDetectors: [String] { detectors.filter { $1.value?.isTooOld == true }.keys.sorted() }
    func hasJob(_ node: NodeIdentity) -> Bool { records[.job(node)] != nil || runs[node] != nil }

    var epoch: UInt64 { definition.value?.epoch ?? 0 }
    var missingMembers: [String] { members.keys.filter { detectors[$0] == nil }.sorted() }
    func isDeaf(_ detector: String) -> Bool { detectors[detector]?.value?.isDeaf == true }

    /// Whether its detector still has the lease under which it wrote an opinion.
    func isCurrent(_ opinion: Stored<Opinion>, of detector: String) -> Bool {
        opinion.value?.lease != nil && opinion.value?.lease == detectors[detector]?.lease
    }

    /// Whether a leader's token is of an earlier epoch.
    func isOutdated(_ leader: Stored<LeaderRecord>) -> Bool {
        leader.value.map { $0.tokenOffset != definition.value?.tokenOffset } ?? false
    }

    // MARK: History

    /// An etcd in which these keys were different at `revision` has another history.
    var lastChanges: [KeyVersion] { [lastWriter, lastChange].compactMap(\.self) }

    /// Whether this copy, which was read later, has an older record than another one.
    func isBehind(_ earlier: ClusterView) -> Bool {
        nodes.contains { $1.record.exists && $1.record.revision < earlier.nodes[$0]?.record.revision ?? 0 }
    }

    // MARK: Leases

    static func presenceLeases(of definition: ClusterDefinition) -> [Int64] {
        (0..<Int64(maxLeases)).map { definition.presenceLease &+ $0 }
    }

    /// The first one that is not full.
    func leaseForPresence(in definition: ClusterDefinition) -> Int64 {
        let capacity = max(Self.keysPerLease, leases.values.reduce(0, +) / Self.maxLeases + 1)
        return Self.presenceLeases(of: definition).first { leases[$0] ?? 0 < capacity } ?? definition.presenceLease
    }

    private mutating func moveKey(from old: Int64?, to version: KeyVersion) {
        if let old, let count = leases[old] { leases[old] = count > 1 ? count - 1 : nil }
        if version.value != nil, version.lease != 0 { leases[version.lease, default: 0] += 1 }
    }

    // MARK: Keys

    func presence(of node: NodeIdentity) -> Int64 { groups[GroupName(node.group)]?.present[node]?.revision ?? 0 }

    func record(_ name: SharedRecord.Name) -> SharedRecord? {
        records[name]?.value.flatMap { SharedRecord(name, json: $0) }
    }

    @discardableResult
    mutating func apply(_ version: KeyVersion) -> ClusterKeys.Meaning? {
        revision = max(revision, version.revision)
        guard !version.key.hasPrefix(keys.feed.start) else { return nil }
        let (meaning, exists) = (keys.meaning(of: version.key), version.value != nil)
        if version.key == keys.lastWriter { lastWriter = version }
        if meaning != nil, version.revision >= lastChange?.revision ?? 0 { lastChange = version }
        switch meaning {
        case .definition: definition = Stored(version)
        case .formerLife: formerLife = Stored(version)
        case .detector(let name): detectors[name] = exists ? Stored(version) : nil
        case .hold(let scope): holds[scope] = exists ? version.revision : nil
        case .silentCarrier: silentCarriers[version.key] = exists ? Stored(version) : nil
        case .node(let node): change(node) { $0.record = Stored(version) }
        case .opinion(let node, let name):
            var opinion = Stored<Opinion>(version)
            if let levels = opinion.value?.levels { opinion.value?.levels = levelsOfOpinions.shared(levels) }
            change(node) { $0.opinions[name] = exists ? opinion : nil }
        case .leader(let group):
            moveKey(from: groups[group]?.leader.lease, to: version)
            change(group) { $0.leader = Stored(version) }
        case .claim(let group, let job): change(group) { $0.claims[job] = exists ? Stored(version) : nil }
        case .candidate(let id, let group):
            candidates[group, default: [:]][id] = Stored(version).value
            if candidates[group]?.isEmpty == true { candidates[group] = nil }
        case .presence(let node):
            moveKey(from: groups[GroupName(node.group)]?.present[node]?.lease, to: version)
            change(GroupName(node.group)) { $0.present[node] = exists ? Stored(version) : nil }
        case .record(let name): records[name] = exists ? version : nil
        case .member(let name): members[name] = exists ? Stored<String>(version).value ?? "" : nil
        case .stop(let name): stops[name] = Stored(version).value
        case .report(let name): reports[name] = Stored(version).value
        case .targets(let name): targets[name] = Stored(version).value
        case .runs(let node):
            let others = (runs[node] ?? []).filter { $0.key != version.key }
            let all = (exists ? others + [version] : others).sorted { $0.revision < $1.revision }
            runs[node] = all.isEmpty ? nil : all
        case .sender: sender = Stored(version)
        case .alerts: alerts = version.value
        case nil: break
        }
        return meaning
    }

    private mutating func change(_ name: NodeIdentity, _ body: (inout Node) -> Void) {
        var node = nodes.removeValue(forKey: name) ?? Node()
        body(&node)
        if node.record.exists || !node.opinions.isEmpty { nodes[name] = node }
    }

    private mutating func change(_ name: GroupName, _ body: (inout Group) -> Void) {
        var group = groups.removeValue(forKey: name) ?? Group()
        body(&group)
        if group.leader.exists || !group.claims.isEmpty || !group.present.isEmpty { groups[name] = group }
    }
}
