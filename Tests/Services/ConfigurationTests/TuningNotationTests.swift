import PhiAccrual
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiConfiguration

@Suite struct `What was tuned` {
    private static let settings = [
        "after=23s", "after=2.2x", "within=40s", "after=5s,within=9s", "threshold=4", "threshold=2.5,after=7s",
        "threshold=auto",
        "timeout=30s", "mistakes=1/7d", "price=1000,within=50s", "phi=8",
    ]
    private static let nodes = ["api/a", "api/b: c", "true/7", "db/a"].compactMap { try? NodeIdentity(writtenAs: $0) }
    private static let scopes: [PolicyScope] =
        [.everyone, .group("api"), .group("true")] + nodes.prefix(3).map { .node($0) }

    /// Applies a setting as `phi tune` does.
    /// - Returns: Nil if that refuses it.
    private func tuning(_ table: PolicyTable, _ setting: String, _ scope: PolicyScope, level: Int) -> PolicyTable? {
        guard let policy = try? PolicyEdit(parsing: setting).applied(in: table, to: scope, level: level) else {
            return nil
        }
        var tuned = table
        tuned.set(policy, level: level, from: Origin(.tune, for: scope))
        return Self.scopes.allSatisfy { tuned.contradiction(within: $0) == nil } ? tuned : nil
    }

    /// With the default bounds spelled out.
    private func effects(of table: PolicyTable) -> [String] {
        Self.nodes.flatMap { node in
            let policies = TimeoutRule.completePolicies(
                table.levels.indices.map { table.effectivePolicy(node, level: $0).policy })
            return zip(table.levels, policies).map { level, policy in
                var policy = policy
                if case .threshold = policy.rule { policy.after = policy.after ?? .intervals(3.2) }
                return "\(level.name): \(policy)"
            }
        }
    }

    @Test(arguments: seeds(300, quickly: 30)) func `is kept by its YAML`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var table = PolicyTable(levels: Array(Level.standard.prefix(seed % 5 == 0 ? 1 : 2)))
        for _ in 0...seed % 6 {
            let (setting, scope) = (
                Self.settings.randomElement(using: &random)!, Self.scopes.randomElement(using: &random)!
            )
            table = tuning(table, setting, scope, level: .random(in: table.levels.indices, using: &random)) ?? table
        }
        let yaml = table.yaml().joined(separator: "\n")
        #expect(try effects(of: read(yaml).configuration.policies) == effects(of: table), "\(yaml)")
    }

    @Test(arguments: settings) func `means the same for a group and a node in the file`(setting: String) throws {
        var table = PolicyTable(levels: Level.standard)
        table = try #require(tuning(table, "within=60s", .group("api"), level: 0))
        table = try #require(tuning(table, setting, .node(Self.nodes[0]), level: 0))
        table = try #require(tuning(table, setting, .group("db"), level: 0))
        let yaml = """
            nodes:
              api/a:
                levels: {suspect: \(setting)}
            groups:
              api:
                levels: {suspect: within=60s}
              db:
                levels: {suspect: \(setting)}
            """
        #expect(try effects(of: read(yaml).configuration.policies) == effects(of: table))
    }

    @Test(arguments: ["after=23s", "after=5s,within=9s"]) func `keeps the other level if it is only a bound`(
        setting: String
    ) throws {
        let table = try #require(tuning(PolicyTable(levels: Level.standard), setting, .everyone, level: 0))
        #expect(try effects(of: read("levels: {suspect: \(setting)}").configuration.policies) == effects(of: table))
    }
}
