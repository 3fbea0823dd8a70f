/// The part of a node's state that decides whether it must be persisted again. It is far cheaper to get than the state's bytes.
package struct NodeOutline: Sendable {
    package let slot: Int
    package let key: NodeKey
    /// A hash of what a restart must know exactly, such as verdicts, pauses, and the runs of a job. It is valid only in this process.
    package let facts: Int
    /// Whether the node is overdue or awaited, and its clock runs towards a suspicion.
    package let isCountingDown: Bool
    package let lastArrival: Instant
    /// Zero if it is unknown, and for a job.
    package let interval: Duration
    /// The timeouts of the first and the last level in nanoseconds; 0 without one.
    package let timeouts: (first: Int64, last: Int64)
}

extension Inspector {
    /// The named nodes in at most `limit` slots from `cursor` on, and the next cursor; nil after the last slot.
    package func outlines(from cursor: Int, limit: Int, at now: Instant) -> (page: [NodeOutline], next: Int?) {
        let (slots, next) = nodes.page(from: cursor, limit: limit)
        return (slots.filter { nodes.coldStates[$0].identity != nil }.map { outline(ofSlot: $0, at: now) }, next)
    }

    package func outline(of key: NodeKey, at now: Instant) -> NodeOutline? {
        nodes.slot(of: key).map { outline(ofSlot: $0, at: now) }
    }

    private func outline(ofSlot slot: Int, at now: Instant) -> NodeOutline {
        let node = nodes[slot]
        let lastLevel = nodes.levelCount - 1
        let interval = nodes.heartbeatInterval(slot)
        // The deadline of a job is a time of day, which is among its facts.
        let isAwaited =
            !nodes.followsJob(slot) && (!node.state.isWatched || isOverdue(slot, interval: interval, at: now))
        let isCountingDown =
            isAwaited && !node.isPaused && !node.state.isSuspected(atLevel: lastLevel)
            && clocks.deadline(slot, lastLevel, in: nodes) != nil
        return NodeOutline(
            slot: slot, key: NodeKey(rawValue: node.key), facts: facts(slot, isAwaited: isAwaited, at: now),
            isCountingDown: isCountingDown, lastArrival: node.arrivedAt, interval: interval,
            timeouts: (nodes.timeout(slot, 0) ?? 0, nodes.timeout(slot, lastLevel) ?? 0))
    }

    /// A restart excuses a heartbeat that is less than half an interval late, but only once in a silence.
    private func isOverdue(_ slot: Int, interval: Duration, at now: Instant) -> Bool {
        clocks[slot].restart != nil || now - nodes[slot].arrivedAt >= interval + interval / 2
    }

    private func facts(_ slot: Int, isAwaited: Bool, at now: Instant) -> Int {
        let node = nodes[slot]
        var hasher = Hasher()
        hasher.combine(node.state)
        hasher.combine(node.flags.intersection([.paused, .kept]).rawValue)
        hasher.combine(node.incarnation)
        hasher.combine(node.plan)
        hasher.combine(node.infeasibleLevels)
        hasher.combine(nodes.coldStates[slot].life)
        hasher.combine(nodes.coldStates[slot].disprovedHold)
        hasher.combine(isAwaited ? node.lastArrival : nil)
        hasher.combine(nodes.job(slot))
        hasher.combine(node.announcedInterval)
        if let entry = nodes.carriers.entry(of: slot), entry.isSilent { hasher.combine(entry.carrier) }
        hasher.combine(nodes.isHeardAgain(slot))
        if node.isPaused {
            hasher.combine(nodes.coldStates[slot].wasAwayInPause || nodes.isAway(slot, clocks: clocks, at: now))
        }
        return hasher.finalize()
    }
}
