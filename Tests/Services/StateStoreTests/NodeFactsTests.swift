import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiStateStore

extension NodeFacts {
    static func shown(_ name: String, _ verdict: Verdict, at time: Int64, labels: [String: String] = [:]) throws
        -> NodeFacts
    {
        var transition = TransitionMessage(about: try NodeIdentity(group: "g", name: name), level: "suspect")
        transition.to = verdict
        transition.labels = labels
        transition.place = EventPosition(epoch: 1000, sequence: 1, previous: 0, at: Timestamp(unixNanoseconds: time))
        return try #require(NodeFacts(shownBy: .transition(transition)))
    }
}

@Suite struct `The facts of nodes` {
    @Test(arguments: 0..<2 as Range<UInt64>) func `survive a kill at any step of a merge, and take bounded room`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        var scratch = Scratch()
        var store = try scratch.open().store
        var expected: [NodeKey: NodeFacts] = [:]
        var time: Int64 = 0
        for round in 0..<16 {
            var changes: [StoreChange] = []
            for _ in 0..<(round.isMultiple(of: 4) ? 5000 : 50) {
                time += 1
                let verdict = Bool.random(using: &random) ? Verdict.trusted : .suspected
                let facts = try NodeFacts.shown(
                    "n\(Int.random(in: 0..<200, using: &random))", verdict, at: time, labels: ["t": "\(time)"])
                if time.isMultiple(of: 10) {
                    changes.append(.forgetting(facts.key))
                    expected[facts.key] = nil
                } else {
                    changes.append(.node(facts))
                    expected[facts.key, default: facts].apply(facts)
                }
            }
            try store.append([], changes)
            try store.checkpoint()
            try store.checkpoint()
            guard Bool.random(using: &random) else { continue }
            let copy = try withExtendedLifetime(store) { try scratch.killed() }
            let restart = try copy.open()
            store = restart.store
            scratch = copy
            try #require(restart.found.nodes == expected && restart.found.warnings.isEmpty)
        }
        for _ in 0..<10 { try store.checkpoint() }
        #expect(try FactTable(Database(path: scratch.database)).waitingCount() < 1024)
    }

    @Test func `keep the beginning of a verdict that a new log repeats`() throws {
        var facts = try NodeFacts.shown("a", .suspected, at: 5)
        facts.apply(try .shown("a", .suspected, at: 9))
        #expect(facts["suspect"]?.since == 5)
        facts.apply(try .shown("a", .trusted, at: 12))
        #expect(facts["suspect"]?.since == 12 && facts["suspect"]?.watchedSince == 5)
    }
}
