import PhiAccrual
import PhiEvents

// What an agent sends: to whom, and which counters.

extension GossipAgent {
    /// How often an agent looks through all nodes within an interval, for those to ask about.
    private static var turnsPerInterval: Int64 { 2 }
    /// Minimum number of nodes that one message may ask about.
    private static var minOverdue: Int { 16 }
    /// One in so many exchanges has a second one, with a silent node or a seed. It joins parts of a cluster that was cut.
    private static var exchangesPerReunion: Int { 20 }
    /// Quarters of an interval without a newer counter after which exchanges with other nodes come first. A wrong guess costs nothing, and
    /// after a cut no time is lost with nodes on the other side.
    private static var silentQuarters: Int64 { 6 }
    /// Maximum number of other agents that an answer names to one that joins.
    private static var referrals: Int { 2 }

    mutating func exchange(isCounterNew: Bool, at now: Instant, into effects: inout GossipEffects) {
        changes.drop(olderThan: configuration.round, at: Tick(now))
        let usesDigests = roster.isSettled(at: now) && canUseDigests
        let rest = usesDigests ? rest(at: now) : 0
        let slots = schedule.pushed(resting: rest, at: now)
        if let peer = randomPeer(at: now) {
            let kind: Push = usesDigests && roster.readers.contains(peer) ? .digest : .counters
            if rest == 0 || isCounterNew { push(kind, to: .node(peer), at: now, into: &effects) }
            guard Int.random(in: 0..<Self.exchangesPerReunion, using: &random) < slots else { return }
        }
        if let peer = lostPeer(at: now) { push(.reunion, to: peer, at: now, into: &effects) }
        if nodeCount == 0 { reachability.noteNoPeers() }
    }

    private enum Push {
        case digest, counters
        /// Counters for a peer that may have started again, and know no other agent.
        case reunion
    }

    private mutating func push(
        _ kind: Push, to peer: GossipEffects.Destination, at now: Instant, into effects: inout GossipEffects
    ) {
        var message = GossipMessage(sender: key)
        message.wantsAnswer = true
        var room = min(budget.available(at: now), GossipMessage.maximumSize) - message.size
        if kind == .digest, room > nodeCount {
            message.digest = digest()
            room -= nodeCount
        }
        if kind == .reunion {
            addNames(of: [key], to: &message, room: &room)
        } else if message.digest == nil {
            addMyself(to: &message, at: now, room: &room)
        }
        addQuestions(to: &message, at: now, room: &room)
        if message.digest == nil {
            addChanges(to: &message, except: nil, room: &room)
            addOverdue(to: &message, at: now, room: &room)
        }
        reachability.notePush(at: now)
        send(message, to: peer, into: &effects)
    }

    mutating func send(
        _ message: GossipMessage, to peer: GossipEffects.Destination, into effects: inout GossipEffects
    ) {
        guard !message.isEmpty else { return }
        var message = message
        message.readsDigests = message.digest != nil || canUseDigests
        budget.spend(message.size)
        effects.messages.append(.init(to: peer, message: message))
    }

    // MARK: Content

    /// The agent's own counter; with its name and address if the receiver may not know them.
    func addMyself(to message: inout GossipMessage, at now: Instant, room: inout Int) {
        if announcesItself(at: now) {
            addNames(of: [key], to: &message, room: &room)
        } else if room >= GossipMessage.Entry.size, message.entries.count < GossipMessage.maxEntries {
            message.entries.append(.init(key: key, counter: counter))
            room -= GossipMessage.Entry.size
        }
    }

    /// Adds names and addresses if there is any room. They may overdraw it: smaller parts would otherwise take all room before a name fits.
    func addNames(of keys: [NodeKey], to message: inout GossipMessage, room: inout Int) {
        guard room > 0 else { return }
        for new in keys.compactMap(newPeer) {
            message.newPeers.append(new)
            room -= new.size
        }
    }

    private func newPeer(_ key: NodeKey) -> GossipMessage.NewPeer? {
        if key == self.key { return .init(peer: me, counter: counter) }
        guard let number = knownNumber(of: key), let peer = directory[number] else { return nil }
        return .init(peer: peer, counter: records[number].counter)
    }

