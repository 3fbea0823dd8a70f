import PhiAccrual
import PhiRequests

/// A shorter minimum timeout for slow nodes that have long been punctual.
///
/// The default minimum of 3.2 intervals allows a stall of 2 s to a node that sends every second. For a node that sends every minute,
/// it only delays the finding of a crash by a minute.
struct LoweredMinimum {
    private let scope: PolicyScope
    private let nodes: [TunedNode]

    /// It still allows one lost heartbeat.
    static let bound = TimeoutBound.intervals(2.2)
    static let minInterval = 5.0  // s
    /// A node must have been punctual for so many gaps, and for so many seconds.
    private static let evidence = (gaps: 1000, seconds: 6.0 * 3600)
    /// A timeout that stays above this share of the present one is not worth a setting.
    private static let maxShare = 0.85

    /// One for the whole group if it suits all nodes of that, and otherwise one for each selected node that it suits.
    static func all(in group: [TunedNode], under policies: PolicyTable, after past: FleetPast) -> [LoweredMinimum] {
        let suited = group.filter { node in
            guard let punctuality = node.punctuality, let timeout = node.timeout else { return false }
            // Someone who has set a minimum has had a reason.
            let hasDefault =
                policies.effectivePolicy(node.identity, level: 0).policy.after == Level.standard[0].policy.after
            return hasDefault && punctuality.gaps >= evidence.gaps
                && Double(punctuality.gaps) * node.interval >= evidence.seconds
                && punctuality.timeout.seconds <= maxShare * timeout
                && !past.suspicions(of: node.identity).contains { $0.stall != nil }
        }
        let followGroup = group.allSatisfy {
            policies.effectivePolicy($0.identity, level: 0).origin.scope != .node($0.identity)
        }
        if suited.count == group.count, group.count > 1, followGroup {
            return [LoweredMinimum(scope: .group(group[0].identity.group), nodes: group)]
        }
        return suited.filter(\.isSelected).map { LoweredMinimum(scope: .node($0.identity), nodes: [$0]) }
    }

    /// No gap of these nodes has reached the new minimum, so their suspicions stay as they were.
    func suggestion(under policies: PolicyTable, after past: FleetPast, _ alerts: PastAlerts)
        -> SuggestAnswer.Suggestion
    {
        var effect = past.effect(insteadOf: policies, on: nodes, alerts) { $0.minimum(under: policies) }
        effect.after.timeoutSeconds = nodes.compactMap(\.punctuality?.timeout.seconds).median
        let edit = PolicyEdit.bounds(after: Self.bound, within: nil)
        let gaps = nodes.compactMap(\.punctuality?.gaps).min() ?? 0
        let subject =
            nodes.count == 1
            ? "\(scope) has missed none of its" : "The \(nodes.count) nodes in \(scope) have each missed none of their"
        return SuggestAnswer.Suggestion(
            for: scope, setting: edit.description, command: "phi tune \(edit)\(scope.options)", effect: effect,
            sentences: [
                "\(subject) last \(gaps) heartbeats.", "With \(edit): \(effect.comparison)",
                "One lost heartbeat is then still no suspicion, but two in a row are.",
            ])
    }
}
