import PhiAccrual
import PhiClient
import PhiEvents

// The keys of one node: this detector's opinion, the verdicts with their events, and presence.

extension ClusterMember {
    /// Starts that a record keeps.
    private static var maxFormer: Int { 4 }

    /// When etcd is back, all detectors have written the pings that they have kept within this time.
    static var timeToShareJobs: Duration { .seconds(8) }

    /// Nil if the keys are as they should be, or if another detector has to change them.
    mutating func writes(
        for node: NodeIdentity, presenceLease: Int64, _ events: inout EventWriter, at now: Instant
    ) -> Transaction? {
        let all = view.nodes[node] ?? ClusterView.Node()
        let stored = ClusterView.Node(record: all.record, opinions: all.opinions.filter { view.isCurrent($1, of: $0) })
        if table[own: node]?.isForgotten == true, !stored.record.exists || table[own: node]?.opinion == nil {
            table[own: node] = nil
        }
        if hasDroppedAfterMissedGoodbye(node, stored.record.value) { table[own: node] = nil }
        let shard = NodeKey(of: node).firstByte
        let (nodeOwners, isWatched) = (owners[shard], shards.contains(shard))
        waits.due[node] = nil
        shards.note(need(of: node, stored, owners: nodeOwners, at: now), of: node, in: shard)
        follow(node, stored, isOwner: nodeOwners.contains(name), isWatched: isWatched, at: now)

        var own = opinion(on: node, stored.record, at: now)
        let time = events.time
        var ballot = ballot(on: node, stored, own: own, owners: nodeOwners, at: now, time: time)
        // A heartbeat may soon outdate the goodbye.
        if let own, own[0].verdict == .trusted, ballot.hasGoodbye(of: own.incarnation) {
            awaitHeartbeat(of: node, at: now)
        }
        let answers = waits.answers.answers(to: ballot.questions(to: name), about: node, at: now)
        own?.answers = answers
        let isWithdrawn = own.map { withdraws($0, on: node, stored.record, at: now) } ?? false
        if isWithdrawn { own = nil }
        if isWithdrawn || answers != nil {
            ballot = self.ballot(on: node, stored, own: own, owners: nodeOwners, at: now, time: time)
        }
        ballot.waitingLevels = waits.levelsAwaitingWitnesses(of: node, ballot, in: view, at: now)
        // Thousands of keys on the detector's lease would make each write slow.
        own?.lease = lease
        let ownKey = keys.opinion(on: node, of: name)
        var operations: [Transaction.Operation] = []
        if let own, own != stored.opinions[name]?.value {
            operations.append(.put(ownKey, json: own))
        }
        if own == nil, all.opinions[name] != nil { operations.append(.delete(ownKey)) }
        if own?.isMiss == true, !view.hasJob(node),
            stored.opinions.values.contains(where: { $0.value?.isUp == true })
        {
            hearing.noteMissOfHeardNode()
        }
        let stale = all.opinions.keys.filter { isWatched && $0 != name && stored.opinions[$0] == nil }.sorted()
        operations += stale.map { .delete(keys.opinion(on: node, of: $0)) }

        doubts.missed.note(node, by: view.hasJob(node) ? [] : ballot.detectors(missingWhatIsHeardBy: name), at: now)
        doubts.unheard.note(node, isIncluded: ballot.isUnheard && absences[node] == nil, at: now)
        absences.follow(ballot, on: node)
        let shared = isWatched ? sharedWrites(for: node, ballot, presenceLease: presenceLease, &events, at: now) : []
        func unchanged(_ detector: String) -> Transaction.Condition {
            .revision(of: keys.opinion(on: node, of: detector), is: all.opinions[detector]?.revision ?? 0)
        }
        if shared.isEmpty {
            return operations.isEmpty
                ? nil : Transaction(conditions: (stale + [name]).map(unchanged), operations: operations)
        }
        var conditions: [Transaction.Condition] = [
            .revision(of: keys.node(node), is: stored.record.revision),
            .revision(of: keys.presence(node), is: view.presence(of: node)),
            .unchanged(keys.opinions(on: node), since: view.revision),
        ]
        conditions += all.opinions.keys.map(unchanged)
        for (voter, opinion) in stored.opinions where voter != name {
            if let lease = opinion.value?.lease { conditions.append(.lease(of: keys.detector(voter), is: lease)) }
        }
        if !stored.record.exists { conditions.append(.revision(of: keys.formerLife, is: view.formerLife.revision)) }
        return Transaction(conditions: conditions, operations: operations + shared)
    }

