/// State of one node at some instant.
package struct NodeStatus: Hashable, Sendable {
    /// What a node is at one level. Of several cases that apply, the first one counts.
    package enum State: String, Hashable, Sendable, CaseIterable {
        /// It said goodbye.
        case left
        /// Its absence is planned. The verdict underneath stays.
        case paused
        case suspected
        /// It is overdue, and a hold delays its suspicion.
        case held
        /// Heard fewer than three times.
        case learning
        /// Expected, and not heard yet.
        case new
        case trusted

        /// - Parameter isHeld: Whether the node is overdue while a hold covers it.
        package init(_ verdict: Verdict, isPaused: Bool, isHeld: Bool) {
            self =
                switch verdict {
                case .left, .forgotten: .left
                case _ where isPaused: .paused
                case .suspected: .suspected
                case _ where isHeld: .held
                case .learning: .learning
                case .new: .new
                case .trusted: .trusted
                }
        }
    }
    package struct AtLevel: Hashable, Sendable {
        package var state: State
        /// When it was paused or held; nil in other states, which began with a transition, and if unknown.
        package var since: Instant?
        package var verdict: Verdict
        /// The node's effective policy at this level.
        package var effectivePolicy: PolicyTable.EffectivePolicy
        /// When the node is (or was) suspected if no heartbeat arrives; nil while no interval is known.
        package var deadline: Instant?
        /// The silence after which the level suspects the node, in nanoseconds.
        package var timeout: Int64?
        /// The budget in force while the node is young; nil if the stated one is.
        package var provisionalBudget: ProvisionalBudget?
    }
    package var key: NodeKey
    package var identity: NodeIdentity?
    package var incarnation: UInt32
    /// Which of the node's lives this is; 0 if it was not heard yet.
    package var life: UInt32
    /// Number of accepted restarts since it was heard first.
    package var restarts: UInt32
    /// Sequence of the newest heartbeat; nil if none arrived yet.
    package var sequence: UInt32?
    package var lastArrival: Instant?
    /// Whether the node may have been silent for longer: an earlier run was killed, and the silence counts from the restart.
    package var isSilenceMinimum: Bool
    package var phi: Double?
    /// Expected interval, in nanoseconds.
    package var expected: Int64?
    /// Number of heartbeats that are at least half an interval late in the present silence. Those that were due while the
    /// detector received nothing do not count.
    package var missing: Int64
    /// Number of heartbeats of this incarnation that never arrived, by sequence number.
    package var lost: Int64
    /// Number of all heartbeats that were discarded.
    package var discarded: Int64
    /// Those since the newest accepted one; nil if there are none.
    package var discardedSinceArrival: DiscardedHeartbeats?
    package var samples: Int
    /// Its planned absence; nil without one.
    package var pause: Pause?
    /// When its connection closed; nil if it is not known to be closed.
    package var disconnectedAt: Instant?
    /// When the hold that covers the node began; nil without one.
    package var heldSince: Instant?
    /// In the order of the detector's levels.
    package var levels: [AtLevel]
    /// Nil unless the node is a job.
    package var job: JobStatus?
}

/// The timeout that a policy gives one node.
package struct NodeTimeout: Hashable, Sendable {
    /// In nanoseconds; nil while the node's interval is unknown.
    package var timeout: Int64?
    /// In nanoseconds.
    package var interval: Int64?
    package var basis: TimeoutBasis
    /// Whether the level before has the same timeout: this level must not suspect the node earlier.
    package var isThatOfLevelBefore: Bool
    /// Whether the budget of a young node is in force, and not the stated one.
    package var isProvisional: Bool
    /// The φ that a silence reaches when the timeout expires.
    package var thresholdPhi: Double?

    package init(
        timeout: Int64?, interval: Int64? = nil, basis: TimeoutBasis = .rule, isThatOfLevelBefore: Bool = false,
        isProvisional: Bool = false, thresholdPhi: Double? = nil
    ) {
        self.thresholdPhi = thresholdPhi
        (self.timeout, self.interval, self.basis) = (timeout, interval, basis)
        (self.isThatOfLevelBefore, self.isProvisional) = (isThatOfLevelBefore, isProvisional)
    }
}

extension NodeStatus {
    /// The first level that suspects the node, or else the first one. Its state stands for the node's.
    package var mainLevel: Int { levels.firstIndex { $0.state == .suspected } ?? 0 }

    /// Whether the node streams heartbeats, and none of them is missing at present.
    package var isSending: Bool { job == nil && missing == 0 && disconnectedAt == nil && levels[0].verdict == .trusted }

    /// Whether the node is silent for longer than two intervals and than half of its timeout, without being suspected.
    package func isLate(at now: Instant) -> Bool {
        guard let lastArrival, let expected, job == nil, let first = levels.first, let timeout = first.timeout,
            first.state == .trusted || first.state == .learning
        else { return false }
        let silence = (now - lastArrival).nanoseconds
        return silence > timeout / 2 && silence / 2 > expected
    }
}
