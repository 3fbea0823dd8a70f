import PhiAccrual
import PhiEvents

extension PolicyTable {
    /// The lines of a configuration that gives the same policies, each in its shortest notation. Defaults are left out.
    /// - Parameter isShown: Selects the groups and the nodes.
    package func yaml(where isShown: (PolicyScope) -> Bool = { _ in true }) -> [String] {
        var lines = isShown(.everyone) ? yamlOfLevels : []
        var lastHeading: String?
        for (scope, settings) in settingsOfScopes where isShown(scope) {
            let (heading, name) =
                if case .group(let name) = scope { ("groups:", name) } else { ("nodes:", scope.description) }
            if heading != lastHeading { lines.append(heading) }
            lastHeading = heading
            lines += ["  \(name.asYAML):", "    levels:"]
            lines += settings.map { "      \($0)" }
        }
        return lines
    }

    /// The groups and nodes that have policies of their own, each with a line `LEVEL: SETTING` for these levels.
    ///
    /// A setting states only how it differs from what the scope would inherit. So it is derived from a table that has the settings before
    /// it, as the reader of the configuration would.
    private var settingsOfScopes: [(scope: PolicyScope, settings: [String])] {
        let globalLevels = levels.indices.map { level(at: $0, with: effectivePolicy(nil, level: $0).policy) }
        var readSoFar = PolicyTable(levels: globalLevels)
        return scopesWithPolicies.map { scope in
            let ownLevels = levels.indices.filter { effectivePolicy(within: scope, level: $0).origin.scope == scope }
            let settings = ownLevels.map { level in
                let edit = readSoFar.edit(closestTo: self, for: scope, level: level)
                let policy = try? edit.applied(in: readSoFar, to: scope, level: level)
                readSoFar.set(policy, level: level, from: Origin(.file, for: scope))
                return "\(levels[level].name.asYAML): \(edit.description.asYAML)"
            }
            return (scope, settings)
        }
    }

    /// Groups come before nodes.
    private var scopesWithPolicies: [PolicyScope] {
        var known: Set<PolicyScope> = [.everyone]
        return entries.map(\.origin.scope).filter { known.insert($0).inserted }
    }

    private var yamlOfLevels: [String] {
        let hasDefaultNames = levels.map(\.name) == Level.standard.map(\.name)
        let policies = levels.indices.map { effectivePolicy(nil, level: $0).policy }
        guard !hasDefaultNames || policies != Level.standard.map(\.policy) else { return [] }
        let defaults = PolicyTable(
            levels: levels.indices.map { level(at: $0, with: Level.standardPolicy(named: levels[$0].name, at: $0)) })
        return ["levels:"]
            + levels.indices.map { level in
                let edit = defaults.edit(closestTo: self, for: .everyone, level: level)
                // Bounds alone would keep a default level that this table lacks.
                let rule = edit.changesOnlyBounds && !hasDefaultNames ? "threshold=auto," : ""
                return "  \(levels[level].name.asYAML): \((rule + edit.description).asYAML)"
            }
    }

    private func level(at index: Int, with policy: Policy) -> Level {
        (try? Level(name: levels[index].name, policy: policy)) ?? levels[index]
    }
}

extension Level {
    /// The policy that a setting of this level changes, if the setting has no rule of its own.
    static func standardPolicy(named name: String, at index: Int) -> Policy {
        (standard.first { $0.name == name } ?? standard[min(index, 1)]).policy
    }
}