    /// A detector that catches up drops the jobs that have left meanwhile. That is no vote to forget them: an operator's request has
    /// a record of its own.
    private func hasDroppedAfterMissedGoodbye(_ node: NodeIdentity, _ record: NodeRecord?) -> Bool {
        guard registration.since != nil, record?[0] == .left, let last = table[own: node]?.transitions[0] else {
            return false
        }
        return last.to == .forgotten && last.from != .left && last.cause == nil
    }

    /// A node may die while it has no owner. So a new owner expects the nodes that the cluster trusts, and forgets the others in time.
    private mutating func follow(
        _ node: NodeIdentity, _ stored: ClusterView.Node, isOwner: Bool, isWatched: Bool, at now: Instant
    ) {
        let trusted = stored.record.value?.verdicts.firstIndex(of: .trusted)
        let isSearched = if case .search = shards.need(of: node) { isWatched } else { false }
        if isOwner || isSearched, let trusted, table[own: node]?.isHeard != true {
            let time = timeToHear(stored.record.value?.timeouts.dropFirst(trusted).first ?? nil)
            // Again, if nothing came of it: the detector may have had no room for the node, or was made to forget it.
            let end = waits.expected[node].map { $0 + time + SelfObservation.reconnectionTime }
            if end.map({ table[own: node] == nil && absences[node] == nil && !isBefore($0, for: node, at: now) })
                ?? true
            {
                waits.expected[node] = now
                requests.append(.expect(node, within: time))
                waits.due[node] = now + time + SelfObservation.reconnectionTime
            }
        } else if waits.expected.removeValue(forKey: node) != nil {
            requests.append(.expectNoLonger(node))
        }
        let isOrphan =
            isOwner && trusted == nil && stored.record.exists && stored.opinions.isEmpty && table[own: node] == nil
        waits.orphans[node] = isOrphan ? waits.orphans[node] ?? now + retention : nil
        if let end = waits.orphans[node] { waits.due[node] = end }
        let group = GroupName(node.group)
        if let leader = view.groups[group]?.leader, view.isOutdated(leader), leader.value?.node == node.name {
            pendingGroups.insert(group)
        }
    }

    /// Whether this detector trusts the node at the level of presence, and not just because of a pause.
    func isUp(_ node: NodeIdentity) -> Bool {
        guard let level = presenceLevel, registration.isListening else { return false }
        return table[own: node]?.opinion?[level].verdict == .trusted && absences.isUp(node, level: level)
    }

    /// What the detector says about a node, as far as it has listened long enough to contradict the cluster.
    private mutating func opinion(on node: NodeIdentity, _ stored: Stored<NodeRecord>, at now: Instant) -> Opinion? {
        guard let local = table[own: node], var opinion = local.opinion else {
            return opinionOnUnheard(node, stored.value, at: now)
        }
        if let absence = absences[node] { opinion.note(absence, presenceLevel: presenceLevel) }
        // Before it joined, the detector was down, stopped, or cut off. What it concluded from that time may be out of date.
        let hasNews = local.newsAt.map { $0 > joined } ?? false
        var upToDate = hasNews ? now : joined + timeToHear(local.transitions[0]?.timeout ?? 0)
        // A job is up to date as soon as the other detectors have shared the pings that they got while etcd was away.
        if isSharedJob(node) { upToDate = connected + Self.timeToShareJobs }
        guard let record = stored.value else {
            let isEarly = opinion.isHeard && opinion[0].verdict == .suspected && isBefore(upToDate, for: node, at: now)
            return isEarly ? nil : opinion
        }
        // A start ends only once, however long ago. A probed node has no incarnation, and may be back.
        if opinion[0].verdict == .left, opinion.incarnation == record.incarnation, hasNews || record.incarnation != 0 {
            table[own: node]?.missedGoodbye = nil
            return opinion
        }
        if let began = waits.expected[node] {
            // The detector suspects an expected node at all levels at once.
            for (level, timeout) in zip(levels.indices, record.timeouts)
            where isBefore(began + timeToHear(timeout), for: node, at: now) {
                opinion.levels[level] = Opinion.AtLevel()
            }
        }
        if isNotBack(node, opinion, record, at: now) {
            for level in levels.indices { opinion.levels[level].cause = Evidence.Cause.notBack.rawValue }
        }

        guard opinion.isHeard, opinion.contradicts(record), opinion[0].verdict != .trusted else { return opinion }
        return isBefore(upToDate, for: node, at: now) ? nil : opinion
    }

