/// A detector's verdict on a node at one level.
public enum Verdict: String, Hashable, Sendable, CaseIterable {
    /// Expected, and not heard yet.
    case new
    /// Heard, but not often enough to be trusted.
    case learning
    /// Its heartbeats arrive as expected.
    case trusted
    /// Silent for longer than its timeout, or its connection closed without a goodbye.
    case suspected
    /// It said goodbye. Its silence is no failure, unless it is expected and stays away.
    case left
    /// Silent for the retention time, or removed on request; no longer watched.
    case forgotten
}

/// An event of a detector. Events are emitted in the order in which they happened.
package enum Event: Hashable, Sendable {
    case transition(Transition)
    indirect case notice(Notice)
    case hold(HoldChange)
    case carrier(CarrierChange)
}

/// A change of verdict on one node at one level, with its evidence.
package struct Transition: Hashable, Sendable {
    package var node: NodeIdentity
    /// What the node says. A clock that was set back makes it lower after a restart.
    package var incarnation: UInt32
    /// Which of the node's lives this is. It never decreases, and each accepted restart adds 1.
    package var life: UInt32
    /// Index of the level in the detector's levels.
    package var level: Int
    /// The node's effective policy at this level.
    package var effectivePolicy: PolicyTable.EffectivePolicy
    package var from: Verdict
    package var to: Verdict
    /// The scheduled deadline for `.suspected`, the arrival for `.trusted`.
    package var at: Instant
    package var evidence: Evidence
    /// Nil unless the node is a job, which sends pings instead of numbered heartbeats.
    @Rare package var run: RunFacts?
}

/// What a verdict rests on. Times are nanoseconds.
package struct Evidence: Hashable, Sendable {
    /// φ of the silence at that instant; nil while no interval was known.
    package var phi: Double?
    /// Time since the last arrival: up to the verdict, or up to the arrival that ended the silence.
    package var silence: Int64
    /// Silence after which the next heartbeat was expected; nil while no interval was known.
    package var expected: Int64?
    /// Silence after which this level suspects the node.
    package var timeout: Int64?
    /// The φ that the silence reaches at `timeout`.
    package var thresholdPhi: Double?
    package var timeoutBasis = TimeoutBasis.rule
    /// The budget in force while the node is young; nil if the stated one is.
    package var provisionalBudget: ProvisionalBudget?
    /// Heartbeats of this incarnation that are missing, by sequence number.
    package var missing: Int64
    /// How much later than expected the sender sent its last heartbeat, by its own clock; negative: earlier.
    package var senderLate: Int64?
    /// How long after the scheduled instant the detector acted.
    package var ownLate: Int64
    /// Number of gaps that the fit rests on.
    package var samples: Int
    /// How long before the verdict the node's connection closed; nil if it is not known to be closed.
    package var disconnected: Int64?
    /// Of a suspicion by timeout: how long the node still has to connect again. Nil unless its closed connection is evidence after that.
    /// Of a stop: the time within which the node, or another one of its group, should be there again.
    package var graceLeft: Int64?
    /// Consecutive heartbeats in time before trust returned; nil if the first one was enough.
    package var inRow: Int?
    /// Why the verdict changed, where that is not plain from the verdicts.
    package var cause: Cause?
    /// The hold that delayed a suspicion; nil if none did.
    @Rare package var hold: HeldSilence?
    /// Of a suspicion: the node's carrier, if that has fallen silent with the node.
    @Rare package var carrier: Carrier?
    /// Heartbeats that arrived in the silence and were discarded; nil if there were none.
    package var discarded: DiscardedHeartbeats?
    /// What other observers said of the silence; nil if none was asked.
    @Rare package var peers: PeerEvidence?
    /// Nil unless the node is a job.
    @Rare package var job: JobEvidence?

    package enum Cause: String, Hashable, Sendable {
        /// The node was silent for longer than its timeout.
        case timeout
        /// The node's connection closed without a goodbye, and the node was not heard again in time.
        case connectionClosed = "connection-closed"
        /// A prober, or the node itself, reported that the node failed.
        case failureReported = "failure-reported"
        /// A run of the job began, and did not end in time.
        case runTimeout = "run-timeout"
        /// The node was expected, or restored without what was learned of it, and was not heard in time.
        case joinTimeout = "join-timeout"
        /// The node is expected, said goodbye, and was not heard again in time.
        case notBack = "not-back"
        /// The verdict was restored from an earlier run, in which this level had not published it.
        case restored
        /// The node lost its place to a new one, because the detector had reached its limit of nodes.
        case displaced
        /// The node was forgotten at the end of its retention.
        case retention
        /// The detectors of a quorum no longer know the node, because they have lost their state.
        case stateLost = "state-lost"
        /// A longer grace or limit has put the deadline of a suspected job back into the future.
        case reconfigured
        /// The node was told to end, as by SIGTERM. A goodbye without a cause says that the node has finished its work.
        case stopped
        /// The goodbye is that of the node's prober, which has stopped. The node itself may still run.
        case proberStopped = "prober-stopped"

        package var isStop: Bool { self == .stopped || self == .proberStopped }

        /// Whether a suspicion with this cause stands although the node said goodbye. Any other may only mean that the detector missed
        /// the goodbye.
        package var outweighsGoodbye: Bool { self == .notBack || self == .failureReported || self == .joinTimeout }
    }
}

