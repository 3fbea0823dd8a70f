import PhiBinaryCoding

/// Heartbeats of a suspected node that have waited on their way for longer than its timeout. They end no suspicion.
///
/// After a partition, a node's kernel delivers the heartbeats that it has queued, even if the node has died meanwhile. Such a
/// heartbeat only shows that the node lived when it was sent.
///
/// The clocks of node and detector are unrelated, so the wait is measured against the last heartbeat before the suspicion: it is the
/// time between the two arrivals, less the time between the two send times. A clock that stood still, as in a suspended machine,
/// looks like a wait too, and so does a path that has become slower for good. But a queue is emptied at once, and a living node
/// goes on sending. So the third separate delivery counts, however old it looks.
struct DelayedHeartbeats: Hashable, Sendable {
    /// When the last heartbeat that counted arrived, in nanoseconds.
    let lastCounted: Int64
    /// When that heartbeat was sent, in nanoseconds of the sender's clock.
    private let lastCountedSent: Int64
    /// The node's timeout before it learned from these heartbeats, in nanoseconds.
    private let timeout: Int64
    private var deliveries: UInt8 = 0

    init(after lastArrival: Int64, sent: Int64, timeout: Int64) {
        lastCounted = lastArrival
        lastCountedSent = sent
        self.timeout = timeout
    }

    /// Notes the next heartbeat, and returns whether it is too old to count.
    /// - Parameter isCatchingUp: Whether it waited together with the heartbeat before it.
    mutating func isOld(sent: Int64, arrivedAt now: Int64, isCatchingUp: Bool) -> Bool {
        let sentGap = sent.subtractingSaturated(lastCountedSent)
        let waited = now.subtractingSaturated(lastCounted).subtractingSaturated(sentGap)
        if deliveries == 0 || !isCatchingUp { deliveries += 1 }
        return sentGap > 0 && waited > timeout && deliveries < WatchedNode.requiredConfirmations
    }
}

extension NodeTable {
    /// Nil if this heartbeat of a suspected node counts as a sign of life. Call it before the heartbeat is learned or recorded.
    func delayedHeartbeats(including heartbeat: Heartbeat, _ slot: Int, at now: Int64) -> DelayedHeartbeats? {
        let node = self[slot]
        guard !heartbeat.isLeaving, let sent = heartbeat.sent, let lastSent = node.lastSent,
            let timeout = timeout(slot, 0), let interval = self[slot].expectedGap
        else { return nil }
        var delayed =
            coldStates[slot].suspicions.delayed
            ?? DelayedHeartbeats(after: node.lastArrival, sent: lastSent, timeout: max(timeout, interval))
        let arrival = node.arrival(of: heartbeat, silence: node.silence(at: now), step: 1)
        return delayed.isOld(sent: sent, arrivedAt: now, isCatchingUp: arrival.isCatchingUp) ? delayed : nil
    }
}

extension DelayedHeartbeats: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        for time in [lastCounted, lastCountedSent, timeout] { writer.write(time) }
        writer.write(deliveries)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(after: try reader.integer(), sent: try reader.integer(), timeout: try reader.integer())
        deliveries = try reader.integer(in: 0...WatchedNode.requiredConfirmations - 1)
    }
}

extension SilenceClocks {
    /// When the node was last heard, by this detector or in an earlier run. Heartbeats that were too old do not count.
    func lastHeard(_ slot: Int, in nodes: NodeTable) -> Instant {
        let node = nodes[slot]
        if node.state.isSuspectedAnywhere, let delayed = nodes.coldStates[slot].suspicions.delayed {
            return Instant(nanoseconds: delayed.lastCounted)
        }
        guard let restart = self[slot].restart else { return node.arrivedAt }
        let lastRun = node.state.isWatched ? nodes.lastRun(slot) : nil
        return min(node.arrivedAt, lastRun ?? restart.lastHeard)
    }
}
