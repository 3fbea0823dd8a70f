import PhiAccrual
import PhiNotifications

/// A detector's place in its cluster, as far as alerts depend on it. It has instants, so that it expires if no newer one comes.
package struct ClusterStanding: Sendable {
    /// When the cluster's thread last ran.
    package private(set) var updatedAt: Instant
    /// When the detector last took part and had its lease, or else when it started.
    package var confirmedAt: Instant
    /// The detector has seen all that etcd had at this instant.
    package var currentAt: Instant
    /// When another detector last said that it works with etcd. They are asked only while this one has no etcd.
    package var peerWorkedAt = Instant(nanoseconds: .min)
    /// Whether enough other detectors were well when this one last took part.
    package var hasSoundPeers = true
    /// Why it takes no part; nil if it does, or has not tried yet.
    package var problem: String?
    package var isSender = false
    /// Whether it is about to pass the role of the sender on.
    package var isSteppingBack = false
    /// What the last sender has left for its successor.
    package var inheritance: [UInt8] = []
    /// When the process last woke from a freeze. It has not lost etcd just because it could not ask.
    private var resumedAt: Instant

    /// The cluster's thread runs ten times a second, so a longer gap means that it was frozen.
    private static let maxGap = Duration.seconds(2.5)

    package init(at now: Instant) {
        updatedAt = now
        confirmedAt = now
        currentAt = now
        resumedAt = now
    }

    package mutating func advance(to now: Instant) {
        if now - updatedAt > Self.maxGap, !isAlone(at: updatedAt) { resumedAt = now }
        updatedAt = now
    }

    /// Whether its verdicts may be out of date.
    package func isBehind(at now: Instant) -> Bool { now - currentAt > .seconds(5) }

    /// The lease lasts for 5 s. A new run may have to wait for twice as long, until its name is free.
    package func isAlone(at now: Instant) -> Bool {
        now - max(confirmedAt, resumedAt) > .seconds(problem == nil ? 30 : 5)
    }

    /// Whether to ask the other detectors. That begins early, so that their answer is there when this one is alone.
    package func mayBecomeAlone(at now: Instant) -> Bool { now - confirmedAt > .seconds(2.5) }

    /// Whether other detectors can do the work of this one.
    package func isCovered(at now: Instant) -> Bool {
        isAlone(at: now) ? now - peerWorkedAt < .seconds(5) : hasSoundPeers
    }

    /// Nil while another detector may be taking over.
    func role(of detector: String, at now: Instant) -> SendingRole? {
        guard now - updatedAt <= Self.maxGap else { return nil }
        if isAlone(at: now) { return isCovered(at: now) ? .standby : .alone(detector: detector) }
        guard isSender else { return .standby }
        return now - confirmedAt < .seconds(3) && !isSteppingBack ? .sender : nil
    }
}
