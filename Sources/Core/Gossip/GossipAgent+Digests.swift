import PhiAccrual

// Exchanges of digests. Each reconciles all counters, so an agent knows when it lacks none, and can rest.

extension GossipAgent {
    var canUseDigests: Bool { farewell == nil && configuration.allowsDigests(among: nodeCount + 1) }

    /// For how long the agent needs to push nothing, in nanoseconds: until a counter is due, if it has a recent one of each member
    /// that is up. Members that read no digests depend on its pushes.
    func rest(at now: Instant) -> Int64 {
        var longest: Int64?
        for number in records.indices where records[number].isMember && isPresent(number, at: now) {
            let silence = records[number].changed.time(until: Tick(now))
            guard silence < interval / 2, roster.readers.contains(number) else { return 0 }
            longest = max(longest ?? 0, silence)
        }
        return longest.map { interval - $0 } ?? 0
    }

    mutating func digest() -> GossipDigest {
        let order = order()
        var digest = GossipDigest()
        digest.marks.reserveCapacity(order.count)
        for number in order {
            digest.append(entry(of: number), readsDigests: number == Roster.me || roster.readers.contains(Int(number)))
        }
        return digest
    }

    /// Learns the newer counters of a digest.
    /// - Returns: False if the sender knows other members, or counters that are far from those of this agent.
    mutating func merge(_ digest: GossipDigest, at now: Instant, into effects: inout GossipEffects) -> Bool {
        guard digest.marks.count == nodeCount + 1, farewell == nil else { return false }
        let order = order()
        var checksum: UInt64 = 0
        for (index, number) in order.enumerated() {
            var entry = entry(of: number)
            entry.counter = digest.counter(at: index, near: entry.counter)
            checksum &+= GossipDigest.hash(entry)
        }
        guard checksum == digest.checksum else { return false }
        for (index, number) in order.enumerated() {
            let known = entry(of: number)
            let counter = digest.counter(at: index, near: known.counter)
            if number == Roster.me {
                defendName(against: counter, at: now, into: &effects)
                continue
            }
            if digest.readsDigests(at: index) { roster.readers.insert(Int(number)) }
            guard counter > known.counter, isPossible(counter, at: now) else { continue }
            change(Int(number), to: counter, key: known.key, at: now, into: &effects)
        }
        return true
    }

    /// A member came, left, or began another generation.
    mutating func noteNewRoster(at now: Instant) {
        roster.order = nil
        roster.unsettle(until: now + .nanoseconds(configuration.every))
        revision &+= 1
    }

    private mutating func order() -> [Int32] {
        if let order = roster.order { return order }
        let members = records.indices.filter { records[$0].isMember }.map { Int32($0) } + [Roster.me]
        let order = members.sorted { entry(of: $0).key.rawValue < entry(of: $1).key.rawValue }
        roster.order = order
        return order
    }

    @inline(__always) private func entry(of number: Int32) -> GossipMessage.Entry {
        if number == Roster.me { return .init(key: key, counter: counter) }
        return .init(key: directory.key(of: Int(number)), counter: records[Int(number)].counter)
    }
}