/// A noteworthy fact that is no change of verdict. A notice is not repeated while its cause persists.
package struct Notice: Hashable, Sendable {
    package enum Code: String, Hashable, Sendable, CaseIterable {
        /// Heartbeats arrive under a key whose name was not announced yet.
        case unnamed
        /// The node was started again. Its new incarnation may be older than the one before.
        case restarted
        /// Several live senders use one key.
        case duplicateNode = "duplicate-node"
        /// A second name was announced for a key. The first name stays.
        case nameCollision = "name-collision"
        /// The budget of mistakes of a group's nodes cannot be met. Emitted once per group and policy.
        case budgetInfeasible = "budget-infeasible"
        /// The budget can be kept again.
        case budgetFeasible = "budget-feasible"
        /// A level suspected the node so often recently that it trusts it again only after a quiet period.
        case flapping
        /// A planned absence begins.
        case paused
        /// A planned absence ends.
        case resumed
        /// The learned interval of a job has changed.
        case intervalChanged = "interval-changed"
        /// A job misses its runs at the same time of every day or week.
        case scheduleAdvised = "schedule-advised"
        /// A job that is not suspected has succeeded for the first time since the detector started.
        case runSucceeded = "run-succeeded"
        /// The connection of a node has closed while only its silence was known.
        case connectionClosed = "connection-closed"
        /// The failure of a node was reported while only its silence was known.
        case failureReported = "failure-reported"
        /// A suspected node is heard, and a level withholds its trust. It is repeated while that lasts.
        case heardAgain = "heard-again"
        /// A node that was heard again would be suspected now, if it had been trusted.
        case silentAgain = "silent-again"

        /// Whether the notice concerns the whole group of its node.
        package var concernsGroup: Bool { self == .budgetInfeasible || self == .budgetFeasible }
    }
    package var code: Code
    package var key: NodeKey
    package var node: NodeIdentity?
    package var incarnation: UInt32
    package var at: Instant
    /// Index of the level in the detector's levels, if the notice concerns one.
    package var level: Int?
    /// The node's effective policy at that level.
    package var effectivePolicy: PolicyTable.EffectivePolicy?
    /// What is possible instead, if the budget is infeasible.
    package var shortfall: BudgetShortfall?
    package var pause: Pause?
    /// Of `resumed` and `silentAgain`: how long the node has been silent, in nanoseconds; nil if it was never heard.
    package var silence: Int64?
    /// After a closed connection: how long the node has to connect again, in nanoseconds.
    package var grace: Int64?
    /// Of `heardAgain`: how long the notice holds unless it is repeated, in nanoseconds.
    package var validity: Int64?
    package var restart: Restart?
    package var sharedName: SharedName?
    package var finding: JobFinding?

    /// An accepted restart of a node.
    package struct Restart: Hashable, Sendable {
        package var oldIncarnation: UInt32
        /// Time between the last heartbeat before the restart and the one that was accepted after it, in nanoseconds.
        package var silence: Int64
        package var life: UInt32
        /// Number of accepted restarts, with this one.
        package var count: UInt32
        /// For how many nanoseconds a hold had spared the node its suspicion at the first level; nil if none had. The restart
        /// proves that this time was an outage.
        package var held: Int64?
        /// For how many nanoseconds its next heartbeat had been overdue; nil if its interval is unknown.
        package var overdue: Int64?

        package init(oldIncarnation: UInt32, silence: Int64, life: UInt32, count: UInt32) {
            (self.oldIncarnation, self.silence, self.life, self.count) = (oldIncarnation, silence, life, count)
        }
    }
}

/// What the detector did with a heartbeat.
package enum HeartbeatOutcome: Int, Hashable, Sendable, CaseIterable {
    case fresh
    /// Newer, but the node was already heard at this instant during a backlog: only the sequence number was applied.
    case coalesced
    /// Same sequence number as the newest heartbeat.
    case duplicate
    /// Lower sequence number than the newest heartbeat.
    case outOfOrder
    /// From an incarnation before the present one.
    case staleIncarnation
    /// A sequence number so far ahead that it needs confirmation.
    case implausibleJump
    /// A goodbye from an unknown node.
    case unknownGoodbye
    /// From a new node, when the detector had reached its capacity.
    case tooManyNodes
    /// No heartbeat: a report that the node failed.
    case failureReport
    /// Refused by the service: the sender's key has expired, or is not valid yet.
    case keyNotValid
    /// Refused by the service: the sender's key may not publish for the node.
    case keyNotAllowed

    /// Those of heartbeats that reach the detector. The service counts refusals itself.
    package static var ofReceived: [HeartbeatOutcome] { allCases.filter { $0 != .keyNotValid && $0 != .keyNotAllowed } }

    /// Whether its sequence number is newer than all before it.
    package var isNew: Bool { self == .fresh || self == .coalesced }
}

/// Number of heartbeats per outcome.
package struct HeartbeatCounts: Hashable, Sendable {
    private var counts = [Int64](repeating: 0, count: HeartbeatOutcome.allCases.count)
    package internal(set) subscript(outcome: HeartbeatOutcome) -> Int64 {
        get { counts[outcome.rawValue] }
        set { counts[outcome.rawValue] = newValue }
    }
    mutating func count(_ outcome: HeartbeatOutcome) { self[outcome] += 1 }
}
