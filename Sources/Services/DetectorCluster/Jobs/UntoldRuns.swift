import PhiAccrual
import PhiEvents

/// The jobs that may have had a bad run which this detector has not shown. Pure.
///
/// While etcd is away, each detector gets only some pings. It cannot show a missed run, because the ping may have gone to another
/// detector, and it may never learn of the start of a run that hangs. When etcd is back, a later run may have succeeded, so no vote
/// ever finds the bad run. These jobs are therefore reviewed once the detectors have put their pings together.
struct UntoldRuns: Sendable {
    private struct Suspicion {
        let since: Timestamp
        /// Nil while it lasts.
        var endedAt: Instant?
        /// False if this detector has only got late pings of the job.
        var isOwn = true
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

    /// - Parameter time: When the first of them was sent.
    mutating func noteLatePings(of node: NodeIdentity, since time: Timestamp, at now: Instant) {
        let known = suspicions[node] ?? Suspicion(since: time, endedAt: now, isOwn: false)
        suspicions[node] = Suspicion(
            since: min(known.since, time), endedAt: known.endedAt.map { _ in now }, isOwn: known.isOwn)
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
            // The detector that got the report of a failure has shown that without etcd.
            let isTold = !own.isOwn && begin.cause == Evidence.Cause.failureReported.rawValue
            return begin.to == .suspected && end.to == .trusted && !isTold && begin.place.at > shown.since
                && end.place.at.unixNanoseconds > earliestEnd
        }.map { (begin: $0, end: $1) }
    }
}
