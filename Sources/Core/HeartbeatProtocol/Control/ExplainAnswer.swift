import PhiAccrual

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
    /// When the detector answered; nil from a detector before version 0.2.
    public var at: Timestamp?
    /// The node as it is now.
    public var node: NodesAnswer.Node
    /// From the least to the most certain level.
    public var levels: [LevelPolicyStatus]
    /// The newest last; at most `verdictLimit`.
    public var verdicts: [EventMessage]
    /// Seconds since the node's connection closed; nil if it is not known to be closed.
    public var disconnectedSeconds: Double?
    /// The same as in `node`, as version 0.1 said it.
    public var pause: NodesAnswer.Pause?
    /// Seconds since when suspicions of this node's group are held back; nil while they are not.
    public var heldSeconds: Double?
    /// Heartbeats that arrived since the last valid one and were discarded; nil if there are none.
    public var discarded: TransitionMessage.Discarded?
    /// Why the last probe failed, such as `status 503`; nil if none did since the last heartbeat.
    public var failure: String?
    /// The address from which the node was last heard, which may be that of its relay or prober; nil if it is not known.
    public var address: String?
    /// What the node's prober checks, such as a URL; nil unless the node is probed.
    public var target: String?
    /// Nil unless the node is probed, by a prober of version 0.8 or later.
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
        case probes
        case isElsewhere = "elsewhere"
        case disconnectedSeconds = "disconnected_seconds"
        case heldSeconds = "held_seconds"
    }
}

// MARK: For people

extension ExplainAnswer {
    /// The current situation in sentences.
    public var sentences: [String] {
        let reasons = (learned ?? []) + levels.compactMap(\.timeoutReason)
        let outlook = alert.map { [$0.explanation] } ?? []
        return presence + reasons + levels.map(sentence) + outlook + circumstances + ballot
    }

    private var ballot: [String] {
        guard let votes, !votes.isEmpty else { return [] }
        let list = votes.sorted { $0.key < $1.key }.map { "\($0): \($1)" }.joined(separator: ", ")
        return ["For the cluster, the node is \(node.state ?? "new"). The votes are \(list).".escapingControls]
    }

    private var presence: [String] {
        let unnamed = "The node with key \(node.key), whose name is not known yet,"
        let subject = node.node.map { "\(node.group ?? "-")/\($0)" } ?? unnamed
        if isElsewhere == true {
            return ["This detector has no heartbeats of \(subject), and shows the verdict of its cluster."]
        }
        if let job, let at { return job.sentences(about: subject, at: at) }
        guard let silence = node.silenceSeconds?.formattedDuration else {
            let isReported = node.cause == Evidence.Cause.failureReported.rawValue
            return ["\(subject) \(isReported ? "was reported as failed" : "is expected"); no heartbeat received yet."]
        }
        let missing = target == nil ? missing : []
        return [([heard(subject, silence)] + missing).joined(separator: " "), basis]
    }

    private func heard(_ subject: String, _ silence: String) -> String {
        if node.silenceIsMinimum == true {
            return "\(subject) was not heard since the detector restarted \(silence) ago."
        }
        guard let interval = node.expectedSeconds?.formattedDuration else {
            return "\(subject) was last heard \(silence) ago."
        }
        if let target { return "\(subject) was last up \(silence) ago; \(target) is probed every \(interval)." }
        return "\(subject) was last heard \(silence) ago; a heartbeat is expected every \(interval)."
    }

    private var basis: String {
        guard let phi = node.phi?.formattedToThreeDigits else {
            return "Timeouts are estimated from \(counted(node.samples, "gap")) between heartbeats."
        }
        let estimate = "φ is \(phi), estimated from \(counted(node.samples, "gap")) between heartbeats."
        let thresholds = levels.compactMap { level in
            level.effectivePhi.map { "\($0.formattedToThreeDigits) at level \(level.name)" }
        }
        guard !thresholds.isEmpty else { return estimate }
        let sentences = [estimate, "The threshold of φ is now \(thresholds.joined(separator: " and "))."]
        return (sentences + levels.compactMap(overruledThreshold)).joined(separator: " ")
    }

