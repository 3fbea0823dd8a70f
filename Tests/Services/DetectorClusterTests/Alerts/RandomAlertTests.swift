import PhiTestSupport
import Testing

/// Random histories from the nodes to the receivers: with one detector, two shards, a quorum, and a cluster.
@Suite struct `Alerts in a random life` {
    /// Seeds that have failed once.
    private static let kept: [UInt64] = [
        27, 154, 172, 215, 274, 511, 551, 806, 1011, 1070, 1558, 1932, 2023, 2182, 3087, 3240, 3328, 4143, 5338,
    ]
    private static let count: UInt64 = Soak.isFull ? 2000 : 24

    /// The first violation of each property at each receiver, and then the history.
    private static func failure(seed: UInt64) throws -> String? {
        let life = try AlertLife(seed: seed)
        try AlertHistory(life: life).run()
        let violations = life.violations.map { "\($0.property.rawValue): \($0.sentence)" }
        return violations.isEmpty ? nil : (["seed \(seed)"] + violations + life.story).joined(separator: "\n")
    }

    @Test(.slow, arguments: kept) func `keep their promises where they once broke them`(
        seed: UInt64
    )
        throws
    {
        if let failure = try Self.failure(seed: seed) { Issue.record("\(failure)") }
    }

    @Test(Soak.alerts.trait) func `reach the right people, in time and until the trouble is over`() async throws {
        let first = try Soak.alerts.seed(short: 0)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for seed in (0..<Self.count).map({ first &+ $0 }) {
                group.addTask { if let failure = try Self.failure(seed: seed) { Issue.record("\(failure)") } }
            }
            try await group.waitForAll()
        }
    }
}
