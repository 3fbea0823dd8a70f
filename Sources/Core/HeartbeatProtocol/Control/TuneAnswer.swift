import PhiAccrual

/// The timeouts that a policy gives nodes, collected node by node.
package struct TimeoutSummary: Sendable {
    private var timeouts: [Int64] = []
    private var nodes = 0
    private var atMaximum = 0
    private var longestInterval: Int64?
    /// The longest timeout in intervals of its node.
    private var mostIntervals = 0.0
    /// Nodes whose timeout is known, and not provisional.
    private var settled = (all: 0, atMaximum: 0, asLevelBefore: 0)

    package init() {}

    package mutating func add(_ node: NodeTimeout) {
        nodes += 1
        if node.basis == .maximum { atMaximum += 1 }
        if let interval = node.interval { longestInterval = max(longestInterval ?? 0, interval) }
        guard let timeout = node.timeout else { return }
        timeouts.append(timeout)
        if let interval = node.interval, timeout > Self.shortTimeout {
            mostIntervals = max(mostIntervals, Double(timeout) / Double(max(1, interval)))
        }
        guard !node.isProvisional else { return }
        settled.all += 1
        if node.basis == .maximum { settled.atMaximum += 1 }
        if node.isThatOfLevelBefore { settled.asLevelBefore += 1 }
    }

    /// - Complexity: O(n log n) in the number of nodes.
    package var range: TimeoutRange {
        let ascending = timeouts.sorted()
        return TimeoutRange(
            nodes: nodes, minSeconds: ascending.first?.seconds,
            medianSeconds: ascending.isEmpty ? nil : ascending[ascending.count / 2].seconds,
            maxSeconds: ascending.last?.seconds, atMaximum: atMaximum)
    }

    /// More intervals than this are hardly meant: a heartbeat per second would be missing for minutes.
    private static let manyIntervals = 100.0
    /// Hosts pause for seconds, so a timeout up to this is not too long at any interval.
    private static let shortTimeout: Int64 = 5_000_000_000  // ns

    /// Why the policy is hardly useful for these nodes.
    fileprivate func warnings(of policy: Policy, level: String) -> [String] {
        var warnings = [policy.warning(level: level, interval: longestInterval)].compactMap(\.self)
        if mostIntervals > Self.manyIntervals {
            warnings.append(
                "a node is suspected only after up to \(mostIntervals.formattedToThreeDigits) intervals of silence")
        }
        if settled.all > 0, settled.atMaximum == settled.all {
            warnings.append("all nodes have the longest timeout that the policy allows, so their timeouts do not adapt")
        } else if settled.all > 0, settled.asLevelBefore == settled.all {
            warnings.append(
                "the level before it has the same timeout for all nodes, and this level may not suspect a node earlier")
        }
        return warnings
    }
}

/// Timeouts of the nodes that a policy applies to, as far as their intervals are known.
public struct TimeoutRange: Codable, Hashable, Sendable {
    /// Number of nodes that the policy applies to.
    public var nodes: Int
    /// The minimum, median, and maximum of their timeouts; nil while none is known.
    public var minSeconds: Double?
    /// Half of the nodes have at most this timeout, in seconds.
    public var medianSeconds: Double?
    /// The longest timeout, in seconds.
    public var maxSeconds: Double?
    /// Number of nodes whose timeout is the maximum, because the policy alone would need longer.
    public var atMaximum: Int?

    package init(
        nodes: Int, minSeconds: Double?, medianSeconds: Double?, maxSeconds: Double?, atMaximum: Int? = nil
    ) {
        (self.nodes, self.atMaximum) = (nodes, atMaximum)
        (self.minSeconds, self.medianSeconds, self.maxSeconds) = (minSeconds, medianSeconds, maxSeconds)
    }
    private enum CodingKeys: String, CodingKey {
        case nodes
        case minSeconds = "min_seconds"
        case medianSeconds = "median_seconds"
        case maxSeconds = "max_seconds"
        case atMaximum = "at_maximum"
    }
}

/// Answer to `tune` without a level: the effective policies and their scopes.
package struct PoliciesAnswer: Codable, Hashable, Sendable {
    /// A policy that was set for a group or a node, or by `tune`.
    package struct Override: Codable, Hashable, Sendable {
        package var level: String
        package var policy: String
        package var origin: String
        /// `default`, `file`, `environment`, `option`, or `tune`.
        package var source: String
        /// Nil if the policy is global or for a node.
        package var group: String?
        /// As `group/name`; nil if the policy is global or for a group.
        package var node: String?
        package var allows: TimeoutRange?

        package init(level: String, policy: Policy, origin: Origin, allows: TimeoutRange? = nil) {
            (self.level, self.policy, self.origin) = (level, policy.description, origin.description)
            source = origin.source.rawValue
            switch origin.scope {
            case .everyone: (group, node) = (nil, nil)
            case .group(let name): (group, node) = (name, nil)
            case .node(let identity): (group, node) = (nil, identity.description)
            }
            self.allows = allows
        }
    }
    /// The global policies, or the effective policies of the requested node.
    package var levels: [LevelPolicyStatus]
    /// All overrides; if a node was requested, those that concern it.
    package var overrides: [Override]
    /// As `group/name`, if a node was requested.
    package var node: String?
    /// The rule of that node in words, if it is a job.
    package var job: String?
    /// The timeouts of the jobs that follow their own rule at the first level; nil if there are none, or a node was requested.
    package var jobs: TimeoutRange?

    package init(levels: [LevelPolicyStatus], overrides: [Override], node: NodeIdentity? = nil) {
        (self.levels, self.overrides, self.node) = (levels, overrides, node?.description)
    }
}

