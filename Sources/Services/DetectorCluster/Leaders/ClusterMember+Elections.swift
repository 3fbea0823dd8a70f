import PhiAccrual

// Who leads each group.

extension ClusterMember {
    /// The leader has this long to start `phi lead` again, if the next node may run no job at all, or one that has failed there too.
    private static var timeToRestart: Duration { .seconds(15) }
    /// etcd limits the operations of a transaction. The next write deletes further claims.
    private static var maxClaimsPerWrite: Int { 10 }

    mutating func elections(_ definition: ClusterDefinition, limit: Int, at now: Instant) -> [Transaction] {
        var parts: [Transaction] = []
        for group in pendingGroups.sorted() where parts.count < limit {
            waits.lostCandidates[group] =
                view.hasLostCandidates(leaderOf: group) ? waits.lostCandidates[group] ?? now : nil
            if let election = election(in: group, definition, at: now) {
                parts.append(election)
            } else {
                pendingGroups.remove(group)
            }
        }
        return parts
    }

    /// The revision of the write gives the leader's token. Nil while the leader is present, has a token of this epoch, has not
    /// lost its candidates, and no other node has a better right to the lead.
    private func election(in name: GroupName, _ definition: ClusterDefinition, at now: Instant) -> Transaction? {
        guard let group = view.groups[name] else { return nil }
        if let leader = group.leader.value, let node = try? NodeIdentity(group: name.description, name: leader.node),
            group.present[node]?.revision == leader.since
        {
            if let since = waits.lostCandidates[name] { return passingOn(from: node, idleFor: now - since, definition) }
            let forFailedJob = view.candidateForFailedJob(in: name, after: waits.failedJobs)
            if let successor = forFailedJob ?? view.returningCandidate(in: name) {
                return handingOver(from: node, to: successor, definition)
            }
            // A snapshot may have a leader that has died since. Its owners know.
            guard view.isOutdated(group.leader), isUp(node) else { return nil }
        }
        guard let first = group.present.min(by: { ($0.value.revision, $0.key.name) < ($1.value.revision, $1.key.name) })
        else {
            let claims = group.claims.keys.sorted().prefix(Self.maxClaimsPerWrite).map { keys.claim(name, job: $0) }
            return Transaction(
                conditions: [isLeaderUnchanged(name)], operations: ([keys.leader(name)] + claims).map { .delete($0) })
        }
        return electing(first.key, definition)
    }

    /// Without a candidate anywhere, the next node in line leads, because a process that may only read etcd registers no candidate.
    /// The last claim then says that the lead may return.
    private func passingOn(from former: NodeIdentity, idleFor time: Duration, _ definition: ClusterDefinition)
        -> Transaction?
    {
        let name = GroupName(former.group)
        let hasHadTime = time >= Self.timeToRestart
        let successor = view.successor(in: name, avoiding: hasHadTime ? JobFailures() : waits.failedJobs)
        if let successor { return handingOver(from: former, to: successor, definition) }
        guard hasHadTime else { return nil }
        var write = Transaction(conditions: [isLeaderUnchanged(name)])
        if let (job, stored) = view.groups[name]?.latestClaim, var claim = stored.value {
            claim.displaced = true
            write.operations.append(.put(keys.claim(name, job: job), json: claim))
        }
        return movingToEndOfLine(former, in: write)
    }

    private func handingOver(
        from former: NodeIdentity, to successor: ClusterView.Successor, _ definition: ClusterDefinition
    )
        -> Transaction
    {
        let candidate = successor.candidate
        let claim = candidate.claim(under: record(of: successor.node, definition))
        var write = electing(successor.node, definition)
        // With this claim, the lead moves on again if that candidate has lost etcd too.
        write.operations.append(.put(keys.claim(GroupName(former.group), job: candidate.jobName), json: claim))
        return movingToEndOfLine(former, in: write)
    }

    /// The former leader stays present. It keeps the lead if one of its processes has just claimed a job.
    private func movingToEndOfLine(_ former: NodeIdentity, in transaction: Transaction) -> Transaction {
        let name = GroupName(former.group)
        var write = transaction
        write.conditions += [
            .revision(of: keys.presence(former), is: view.presence(of: former)),
            .revision(of: keys.claim(name), is: view.groups[name]?.claims[.unnamed]?.revision ?? 0),
            .unchanged(keys.namedClaims(name), since: view.revision),
        ]
        write.operations.append(.touch(keys.presence(former)))
        return write
    }

    private func electing(_ node: NodeIdentity, _ definition: ClusterDefinition) -> Transaction {
        let name = GroupName(node.group)
        let presence = view.groups[name]?.present[node] ?? Stored()
        return Transaction(
            conditions: [isLeaderUnchanged(name), .revision(of: keys.presence(node), is: presence.revision)],
            operations: [.put(keys.leader(name), json: record(of: node, definition), lease: presence.lease)])
    }

    private func record(of node: NodeIdentity, _ definition: ClusterDefinition) -> LeaderRecord {
        let presence = view.groups[GroupName(node.group)]?.present[node] ?? Stored()
        return LeaderRecord(
            node: node.name, since: presence.revision, labels: presence.value ?? [:],
            tokenOffset: definition.tokenOffset)
    }

    private func isLeaderUnchanged(_ name: GroupName) -> Transaction.Condition {
        .revision(of: keys.leader(name), is: view.groups[name]?.leader.revision ?? 0)
    }
}