    /// Trust may only mean that this detector waits longer. Without a heartbeat that overrules the verdict, it would revive the dead.
    private mutating func withdraws(
        _ own: Opinion, on node: NodeIdentity, _ stored: Stored<NodeRecord>, at now: Instant
    ) -> Bool {
        guard let local = table[own: node], let record = stored.value, own.isHeard, own.contradicts(record),
            own[0].verdict == .trusted, !own.hasProof, local.heardAtRevision < stored.revision,
            own[0].cause != Evidence.Cause.reconfigured.rawValue
        else { return false }
        table[own: node]?.awaited = local.awaited ?? (now, view.revision)
        awaitHeartbeat(of: node, at: now)
        return true
    }

    /// Asks the detector for the node's last heartbeat, and examines the node again within a second.
    private mutating func awaitHeartbeat(of node: NodeIdentity, at now: Instant) {
        requests.append(.reportSilence(node))
        waits.due[node] = now
    }

    /// The detector publishes nothing about a paused node that it expects in vain.
    private mutating func opinionOnUnheard(_ node: NodeIdentity, _ record: NodeRecord?, at now: Instant) -> Opinion? {
        guard absences[node]?.isHeard == false, let began = waits.expected[node] else { return nil }
        let missed = levels.indices.prefix { level in
            !isBefore(began + timeToHear(record?.timeouts.dropFirst(level).first ?? nil), for: node, at: now)
        }
        return Opinion(unheardAtLevels: missed.count, of: levels.count, presenceLevel: presenceLevel)
    }

    /// Whether an expected node is overdue after a goodbye that this detector missed. Those that received it may be gone.
    private mutating func isNotBack(_ node: NodeIdentity, _ opinion: Opinion, _ record: NodeRecord, at now: Instant)
        -> Bool
    {
        guard opinion[0].verdict == .suspected, opinion.incarnation == record.incarnation,
            record.verdicts.contains(.left),
            opinion[0].cause.flatMap(Evidence.Cause.init)?.outweighsGoodbye != true
        else {
            table[own: node]?.missedGoodbye = nil
            return false
        }
        if case .due(let instant) = table[own: node]?.missedGoodbye {
            return instant.map { !isBefore($0, for: node, at: now) } ?? false
        }
        table[own: node]?.missedGoodbye = .asked
        requests.append(.reportSilence(node))
        return false
    }

    /// How long a living node may take to connect and be heard.
    /// - Parameter timeout: In seconds.
    private func timeToHear(_ timeout: Double?) -> Duration {
        timeout.map { SelfObservation.reconnectionTime + Duration(secondsFromEtcd: $0) } ?? joinWithin
    }

    /// If so, the node is examined again at that instant.
    mutating func isBefore(_ instant: Instant, for node: NodeIdentity, at now: Instant) -> Bool {
        if now < instant { waits.due[node] = min(waits.due[node] ?? instant, instant) }
        return now < instant
    }

    private mutating func ballot(
        on node: NodeIdentity, _ stored: ClusterView.Node, own: Opinion?, owners: [String], at now: Instant,
        time: Timestamp
    ) -> ClusterBallot {
        var present = stored.opinions.compactMapValues(\.value)
        present[name] = own
        var ballot = ClusterBallot(
            on: node, present, owners: owners + stored.opinions.keys, in: view, levels: levels,
            heardAt: Goodbye.lastHeard(stored.record.value, table[own: node], at: now, time: time))
        let opinions = ballot.voters.compactMap(\.opinion)
        if stored.record.value?[0] == .trusted, opinions.contains(where: \.isMiss),
            !opinions.contains(where: { $0.isEstablished || $0[0].verdict == .left }),
            own == nil || isSearchOpen(stored)
        {
            // A detector that never answers, for example because it is full, must not keep a dead node trusted.
            let since = if case .search(let since) = shards.need(of: node) { since } else { now }
            let time = timeToHear(stored.record.value?.timeouts.first ?? nil) * 3
            ballot.isSearchOpen = shards.need(of: node) == nil || isBefore(since + time, for: node, at: now)
        }
        return ballot
    }

