import PhiAccrual

/// The fencing tokens that a detector has seen. They outlast etcd's data, so a later leader can get a higher one.
struct SeenTokens: Codable, Hashable, Sendable {
    private struct Holder: Codable, Hashable, Sendable {
        var node: String
        var token: Int64
    }
    private(set) var highest: Int64 = 0
    /// The leaders and the named jobs that there were when the last token was seen. Every later election or claim gives a token
    /// above `highest`. A job is listed as `GROUP/JOB`.
    private var holders: [GroupName: Holder] = [:]

    mutating func note(_ leader: Stored<LeaderRecord>?, of group: GroupName) {
        note(leader.flatMap(Self.holder), as: group)
    }

    mutating func note(_ claim: Stored<Candidate>?, of job: JobName, in group: GroupName) {
        note(claim.flatMap(Self.holder), as: Self.name(of: job, in: group))
    }

    private mutating func note(_ holder: Holder?, as name: GroupName) {
        highest = max(highest, holder?.token ?? 0)
        holders[name] = holder
    }

    mutating func noteAll(in view: ClusterView) {
        holders = [:]
        for (name, group) in view.groups {
            note(group.leader, of: name)
            for (job, claim) in group.claims { note(claim, of: job, in: name) }
        }
    }

    /// Whether the keys have a former leader or claim, or would give the next one a token that was seen already.
    func areAhead(of view: ClusterView) -> Bool {
        let offset = view.definition.value?.tokenOffset ?? 0
        guard offset < highest else { return false }
        if offset.addingSaturated(view.revision) < highest { return true }
        return view.groups.contains { name, group in
            guard !view.isOutdated(group.leader) else { return false }
            if isFormer(Self.holder(group.leader), as: name) { return true }
            return group.claims.contains { job, claim in
                group.leader.isClaimed(by: claim) && isFormer(Self.holder(claim), as: Self.name(of: job, in: name))
            }
        }
    }

    private func isFormer(_ holder: Holder?, as name: GroupName) -> Bool {
        guard let holder else { return false }
        return holder.token <= highest && holder != holders[name]
    }

    private static func name(of job: JobName, in group: GroupName) -> GroupName { GroupName("\(group)/\(job)") }

    private static func holder(_ leader: Stored<LeaderRecord>) -> Holder? {
        guard let node = leader.value?.node, let token = leader.token else { return nil }
        return Holder(node: node, token: token)
    }

    private static func holder(_ claim: Stored<Candidate>) -> Holder? {
        guard let node = claim.value?.node, let token = claim.token else { return nil }
        return Holder(node: node, token: token)
    }
}