    /// Whom an agent that joins should know first: this one, of which it has only an address, and some others. With those, many agents that
    /// join at once learn each other's names from all, and not from their seed alone.
    mutating func firstContacts(for newcomer: NodeKey, at now: Instant) -> [NodeKey] {
        var contacts = [key]
        for _ in 0..<Self.referrals {
            guard let number = randomPeer(at: now) else { break }
            let other = directory.key(of: number)
            if other != newcomer, !contacts.contains(other) { contacts.append(other) }
        }
        return contacts
    }

    /// The counters that changed within the last period, the newest first.
    /// - Parameter covered: Numbers of nodes that the receiver needs nothing of.
    func addChanges(to message: inout GossipMessage, except covered: NumberSet?, room: inout Int) {
        for change in changes.latest {
            guard room >= GossipMessage.Entry.size, message.entries.count < GossipMessage.maxEntries else { return }
            let number = Int(change.number)
            // A node that changed twice is in the list twice.
            guard records[number].isKnown, records[number].changed == change.at, covered?.contains(number) != true
            else { continue }
            message.entries.append(.init(key: directory.key(of: number), counter: records[number].counter))
            room -= GossipMessage.Entry.size
        }
    }

    /// Adds old counters of nodes whose next one is overdue. A peer that has a newer one answers with it, so that no agent lacks a change
    /// that passed it by. Goodbyes and the counters of silent nodes reach all agents this way, too.
    private mutating func addOverdue(to message: inout GossipMessage, at now: Instant, room: inout Int) {
        var left = max(Self.minOverdue, message.entries.count / 2)
        for _ in 0..<recordsPerPush(forPasses: Self.turnsPerInterval) {
            guard left > 0, room >= GossipMessage.Entry.size, message.entries.count < GossipMessage.maxEntries else {
                return
            }
            turn = turn + 1 < records.count ? turn + 1 : 0
            guard isOverdue(turn, at: now) else { continue }
            message.entries.append(.init(key: directory.key(of: turn), counter: records[turn].counter))
            (left, room) = (left - 1, room - GossipMessage.Entry.size)
        }
    }

    /// How many nodes each push looks at, so that it passes through all of them this often within an interval.
    func recordsPerPush(forPasses passes: Int64) -> Int {
        let pushes = max(1, interval * Int64(configuration.fanout) / (configuration.round * passes))
        return min(records.count, records.count / Int(pushes) + 1)
    }

    func isOverdue(_ number: Int, at now: Instant) -> Bool {
        records[number].isKnown && records[number].changed.time(until: Tick(now)) > interval / 4 * 5
    }

    // MARK: Peers

    private func isSilent(_ number: Int, at now: Instant) -> Bool {
        records[number].changed.time(until: Tick(now)) > Self.silentQuarters * interval / 4
    }

    func isReachable(_ number: Int) -> Bool { records[number].isMember && directory[number]?.address != me.address }

    /// A node that is up as far as the agent knows, or any other one if it finds none.
    mutating func randomPeer(at now: Instant) -> Int? {
        guard !records.isEmpty, nodeCount > 0 else { return nil }
        var silent: Int?
        for _ in 0..<16 {
            let number = Int.random(in: records.indices, using: &random)
            guard isReachable(number) else { continue }
            if !isSilent(number, at: now) { return number }
            silent = number
        }
        if let silent { return silent }
        let start = Int.random(in: records.indices, using: &random)
        return records[start...].indices.first(where: isReachable)
            ?? records[..<start].indices.first(where: isReachable)
    }

    /// A silent node, a seed, or a former member.
    private mutating func lostPeer(at now: Instant) -> GossipEffects.Destination? {
        var seed = configuration.seeds.randomElement(using: &random).map(GossipEffects.Destination.address)
        // However many they are, they leave half of the tries to the seeds.
        if !formerMembers.isEmpty, seed == nil || Bool.random(using: &random) {
            seed = formerMembers.randomElement(using: &random).map { .address($0.known.peer.address) }
        }
        if case .address(let address) = seed, isHeard(at: address, at: now) { seed = nil }
        if seed != nil, nodeCount == 0 || Bool.random(using: &random) { return seed }
        for _ in 0..<16 where !records.isEmpty {
            let number = Int.random(in: records.indices, using: &random)
            if isReachable(number), isSilent(number, at: now) { return .node(number) }
        }
        return seed
    }

    private func isHeard(at address: String, at now: Instant) -> Bool {
        records.indices.contains { records[$0].isMember && !isSilent($0, at: now) && directory[$0]?.address == address }
    }
}