    private func sharedWrites(
        for node: NodeIdentity, _ ballot: ClusterBallot, presenceLease: Int64, _ events: inout EventWriter,
        at now: Instant
    ) -> [Transaction.Operation] {
        if ballot.record?.isForgotten == true {
            return ([keys.node(node), keys.restartNotice(node)] + levels.map { keys.verdict(on: node, level: $0) }).map
            { .delete($0) }
        }
        let isOver = ballot.record != nil && (ballot.isForgotten || waits.orphans[node].map { $0 <= now } == true)
        var (record, operations) = verdicts(on: node, ballot, isOver: isOver, &events)
        record?.heardOnlyBy = onlyListener(of: node, ballot) ?? ballot.formerOnlyListener
        let heardAt = record.flatMap { ballot.heardAt(in: $0, by: name) }
        record?.heardAt = heardAt
        if let record, record != ballot.record || !operations.isEmpty {
            operations.append(.put(keys.node(node), json: record))
        }
        guard let level = presenceLevel else { return operations }

        // A new start is a new presence, so it does not inherit the lead.
        let isPresent = view.presence(of: node) != 0
        let isTrusted = record?[level] == .trusted && !ballot.isAway(level: level)
        if isTrusted, isPresent, record?.life == ballot.record?.life { return operations }
        // After the lease of presence has ended, a verdict alone may be out of date.
        if isTrusted, isUp(node), let local = table[own: node],
            ballot.voters.contains(where: { $0.name == name && $0.opinion?[level].verdict == .trusted })
        {
            return operations + [.put(keys.presence(node), json: local.labels, lease: presenceLease)]
        }
        return operations + (isPresent ? [.delete(keys.presence(node))] : [])
    }

    /// The time of a hold counts as a part of the outage. But if the cluster had no hold, this detector may have been cut off.
    private func withoutOwnHold(_ evidence: TransitionMessage) -> TransitionMessage {
        guard let hold = evidence.hold, view.holds.isEmpty, table.lastCommonHold < hold.began else { return evidence }
        var evidence = evidence
        evidence.hold = nil
        return evidence
    }

    /// The record after the verdicts that this detector can explain, and their events.
    private func verdicts(
        on node: NodeIdentity, _ ballot: ClusterBallot, isOver: Bool, _ events: inout EventWriter
    ) -> (NodeRecord?, [Transaction.Operation]) {
        let local = table[own: node]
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
                let notice = events.restart(of: node, from: old, to: record, as: local, motion.votes)
                operations.append(.put(keys.restartNotice(node), notice))
            }
        }
        for (level, before) in record.verdicts.enumerated() {
            guard
                let motion = isOver
                    ? ballot.forgetting(level: level) : ballot.motion(on: record.incarnation, level: level),
                isOver || motion.authors.contains(name), motion.verdict != before,
                // The detector that received the goodbye may have lost its vote. The goodbye of a job reaches all detectors.
                before != .left || motion.verdict != .suspected || record.life != ballot.record?.life
                    || motion.votes.agreeing.contains(where: \.outweighsGoodbye)
                    || isSharedJob(node) || ballot.isBackAfterGoodbye || level > 0 && record[0] != .left,
                // A detector that has not reached a later level yet has no news of the node.
                level == 0 || before == .new || motion.verdict != .trusted || record[0] == .trusted
            else { continue }
            let evidence = local?.transitions[level]?.message.map(withoutOwnHold)
            record.verdicts[level] = motion.verdict
            if level == 0 { record.leftAt = motion.verdict == .left ? events.time.unixNanoseconds : nil }
            record.timeouts[level] = evidence?.threshold.seconds ?? record.timeouts[level]
            let event = events.transition(
                of: node, from: before, to: record, motion, evidence: evidence, labels: local?.labels ?? [:])
            operations.append(.put(keys.verdict(on: node, level: levels[level]), event))
        }
        // The node's own keys are deleted next. This notice stays for a subscriber that is away.
        if isOver, ballot.record?[0] == .suspected, ballot.forgetting(level: 0).causeOfForgetting == nil {
            operations.append(
                events.put(NodeNotice(.forgotten, node, labels: local?.labels ?? [:]), after: view.revision, in: keys))
        }
        return (operations.isEmpty ? ballot.record : record, operations)
    }
}

extension UInt32 {
    fileprivate var successor: UInt32 { self == .max ? self : self + 1 }
}
