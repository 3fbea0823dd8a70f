import PhiAccrual

// What the keys say about the jobs of a leader.

extension ClusterView {
    /// A candidate whose node is present.
    struct Successor {
        let candidate: Candidate
        let node: NodeIdentity
    }

    /// Whether a process has claimed a job under the leader, and the node has no candidate any more.
    func hasLostCandidates(leaderOf name: GroupName) -> Bool {
        groups[name]?.isClaimed == true && !hasCandidate(leaderOf: name)
    }

    private func hasCandidate(leaderOf name: GroupName) -> Bool {
        guard let leader = groups[name]?.leader.value else { return false }
        return candidates[name]?.values.contains(where: leader.isNode) == true
    }

    /// Of the candidates that are wanted, the one whose node has been present longest.
    private func firstCandidate(in name: GroupName, where isWanted: (Candidate) -> Bool) -> Successor? {
        let present = (candidates[name] ?? [:]).values.filter(isWanted).compactMap { candidate -> Successor? in
            guard let node = try? NodeIdentity(group: name.description, name: candidate.node), presence(of: node) != 0
            else { return nil }
            return Successor(candidate: candidate, node: node)
        }
        return present.min { (presence(of: $0.node), $0.candidate.id) < (presence(of: $1.node), $1.candidate.id) }
    }

    /// The first candidate, unless its job has just failed on the leader, and has failed on its own node too.
    func successor(in name: GroupName, avoiding failures: JobFailures) -> Successor? {
        firstCandidate(in: name) { !failures.includes($0, in: name) || !hasFailedOnLeader($0.jobName, in: name) }
    }

    /// A candidate for a job that has failed on the leader, on a node that can run the leader's other jobs too, and on which
    /// the job has not failed as well.
    func candidateForFailedJob(in name: GroupName, after failures: JobFailures) -> Successor? {
        guard let group = groups[name], let leader = group.leader.value else { return nil }
        let jobsByNode = Dictionary(grouping: (candidates[name] ?? [:]).values, by: \.node).mapValues {
            Set($0.map(\.jobName))
        }
        let kept = jobsByNode[leader.node] ?? []
        return firstCandidate(in: name) { candidate in
            !kept.contains(candidate.jobName) && hasFailedOnLeader(candidate.jobName, in: name)
                && !failures.includes(candidate, in: name) && kept.isSubset(of: jobsByNode[candidate.node] ?? [])
        }
    }

    /// - Precondition: The leader has no process for the job.
    private func hasFailedOnLeader(_ job: JobName, in name: GroupName) -> Bool {
        guard let group = groups[name], let claim = group.claims[job] else { return false }
        return group.leader.isClaimed(by: claim) && claim.value?.stopped != true
    }

    /// A candidate on the node that has lost the lead only because it had none, if no process has claimed a job since.
    func returningCandidate(in name: GroupName) -> Successor? {
        guard let group = groups[name], !group.isClaimed, !hasCandidate(leaderOf: name),
            let former = group.latestClaim?.claim.value, former.displaced == true
        else { return nil }
        return firstCandidate(in: name) { $0.node.utf8.elementsEqual(former.node.utf8) }
    }
}

extension ClusterView.Group {
    /// Whether a process has claimed any job under the present leader.
    var isClaimed: Bool { claims.values.contains(where: leader.isClaimed(by:)) }

    var latestClaim: (job: JobName, claim: Stored<Candidate>)? {
        claims.max { ($0.value.revision, $0.key) < ($1.value.revision, $1.key) }.map { ($0.key, $0.value) }
    }
}
