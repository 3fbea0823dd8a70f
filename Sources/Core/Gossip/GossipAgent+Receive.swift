import HeartbeatProtocol
import PhiAccrual

// What an agent learns from a message, and answers.

extension GossipAgent {
    /// A counter of a later time than this is refused: no node of a cluster has such a clock.
    private static var clockTolerance: Int64 { 86_400 }  // s
    /// No agent raises its counter more often.
    private static var maxVersionsPerSecond: Int64 { 10 }
    /// What is left of the largest message after all counters, less the names that overdraw it.
    private static var maxNameBytes: Int { 24_000 }

    package mutating func receive(_ message: GossipMessage, at now: Instant, into effects: inout GossipEffects) {
        if message.sender == key {
            // Its own message, or one of another agent with its name.
            for entry in message.entries where entry.key == key {
                defendName(against: entry.counter, at: now, into: &effects)
            }
            for new in message.newPeers { defendName(against: new, at: now, into: &effects) }
            return refusals.count(.ownAddress)
        }
        lastMessage = now
        for new in message.newPeers { learn(new, at: now, into: &effects) }
        var answer = GossipMessage(sender: key)
        var room = max(
            0, min(budget.available(at: now) - configuration.maxBytes / 4, GossipMessage.maximumSize) - answer.size)
        var unknown: [NodeKey] = []
        var covered = NumberSet(upTo: message.wantsAnswer ? records.count : 0)
        noteSilences(in: message, into: &effects)
        for entry in message.silences.isEmpty ? message.entries : message.entries + message.silences.map(\.entry) {
            guard let number = knownNumber(of: entry.key) else {
                if entry.key == key {
                    defendName(against: entry.counter, at: now, into: &effects)
                } else if knownCount >= configuration.maxNodes {
                    refusals.count(.nodeLimit)
                } else if !entry.counter.isGoodbye, !ended.covers(entry.key, entry.counter) {
                    request(entry, in: &unknown, at: now)
                }
                continue
            }
            covered.insert(number)
            let known = records[number].counter
            if entry.counter > known {
                guard isPossible(entry.counter, at: now) else {
                    refusals.count(.future)
                    continue
                }
                if entry.counter.generation > known.generation, !entry.counter.isGoodbye {
                    // After a new start, a node may have another address.
                    request(entry, in: &unknown, at: now)
                } else {
                    change(number, to: entry.counter, key: entry.key, at: now, into: &effects)
                }
            } else if message.wantsAnswer, entry.counter < known, room >= GossipMessage.Entry.size {
                answer.entries.append(.init(key: entry.key, counter: known))
                room -= GossipMessage.Entry.size
            }
        }
        self.answer(message.questions, in: &answer, at: now, room: &room)
        let isNewcomer = message.wantsAnswer && message.newPeers.contains { $0.peer.announcement.key == message.sender }
        let contacts = isNewcomer ? firstContacts(for: message.sender, at: now) : []
        exchangeNames(
            contacts: contacts, requested: message.requests, unknown: unknown, in: &answer, room: &room, at: now)
        if message.wantsAnswer {
            changes.drop(olderThan: configuration.round, at: Tick(now))
            if !isNewcomer { addMyself(to: &answer, at: now, room: &room) }
            addChanges(to: &answer, except: covered, room: &room)
        }
        guard let sender = knownNumber(of: message.sender) else { return }
        send(answer, to: .node(sender), into: &effects)
    }

    @inline(__always) func knownNumber(of key: NodeKey) -> Int? {
        guard let number = directory.number(of: key), number < records.count, records[number].isKnown else {
            return nil
        }
        return number
    }

    private func isPossible(_ counter: HeartbeatCounter, at now: Instant) -> Bool {
        let latest = unixTime(at: now).addingSaturated(Self.clockTolerance)
        let age = latest.subtractingSaturated(Int64(counter.generation))
        return age >= 0 && (counter.isGoodbye || Int64(counter.version) / Self.maxVersionsPerSecond <= age)
    }

    private mutating func request(_ entry: GossipMessage.Entry, in unknown: inout [NodeKey], at now: Instant) {
        if isPossible(entry.counter, at: now) { unknown.append(entry.key) } else { refusals.count(.future) }
    }

    /// Adds the names that the peer lacks, and requests those that this agent lacks. If counters leave no room, it uses `nameBudget`.
    private mutating func exchangeNames(
        contacts: [NodeKey], requested: [NodeKey], unknown: [NodeKey], in answer: inout GossipMessage, room: inout Int,
        at now: Instant
    ) {
        guard !(contacts.isEmpty && requested.isEmpty && unknown.isEmpty) else { return }
        let reserve = nameBudget.available(at: now)
        let before = min(max(room, reserve), Self.maxNameBytes)
        var left = before
        addNames(of: contacts, to: &answer, room: &left)
        for key in requested { addNames(of: [key], to: &answer, room: &left) }
        // No more than a peer with as much room could answer.
        answer.requests = Array(unknown.prefix(min((max(0, left) + 63) / 64, GossipMessage.maxRequests)))
        left -= answer.requests.count * GossipMessage.requestSize
        if reserve > room { nameBudget.spend(before - left) }
        room -= before - left
    }

