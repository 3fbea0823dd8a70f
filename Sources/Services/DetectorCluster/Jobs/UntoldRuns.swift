import PhiAccrual
import PhiHeartbeatProtocol

/// The jobs that this detector has suspected without showing it. Pure.
///
/// While etcd is away, a run that a detector misses may have gone to another one. When etcd is back, a later run may have succeeded,
/// so no vote ever finds the bad run. These jobs are therefore reviewed once the detectors have put their pings together.
struct UntoldRuns: Sendable {
    private struct Suspicion {
        let since: Timestamp
        /// Nil while it lasts.
        var endedAt: Instant?
        var isInReview = false
    }

    /// In this time, the cluster shows a suspicion on which it has voted.
    private static let timeToVote = Duration.seconds(3)
    /// Each review takes some time of the detector loop.
    private static let reviewsAtOnce = 200

    private var suspicions: [NodeIdentity: Suspicion] = [:]

    /// - Parameter change: At the first level.
    mutating func note(own change: TransitionMessage, of node: NodeIdentity, shown: Verdict, at now: Instant) {
        if change.to == .forgotten {
            suspicions[node] = nil
        } else if change.to != .suspected {
            suspicions[node]?.endedAt = now
        } else if change.isJob, shown != .suspected {
            suspicions[node] = Suspicion(since: suspicions[node]?.since ?? change.place.at)
        }
    }

    mutating func noteShownSuspicion(of node: NodeIdentity) { suspicions[node] = nil }

    /// The jobs to review now. Call it once a second, while etcd has the pings of all detectors.
    mutating func dequeueDue(at now: Instant) -> [NodeIdentity] {
        let due = suspicions.filter { !$1.isInReview && $1.endedAt.map { now - $0 >= Self.timeToVote } == true }
        let nodes = Array(due.keys.sortedByName().prefix(Self.reviewsAtOnce))
        for node in nodes { suspicions[node]?.isInReview = true }
        return nodes
    }

    /// - Parameters:
    ///   - transitions: Those that the pings of all detectors lead to.
    ///   - shown: The job's present verdict.
    /// - Returns: The suspicions that were real, each with its end.
    mutating func review(_ transitions: [TransitionMessage], of node: NodeIdentity, shown: Ruling)
        -> [(begin: TransitionMessage, end: TransitionMessage)]
    {
        guard let own = suspicions[node], own.isInReview else { return [] }
        suspicions[node] = nil
        guard shown.verdict == .trusted else { return [] }
        // This detector has applied each ping a little later than its time.
        let earliestEnd = own.since.unixNanoseconds.subtractingSaturated(SharedJob.maxDelay)
        return zip(transitions, transitions.dropFirst()).filter { begin, end in
            begin.to == .suspected && end.to == .trusted && begin.place.at > shown.since
                && end.place.at.unixNanoseconds > earliestEnd
        }.map { (begin: $0, end: $1) }
    }
}
