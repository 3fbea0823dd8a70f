import PhiAccrual
import PhiEvents
import PhiStateStore
import PhiTestSupport
import Testing

/// All events of a service, of which it keeps only the last ones.
private struct Log: PresentLog {
    let epoch: UInt64
    let capacity: Int
    var events: [StoredEvent] = []

    var state: [StoredEvent] {
        let last = Dictionary(events.map { ($0.topic, $0) }) { $1 }
        return last.values.filter { $0.verdict != .forgotten }.sorted { $0.sequence < $1.sequence }
    }
    var contents: (events: [PackedEvent], state: [PackedEvent]) { (events.packed.suffix(capacity), state.packed) }
    func allEvents(after sequence: UInt64) -> [PackedEvent]? {
        events.count - Int(sequence) > capacity ? nil : Array(events.dropFirst(Int(sequence))).packed
    }
}

@Suite struct `A state store that comes back` {
    /// Losses are short and long, so the service has all missed events in some cases, and only the present state in others.
    @Test(arguments: 0..<12 as Range<UInt64>) func `has what one that never failed has, also after a kill`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let (scratch, sound) = (Scratch(), Scratch())
        let (store, reference) = (try scratch.open().store, try sound.open().store)
        var log = Log(epoch: 1000, capacity: 20)
        var missed = MissedChanges()
        func work(steps: Int) throws {
            for _ in 0..<steps {
                let name = "n\(Int.random(in: 0..<5, using: &random))"
                let node = try NodeIdentity(group: "g", name: name)
                let verdict = [Verdict.trusted, .suspected, .forgotten].randomElement(using: &random) ?? .trusted
                let event = StoredEvent.transition(UInt64(log.events.count + 1), of: name, to: verdict)
                let key = NodeKey(of: node)
                let changes: [StoreChange] = [
                    .pause(StoredPause(key: key, node: node, until: Int64(log.events.count), reason: "")),
                    .resumption(key),
                    .forgetting(key), .tuning(level: "suspect", .node(node), .phi(Double(1 + log.events.count % 9))),
                    .tuning(level: "suspect", .node(node), nil), .formerLife(.random(in: 1..<100, using: &random)),
                ]
                let change = try #require(changes.randomElement(using: &random))
                log.events.append(event)
                try reference.append([event], [change])
                if (try? store.append([event], [change])) == nil { missed.add(change) }
            }
        }
        for _ in 0..<3 {
            try work(steps: .random(in: 1..<10, using: &random))
            try scratch.execute(
                "CREATE TRIGGER refusal BEFORE INSERT ON event_blocks BEGIN SELECT RAISE(FAIL, 'no'); END")
            #expect(throws: StoreError.self) { try store.checkpoint() }
            try work(steps: .random(in: 0..<30, using: &random))
            #expect(throws: StoreError.self) { try store.reopen(at: 1) }
            try scratch.execute("DROP TRIGGER refusal")
            try store.reopen(at: 1)
            try work(steps: .random(in: 0..<5, using: &random))
            #expect(try scratch.killed().open(at: 5000).found.epoch == 5000)
            try store.resume(with: log, changes: missed.changes)
            missed = MissedChanges()
        }
        try work(steps: 2)
        let (found, expected) = (try scratch.killed().open(at: 5000).found, try sound.killed().open(at: 5000).found)
        #expect(found.epoch == 1000 && found.warnings.isEmpty && found.state == expected.state)
        #expect(
            found.events.count >= min(20, log.events.count)
                && found.events == expected.events.suffix(found.events.count))
        #expect(
            found.tunings == expected.tunings && found.pauses == expected.pauses
                && found.formerLife == expected.formerLife)
    }
}
