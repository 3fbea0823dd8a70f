import PhiAccrual
import PhiEvents

/// Answer to `what-if`: the service's recent arrivals replayed under the effective policy and under the proposed one.
package struct WhatIfAnswer: Codable, Hashable, Sendable {
    package struct NodeMistakes: Codable, Hashable, Sendable {
        /// As `group/name`.
        package var node: String
        package var mistakes: Int
        package init(node: String, mistakes: Int) { (self.node, self.mistakes) = (node, mistakes) }
    }
    package struct Outcome: Codable, Hashable, Sendable {
        package var policy: String
        /// False suspicions.
        package var mistakes: Int
        /// Nil from a detector that does not count them.
        package var outages: Int?
        /// The few nodes with the most false suspicions, in descending order; nil from a detector that does not name them.
        package var mostMistakes: [NodeMistakes]?
        /// Number of heartbeats evaluated.
        package var heartbeats: Int
        /// Mean time from a crash to its suspicion, over crashes of any node at any instant; nil if nothing was evaluated.
        package var meanDetectionSeconds: Double?
        // Detection times that half of the crashes, 90 of 100, and 99 of 100 would not exceed.
        package var medianDetectionSeconds: Double?
        package var p90DetectionSeconds: Double?
        package var p99DetectionSeconds: Double?

        package init(
            policy: String, mistakes: Int, heartbeats: Int, meanDetectionSeconds: Double?,
            medianDetectionSeconds: Double?, p90DetectionSeconds: Double?, p99DetectionSeconds: Double?
        ) {
            (self.policy, self.mistakes, self.heartbeats) = (policy, mistakes, heartbeats)
            (self.medianDetectionSeconds, self.p90DetectionSeconds) = (medianDetectionSeconds, p90DetectionSeconds)
            (self.meanDetectionSeconds, self.p99DetectionSeconds) = (meanDetectionSeconds, p99DetectionSeconds)
        }
        private enum CodingKeys: String, CodingKey {
            case policy, mistakes, outages, heartbeats
            case mostMistakes = "most_mistakes"
            case meanDetectionSeconds = "mean_detection_seconds"
            case medianDetectionSeconds = "median_detection_seconds"
            case p90DetectionSeconds = "p90_detection_seconds"
            case p99DetectionSeconds = "p99_detection_seconds"
        }
    }
    package var level: String
    package var before: Outcome
    package var after: Outcome
    /// False suspicions after closed connections. They do not depend on the policy and are not in the outcomes. Nil from
    /// a detector that does not count them.
    package var closingMistakes: Int?
    /// Length of the replayed time span.
    package var seconds: Double
    package var nodes: Int
    /// Number of selected jobs that follow their own rule at present; nil if there are none.
    package var jobs: Int?
    /// The rule of the job in words, if one job was asked about.
    package var job: String?
    /// What people would feel. Its period can be much longer than that of the replay.
    package var effect: TuningEffect?
    /// The same in words.
    package var summary: String?
    /// What the setting does that the user may not expect; nil if there is nothing.
    package var warnings: [String]?
    /// The timeouts that the proposed policy gives now, and after a further day. They are nil if none is known.
    package var allows: TimeoutRange?
    package var afterDay: TimeoutRange?
    /// The same in words.
    package var outlook: String?
    /// Whether the proposed timeout is no longer than an interval, and so no time to find a crash. It is not sent.
    package var endsBetweenHeartbeats = false

    package init(
        level: String, before: Outcome, after: Outcome, closingMistakes: Int? = nil, seconds: Double, nodes: Int
    ) {
        (self.level, self.before, self.after) = (level, before, after)
        (self.closingMistakes, self.seconds, self.nodes) = (closingMistakes, seconds, nodes)
    }
    private enum CodingKeys: String, CodingKey {
        case level, before, after, seconds, nodes, jobs, job, effect, summary, warnings, allows, outlook
        case afterDay = "after_day"
        case closingMistakes = "closing_mistakes"
    }
}

extension WhatIfAnswer {
    private static let minHeartbeatsPerNode = 100

    package mutating func conclude(_ effect: TuningEffect) {
        self.effect = effect
        let comparison = endsBetweenHeartbeats ? effect.comparisonOfCounts : effect.comparison
        summary = "In the last \(effect.seconds.formattedDuration): \(comparison)"
    }

    package var sentences: [String] {
        func line(_ label: String, _ outcome: Outcome) -> String {
            let outages = outcome.outages.flatMap { $0 > 0 ? " and \(counted($0, "outage"))" : nil } ?? ""
            return
                "\(label) \(PolicyName.of(outcome.policy)): \(counted(outcome.mistakes, "false suspicion"))\(outages) in "
                + counted(outcome.heartbeats, "heartbeat")
        }
        var lines = [summary, outlook].compactMap(\.self)
        lines += (warnings ?? []).map { "Warning: \($0)." }
        guard seconds > 0 else { return lines }
        lines += [
            "A replay of the last \(seconds.formattedDuration) at level \(level), for the \(counted(nodes, "node")) that would change:",
            line("current policy ", before), line("proposed policy", after),
        ]
        for (name, outcome) in [("current", before), ("proposed", after)] {
            guard let most = outcome.mostMistakes, !most.isEmpty else { continue }
            let list = most.map { "\($0.node.escapingControls) (\($0.mistakes))" }.joined(separator: ", ")
            lines.append("Most false suspicions under the \(name) policy: \(list).")
        }
        if let job {
            lines.append("The node is a job, and follows its own rule at present: \(job).")
        } else if let jobs {
            lines.append(Explanation.ownRule(ofJobs: jobs))
        }
        if before.heartbeats < nodes * Self.minHeartbeatsPerNode, effect?.isEstimate != true,
            effect?.before.suspicions ?? 0 == 0
        {
            lines.append(
                "Too few to decide: a node needs about \(Self.minHeartbeatsPerNode) heartbeats before its timeouts say much. "
                    + "Ask again later.")
        }
        if let closingMistakes, closingMistakes > 0 {
            lines.append(
                "Not counted: \(counted(closingMistakes, "false suspicion")) after closed connections, which either policy has."
            )
        }
        return lines
    }
}
