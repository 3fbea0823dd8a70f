import PhiAccrual
import PhiRequests

/// The suspicions of the first level in some period, and what longer timeouts would have made of them.
///
/// A longer timeout can only remove or shorten suspicions that happened, so their lengths are all that it takes. A shorter one would
/// add suspicions in gaps of which no event tells, and needs a replay of heartbeats.
package struct FleetPast: Sendable {
    /// A running detector looks back so far. Older troubles are probably repaired.
    package static let maxPeriod = Duration.seconds(7 * 86_400)

    let log: SuspicionLog
    let period: ClosedRange<Int64>  // ns
    /// False if alerts follow a later level.
    let causesAlerts: Bool

    package init(_ log: SuspicionLog, from start: Int64, to end: Int64, causesAlerts: Bool) {
        self.log = log
        period = min(max(start, log.completeSince), end)...end
        self.causesAlerts = causesAlerts
    }

    package var seconds: Double { period.upperBound.subtractingSaturated(period.lowerBound).seconds }

    /// A replay of heartbeats is exact, so it is the better judge while it reaches back about as far.
    package func isLonger(thanReplayOf replayed: Double) -> Bool { seconds > replayed + 5 }

    /// It takes time in proportion to the whole log.
    func makeAlerts() -> PastAlerts { PastAlerts(log, at: period.upperBound) }

    /// By group, how long before the end of the period a node last came back from a stall. Stalls within the last `ignored`
    /// nanoseconds do not count.
    package func timesSinceStalls(ignoring ignored: Int64) -> [String: Int64] {
        let end = period.upperBound
        return makeAlerts().lastStalls(before: end.subtractingSaturated(ignored)).mapValues(end.subtractingSaturated)
    }

    func suspicions(of node: NodeIdentity) -> [PastSuspicion] {
        log.nodes[node]?.filter { period.contains($0.start) } ?? []
    }

    /// - Returns: Nil if the proposed policies might shorten a timeout, or change it by more than a minimum.
    package func effect(of proposed: PolicyTable, insteadOf present: PolicyTable, on nodes: [TunedNode])
        -> TuningEffect?
    {
        let isLonger = nodes.allSatisfy { node in
            let old = present.effectivePolicy(node.identity, level: 0).policy
            let new = proposed.effectivePolicy(node.identity, level: 0).policy
            guard let timeout = node.timeout, !node.hasOwnRule, old != new else { return true }
            let minimum = node.minimum(under: proposed)
            if old.rule == new.rule, old.within == new.within { return minimum >= node.minimum(under: present) }
            let isFixed = new.bounds.after == new.bounds.within
            let longestSeen = suspicions(of: node.identity).compactMap(\.timeout).max() ?? 0
            return isFixed && minimum >= max(timeout, Double(longestSeen))
        }
        guard isLonger, nodes.contains(where: { !$0.hasOwnRule }) else { return nil }
        return effect(insteadOf: present, on: nodes, makeAlerts()) { $0.minimum(under: proposed) }
    }

    /// Suspicions that an earlier tuning would have avoided count on neither side.
    func effect(
        insteadOf present: PolicyTable, on nodes: [TunedNode], _ alerts: PastAlerts, minimum: (TunedNode) -> Double
    ) -> TuningEffect {
        let nodes = nodes.filter { !$0.hasOwnRule }
        return TuningEffect(
            before: costs(of: nodes, alerts) { $0.minimum(under: present) },
            after: costs(of: nodes, alerts, minimum: minimum), seconds: seconds,
            isEstimate: true)
    }

    private func costs(of nodes: [TunedNode], _ alerts: PastAlerts, minimum: (TunedNode) -> Double) -> PolicyCosts {
        var minimums: [NodeIdentity: Double] = [:]
        var timeouts: [Double] = []
        for node in nodes {
            let minimum = minimum(node)
            minimums[node.identity] = minimum
            if let timeout = node.timeout { timeouts.append(max(timeout, minimum)) }
        }
        var costs = alerts.costs(of: minimums, in: period)
        if !causesAlerts || nodes.isEmpty { costs.alerts = nil }
        costs.timeoutSeconds = timeouts.median
        return costs
    }
}
