import PhiAccrual
import PhiEvents

// How members come, are kept over a restart, and are forgotten.

extension GossipAgent {
    /// A node that was silent for longer needs no bytes.
    static var presentIntervals: Int64 { 8 }
    /// The counter of a member that is up has risen by then.
    private static var unheardIntervals: Int64 { 3 }
    /// Far less than `Tick` can measure.
    private static var maxRetention: Int64 { 30 * 86_400_000_000_000 }  // ns
    /// In this time every agent has learned of a goodbye.
    private static var retentionOfGoodbyes: Int64 { 600_000_000_000 }  // ns

    func isPresent(_ number: Int, at now: Instant) -> Bool {
        records[number].changed.time(until: Tick(now)) < Self.presentIntervals * interval
    }

    @discardableResult
    mutating func add(_ new: GossipMessage.NewPeer, isRestored: Bool, at now: Instant) -> Int {
        let number = directory.insert(new.peer)
        restore(new.counter, of: number, at: now)
        unheard.insert(number, isRestored: isRestored, at: now)
        noteNewRoster(at: now)
        return number
    }

    /// Counts the silence of a member from before this agent knew it. Otherwise agents that start would keep a dead one for ever.
    mutating func backdate(_ number: Int, silence: Int64, at now: Instant) {
        guard silence > records[number].changed.time(until: Tick(now)) else { return }
        records[number].changed = Tick(now - .nanoseconds(min(silence, Self.maxRetention)))
    }

    /// Whether a member is forgotten so soon that no peer could tell a newcomer how long it has been silent.
    func isAboutToEnd(_ key: NodeKey, at now: Instant) -> Bool {
        guard let number = knownNumber(of: key), !isPresent(number, at: now) else { return false }
        let left = min(configuration.retention, Self.maxRetention) - records[number].changed.time(until: Tick(now))
        return left < Self.presentIntervals * interval
    }

    mutating func reportUnheard(at now: Instant, into effects: inout GossipEffects) {
        for number in unheard.dequeue(unheardSince: now - .nanoseconds(Self.unheardIntervals * interval)) {
            if let peer = directory[number] { effects.findings.append(.expected(peer.announcement)) }
        }
    }

    mutating func endWait(for number: Int, into effects: inout GossipEffects) {
        guard unheard.remove(number), let peer = directory[number] else { return }
        effects.findings.append(.expectedNoLonger(peer.announcement.identity))
    }

    // MARK: Restarts

    package func saved(at now: Instant) -> SavedMembers {
        var saved = SavedMembers()
        saved.ended = ended.entries
        let timeLeaving = farewell.map { Tick($0.start).time(until: Tick(now)) } ?? -1
        for (number, record) in records.enumerated() where record.isKnown {
            guard let peer = directory[number] else { continue }
            let silence = record.changed.time(until: Tick(now))
            if !record.isMember { saved.ended.append(.init(key: peer.announcement.key, counter: record.counter)) }
            // If all agents stop at once, each gets the goodbyes of all others, and none would have an address.
            guard record.isMember || silence <= timeLeaving else { continue }
            let changed = unixTime(at: now) - silence / 1_000_000_000
            saved.members.append(.init(known: .init(peer: peer, counter: record.counter), changed: changed))
        }
        if !reachability.wasAnswered {
            saved.members += formerMembers.filter { knownNumber(of: $0.known.peer.announcement.key) == nil }
        }
        return saved
    }

    /// Continues an earlier run. A member that left, or whose retention is over, is only an address to join through.
    /// - Returns: The members that the detector may expect from its start.
    package mutating func restore(_ saved: SavedMembers, at now: Instant) -> [NodeIdentity] {
        for entry in saved.ended { ended.insert(entry.key, entry.counter) }
        var restored: [NodeIdentity] = []
        for member in saved.members {
            let (peer, seconds) = (member.known.peer, unixTime(at: now).subtractingSaturated(member.changed))
            guard peer.announcement.key != key, knownNumber(of: peer.announcement.key) == nil,
                knownCount < configuration.maxNodes
            else { continue }
            let isRetained = seconds < min(configuration.retention, Self.maxRetention) / 1_000_000_000
            if isRetained, !member.known.counter.isGoodbye {
                let number = add(member.known, isRestored: true, at: now)
                backdate(number, silence: max(0, seconds) * 1_000_000_000, at: now)
                restored.append(peer.announcement.identity)
            } else if peer.address != me.address {
                formerMembers.append(member)
            }
        }
        return restored
    }

    // MARK: Forgetting

    /// Forgets a member that the detector has forgotten. Only a newer counter brings it back.
    package mutating func forget(_ key: NodeKey, at now: Instant, into effects: inout GossipEffects) {
        guard let number = knownNumber(of: key), records[number].isMember else { return }
        forget(number, at: now, into: &effects)
    }

    private mutating func forget(_ number: Int, at now: Instant, into effects: inout GossipEffects) {
        endWait(for: number, into: &effects)
        if records[number].isMember {
            nodeCount -= 1
            noteNewRoster(at: now)
        }
        knownCount -= 1
        ended.insert(directory.key(of: number), records[number].counter)
        records[number] = Record()
        roster.readers.remove(number)
        directory.remove(number)
    }

    /// Counts the nodes that are up, adapts the interval to them, and forgets those that were silent for long.
    mutating func survey(at now: Instant, into effects: inout GossipEffects) {
        var present = 0
        for number in records.indices where records[number].isKnown {
            let silence = records[number].changed.time(until: Tick(now))
            let isGoodbye = records[number].counter.isGoodbye
            if silence > min(configuration.retention, isGoodbye ? Self.retentionOfGoodbyes : Self.maxRetention) {
                forget(number, at: now, into: &effects)
            } else if !isGoodbye, isPresent(number, at: now) {
                present += 1
            }
        }
        interval = Self.interval(for: present, configuration, now: interval)
    }

    /// How often an agent raises its counter so that it can forward those of all others. It grows in steps, so that a node that joins or
    /// leaves rarely changes it.
    static func interval(for nodes: Int, _ configuration: Configuration, now: Int64) -> Int64 {
        // Each change goes to `fanout` peers. Answers, questions, and headers take about a quarter more.
        let bytes = Double(nodes * GossipMessage.Entry.size * configuration.fanout) * 1.25
        let ratio = bytes / Double(max(1, configuration.maxBytes)) * 1e9 / Double(configuration.every)
        var step = 1.0
        while step < ratio { step *= 1.25 }
        let needed = Int64(saturating: step * Double(configuration.every))
        // Back only if there is room to spare.
        return needed < now && ratio * Double(configuration.every) > 0.7 * Double(now) ? now : needed
    }
}
