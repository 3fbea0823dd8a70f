/// A heartbeat that may change a verdict, with what was true before it. Most heartbeats change none, and need none of this.
struct Comeback {
    private var change: VerdictChange
    private let isLeaving: Bool
    /// One bit for each suspecting level whose deadline the heartbeat has missed.
    private var lateLevels: UInt8 = 0
    /// Not nil if the heartbeat is too old to be a sign of life.
    private var delayed: DelayedHeartbeats?

    /// Call it before the heartbeat is learned or recorded.
    /// - Parameter isSameSender: Whether the heartbeat continues the numbers of the one before.
    @inline(never) init(
        _ heartbeat: Heartbeat, _ slot: Int, isSameSender: Bool, in nodes: inout NodeTable,
        clocks: SilenceClocks,
        at now: Instant
    ) {
        // A node that was not missed yet has had no silence.
        let isFirst = nodes[slot].state == NodeState()
        change = VerdictChange(of: slot, in: nodes, clocks: clocks, at: isFirst ? nodes[slot].arrivedAt : now)
        change.now = now
        if isFirst { change.evidence.silence = 0 }
        isLeaving = heartbeat.isLeaving
        for level in 0..<nodes.levelCount where change.before.isSuspected(atLevel: level) {
            if clocks.isOverdue(slot, level, in: nodes, at: now) { lateLevels |= 1 << UInt8(level) }
        }
        guard isSameSender, change.before.isSuspectedAnywhere else { return }
        delayed = nodes.delayedHeartbeats(including: heartbeat, slot, at: now.nanoseconds)
        // The node was up in this silence, so its next one may be the network's, too.
        nodes.coldStates[slot].disprovedHold = nil
    }

    /// Changes the verdicts and reports them. Call it after the heartbeat is recorded.
    @inline(never) func complete(in nodes: inout NodeTable, clocks: SilenceClocks, into events: inout [Event]) {
        var change = change
        let slot = change.slot
        if change.before.isSuspectedAnywhere {
            nodes.coldStates[slot].emitted.subtract([.connectionClosed, .failureReported])
        }
        if let delayed {
            nodes[verdictsOf: slot].heardOld(delayed)
        } else if change.before.isSuspectedAnywhere, !isLeaving {
            var verdicts = nodes[verdictsOf: slot]
            change.evidence.inRow = verdicts.heard(
                at: change.now, wasLate: { lateLevels & 1 << UInt8($0) != 0 },
                isStillOverdue: { nodes.timeout(slot, $0) ?? 0 < 0 })
            nodes[verdictsOf: slot] = verdicts
            if change.evidence.inRow != nil { nodes.coldStates[slot].emitted.remove(.flapping) }
        }
        change.emit(in: &nodes, clocks: clocks, into: &events)
        if delayed == nil { WithheldTrust.heard(slot, in: &nodes, at: change.now, into: &events) }
    }
}
