import HeartbeatProtocol
import PhiAccrual
import PhiClient

// The keys of one node: this detector's opinion, the verdicts with their events, and presence.

extension ClusterMember {
    /// Starts that a record keeps.
    private static var maxFormer: Int { 4 }

    /// Nil if the keys are as they should be, or if another detector has to change them.
    mutating func writes(
        for node: NodeIdentity, _ definition: ClusterDefinition, _ events: inout EventWriter, at now: Instant
    ) -> Transaction? {
        let stored = view.nodes[node] ?? ClusterView.Node()
        if locals[node]?.isForgotten == true, !stored.record.exists || locals[node]?.opinion == nil {
            locals[node] = nil
        }
        let nodeOwners = owners[NodeKey(of: node).firstByte]
        due[node] = nil
        follow(node, stored, isOwner: nodeOwners.contains(name), at: now)
        let (own, ownKey) = (opinion(on: node, stored.record, at: now), keys.opinion(on: node, of: name))
        var operations: [Transaction.Operation] = []
        if let own, own != stored.opinions[name]?.value { operations.append(.put(ownKey, json: own, lease: lease)) }
        if own == nil, stored.opinions[name] != nil { operations.append(.delete(ownKey)) }

        let ballot = ballot(on: node, stored, own: own, owners: nodeOwners)
        let shared = isWatched(node) ? sharedWrites(for: node, ballot, definition, &events, at: now) : []
        if shared.isEmpty {
            let unchanged = Transaction.Condition.revision(of: ownKey, is: stored.opinions[name]?.revision ?? 0)
            return operations.isEmpty ? nil : Transaction(conditions: [unchanged], operations: operations)
        }
        var conditions: [Transaction.Condition] = [
            .revision(of: keys.node(node), is: stored.record.revision),
            .revision(of: keys.presence(node), is: view.presence(of: node)),
            .unchanged(keys.opinions(on: node), since: view.revision),
        ]
        conditions += stored.opinions.map { .revision(of: keys.opinion(on: node, of: $0), is: $1.revision) }
        if !stored.record.exists { conditions.append(.revision(of: keys.formerLife, is: view.formerLife.revision)) }
        return Transaction(conditions: conditions, operations: operations + shared)
    }

    /// A node may die while it has no owner. So a new owner expects the nodes that the cluster trusts, and forgets the others in time.
    private mutating func follow(_ node: NodeIdentity, _ stored: ClusterView.Node, isOwner: Bool, at now: Instant) {
        let trusted = stored.record.value?.verdicts.firstIndex(of: .trusted)
        if isOwner, let trusted, locals[node]?.isHeard != true {
            let time = timeToHear(stored.record.value?.timeouts.dropFirst(trusted).first ?? nil)
            // Again, if nothing came of it: the detector may have had no room for the node, or was made to forget it.
            let end = expected[node].map { $0 + time + SelfObservation.reconnectionTime }
            if end.map({ locals[node] == nil && !isBefore($0, for: node, at: now) }) ?? true {
                expected[node] = now
                requests.append(.expect(node, within: time))
                due[node] = now + time + SelfObservation.reconnectionTime
            }
        } else if expected.removeValue(forKey: node) != nil {
            requests.append(.expectNoLonger(node))
        }
        let isOrphan =
            isOwner && trusted == nil && stored.record.exists && stored.opinions.isEmpty && locals[node] == nil
        orphans[node] = isOrphan ? orphans[node] ?? now + retention : nil
        if let end = orphans[node] { due[node] = end }
    }

    /// What the detector says about a node, as far as it has listened long enough to contradict the cluster.
    private mutating func opinion(on node: NodeIdentity, _ stored: Stored<NodeRecord>, at now: Instant) -> Opinion? {
        guard let local = locals[node], var opinion = local.opinion else { return nil }
        guard let record = stored.value else { return opinion }
        if let began = expected[node] {
            // The detector suspects an expected node at all levels at once.
            for (level, timeout) in zip(levels.indices, record.timeouts)
            where isBefore(began + timeToHear(timeout), for: node, at: now) {
                opinion.levels[level] = Opinion.AtLevel()
            }
        }

        guard opinion.isHeard, opinion.contradicts(record) else { return opinion }
        if opinion[0].verdict == .trusted {
            // Trust may only mean that this detector waits longer. Without a heartbeat since the verdict, it would revive the dead.
            guard local.heardAtRevision < stored.revision else { return opinion }
            locals[node]?.awaited = local.awaited ?? (now, view.revision)
            requests.append(.reportHeartbeat(node))
            due[node] = now
            return nil
        }
        // Before its present lease, the detector was down, stopped, or cut off. Its suspicions of that time may be out of date.
        return isBefore(leaseBegan + timeToHear(local.transitions[0]?.threshold.seconds ?? 0), for: node, at: now)
            ? nil : opinion
    }

    /// How long a living node may take to connect and be heard.
    /// - Parameter timeout: In seconds.
    private func timeToHear(_ timeout: Double?) -> Duration {
        timeout.map { SelfObservation.reconnectionTime + .nanoseconds(Int64(saturating: min(max(0, $0), 1e8) * 1e9)) }
            ?? joinWithin
    }

