/// An input of a detector. Equal inputs in equal order give equal decisions.
package enum DetectorInput: Hashable, Sendable {
    /// A node's name.
    case announcement(NodeIdentity, NodeKey, at: Instant)
    /// A node that should be heard by `until`.
    case expectation(NodeIdentity, NodeKey, until: Instant, at: Instant)
    /// A node that is no longer expected.
    case noExpectation(NodeKey, at: Instant)
    /// A node is away for a known reason, and has this time to come back. If it has said goodbye, it is missed after that time.
    case absence(NodeKey, for: Duration, at: Instant)
    /// Heartbeats that arrived at one instant.
    case heartbeats([Heartbeat], at: Instant)
    case advance(to: Instant)
    /// A period in which the observer received nothing.
    case ignoredSilence(from: Instant, to: Instant)
    case queued(QueuedHeartbeats, at: Instant)
    /// Upper bound on the lateness of arrival timestamps from now on, in nanoseconds.
    case timestampUncertainty(Int64)
    /// Whether more heartbeats are pending than one turn drains.
    case backlog(Bool)
    /// - isGradual: Whether most nodes get them in the next steps.
    case policies(PolicyTable, isGradual: Bool = false, at: Instant)
    case rules(RuleTable, at: Instant)
    /// Planned absence: the node is not suspected before `until`.
    case pause(NodeKey, until: Instant, reason: String, endsWhenHeard: Bool = false, at: Instant)
    case resumption(NodeKey, at: Instant)
    case forgetting(NodeKey, at: Instant)
    case closing(ClosedConnection, at: Instant)
    case carrier(CarrierReport, at: Instant)
    case peerAnswer(PeerAnswer, at: Instant)
    /// Heartbeats of a node that the service did not accept from their sender.
    case refusal(DiscardedHeartbeats, of: NodeKey, at: Instant)
    /// Nodes that are down together with their domain or their parent, so that their present silence is not learned.
    case commonCause([NodeKey], at: Instant)
    case ping(JobPing, at: Instant)
    /// What another detector of the cluster knows of a job.
    indirect case sharedJob(SharedJob, of: NodeKey, at: Instant)
    /// What turns an instant into Unix nanoseconds from now on.
    case wallOffset(Int64, at: Instant)

    /// When the input was applied; nil if that makes no difference.
    package var instant: Instant? {
        switch self {
        case .announcement(_, _, let now), .expectation(_, _, _, let now), .noExpectation(_, let now),
            .heartbeats(_, let now), .advance(let now), .policies(_, _, let now), .pause(_, _, _, _, let now),
            .resumption(_, let now), .forgetting(_, let now), .closing(_, let now), .rules(_, let now),
            .peerAnswer(_, let now), .refusal(_, _, let now), .commonCause(_, let now),
            .ping(_, let now), .wallOffset(_, let now), .sharedJob(_, _, let now),
            .absence(_, _, let now), .queued(_, let now), .carrier(_, let now):
            now
        case .ignoredSilence(let start, _): start
        case .timestampUncertainty, .backlog: nil
        }
    }
}
