// What the service needs to keep up with many nodes. It changes no verdict.

extension Detector {
    /// In heartbeats. Enough to hide a cache miss, and few enough that the processor drops no prefetch.
    private static var prefetchLead: Int { 3 }
    /// Fewer nodes stay in the cache.
    private static var minPrefetchedNodes: Int { 512 }

    /// Applies heartbeats that all arrived at one instant, in order.
    package mutating func receive(_ batch: Span<Heartbeat>, at now: Instant, into events: inout [Event]) {
        // Nodes lie far apart in memory. While one heartbeat is applied, the processor fetches the node of a later one, and the
        // place of the key of one that is later still. It would drop most prefetches if they came all at once.
        let lead = nodes.count >= Self.minPrefetchedNodes ? Self.prefetchLead : 0
        var slots = InlineArray<4, Int?>(repeating: nil)  // a ring, longer than the lead
        for index in -2 * lead..<batch.count {
            let nextKey = index + 2 * lead
            let nextNode = index + lead
            if lead > 0, nextKey < batch.count { nodes.prefetch(batch[nextKey].key) }
            if batch.indices.contains(nextNode) {
                slots[nextNode & 3] = nodes.slot(of: batch[nextNode].key)
                if lead > 0, let slot = slots[nextNode & 3] {
                    nodes.prefetch(slot)
                    clocks.prefetch(slot)
                }
            }
            if index >= 0 { _ = receive(batch[index], slots[index & 3], at: now, into: &events) }
        }
    }

    @inline(always) mutating func count(_ outcome: HeartbeatOutcome, _ slot: Int?, at now: Instant) {
        heartbeatCounts.count(outcome)
        if outcome == .fresh, let slot {
            let timeout = clocks.armedInstant(of: slot).nanoseconds.subtractingSaturated(now.nanoseconds)
            shortestInterval = min(shortestInterval, nodes[slot].expectedGap ?? .max, timeout)
        }
    }

    /// The shortest interval or timeout of the nodes that were heard since the last call.
    package mutating func dequeueShortestInterval() -> Nanoseconds { exchange(&shortestInterval, with: .max) }

    /// Does a small part of what `advance(to:)` would do without any effect: it passes deadlines that heartbeats have postponed.
    /// With a million nodes, these take a tenth of the time by which the detector is behind.
    ///
    /// - Returns: False if there was nothing left to do.
    package mutating func prepareAdvance(to now: Instant) -> Bool { clocks.turn(towards: now) }
}