    /// If so, the node is examined again at that instant.
    private mutating func isBefore(_ instant: Instant, for node: NodeIdentity, at now: Instant) -> Bool {
        if now < instant { due[node] = min(due[node] ?? instant, instant) }
        return now < instant
    }

    /// With this detector's present opinion, which is written together with what follows from it.
    private func ballot(on node: NodeIdentity, _ stored: ClusterView.Node, own: Opinion?, owners: [String])
        -> ClusterBallot
    {
        let group = GroupName(node.group)
        var voters = Set(owners + stored.opinions.keys + (own == nil ? [] : [name])).sorted().map { voter in
            let absence: Votes.Absence? =
                switch view.detectors[voter]?.value {
                case nil: .silent
                case let detector? where !detector.isListening: .notListening
                case let detector?: detector.isHolding(group) ? .hold : nil
                }
            return ClusterBallot.Voter(
                name: voter, absence: absence, opinion: voter == name ? own : stored.opinions[voter]?.value)
        }
        // If all hold, none decides alone, and what they do publish still counts: goodbyes, restarts, deaths in groups that are heard.
        if !voters.contains(where: { $0.absence == nil }) {
            for index in voters.indices where voters[index].absence == .hold { voters[index].absence = nil }
        }
        return ClusterBallot(voters: voters, record: stored.record.value, levels: levels)
    }

    private func sharedWrites(
        for node: NodeIdentity, _ ballot: ClusterBallot, _ definition: ClusterDefinition, _ events: inout EventWriter,
        at now: Instant
    ) -> [Transaction.Operation] {
        if ballot.record?.isForgotten == true {
            return ([keys.node(node), keys.restartNotice(node)] + levels.map { keys.verdict(on: node, level: $0) }).map
            { .delete($0) }
        }
        let isOver = ballot.record != nil && (ballot.isForgotten || orphans[node].map { $0 <= now } == true)
        var (record, operations) = verdicts(on: node, ballot, isOver: isOver, &events)
        if let record, !operations.isEmpty { operations.append(.put(keys.node(node), json: record)) }
        guard let level = definition.presence.flatMap(levels.firstIndex) else { return operations }

        // A new start is a new presence, so it does not inherit the lead.
        let isPresent = view.presence(of: node) != 0
        if record?[level] == .trusted, isPresent, record?.life == ballot.record?.life { return operations }
        // After the lease of presence has ended, a verdict alone may be out of date.
        if record?[level] == .trusted, registration.isListening, let local = locals[node],
            ballot.voters.contains(where: { $0.name == name && $0.opinion?[level].verdict == .trusted })
        {
            return operations + [.put(keys.presence(node), json: local.labels, lease: definition.presenceLease)]
        }
        return operations + (isPresent ? [.delete(keys.presence(node))] : [])
    }

    /// The record after the verdicts that this detector can explain, and their events.
    private func verdicts(
        on node: NodeIdentity, _ ballot: ClusterBallot, isOver: Bool, _ events: inout EventWriter
    ) -> (NodeRecord?, [Transaction.Operation]) {
        let local = locals[node]
        guard isOver || local?.opinion != nil else { return (ballot.record, []) }
        var record =
            ballot.record
            ?? NodeRecord(
                incarnation: local?.opinion?.incarnation ?? 0, life: (view.formerLife.value ?? 0).successor,
                verdicts: [])
        record.verdicts = levels.indices.map { record[$0] }
        record.timeouts = levels.indices.map { record.timeouts.dropFirst($0).first ?? nil }
        var operations: [Transaction.Operation] = []
        if let (incarnation, motion) = ballot.newStart {
            guard motion.authors.contains(name) else { return (ballot.record, []) }
            let old = exchange(&record.incarnation, with: incarnation)
            if ballot.record != nil, old != 0 {
                (record.life, record.former) = (record.life.successor, (record.former + [old]).suffix(Self.maxFormer))
                let notice = events.restart(of: node, from: old, to: record, labels: local?.labels ?? [:], motion.votes)
                operations.append(.put(keys.restartNotice(node), notice))
            }
        }
        for (level, before) in record.verdicts.enumerated() {
            guard
                let motion = isOver
                    ? ballot.forgetting(level: level) : ballot.motion(on: record.incarnation, level: level),
                isOver || motion.authors.contains(name), motion.verdict != before,
                // The detector that received the goodbye may have lost its vote.
                before != .left || motion.verdict != .suspected || record.life != ballot.record?.life
                    || motion.votes.agreeing.contains(where: \.outweighsGoodbye),
                // A detector that has not reached a later level yet has no news of the node.
                level == 0 || before == .new || motion.verdict != .trusted || record[0] == .trusted
            else { continue }
            let evidence = local?.transitions[level]
            record.verdicts[level] = motion.verdict
            record.timeouts[level] = evidence?.threshold.seconds ?? record.timeouts[level]
            let event = events.transition(
                of: node, from: before, to: record, motion, evidence: evidence, labels: local?.labels ?? [:])
            operations.append(.put(keys.verdict(on: node, level: levels[level]), event))
        }
        return (operations.isEmpty ? ballot.record : record, operations)
    }
}

extension UInt32 {
    fileprivate var successor: UInt32 { self == .max ? self : self + 1 }
}
