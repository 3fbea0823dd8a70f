/// Nodes whose heartbeats may have reached the detector's machine, and still wait in a queue of the service.
///
/// That time must not count against these nodes. But any client can fill the queue of the HTTP server, so it must not delay a verdict
/// about another node either, as ignored silence would. Only the levels whose time runs out in the unread period wait. If a queue is
/// always two seconds long, a dead node behind it is therefore suspected two seconds late, and not only when the queue is gone.
package struct QueuedHeartbeats: Hashable, Sendable {
    package let nodes: [NodeKey]
    /// All heartbeats that arrived before this instant were received.
    package let since: Instant
    /// How long the verdicts wait. If the queue is still there by then, the caller reports it again.
    package let until: Instant

    package init(of nodes: [NodeKey], since: Instant, until: Instant) {
        self.nodes = nodes
        self.since = since
        self.until = until
    }

    func apply(to clocks: inout SilenceClocks, in table: inout NodeTable, at now: Instant) {
        for slot in nodes.compactMap({ table.slot(of: $0) }) where table[slot].sendsHeartbeats {
            // The gap of a heartbeat that is due by now includes its time in the queue, and is not learned.
            if table[slot].silence(at: now.nanoseconds) > table[slot].expectedGap ?? .max {
                table[slot].flags.insert(.exempt)
            }
            let read = clocks.reading(slot, table[slot], at: since)
            let end = clocks.reading(slot, table[slot], at: now) + (until - now)
            for level in 0..<table.levelCount {
                guard let allowance = Allowance.of(slot, level, in: table, after: clocks[slot]) else { continue }
                let limit = clocks[slot].allowanceStart + allowance.time
                guard limit > read, limit < end else { continue }
                if !table[slot].state.isSuspected(atLevel: level) {
                    clocks.queued(slot, level, end: end, in: table, at: now)
                } else if level == 0, table.isHeardAgain(slot) {
                    clocks.postponeSilentAgain(slot, to: end, in: table, at: now)
                }
            }
        }
    }
}
