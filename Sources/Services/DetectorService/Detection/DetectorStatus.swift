import PhiAccrual
import PhiEvents
import PhiRequests

/// The part of the service's status that only the detector loop has.
package struct DetectorStatus: Sendable {
    var nodes: Int
    package var heartbeats: [String: Int64]
    package var malformed: [String: Int64]
    package var timestampUncertaintySeconds: Double
    var policies: PolicyTable
    package var gossip: GossipStatus?
    var maintenance: [NodeSelection] = []
    var alertPauses: [AlertPause] = []
    var isDroppingMalformed = false

    var levelPolicies: [StatusAnswer.LevelPolicy] {
        policies.levels.enumerated().map { index, level in
            let effectivePolicy = policies.effectivePolicy(nil, level: index)
            return StatusAnswer.LevelPolicy(name: level.name, policy: effectivePolicy.policy.description)
        }
    }

    var issues: [HealthIssue] {
        guard isDroppingMalformed else { return [] }
        let counts = malformed.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        return [HealthIssue(.malformedHeartbeats, "dropped malformed heartbeats: \(counts.joined(separator: ", "))")]
    }
}

extension PolicyTable {
    /// Nil if all nodes have the same policies.
    var overrides: StatusAnswer.Overrides? {
        let scopes = Set(entries.map(\.origin.scope))
        let (groups, nodes) = scopes.reduce((0, 0)) { counts, scope in
            switch scope {
            case .everyone: counts
            case .group: (counts.0 + 1, counts.1)
            case .node: (counts.0, counts.1 + 1)
            }
        }
        return groups + nodes == 0 ? nil : StatusAnswer.Overrides(groups: groups, nodes: nodes)
    }
}
