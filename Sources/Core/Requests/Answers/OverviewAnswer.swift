import PhiAccrual
import PhiEvents

/// A request for the fleet at a glance.
package struct OverviewRequest: Hashable, Sendable {
    /// The highest value comes first, and names ascend.
    package enum Order: String, CaseIterable, Sendable { case worst, share, phi, silence, interval, jitter, loss, name }
    package var order: Order
    /// Which nodes are listed. All nodes are counted.
    package var nodes: NodeSelection
    package var limit: Int

    package static let maxLimit = 200

    package init(order: Order = .worst, nodes: NodeSelection = NodeSelection(), limit: Int) {
        (self.order, self.nodes, self.limit) = (order, nodes, min(limit, Self.maxLimit))
    }
}

/// Answer to `overview`: what the live page and `phi top` show, with their sentences.
package struct OverviewAnswer: Codable, Hashable, Sendable {
    package struct Row: Codable, Hashable, Sendable {
        package let group, node, state: String
        /// Why the node needs attention; nil if it does not.
        package var reason: String?
        package var since: Timestamp?
        /// True if the last level suspects the node; else nil.
        package var isDown: Bool?
        /// What a suspected node or its prober said about the failure.
        package var failure: String?
        package let share, phi: Double?
        /// The first level's threshold of φ.
        package var threshold: Double?
        package let loss: Double
        /// In seconds.
        package let silence, left, expected, jitter: Double?
        package let gaps: [Double]

        /// - Parameter left: Seconds until the first level suspects the node.
        package init(_ glance: NodeGlance, phi: Double?, left: Double?, reason: String?, since: Timestamp?) {
            (group, node, state) = (glance.identity.group, glance.identity.name, glance.state.rawValue)
            (self.phi, self.left, self.reason, self.since) = (phi, left, reason, since)
            (share, loss, jitter) = (glance.share, glance.loss, glance.gaps.jitter)
            (silence, expected) = (glance.silence?.seconds, glance.expected?.seconds)
            gaps = glance.gaps.deviations.map { max(0, (((glance.expected?.seconds ?? 0) + $0) * 1e6).rounded() / 1e6) }
        }
        private enum CodingKeys: String, CodingKey {
            case group, node, state, reason, failure, since, share, phi, loss
            case threshold = "effective_phi"
            case isDown = "down"
            case silence = "silence_seconds"
            case left = "seconds_left"
            case expected = "expected_seconds"
            case jitter = "jitter_seconds"
            case gaps = "gaps_seconds"
        }
    }
    package var at: Timestamp
    /// Of the last event.
    package var epoch: UInt64 = 0, sequence: UInt64 = 0
    package var headline: Headline?
    package var incidents: OpenIncidents?
    /// The receivers of notifications; nil without any.
    package var receivers: [ReceiverStatus]?
    package var summary = ""
    package var warnings: [String] = []
    /// Numbers of nodes.
    package var states: [String: Int] = [:]
    package var mistakes = MistakeCount()
    /// The sum of the stated budgets of the first level.
    package var budgetPerDay = 0.0
    /// Numbers of selected nodes: all, and those that need attention.
    package var selected = 0, problems = 0
    package var nodes: [Row] = []

    package init(at: Timestamp) { self.at = at }
    private enum CodingKeys: String, CodingKey {
        case at, epoch, sequence, headline, incidents, summary, warnings, states, mistakes, selected, problems, nodes
        case receivers
        case budgetPerDay = "budget_per_day"
    }

    package mutating func summarize() {
        guard states.values.contains(where: { $0 > 0 }) else { return summary = "No node has sent a heartbeat yet" }
        let others = [NodeStatus.State.suspected, .held, .paused, .learning, .new, .left].compactMap { state in
            let count = states[state.rawValue] ?? 0
            return count > 0 || state == .suspected ? ", \(count) \(state.rawValue)" : nil
        }
        let minutes = Int(Int64(saturating: mistakes.seconds / 60))
        let time = minutes < 1 ? "the first minute" : minutes < 120 ? "\(minutes) min" : "\(minutes / 60) h"
        let closings = mistakes.afterClosing > 0 ? " (and \(mistakes.afterClosing) after closed connections)" : ""
        summary = "\(counted(states["trusted"] ?? 0, "node")) trusted\(others.joined()); "
        if let outages = mistakes.outages, outages > 0 { summary += "\(counted(outages, "outage")) and " }
        summary += "\(counted(mistakes.count, "false suspicion")) in \(time)\(closings)"
    }
}

/// False suspicions and outages of the first level in the last day, or since the detector started if that is less.
package struct MistakeCount: Codable, Hashable, Sendable {
    /// Without those that followed a closed connection.
    package var count: Int
    package var afterClosing: Int
    /// Nil from a detector that does not count them.
    package var outages: Int?
    package var seconds: Double

    package init(count: Int = 0, afterClosing: Int = 0, outages: Int = 0, seconds: Double = 0) {
        (self.count, self.afterClosing, self.outages, self.seconds) = (count, afterClosing, outages, seconds)
    }
    private enum CodingKeys: String, CodingKey {
        case count, outages, seconds
        case afterClosing = "after_closing"
    }
}

extension NodesAnswer.Node {
    /// Whether the node is suspected unless it is heard in time.
    package var isAwaited: Bool { levels.values.contains { $0.secondsLeft != nil } }

    /// Why the node needs attention, in words; nil if it does not.
    package var reason: String? {
        let absence = missing > 0 ? "\(counted(missing, "heartbeat")) missing" : nil
        switch (state.flatMap(NodeStatus.State.init), cause.flatMap(Evidence.Cause.init)) {
        case (.suspected, .connectionClosed): return "its connection closed without a goodbye"
        case (.suspected, .failureReported): return "reported as failed"
        case (.suspected, .runTimeout): return "a run began, and has not ended"
        case (.suspected, _) where job != nil && cause != Evidence.Cause.notBack.rawValue: return "a run is missing"
        case (.suspected, .notBack): return "expected, and not back after its goodbye"
        case (.suspected, .joinTimeout): return "expected, and not heard in time"
        case (.suspected, _): return ["timeout exceeded", absence].compactMap(\.self).joined(separator: ", ")
        case (.held, _): return "fell silent together with many others"
        case (.new, _) where job != nil: return "waiting for its first run"
        case (.new, _): return "expected, and not heard yet"
        case (.left, _): return isAwaited ? "said goodbye, and is expected back" : nil
        case (.paused, _):
            return pause.map {
                "paused for another \($0.secondsLeft.spokenDuration)"
                    + ($0.reason.isEmpty ? "" : ": \($0.reason)")
            }
        case (.trusted, _), (.learning, _):
            let hasTimeout = levels.values.contains { $0.thresholdSeconds != nil }
            return hasTimeout ? absence : "no timeout yet: its interval is unknown"
        default: return absence
        }
    }
}

/// Answer to `groups`.
package struct GroupsAnswer: Codable, Hashable, Sendable {
    package struct Group: Codable, Hashable, Sendable {
        package var name: String
        /// Numbers of nodes.
        package var states: [String: Int]
        package init(name: String, states: [String: Int]) { (self.name, self.states) = (name, states) }
    }
    /// By name.
    package var groups: [Group]
    /// Where the next page starts; nil after the last.
    package var cursor: Int?
    package init(groups: [Group], cursor: Int?) { (self.groups, self.cursor) = (groups, cursor) }
}
