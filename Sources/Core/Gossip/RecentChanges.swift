/// Which counters changed lately, in order.
struct RecentChanges: Sendable {
    private var changes: [GossipAgent.Change] = []
    private var first = 0

    var latest: ReversedCollection<ArraySlice<GossipAgent.Change>> { changes[first...].reversed() }

    mutating func append(_ change: GossipAgent.Change) { changes.append(change) }

    /// Drops those that are older than `time` nanoseconds.
    mutating func drop(olderThan time: Int64, at now: Tick) {
        while first < changes.count, changes[first].at.time(until: now) > time { first += 1 }
        guard first > changes.count / 2 else { return }
        changes.removeFirst(first)
        first = 0
    }
}
