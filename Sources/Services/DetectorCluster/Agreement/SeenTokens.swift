import PhiAccrual

/// The fencing tokens that a detector has seen. They outlast etcd's data, so a later leader can get a higher one.
struct SeenTokens: Codable, Hashable, Sendable {
    private struct Holder: Codable, Hashable, Sendable {
        var node: String
        var token: Int64
    }
    private(set) var highest: Int64 = 0
    /// The leaders that there were when the last token was seen. Every later election gives a token above `highest`.
    private var holders: [GroupName: Holder] = [:]

    mutating func note(_ leader: Stored<LeaderRecord>?, of group: GroupName) {
        let holder = leader.flatMap(Self.holder)
        highest = max(highest, holder?.token ?? 0)
        holders[group] = holder
    }

    mutating func noteAll(in view: ClusterView) {
        holders = [:]
        for (name, group) in view.groups { note(group.leader, of: name) }
    }

    /// Whether the keys have a former leader, or would give the next one a token that was seen already.
    func areAhead(of view: ClusterView) -> Bool {
        let offset = view.definition.value?.tokenOffset ?? 0
        guard offset < highest else { return false }
        return offset.addingSaturated(view.revision) < highest
            || view.groups.contains { name, group in
                guard !view.isOutdated(group.leader), let holder = Self.holder(group.leader) else { return false }
                return holder.token <= highest && holder != holders[name]
            }
    }

    private static func holder(_ leader: Stored<LeaderRecord>) -> Holder? {
        guard let node = leader.value?.node, let token = leader.token else { return nil }
        return Holder(node: node, token: token)
    }
}
