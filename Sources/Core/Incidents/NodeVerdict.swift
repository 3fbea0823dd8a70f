@_exported import HeartbeatProtocol
import PhiAccrual

/// The present verdict on a node at the level that counts: one entry of a snapshot.
package struct NodeVerdict: Hashable, Sendable {
    package var node: NodeIdentity
    package var verdict: Verdict
    /// The time of the transition that led to it.
    package var since: Timestamp
    /// The `cause` of that transition.
    package var cause: String?
    /// What its prober or job reported.
    package var failure: String?
    /// The silence at that transition.
    package var silence = Duration.zero
    package var labels: [String: String]

    package init(
        _ node: NodeIdentity, _ verdict: Verdict, since: Timestamp, cause: String? = nil, labels: [String: String] = [:]
    ) {
        (self.node, self.verdict, self.since, self.cause, self.labels) = (node, verdict, since, cause, labels)
    }

    /// Nil if the transition has an invalid name.
    package init?(_ transition: TransitionMessage) {
        guard let node = try? NodeIdentity(group: transition.group, name: transition.node) else { return nil }
        self.init(node, transition.to, since: transition.place.at, cause: transition.cause, labels: transition.labels)
        failure = transition.failure
        silence = .nanoseconds(Int64(saturating: transition.silenceSeconds * 1e9))
    }
}

/// Why an observer cannot judge.
package enum Blindness: Hashable, Sendable {
    /// Suspicions are held in a group, or in all.
    case hold(group: String?)
    case overload
    case stateStore
    /// The detector's loop does not turn.
    case stalled
    /// A reader lacks what it needs from a source: the beacons of a detector, a quorum, or etcd.
    case source(String)
}
