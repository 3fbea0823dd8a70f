import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiRequests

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
        /// What the heartbeats of a paused node say; nil once its verdicts say all.
        case absence(NodeIdentity, Absence?)
        /// The plan of pauses has changed.
        case pauses(PlannedPauses)
        /// The answer to `reportSilence`, which also precedes each suspicion; nil if the detector does not know the node.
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
        /// It has applied a ping for which a client waits.
        case applied(PingAnswer)
        /// The answer to `reviewRuns`: the transitions at the first level.
        case reviewed(NodeIdentity, [TransitionMessage])
        /// Something other than a ping has changed the job.
        case jobChanged(NodeIdentity, isGone: Bool)
        /// The answer to `reportJob`; nil if the node is no job.
        case job(NodeIdentity, SharedRecord?)
        /// The answer to `catchUp`.
        case caughtUp
        /// Asks to be told when the detector has been sent all that etcd has now, or else why that is impossible.
        case synchronize(Ticket)
        /// Asks to be told when etcd has all changes so far, or else why it has not.
        case confirm(Ticket)
        /// Asks what each detector says about a node.
        case votes(on: NodeIdentity, Ticket)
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
        /// Asks which verdicts a detector would have reached that got each of these pings in time.
        case reviewRuns(JobHistory)
    }

    /// Lets the request of an operator go on.
    package struct Answer: Hashable, Sendable {
        package let ticket: Ticket
        /// Why the request cannot go on.
        let problem: String?
        /// By detector, its vote on the node that was asked for.
        let votes: [String: String]

        package init(to ticket: Ticket, problem: String? = nil, votes: [String: String] = [:]) {
            self.ticket = ticket
            self.problem = problem
            self.votes = votes
        }
    }

    /// A copy of the detector's plan of pauses.
    package struct PlannedPauses: Sendable {
        let plan: PausePlan

        package func pause(of node: NodeIdentity, labels: [String: String], at now: Instant) -> Pause? {
            plan.pause(of: node, labels: labels, at: now)
        }
    }

    /// How the detector is doing.
    package struct Condition: Sendable {
        package var listening = Listening.yes
        /// Nil stands for all groups.
        package var heldGroups: [String?] = []
        /// Nil until the detector loop has turned once.
        package var silentCarriers: [Carrier]?
        /// A fingerprint of each setting that all detectors should share.
        package var settings: [String: String] = [:]
        package var targets = TargetList()
        package var receivers: [ReceiverStatus] = []
        /// A sentence for each open incident about the detector itself, such as a full disk.
        package var troubles: [String] = []

        package init() {}
    }
}
