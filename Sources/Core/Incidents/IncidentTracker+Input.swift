import PhiAccrual
import PhiRequests

extension IncidentTracker {
    /// All that a tracker can learn, apart from the passing of time.
    package enum Input: Sendable {
        /// Any events of the feed, of any level, in order.
        case events([EventMessage])
        /// Replaces what is known of the nodes. It is needed at the start, after events were missed, and if `needsSnapshot`.
        case snapshot(VerdictSnapshot)
        /// Events from before the last snapshot. They may tell why nodes were missing in it, or of runs that changed no verdict.
        case missedEvents([EventMessage])
        /// A suspicion of a job that has come to light only after its end, and the transition that has ended it.
        case pastSuspicion(TransitionMessage, end: TransitionMessage, foundAt: Timestamp)
        /// All pauses, and the present time. Apply it after the first snapshot, which says which nodes are still watched.
        case pauses([NodeIdentity: Incident.Pause], Timestamp)
        /// All pauses of alerts. They may come before the first snapshot.
        case alertPauses([AlertPause])
        /// The pauses of alerts that name one of these nodes as their target. All others stay.
        case alertPausesOfNodes([NodeIdentity: [AlertPause]])
        /// The present labels of some nodes.
        case labels([NodeIdentity: [String: String]])
        /// Nodes that are down, and that the source had dropped before this observer could see them, and the present time.
        /// Apply it after the first snapshot too.
        case droppedNodes([DroppedNode], Timestamp)
        /// Whether the detector has neither heard nor suspected some node of its last run.
        case awaitsRestoredNodes(Bool)
        /// By group, the number of living nodes that the feed does not show: those that are learning, or a gossip agent itself.
        case learningNodes([String: Int])
        /// What another observer of the same verdicts has `savedForOthers`, and the present time. Its stalls always count. Its
        /// incidents count only before the first snapshot, which would give one incident for nodes that have failed at different times.
        case incidentsOfOthers([UInt8], Timestamp)
        case beacon(Beacon)
        /// All carriers that are silent. The list must not be older than the last notice about a carrier.
        case silentCarriers([Carrier])
        /// The groups whose suspicions the cluster holds; nil stands for all groups.
        case holdsOfCluster([String?])
        /// An issue of the observer whose kind has an incident, with its summary and the instants that it names. The summary is nil
        /// once the issue is over.
        case health(HealthIssue.Kind, about: String? = nil, String?, times: [Timestamp] = [])
        /// All nodes whose refusal has an incident. They get no incidents of their own meanwhile.
        case refusedNodes(Set<NodeIdentity>)
        case settings(IncidentSettings)
    }
}
