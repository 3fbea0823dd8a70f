import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiConfiguration
import PhiRequests

/// The policies of a running detector as a part of its configuration file.
struct TunedConfiguration {
    private let lines: [String]
    /// Those among them that `phi tune` has set.
    private var tuned: [PolicyScope] = []

    init(of scopes: [PolicyScope], at service: RequestOptions) throws {
        func isShown(_ scope: PolicyScope) -> Bool {
            if case .node(let node) = scope { return scopes.contains { $0.covers(node) } }
            return scopes.contains(scope) || scopes == [.everyone]
        }
        var client = try service.makeClient()
        let answer: PoliciesAnswer = try client.request(.policies(of: nil), within: service.timeout ?? .seconds(60))
        let levels = try answer.levels.map { try Level(name: $0.name, policy: Policy(parsing: $0.policy)) }
        guard (1...8).contains(levels.count), Set(levels.map(\.name)).count == levels.count else {
            throw service.failure("the detector's answer has no valid list of levels")
        }
        var table = PolicyTable(levels: levels)
        // They come in rising precedence.
        for override in answer.overrides {
            guard let level = table.level(named: override.level) else { continue }
            let scope = try override.scope
            table.set(try Policy(parsing: override.policy), level: level, from: Origin(.tune, for: scope))
            if override.source == Origin.Source.tune.rawValue, isShown(scope), tuned.last != scope {
                tuned.append(scope)
            }
        }
        lines = table.yaml(where: isShown)
    }

    func print() {
        guard !lines.isEmpty else { return Console.print("# These nodes have no settings of their own.") }
        for line in lines { Console.print(line) }
        guard !tuned.isEmpty else { return }
        Console.print("# Merge these lines into the configuration, and reload it. Then let the file decide:")
        for scope in tuned { Console.print("#   phi tune --unset\(scope.options)".escapingControls) }
    }
}
