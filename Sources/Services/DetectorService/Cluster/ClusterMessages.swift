import PhiAccrual
import PhiHeartbeatProtocol
import PhiIncidents
import PhiNotifications

// What a detector and its part in a cluster tell each other. Each direction is one queue, so messages keep their order.

extension ClusterLink {
    /// From the detector.
    package enum Report: Sendable {
        /// Its own events.
        case published([EventMessage])
        /// The verdicts of an earlier run.
        case restored([EventMessage])
        /// Their planned absence was restored.
        case paused([NodeIdentity])
        /// The plan of pauses has changed.
        case pauses(PauseRule)
        /// The answer to `reportSilence`; nil if the detector does not know the node.
        case silence(NodeIdentity, Silence?)
        /// The notice about a time in which no detector listened.
        case downtime(NoticeMessage)
        /// The open incidents, for detectors that start later.
        case incidents([UInt8])
        /// What receivers have acknowledged, for the next sender.
        case alerts([UInt8])
        case settings(IncidentSettings)
        case changed([SharedChange])
        /// It has arrived here, and the detector has not applied it.
        case ping(PendingPing)
        /// Something other than a ping has changed the job.
        case jobChanged(NodeIdentity, isGone: Bool)
        /// The answer to `reportJob`; nil if the node is no job.
        case job(NodeIdentity, SharedRecord?)
        /// The answer to `catchUp`.
        case caughtUp
        /// Asks to be told when the detector has been sent all that etcd has now, or else why that is impossible.
        case synchronize(Completion)
        /// Asks to be told when etcd has all changes so far, or else why it has not.
        case confirm(Completion)
        /// Asks what each detector says about a node.
        case votes(on: NodeIdentity, @Sendable ([String: String]) -> Void)
    }

    /// To the detector.
    package enum Request: Hashable, Sendable {
        /// Receive the nodes whose keys begin with these bytes, and forget all others.
        case watch(Set<UInt8>)
        case expect(NodeIdentity, within: Duration)
        case expectNoLonger(NodeIdentity)
        /// Other detectors have heard new labels of the node.
        case adoptLabels(of: NodeIdentity, unlessHeardAfter: Instant)
        case reportSilence(NodeIdentity)
        case catchUp(SharedState)
        case adopt([SharedChange])
        /// The next ping of its job.
        case ping(PendingPing)
        /// Replaces the job, because the detector has missed a ping, or has applied one out of order.
        case replay(JobHistory)
        case reportJob(NodeIdentity)
    }

    package typealias Completion = @Sendable (_ problem: String?) -> Void
    /// Says which pause a node with these labels has.
    package typealias PauseRule = @Sendable (NodeIdentity, [String: String], Instant) -> Pause?

    /// What the detector knows of a node beyond its verdicts.
    package struct Silence: Sendable {
        package let at: Instant
        /// Nil if it is not known.
        package let lastArrival: Instant?
        package let isPaused: Bool
        /// How soon it must be back after a goodbye; nil unless the configuration expects it.
        package let joinWithin: Duration?
        /// A deadline passes without a suspicion while the node is paused.
        package let levels: [(timeout: Duration?, deadline: Instant?, isSuspected: Bool)]

        package init(_ status: NodeStatus, joinWithin: Duration?, at now: Instant) {
            (at, isPaused, self.joinWithin) = (now, status.pause != nil, joinWithin)
            lastArrival = status.isSilenceMinimum ? nil : status.lastArrival
            levels = status.levels.map { ($0.timeout.map { .nanoseconds($0) }, $0.deadline, $0.verdict == .suspected) }
        }
    }
    /// How the detector is doing.
    package struct Condition: Sendable {
        package var listening = Listening.yes
        /// Nil stands for all groups.
        package var heldGroups: [String?] = []
        /// A fingerprint of each setting that all detectors should share.
        package var settings: [String: String] = [:]
        package var receivers: [ReceiverStatus] = []

        package init() {}
    }
}

/// A detector's place in its cluster, as far as alerts depend on it. It has instants, so that it expires if no newer one comes.
package struct ClusterStanding: Sendable {
    /// When the detector last took part and had its lease, or else when it started.
    package var confirmedAt: Instant
    /// The detector has seen all that etcd had at this instant.
    package var currentAt: Instant
    /// Why it takes no part; nil if it does, or has not tried yet.
    package var problem: String?
    package var isSender = false
    /// Whether it is about to pass the role of the sender on.
    package var isSteppingBack = false
    /// What the last sender has left for its successor.
    package var inheritance: [UInt8] = []

    package init(at now: Instant) {
        confirmedAt = now
        currentAt = now
    }

    /// Whether its verdicts may be out of date.
    package func isBehind(at now: Instant) -> Bool { now - currentAt > .seconds(5) }

    /// The lease lasts for 5 s. A new run may have to wait for twice as long, until its name is free.
    package func isAlone(at now: Instant) -> Bool { now - confirmedAt > .seconds(problem == nil ? 30 : 5) }

    /// Nil while another detector may be taking over.
    func role(of detector: String, at now: Instant) -> SendingRole? {
        if isAlone(at: now) { return .alone(detector: detector) }
        guard isSender else { return .standby }
        return now - confirmedAt < .seconds(3) && !isSteppingBack ? .sender : nil
    }
}