/// Answer to `tune` with a level: the effective policy there from now on.
public struct TuneAnswer: Codable, Hashable, Sendable {
    /// The name of the level.
    public var level: String
    /// The policy in force, in the notation of `Policy`.
    public var policy: String
    /// Where it was set, and for which nodes: `default`, `tune, group edge`.
    public var origin: String
    /// The timeouts of the nodes in the scope of the request.
    public var allows: TimeoutRange
    /// Why the policy is valid, but hardly useful; nil if it is not, and for a default.
    public var warning: String?
    /// Number of jobs that keep their own rule in spite of a policy for all nodes; nil if there are none.
    public var jobs: Int?

    /// - Parameter timeouts: Those of the nodes in the scope of the request.
    package init(level: String, effectivePolicy: PolicyTable.EffectivePolicy, timeouts: TimeoutSummary) {
        allows = timeouts.range
        let isDefault = effectivePolicy.origin.source == .standard
        let warnings = isDefault ? [] : timeouts.warnings(of: effectivePolicy.policy, level: level)
        warning = warnings.isEmpty ? nil : warnings.joined(separator: "; ")
        (self.level, self.policy, self.origin) = (
            level, effectivePolicy.policy.description, effectivePolicy.origin.description
        )
    }
}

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

    package init(
        level: String, before: Outcome, after: Outcome, closingMistakes: Int? = nil, seconds: Double, nodes: Int
    ) {
        (self.level, self.before, self.after) = (level, before, after)
        (self.closingMistakes, self.seconds, self.nodes) = (closingMistakes, seconds, nodes)
    }
    private enum CodingKeys: String, CodingKey {
        case level, before, after, seconds, nodes, jobs, job
        case closingMistakes = "closing_mistakes"
    }
}

// MARK: For people

extension TimeoutRange: CustomStringConvertible {
    public var description: String {
        guard let least = minSeconds, let median = medianSeconds, let greatest = maxSeconds else {
            return nodes == 0 ? "no node has this policy yet" : "not known yet (\(counted(nodes, "node")))"
        }
        var count = counted(nodes, "node")
        if let atMaximum, atMaximum > 0 {
            count += "; \(atMaximum) \(atMaximum == 1 ? "has" : "have") the longest timeout that the policy allows"
        }
        let (shortest, longest) = (least.formattedDuration, greatest.formattedDuration)
        if shortest == longest { return "\(shortest) (\(count))" }
        return "\(shortest) to \(longest), median \(median.formattedDuration) (\(count))"
    }
}

extension TuneAnswer {
    /// The policy, the timeouts, and the warning in one sentence each, for people.
    public var sentence: String {
        "Level \(level): the effective policy is now \(policy) (\(origin)). Timeout: \(allows)."
            + (jobs.map { " " + Explanation.ownRule(ofJobs: $0) } ?? "")
            + (warning.map { " Warning: \($0)." } ?? "")
    }
}

extension WhatIfAnswer {
    private static let minHeartbeatsPerNode = 100

    /// What the proposed policy would change, in one sentence.
    private var summary: String {
        let mistakes = counted(after.mistakes, "false suspicion")
        let comparison = after.mistakes == before.mistakes ? ", as now" : " instead of \(before.mistakes)"
        let start = "The last \(seconds.formattedDuration) would have had \(mistakes)\(comparison)"
        guard let old = before.medianDetectionSeconds, let new = after.medianDetectionSeconds else {
            return "\(start)."
        }
        // Smaller differences come from rounding.
        guard abs(new - old) > old / 100 else { return "\(start), and a crash would be found just as quickly." }
        let difference = "\(abs(new - old).formattedDuration) \(new > old ? "later" : "sooner")"
        return "\(start), and a crash would typically be found \(difference): after \(new.formattedDuration)."
    }

    package var sentences: [String] {
        func detection(_ outcome: Outcome) -> String {
            guard let median = outcome.medianDetectionSeconds, let p90 = outcome.p90DetectionSeconds else {
                return "detection time unknown"
            }
            return
                "half of all silent nodes would be suspected within \(median.formattedDuration), "
                + "90 % of them within \(p90.formattedDuration)"
        }
        func line(_ label: String, _ outcome: Outcome) -> String {
            let outages = outcome.outages.flatMap { $0 > 0 ? " and \(counted($0, "outage"))" : nil } ?? ""
            return "\(label) \(outcome.policy): \(counted(outcome.mistakes, "false suspicion"))\(outages) in "
                + "\(counted(outcome.heartbeats, "heartbeat")), \(detection(outcome))"
        }
        var lines = [
            summary, "Level \(level), for the \(counted(nodes, "node")) that would change:",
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
        if before.heartbeats < nodes * Self.minHeartbeatsPerNode {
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
