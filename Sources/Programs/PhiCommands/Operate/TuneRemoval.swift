import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests

/// Finds what `phi tune --unset` removes. The word after that option may be a level or a node, or be missing.
struct TuneRemoval {
    private(set) var nodes: SelectionOptions
    /// Nil for all levels.
    private var level: String?
    private var tuned: [PoliciesAnswer.Override] = []

    /// The value of the option if no word follows it.
    static let everyLevel = "every level"

    init(_ word: String, of nodes: SelectionOptions, at service: RequestOptions) throws {
        self.nodes = nodes
        level = word
        guard !Level.standard.map(\.name).contains(word) else { return }
        var client = try service.makeClient()
        let policies: PoliciesAnswer
        do {
            policies = try client.request(.policies(of: nil), within: service.timeout ?? .seconds(60))
        } catch let error as ControlError where error.code == .forbidden && word != Self.everyLevel {
            return
        }
        guard !policies.levels.contains(where: { $0.name == word }) else { return }
        tuned = policies.overrides.filter { $0.source == Origin.Source.tune.rawValue }
        if word != Self.everyLevel {
            // The detector explains any other word as an unknown level.
            guard try word.contains("/") || service.watches(NodeSelection(groups: [], nodes: [word])) else {
                service.warnIfGroup(word)
                return
            }
            self.nodes = nodes.adding([word])
        }
        level = nil
    }

    func levels(for scope: PolicyScope) throws -> [String] {
        if let level { return [level] }
        let levels = try tuned.filter { try $0.scope == scope }.map(\.level)
        guard levels.isEmpty else { return levels }
        let commands = try Set(tuned.map { "phi tune --unset\(try $0.scope.options)" }).sorted().prefix(5)
        let advice = commands.isEmpty ? "" : "; to remove its other settings, run: \(commands.joined(separator: "; "))"
        throw ControlError(.refused, "nothing to remove: 'phi tune' has set no policy for \(scope)\(advice)")
    }
}

extension PoliciesAnswer.Override {
    var scope: PolicyScope {
        get throws {
            if let node { return .node(try NodeIdentity(writtenAs: node)) }
            return group.map(PolicyScope.group) ?? .everyone
        }
    }
}
