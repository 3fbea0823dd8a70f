import PhiAccrual
import PhiAlertTiming
import PhiRequests

/// A process that was suspected, and never heard again.
package struct Death: Sendable {
    package var node: String
    package let suspectedAt: Int64  // ns
    /// Whether another process has taken its name.
    package let wasRestarted: Bool
}

/// The suspicions of one level, by node. A detector keeps it from its history, and a replay from its events.
package struct SuspicionLog: Sendable {
    /// They say which suspicions have alerted.
    package var waits = AlertWaits()
    private(set) var nodes: [NodeIdentity: [PastSuspicion]] = [:]
    /// Suspicions that began before this instant may have been dropped.
    package private(set) var completeSince = Int64.min
    /// By group.
    private(set) var earlierStalls: [String: EarlierStalls] = [:]
    /// What the dropped ones cost.
    private var dropped: [NodeIdentity: PolicyCosts] = [:]
    private var additions = 0
    private let capacity: Int

    /// - Parameter capacity: Beyond so many suspicions, the oldest are dropped. Each takes about 60 bytes.
    package init(capacity: Int = 500_000) { self.capacity = capacity }

    package mutating func apply(_ change: SuspicionChange, of node: NodeIdentity, at time: Int64) {
        if let last = nodes[node]?.indices.last, nodes[node]?[last].isOver == false {
            nodes[node]?[last].apply(change, at: time)
        } else if let new = suspicion(begunBy: change, of: node, at: time) {
            nodes[node, default: []].append(new)
            additions += 1
            if additions > capacity / 4 { dropExcess() }
        }
    }

    private func suspicion(begunBy change: SuspicionChange, of node: NodeIdentity, at time: Int64) -> PastSuspicion? {
        guard case .silentAgain(let grounds) = change else { return PastSuspicion(change, at: time) }
        return nodes[node]?.last?.renewed(on: grounds, at: time)
    }

    /// Applies an event of a detector whose instants differ from those of the log by `offset`.
    package mutating func apply(_ event: Event, level: Int, offset: Int64 = 0) {
        switch event {
        case .transition(let transition) where transition.level == level:
            guard let change = SuspicionChange(transition) else { return }
            apply(change, of: transition.node, at: transition.at.nanoseconds.addingSaturated(offset))
        case .notice(let notice):
            guard let node = notice.node, let change = SuspicionChange(notice) else { return }
            apply(change, of: node, at: notice.at.nanoseconds.addingSaturated(offset))
        default: break
        }
    }

    package mutating func forget(_ node: NodeIdentity) {
        keepStalls(among: nodes.removeValue(forKey: node) ?? [], of: node)
        dropped[node] = nil
    }

    /// Adds a stall from before the log's first event.
    package mutating func noteEarlierStall(inGroup group: String, endingAt time: Int64) {
        earlierStalls[group, default: EarlierStalls(endingAt: time)].insert(endingAt: time)
    }

    private mutating func keepStalls(among suspicions: [PastSuspicion], of node: NodeIdentity) {
        for end in PastAlerts.endsOfStalls(among: suspicions, of: node, under: waits) {
            noteEarlierStall(inGroup: node.group, endingAt: end)
        }
    }

    /// Ends all suspicions, because their true ends will not be known.
    package mutating func closeAll(at time: Int64) {
        for node in Array(nodes.keys) { apply(.closed, of: node, at: time) }
    }

    /// Drops the suspicions that began before this instant, unless they last.
    package mutating func drop(before time: Int64) {
        completeSince = max(completeSince, time)
        let alerts = PastAlerts(self, at: time)
        for (node, all) in nodes {
            let old = all.prefix { $0.start < time && $0.isOver }
            guard let last = old.last else { continue }
            let costs = alerts.costs(of: [node: 0], in: .min...last.start)
            dropped[node, default: PolicyCosts(alerts: 0)].suspicions += costs.suspicions
            dropped[node]?.alerts? += costs.alerts ?? 0
            keepStalls(among: Array(old), of: node)
            nodes[node] = Array(all[old.endIndex...])
        }
        let oldest = time.subtractingSaturated(AlertWaits.stallMemory.nanoseconds)
        earlierStalls = earlierStalls.filter { $0.value.last(upTo: .max) ?? .min >= oldest }
    }

    private mutating func dropExcess() {
        additions = 0
        let starts = nodes.values.joined().map(\.start)
        if starts.count > capacity { drop(before: starts.sorted()[starts.count - capacity]) }
    }

    /// - Parameter causesAlerts: Whether alerts follow this level.
    package func costs(causesAlerts: Bool, at now: Int64, where isCounted: (NodeIdentity) -> Bool) -> PolicyCosts {
        let counted = nodes.filter { isCounted($0.key) }.mapValues { _ in 0.0 }
        var costs = PastAlerts(self, at: now).costs(of: counted, in: .min ... .max)
        for (node, earlier) in dropped where isCounted(node) {
            costs.suspicions += earlier.suspicions
            costs.alerts? += earlier.alerts ?? 0
        }
        if !causesAlerts { costs.alerts = nil }
        return costs
    }

    /// In the order of time, and without those of suspicions that were dropped.
    package func alerts(at now: Int64, where isCounted: (NodeIdentity) -> Bool) -> [PastAlert] {
        let counted = nodes.filter { isCounted($0.key) }.mapValues { _ in 0.0 }
        let alerts = PastAlerts(self, at: now).outcome(of: counted, in: .min ... .max).alerts
        return alerts.sorted { ($0.openedAt, $0.node) < ($1.openedAt, $1.node) }
    }

    /// The suspicions after which the same process was never heard again, in the order of time.
    /// - Parameter isKnown: Whether the detector still watches the node.
    package func deaths(where isCounted: (NodeIdentity) -> Bool, isKnown: (NodeIdentity) -> Bool) -> [Death] {
        var deaths: [Death] = []
        for (node, all) in nodes where isCounted(node) {
            deaths += all.filter(\.isRestart).map {
                Death(node: node.description, suspectedAt: $0.start, wasRestarted: true)
            }
            guard let last = all.last else { continue }
            let isForgotten = last.end?.ending == .closed && !isKnown(node)
            if last.end == nil || isForgotten {
                deaths.append(Death(node: node.description, suspectedAt: last.start, wasRestarted: false))
            }
        }
        return deaths.sorted { ($0.suspectedAt, $0.node) < ($1.suspectedAt, $1.node) }
    }

    /// The nodes with the most suspicions, in descending order, and then by name.
    package func worstNodes(limit: Int, where isCounted: (NodeIdentity) -> Bool) -> [(node: String, suspicions: Int)] {
        let all = nodes.filter { isCounted($0.key) }.map {
            (
                node: $0.key.description,
                suspicions: $0.value.count { !$0.isRenewal } + (dropped[$0.key]?.suspicions ?? 0)
            )
        }
        return Array(all.sorted { ($1.suspicions, $0.node) < ($0.suspicions, $1.node) }.prefix(limit))
    }
}
