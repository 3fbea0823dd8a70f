import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiStateStore

@Suite struct `The events before the log` {
    /// Names keep changing, and most nodes are forgotten in the end.
    private func randomEvent(_ sequence: UInt64, using random: inout SplitMix64) -> StoredEvent {
        let node = "n\(sequence / 200 + .random(in: 0..<8, using: &random))"
        let verdicts: [Verdict?] = [nil, .trusted, .suspected, .forgotten, .forgotten]
        guard let verdict = verdicts[.random(in: verdicts.indices, using: &random)] else {
            return .notice(sequence, of: node)
        }
        return .transition(sequence, of: node, to: verdict, at: Bool.random(using: &random) ? "suspect" : "evict")
    }

    @Test(.slow, arguments: 0..<4 as Range<UInt64>) func `keep the state through any kill, and little else`(
        seed: UInt64
    )
        throws
    {
        var random = SplitMix64(seed: seed)
        let capacity = Int.random(in: 1...200, using: &random)
        var scratch = Scratch()
        var store = try scratch.open(keeping: capacity).store
        var published: [StoredEvent] = []
        var state: [FeedTopic: StoredEvent] = [:]
        while published.count < 2000 {
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let event = randomEvent(store.lastSequence + 1, using: &random)
                try store.append([event])
                published.append(event)
                let notices = StoredEvent.notice(0, of: event.topic.names.node).topic
                state[event.topic] = event.verdict == .forgotten ? nil : event
                if event.verdict == .forgotten { state[notices] = nil }
            }
            try store.checkpoint()
            guard Int.random(in: 0..<40, using: &random) == 0 else { continue }

            let copy = try withExtendedLifetime(store) { try scratch.killed() }
            let restart = try copy.open(keeping: capacity)
            store = restart.store
            scratch = copy
            try #require(restart.found.state == state.values.sorted { $0.sequence < $1.sequence })
            try #require(restart.found.events == published.suffix(capacity))
            let stored = try EventTable(Database(path: scratch.database)).contents()
            try #require(stored.isWhole && stored.olderCount < 2 * state.count + capacity + 300)
        }
    }
}
