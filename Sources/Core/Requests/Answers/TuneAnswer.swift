import PhiAccrual

/// The timeouts that a policy gives nodes, collected node by node.
package struct TimeoutSummary: Sendable {
    private var timeouts: [Int64] = []
    private var nodes = 0
    private var atMaximum = 0
    private var atMinimum = 0
    private var minPhi: Double?
    private var maxPhi: Double?
    private var longestInterval: Int64?
    /// The longest timeout in intervals of its node.
    private var mostIntervals = 0.0
    /// Nodes whose timeout is known, and not provisional.
    private var settled = (all: 0, atMaximum: 0, asLevelBefore: 0)

    /// The next level with the least timeout that it has by itself, and the number of nodes whose minimum timeout reaches that.
    private var next: (name: String, bound: TimeoutBound, minimum: TimeoutBound)?
    private var reachingNext = 0

    package init() {}

    /// For the nodes that have the policy of a scope at a level.
    package init(of scope: PolicyScope, level: Int, in policies: PolicyTable) {
        let all = TimeoutRule.completePolicies(
            policies.levels.indices.map { policies.effectivePolicy(within: scope, level: $0).policy })
        guard level + 1 < all.count, let minimum = all[level].bounds.after,
            let bound = all[level + 1].bounds.after ?? all[level + 1].bounds.within
        else { return }
        next = (policies.levels[level + 1].name, bound, minimum)
    }

    package mutating func add(_ node: NodeTimeout) {
        nodes += 1
        if node.basis == .maximum { atMaximum += 1 }
        if node.basis != .maximum, node.basis != .rule { atMinimum += 1 }
        if let phi = node.thresholdPhi {
            minPhi = min(phi, minPhi ?? phi)
            maxPhi = max(phi, maxPhi ?? phi)
        }
        if let interval = node.interval { longestInterval = max(longestInterval ?? 0, interval) }
        if let next, let interval = node.interval?.seconds,
            next.minimum.seconds(atInterval: interval) >= next.bound.seconds(atInterval: interval)
        {
            reachingNext += 1
        }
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
        var range = TimeoutRange(
            nodes: nodes, minSeconds: ascending.first?.seconds,
            medianSeconds: ascending.median?.seconds,
            maxSeconds: ascending.last?.seconds, atMaximum: atMaximum)
        range.atMinimum = atMinimum > 0 ? atMinimum : nil
        range.minPhi = minPhi
        range.maxPhi = maxPhi
        return range
    }

    /// Nil if no timeout is known.
    package var knownRange: TimeoutRange? { timeouts.isEmpty ? nil : range }

    /// More intervals than this are hardly meant: a heartbeat per second would be missing for minutes.
    private static let manyIntervals = 100.0
    /// Hosts pause for seconds, so a timeout up to this is not too long at any interval.
    private static let shortTimeout: Int64 = 5_000_000_000  // ns

    /// Why the policy is hardly useful for these nodes.
    fileprivate func warnings(of policy: Policy, level: String, afterDay: TimeoutRange?) -> [String] {
        var warnings = [policy.warning(level: level, interval: longestInterval)].compactMap(\.self)
        if mostIntervals > Self.manyIntervals {
            warnings.append(
                "a node is suspected only after up to \(mostIntervals.formattedToThreeDigits) intervals of silence")
        }
        if let next, reachingNext > 0 {
            warnings.append(
                "the levels \(level) and \(next.name) may now expire together for \(counted(reachingNext, "node")); "
                    + "to keep them apart, give \(next.name) a longer timeout too")
        }
        // A long minimum lifts the default maximum with it.
        let isMinimum =
            if case .time(let time)? = policy.after { policy.within == nil && timeouts.allSatisfy { $0 == time } } else
            { false }
        if settled.all > 0, settled.atMaximum == settled.all, !isMinimum {
            // Timeouts that are at the maximum only until Phi has learned more need no warning.
            if afterDay?.atMaximum == afterDay?.nodes {
                warnings.append("each node has the longest timeout that the policy allows, so no timeout adapts")
            }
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
    /// Number of nodes whose timeout a minimum has raised, also one for regular stalls or batches; nil if there are none.
    public var atMinimum: Int?
    /// The lowest threshold among the nodes: the φ that a silence reaches when the timeout expires.
    public var minPhi: Double?
    /// The highest such threshold.
    public var maxPhi: Double?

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
        case atMinimum = "at_minimum"
        case minPhi = "min_phi"
        case maxPhi = "max_phi"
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
    /// Their timeouts before the request; nil if none was known.
    package var before: TimeoutRange?
    /// The command that restores the former policy.
    package var undo: String?
    /// Their timeouts after a further day in which they stay as they are; nil if the detector cannot tell.
    public var afterDay: TimeoutRange?
    /// Why the policy is valid, but hardly useful; nil if it is not, and for a default.
    public var warning: String?
    /// Number of jobs that keep their own rule in spite of a policy for all nodes; nil if there are none.
    public var jobs: Int?

    private enum CodingKeys: String, CodingKey {
        case level, policy, origin, allows, warning, jobs, before, undo
        case afterDay = "after_day"
    }

    /// - Parameter timeouts: Those of the nodes in the scope of the request.
    package init(
        level: String, effectivePolicy: PolicyTable.EffectivePolicy, timeouts: TimeoutSummary,
        afterDay: TimeoutRange? = nil, risks: [String] = []
    ) {
        allows = timeouts.range
        self.afterDay = afterDay
        let isDefault = effectivePolicy.origin.source == .standard
        let warnings =
            isDefault ? [] : timeouts.warnings(of: effectivePolicy.policy, level: level, afterDay: afterDay) + risks
        warning = warnings.isEmpty ? nil : warnings.joined(separator: "; ")
        (self.level, self.policy, self.origin) = (
            level, effectivePolicy.policy.description, effectivePolicy.origin.description
        )
    }
}
