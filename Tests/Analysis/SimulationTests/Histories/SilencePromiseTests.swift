import TestSupport
import Testing

@Suite struct `A detector in generated histories` {
    /// The steps that still break a promise when they meet a silence.
    private static let knownFaults: [(Step.Kind, [SilenceJudge.Promise])] = [
        (.failure, [.consecutive]),  // a failure between two successes is ignored
        (.restart, [.consecutive, .damping]),  // the progress of a recovery is not stored
        (.rules, [.inOrder]),  // under a new rule, the first level may recover before the second
        (.formerRules, [.inOrder]),
    ]
    private static let soundKinds = Step.Kind.allCases.filter { !knownFaults.map(\.0).contains($0) }

    @Test func `meets each pair of kinds of steps in one silence`() throws {
        var meetings: Set<Set<Step.Kind>> = []
        for seed in 0..<60 as Range<UInt64> {
            meetings.formUnion(try JudgedHistory(HistoryGenerator(seed: seed)).meetings)
        }
        for kind in Step.Kind.allCases {
            let partners = meetings.filter { $0.contains(kind) }.joined()
            #expect(Set(Step.Kind.allCases).subtracting(partners) == [], "\(kind)")
        }
    }

    @Test(arguments: seeds(60, quickly: 12)) func `keeps its promises about silence`(seed: UInt64) throws {
        let history = try JudgedHistory(HistoryGenerator(seed: seed, kinds: Self.soundKinds))
        for (node, breach) in history.breaches {
            Issue.record("\(node): \(breach.promise.rawValue): \(breach.details)")
        }
    }

    /// This shows that the judge finds faults. When one is mended, remove it from `knownFaults`.
    @Test(arguments: knownFaults)
    func `is caught at its known faults`(kind: Step.Kind, promises: [SilenceJudge.Promise]) throws {
        var unbroken = Set(promises)
        for seed in 0..<300 as Range<UInt64> where !unbroken.isEmpty {
            let history = try JudgedHistory(HistoryGenerator(seed: seed, kinds: Self.soundKinds + [kind]))
            unbroken.subtract(history.breaches.values.map(\.promise))
        }
        #expect(unbroken == [])
    }
}
