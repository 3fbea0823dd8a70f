import PhiAccrual
import PhiEvents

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
        guard !hasLeft else { return }
        reachability.noteMessage(isAnswer: countsAsAnswer(message), at: now)
        for new in message.newPeers { learn(new, from: message.sender, at: now, into: &effects) }
        var answer = GossipMessage(sender: key)
        var room = max(
            0, min(budget.available(at: now) - configuration.maxBytes / 4, GossipMessage.maximumSize) - answer.size)
        var covered = NumberSet(upTo: 0)
        noteSilences(in: message, at: now, into: &effects)
        let unknown = merge(
            entriesOf: message, covered: &covered, answer: &answer, room: &room, at: now, into: &effects)
        let isMerged = message.digest.map { merge($0, at: now, into: &effects) }
        if isMerged == false { roster.unsettle(until: now + .nanoseconds(configuration.every)) }
        guard let sender = knownNumber(of: message.sender) else { return }
        if message.readsDigests { roster.readers.insert(sender) } else { roster.readers.remove(sender) }
        if farewell != nil {
            noteConfirmation(in: message, from: sender, at: now)
            answer.entries = goodbyes
            if message.wantsAnswer { send(answer, to: .node(sender), into: &effects) }
            return
        }
        self.answer(message.questions, in: &answer, at: now, room: &room)
        let isNewcomer = message.wantsAnswer && message.newPeers.contains { $0.peer.announcement.key == message.sender }
        let contacts = isNewcomer ? firstContacts(for: message.sender, at: now) : []
        exchangeNames(
            contacts: contacts, requested: message.requests, unknown: unknown, in: &answer, room: &room, at: now)
        if message.wantsAnswer {
            // Also if the digests differ: the sender then notices that, too.
            if isMerged != nil, canUseDigests, room > nodeCount {
                answer.digest = digest()
                room -= nodeCount
            }
            if isMerged != true || answer.digest == nil {
                if !isNewcomer { addMyself(to: &answer, at: now, room: &room) }
                changes.drop(olderThan: configuration.round, at: Tick(now))
                addChanges(to: &answer, except: covered, room: &room)
            }
        }
        send(answer, to: .node(sender), into: &effects)
    }

    /// Whether a message shows that others hear this agent, and reach it at the address that it advertises.
    ///
    /// Agents whose pushes take all their bytes answer rarely, so a push with a recent counter of this agent counts, too. One with the
    /// name of its sender does not: it may have come to the address in a `--join`.
    private func countsAsAnswer(_ message: GossipMessage) -> Bool {
        guard message.wantsAnswer else { return true }
        return !message.newPeers.contains { $0.peer.announcement.key == message.sender }
            && message.entries.contains {
                $0.key == key && $0.counter.generation == counter.generation
                    && counter.version &- $0.counter.version <= 1
            }
    }

    /// Learns the newer counters of a message, and adds those that are newer here to the answer.
    /// - Returns: The nodes whose names and addresses the agent lacks.
    private mutating func merge(
        entriesOf message: GossipMessage, covered: inout NumberSet, answer: inout GossipMessage, room: inout Int,
        at now: Instant, into effects: inout GossipEffects
    ) -> [NodeKey] {
        var unknown: [NodeKey] = []
        func correct(_ entry: GossipMessage.Entry, with known: HeartbeatCounter) {
            guard message.wantsAnswer, entry.counter < known, room >= GossipMessage.Entry.size,
                answer.entries.count < GossipMessage.maxEntries
            else { return }
            answer.entries.append(.init(key: entry.key, counter: known))
            room -= GossipMessage.Entry.size
        }
        for entry in message.silences.isEmpty ? message.entries : message.entries + message.silences.map(\.entry) {
            let number = knownNumber(of: entry.key)
            if let number, message.wantsAnswer { covered.insert(number) }
            if entry.key == key {
                defendName(against: entry.counter, at: now, into: &effects)
            } else if let known = number.map({ records[$0].counter }) ?? ended[entry.key], entry.counter <= known {
                // The sender may have missed the goodbye of a node that is forgotten here.
                if number != nil || known.isGoodbye { correct(entry, with: known) }
            } else if !isPossible(entry.counter, at: now) {
                refusals.count(.future)
            } else if let number,
                entry.counter.isGoodbye || entry.counter.generation == records[number].counter.generation
            {
                change(number, to: entry.counter, key: entry.key, at: now, into: &effects)
            } else if entry.counter.isGoodbye {
                ended.insert(entry.key, entry.counter)
            } else if number == nil, knownCount >= configuration.maxNodes {
                refusals.count(.nodeLimit)
            } else {
                unknown.append(entry.key)  // also after a new start: a node may have another address then
            }
        }
        return unknown
    }

    @inline(__always) func knownNumber(of key: NodeKey) -> Int? {
        guard let number = directory.number(of: key), number < records.count, records[number].isKnown else {
            return nil
        }
        return number
    }

    func isPossible(_ counter: HeartbeatCounter, at now: Instant) -> Bool {
        let latest = unixTime(at: now).addingSaturated(Self.clockTolerance)
        let age = latest.subtractingSaturated(Int64(counter.generation))
        return age >= 0 && (counter.isGoodbye || Int64(counter.version) / Self.maxVersionsPerSecond <= age)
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
        for key in requested where !isAboutToEnd(key, at: now) { addNames(of: [key], to: &answer, room: &left) }
        // No more than a peer with as much room could answer.
        answer.requests = Array(unknown.prefix(min((max(0, left) + 63) / 64, GossipMessage.maxRequests - 1)))
        left -= answer.requests.count * GossipMessage.requestSize
        if reserve > room { nameBudget.spend(before - left) }
        room -= before - left
    }

    // MARK: Changes

    mutating func change(
        _ number: Int, to counter: HeartbeatCounter, key: NodeKey, at now: Instant, into effects: inout GossipEffects
    ) {
        let former = records[number].counter
        if former.isGoodbye != counter.isGoodbye { nodeCount += counter.isGoodbye ? -1 : 1 }
        if counter.isGoodbye || former.generation != counter.generation {
            roster.readers.remove(number)  // it may come back with another release
            noteNewRoster(at: now)
        }
        records[number] = Record(counter: counter, changed: Tick(now))
        changes.append(Change(number: Int32(number), at: Tick(now)))
        if unheard.refresh(number), !counter.isGoodbye { return }
        effects.arrivals.append(.init(node: number, key: key, counter: counter, formerVersion: former.version))
        endWait(for: number, into: &effects)
    }

    /// The first counter of a node shows no life: it may be years old. Only a newer one is an arrival.
    private mutating func learn(
        _ new: GossipMessage.NewPeer, from sender: NodeKey, at now: Instant, into effects: inout GossipEffects
    ) {
        let newKey = new.peer.announcement.key
        guard newKey != key else { return defendName(against: new, at: now, into: &effects) }
        // A dead member may have had the address before.
        guard new.peer.address != me.address || newKey != sender else { return refusals.count(.ownAddress) }
        guard isPossible(new.counter, at: now) else { return refusals.count(.future) }
        let number = knownNumber(of: newKey)
        if let known = number.map({ records[$0].counter }) ?? ended[newKey], new.counter <= known {
            return report(known, to: new, at: now, into: &effects)
        }
        if let number {
            directory.insert(new.peer)
            return change(number, to: new.counter, key: newKey, at: now, into: &effects)
        }
        guard !new.counter.isGoodbye else { return ended.insert(newKey, new.counter) }
        guard knownCount < configuration.maxNodes else { return refusals.count(.nodeLimit) }
        changes.append(Change(number: Int32(add(new, isRestored: false, at: now)), at: Tick(now)))
    }

    /// Tells an agent that another one, or a later life, has its name. Nothing else reaches it, because all others use the newer address.
    private mutating func report(
        _ known: HeartbeatCounter, to old: GossipMessage.NewPeer, at now: Instant, into effects: inout GossipEffects
    ) {
        guard old.counter.generation < known.generation || known.isGoodbye, !old.counter.isGoodbye else { return }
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

    mutating func defendName(
        against other: HeartbeatCounter, at now: Instant, into effects: inout GossipEffects
    ) {
        guard other > counter, farewell == nil else { return }
        guard isPossible(other, at: now) else { return refusals.count(.future) }
        let (generation, isDuplicate) = names.answer(other, at: now)
        if let generation { counter = HeartbeatCounter(generation: generation, version: 1) }
        if isDuplicate { effects.findings.append(.duplicateName(generation: other.generation)) }
    }
}