    // MARK: Changes

    private mutating func change(
        _ number: Int, to counter: HeartbeatCounter, key: NodeKey, at now: Instant, into effects: inout GossipEffects
    ) {
        if records[number].counter.isGoodbye != counter.isGoodbye { nodeCount += counter.isGoodbye ? -1 : 1 }
        records[number] = Record(counter: counter, changed: Tick(now))
        changes.append(Change(number: Int32(number), at: Tick(now)))
        effects.arrivals.append(.init(node: number, key: key, counter: counter))
    }

    /// The first counter of a node shows no life: it may be years old. Only a newer one is an arrival.
    private mutating func learn(_ new: GossipMessage.NewPeer, at now: Instant, into effects: inout GossipEffects) {
        let newKey = new.peer.announcement.key
        guard newKey != key else { return defendName(against: new, at: now, into: &effects) }
        guard new.peer.address != me.address else { return refusals.count(.ownAddress) }
        guard isPossible(new.counter, at: now) else { return refusals.count(.future) }
        if let number = knownNumber(of: newKey) {
            guard new.counter > records[number].counter else {
                return report(records[number].counter, to: new, at: now, into: &effects)
            }
            directory.insert(new.peer)
            return change(number, to: new.counter, key: newKey, at: now, into: &effects)
        }
        guard !new.counter.isGoodbye, !ended.covers(newKey, new.counter) else { return }
        guard knownCount < configuration.maxNodes else { return refusals.count(.nodeLimit) }
        let number = directory.insert(new.peer)
        growRecords()
        records[number] = Record(counter: new.counter, changed: Tick(now))
        changes.append(Change(number: Int32(number), at: Tick(now)))
        (nodeCount, knownCount) = (nodeCount + 1, knownCount + 1)
    }

    /// Tells an agent that another one, or a later life, has its name. Nothing else reaches it, because all others use the newer address.
    private mutating func report(
        _ known: HeartbeatCounter, to old: GossipMessage.NewPeer, at now: Instant, into effects: inout GossipEffects
    ) {
        guard old.counter.generation < known.generation, !old.counter.isGoodbye else { return }
        var message = GossipMessage(sender: key)
        message.entries = [.init(key: old.peer.announcement.key, counter: known)]
        guard budget.available(at: now) >= message.size else { return }
        send(message, to: .address(old.peer.address), into: &effects)
    }

    // MARK: The agent's own name

    private mutating func defendName(
        against new: GossipMessage.NewPeer, at now: Instant, into effects: inout GossipEffects
    ) {
        if new.peer.announcement.key == key { defendName(against: new.counter, at: now, into: &effects) }
    }

    private mutating func defendName(
        against other: HeartbeatCounter, at now: Instant, into effects: inout GossipEffects
    ) {
        guard other > counter else { return }
        guard isPossible(other, at: now) else { return refusals.count(.future) }
        let (generation, isDuplicate) = names.answer(other, at: now)
        if let generation { counter = HeartbeatCounter(generation: generation, version: 1) }
        if isDuplicate { effects.findings.append(.duplicateName(generation: other.generation)) }
    }

    // MARK: Survey

    /// Counts the nodes that are up, adapts the interval to them, and forgets those that were silent for long.
    mutating func survey(at now: Instant) {
        var present = 0
        for number in records.indices where records[number].isKnown {
            let silence = records[number].changed.time(until: Tick(now))
            let isGoodbye = records[number].counter.isGoodbye
            if silence > min(configuration.retention, isGoodbye ? Self.retentionOfGoodbyes : Self.maxRetention) {
                forget(number)
            } else if !isGoodbye, silence < Self.presentIntervals * interval {
                present += 1
            }
        }
        interval = Self.interval(for: present, configuration, now: interval)
    }

    /// A node that was silent for longer needs no bytes.
    private static var presentIntervals: Int64 { 8 }
    /// Far less than `Tick` can measure.
    private static var maxRetention: Int64 { 30 * 86_400_000_000_000 }  // ns
    /// In this time every agent has learned of a goodbye.
    private static var retentionOfGoodbyes: Int64 { 600_000_000_000 }  // ns

    private mutating func forget(_ number: Int) {
        guard let peer = directory[number] else { return }
        if !records[number].counter.isGoodbye { nodeCount -= 1 }
        knownCount -= 1
        ended.insert(peer.announcement.key, records[number].counter)
        records[number] = Record()
        directory.remove(number)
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
