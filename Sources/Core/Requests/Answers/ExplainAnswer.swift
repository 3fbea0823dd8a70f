import PhiAccrual
import PhiEvents

/// The effective policy at one level, and its consequences.
///
/// For a node: its state and its timeout. Without a node: the timeouts of the nodes that the policy applies to.
public struct LevelPolicyStatus: Codable, Hashable, Sendable {
    /// The name of the level.
    public var name: String
    /// The policy, in the notation of `Policy`.
    public var policy: String
    /// Where the policy was set, and its scope: `default`, `tune, group edge`.
    public var origin: String
    /// For a node: a `NodeStatus.State`.
    public var state: String?
    /// For a node: when the state began; nil if unknown.
    public var since: Timestamp?
    /// For a node: the timeout in seconds; nil while no interval is known.
    public var thresholdSeconds: Double?
    /// For a node: its present threshold, which is the φ that a silence reaches when the timeout expires; nil without either.
    public var effectivePhi: Double?
    /// For a node: seconds until it is suspected if no heartbeat arrives; nil if it cannot be suspected now.
    public var secondsLeft: Double?
    /// Without a node: the timeouts that the policy gives.
    public var allows: TimeoutRange?
    /// For a node: the budget of mistakes in force, such as `1/1000hb`; nil for policies without a budget.
    public var budgetInForce: String?
    /// For a young node: the sentence that says which budget is in force until when.
    public var budgetSchedule: String?
    /// For a node whose timeout at the first level is well above its minimum: sentences that say why, and when it will be back.
    public var timeoutReason: String?
    /// The interval in which the policy's bounds are counted for the node, in seconds.
    package var intervalSeconds: Double?
    /// For a node with a timeout: a `Decider`.
    package var decidedBy: String?

    /// Sets `decidedBy`. Call it when the timeout and the interval are set.
    package mutating func note(_ basis: TimeoutBasis?, under policy: Policy) {
        guard let basis, let thresholdSeconds, let intervalSeconds else { return }
        decidedBy = Decider(basis, under: policy, timeout: thresholdSeconds, interval: intervalSeconds).rawValue
    }

    /// What decides a timeout.
    package enum Decider: String {
        case threshold, minimum, maximum, fixed, stalls, batches, start

        /// - Parameters:
        ///   - timeout: In seconds.
        ///   - interval: That in which the policy's bounds are counted, in seconds.
        package init(_ basis: TimeoutBasis, under policy: Policy, timeout: Double, interval: Double) {
            // A long minimum lifts the default maximum with it.
            let isLifted = policy.within == nil && policy.after?.seconds(atInterval: interval) ?? 0 >= 0.999 * timeout
            switch basis {
            case .rule: self = if case .timeout = policy.rule { .fixed } else { .threshold }
            case .minimum, .shortfall: self = .minimum
            case .maximum: self = isLifted ? .minimum : .maximum
            case .regularStall: self = .stalls
            case .batches: self = .batches
            case .start: self = .start
            }
        }
    }

    package init(
        name: String, policy: String, origin: String, state: String? = nil, since: Timestamp? = nil,
        thresholdSeconds: Double? = nil, secondsLeft: Double? = nil, allows: TimeoutRange? = nil,
        budgetInForce: String? = nil,
        budgetSchedule: String? = nil
    ) {
        (self.budgetInForce, self.budgetSchedule) = (budgetInForce, budgetSchedule)
        (self.name, self.policy, self.origin, self.state, self.since) = (name, policy, origin, state, since)
        (self.thresholdSeconds, self.secondsLeft, self.allows) = (thresholdSeconds, secondsLeft, allows)
    }
    private enum CodingKeys: String, CodingKey {
        case name, policy, origin, state, since, allows
        case thresholdSeconds = "threshold_seconds"
        case effectivePhi = "effective_phi"
        case secondsLeft = "seconds_left"
        case budgetInForce = "budget_in_force"
        case budgetSchedule = "budget_schedule"
        case timeoutReason = "timeout_reason"
        case intervalSeconds = "interval_seconds"
        case decidedBy = "decided_by"
    }
}

/// Answer to `explain`: the current state of a node, and its last events.
public struct ExplainAnswer: Codable, Hashable, Sendable {
    /// The φ that a silence would reach.
    package struct CurvePoint: Codable, Hashable, Sendable {
        package let silenceSeconds: Double
        package let phi: Double

        package init(silenceSeconds: Double, phi: Double) {
            self.silenceSeconds = silenceSeconds
            self.phi = phi
        }
        private enum CodingKeys: String, CodingKey {
            case phi
            case silenceSeconds = "silence_seconds"
        }
    }
    /// When the detector answered.
    public var at: Timestamp?
    /// The node as it is now.
    public var node: NodesAnswer.Node
    /// From the least to the most certain level.
    public var levels: [LevelPolicyStatus]
    /// The newest last; at most `verdictLimit`.
    public var verdicts: [EventMessage]
    /// Seconds since the node's connection closed; nil if it is not known to be closed.
    public var disconnectedSeconds: Double?
    /// The same as in `node`.
    public var pause: NodesAnswer.Pause?
    /// Seconds since when suspicions of this node's group are held back; nil while they are not.
    public var heldSeconds: Double?
    /// Heartbeats that arrived since the last valid one and were discarded; nil if there are none.
    public var discarded: TransitionMessage.Discarded?
    /// Why the last probe failed, such as `status 503`; nil if none did since the last heartbeat.
    public var failure: String?
    /// The address from which the node was last heard, which may be that of its relay or prober; nil if it is not known.
    public var address: String?
    /// Whether the machine of the silent node, or of its relay or prober, still answers; nil if that is not known.
    public var host: HostAnswer?
    /// What the node's prober checks, such as a URL; nil unless the node is probed.
    public var target: String?
    /// Nil unless the node is probed.
    public var probes: RecentProbes?
    /// Nil unless the node is a job.
    public var job: JobAnswer?
    /// Sentences on the node's recurring stalls, and on how it differs from its announcement; nil if none was learned.
    public var learned: [String]?
    /// In a cluster, what each detector says at the first level: a verdict, or why it has no vote.
    public var votes: [String: String]?
    /// True if the detector knows the node only from its cluster.
    public var isElsewhere: Bool?
    /// φ at evenly spaced silences, from 0 to beyond the first level's timeout; nil for a node without φ.
    package var curve: [CurvePoint]?
    /// Nil unless the node sends heartbeats itself, and is neither suspected, paused, nor held.
    package var detection: DetectionOutlook?
    /// Nil if the node is down already, or cannot alert at present.
    package var alert: AlertOutlook?

    package static let verdictLimit = 10

    package init(
        node: NodesAnswer.Node, levels: [LevelPolicyStatus], verdicts: [EventMessage],
        at: Timestamp? = nil, disconnectedSeconds: Double? = nil, pause: NodesAnswer.Pause? = nil,
        heldSeconds: Double? = nil,
        discarded: TransitionMessage.Discarded? = nil
    ) {
        self.at = at
        self.discarded = discarded
        (self.node, self.levels, self.verdicts) = (node, levels, verdicts)
        (self.disconnectedSeconds, self.pause, self.heldSeconds) = (disconnectedSeconds, pause, heldSeconds)
    }
    private enum CodingKeys: String, CodingKey {
        case at, node, levels, verdicts, pause, discarded, failure, job, learned, votes, curve, address, target, alert
        case probes, host
        case isElsewhere = "elsewhere"
        case detection
        case disconnectedSeconds = "disconnected_seconds"
        case heldSeconds = "held_seconds"
    }
}
