import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `A detector in generated histories` {
    /// In these, a node without an interval gets its name, and with it a policy, only after its heartbeat.
    private static let keptSeeds: [UInt64] = [531, 1510, 1934]

    @Test(.slow, arguments: historySeeds(200, quickly: 12, kept: keptSeeds))
    func `keeps its promises about silence`(seed: UInt64) throws {
        for (node, breach) in try JudgedHistory(HistoryGenerator(seed: seed)).breaches {
            Issue.record("\(node): \(breach.promise.rawValue): \(breach.details)")
        }
    }

    @Test(.slow) func `meets each pair of kinds of steps in one silence`() throws {
        var meetings: Set<Set<Step.Kind>> = []
        for seed in 0..<200 as Range<UInt64> {
            meetings.formUnion(try JudgedHistory(HistoryGenerator(seed: seed)).meetings)
        }
        let kinds = Step.Kind.allCases.filter { $0 != .recoveryAndHold }
        for kind in kinds {
            let partners = meetings.filter { $0.contains(kind) }.joined()
            #expect(Set(kinds).subtracting(partners) == [], "\(kind)")
        }
    }

    @Test func `meets several values of each setting of a node`() throws {
        var values: [String?: Set<String>] = [:]
        for seed in 0..<12 as Range<UInt64> {
            for case .input(.rules(let table, _)) in try HistoryGenerator(seed: seed).steps {
                for setting in Mirror(reflecting: table.all).children {
                    values[setting.label, default: []].insert("\(setting.value)")
                }
            }
        }
        #expect(!values.isEmpty && values.filter { $0.value.count < 2 } == [:])
    }
}