    private func overruledThreshold(at level: LevelPolicyStatus) -> String? {
        guard let stated = try? Policy(parsing: level.policy).phi, let effective = level.effectivePhi else {
            return nil
        }
        guard abs(effective - stated) > 0.01 * stated else { return nil }
        let bound = effective > stated ? "minimum" : "maximum"
        return
            "At level \(level.name), the \(bound) timeout decides instead of the stated threshold \(stated.formattedToThreeDigits)."
    }

    private var missing: [String] {
        [
            node.missing == 0 ? nil : "Missing since then: \(counted(Int(node.missing), "heartbeat")).",
            node.lost.flatMap { $0 == 0 ? nil : "Lost since the node started: \(counted(Int($0), "heartbeat"))." },
        ].compactMap(\.self)
    }

    private func sentence(_ level: LevelPolicyStatus) -> String {
        let isDefault = PolicyName.of(level.policy) != level.policy
        return [timeoutSentence(level), isDefault ? nil : level.budgetSchedule].compactMap(\.self).joined(
            separator: " ")
    }

    /// The state at a level and its age, without a full stop.
    private func stateClause(_ level: LevelPolicyStatus) -> String {
        let subject = "At level \(level.name), the node"
        let state = level.state ?? "unknown"
        let hasLeft = state == NodeStatus.State.left.rawValue
        guard let at, let since = level.since else { return hasLeft ? "\(subject) has left" : "\(subject) is \(state)" }
        let age = max(0, at.unixNanoseconds.subtractingSaturated(since.unixNanoseconds)).seconds.formattedDuration
        return hasLeft ? "\(subject) left \(age) ago" : "\(subject) has been \(state) for \(age)"
    }

    private func timeoutSentence(_ level: LevelPolicyStatus) -> String {
        let origin = level.origin
        let name = PolicyName.of(level.policy, interval: level.intervalSeconds)
        let isPlainDefault = name != level.policy && origin == Origin.Source.standard.rawValue
        let policy = isPlainDefault ? "The \(name)" : "Policy \(name) (\(origin))"
        let state = stateClause(level)
        if level.state == NodeStatus.State.left.rawValue, let left = level.secondsLeft {
            return "\(state). The node is expected, and is suspected in "
                + "\(max(0, left).formattedDuration) unless a heartbeat arrives."
        }
        if origin == Origin.Source.job.rawValue {
            guard let left = level.secondsLeft else { return "\(state)." }
            return "\(state). By the job's own rule, it is suspected in "
                + "\(max(0, left).formattedDuration) unless a run succeeds."
        }
        guard let timeout = level.thresholdSeconds?.formattedDuration else {
            // No timeout applies after a goodbye.
            if level.state == NodeStatus.State.suspected.rawValue, node.silenceSeconds != nil, let reason = node.reason
            {
                return "\(state): \(reason)."
            }
            return "\(state). \(policy) has no timeout for the node yet."
        }
        guard let left = level.secondsLeft else {
            return "\(state). \(policy) gives a timeout of \(timeout)."
        }
        return "\(state). \(policy) gives a timeout of \(timeout), "
            + "which expires in \(max(0, left).formattedDuration) unless a heartbeat arrives."
    }

    private var circumstances: [String] {
        [
            failure.map(Explanation.of(failure:)),
            probes?.sentence,
            discarded.map { Explanation.discarded(Int($0.count), because: $0.reason) },
            node.restarts.flatMap { $0 == 0 ? nil : "Restarts since the node was first heard: \($0)." },
            disconnectedSeconds.map { "The node's connection closed \($0.formattedDuration) ago." },
            pause.map { pause in
                let time = pause.secondsLeft.formattedDuration
                return pause.reason.isEmpty
                    ? "Paused for another \(time)."
                    : "Paused for another \(time); reason: \(pause.reason)."
            },
            heldSeconds.map {
                "Suspicions of this node have been held back for \($0.formattedDuration): many nodes fell silent at once."
            },
        ].compactMap(\.self)
    }
}
