import HeartbeatProtocol
import PhiAccrual

/// A detector's copy of the keys of its cluster, as they were at one revision.
struct ClusterView: Sendable {
    struct Node: Sendable {
        var record = Stored<NodeRecord>()
        /// By detector.
        var opinions: [String: Stored<Opinion>] = [:]
    }
    struct Group: Sendable {
        var leader = Stored<LeaderRecord>()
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
    private(set) var nodes: [NodeIdentity: Node] = [:]
    private(set) var groups: [GroupName: Group] = [:]

    init(_ keys: ClusterKeys) { self.keys = keys }

    func presence(of node: NodeIdentity) -> Int64 { groups[GroupName(node.group)]?.present[node]?.revision ?? 0 }

    @discardableResult
    mutating func apply(_ version: KeyVersion) -> ClusterKeys.Meaning? {
        revision = max(revision, version.revision)
        let (meaning, exists) = (keys.meaning(of: version.key), version.value != nil)
        switch meaning {
        case .definition: definition = Stored(version)
        case .formerLife: formerLife = Stored(version)
        case .detector(let name): detectors[name] = exists ? Stored(version) : nil
        case .hold(let scope): holds[scope] = exists ? version.revision : nil
        case .node(let node): change(node) { $0.record = Stored(version) }
        case .opinion(let node, let name): change(node) { $0.opinions[name] = exists ? Stored(version) : nil }
        case .leader(let group): change(group) { $0.leader = Stored(version) }
        case .presence(let node): change(GroupName(node.group)) { $0.present[node] = exists ? Stored(version) : nil }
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
        if group.leader.exists || !group.present.isEmpty { groups[name] = group }
    }
}
