/// When and why one level suspects a node that stays silent.
struct Deadline {
    /// The reading of the node's clock at which its time is up, if its connection stays open.
    var limit: Duration
    /// When its time is up. Users see this instant.
    var expiry: Instant
    /// When the level suspects the node. It is later than `expiry` while a pause, a hold, or other observers delay that.
    var suspicion: Instant
    var cause: Evidence.Cause
}

extension SilenceClocks {
    /// When the state of the node changes next if it stays silent.
    func nextChange(_ slot: Int, in nodes: NodeTable, at now: Instant) -> Instant {
        if let pause = nodes.coldStates[slot].pause { return pause.until }
        let end = min(endOfRetention(slot, in: nodes, at: now), silentAgainAt(slot, in: nodes, at: now))
        let level = nodes[slot].state.firstUnsuspectedLevel
        guard level < nodes.levelCount, let next = deadline(slot, level, in: nodes, at: now) else { return end }
        return min(end, next.suspicion)
    }
}
