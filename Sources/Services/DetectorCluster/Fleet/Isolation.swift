import PhiAccrual
import PhiEvents

/// How far a detector can trust its own verdicts while it has no cluster. Pure.
///
/// A detector that has lost etcd and misses nearly all nodes has probably lost its own network. It is then *cut off*. But if it still hears
/// the nodes of its own failure domain, the other domains may be down, and it judges as a single detector would.
struct Isolation: Sendable {
    /// When the detector last knew the verdicts of its cluster; nil unless it is alone.
    private(set) var aloneSince: Timestamp?
    private(set) var isCutOff = false
    private var lastCutOff = Instant(nanoseconds: .min)

    /// Since when the other detectors pass their pings on to this one; nil if they cannot.
    var getsPingsSince: Instant?

    /// A detector that is cut off hears fewer than one node in so many, such as the nodes on its own machine.
    private static let nodesPerHeardNode = 5

    var isAlone: Bool { aloneSince != nil }

    /// Whether the ping of any run since this instant has reached this detector, even without etcd.
    func hasGotAllPings(since instant: Instant?) -> Bool {
        guard isAlone, let instant, let getsPingsSince else { return false }
        return instant > max(getsPingsSince, lastCutOff + SelfObservation.reconnectionTime)
    }

    /// - Parameters:
    ///   - holds: The groups whose suspicions the detector holds.
    ///   - isPaused: A paused node is never suspected, so its verdict does not show that it is heard.
    ///   - hasNews: Whether an own verdict waits to be shown. Without one, and without a hold, no node is missed.
    mutating func advance(
        aloneSince: Timestamp?, holds: [GroupName], hasNews: Bool, in rows: FleetRows, isPaused: (FleetRow) -> Bool,
        to now: Instant
    ) {
        self.aloneSince = aloneSince
        isCutOff = isAlone && (hasNews || !holds.isEmpty) && Self.missesNearlyAllNodes(in: rows, holds: holds, isPaused)
        if isCutOff { lastCutOff = now }
    }

    /// When the network of a detector returns, its nodes connect one by one.
    func awaitsNodes(at now: Instant) -> Bool { now - lastCutOff < SelfObservation.reconnectionTime }

    /// A restart after a hold makes the held time an outage. But a detector that was cut off does not know when the node went down.
    func withoutUnobservedTime(_ event: EventMessage, at now: Instant) -> EventMessage {
        guard case .notice(var notice) = event, case .restarted(var restart) = notice.meaning, awaitsNodes(at: now)
        else { return event }
        restart.heldSeconds = nil
        notice.meaning = .restarted(restart)
        return .notice(notice)
    }

    /// An own verdict must not rewrite the time for which the cluster had a verdict.
    func limitToTimeAlone(_ change: inout TransitionMessage) {
        guard let aloneSince else { return }
        change.place.at = max(change.place.at, aloneSince)
        // The time of a hold counts as a part of the outage.
        guard var hold = change.hold else { return }
        let timeAlone = change.place.at.unixNanoseconds.subtractingSaturated(aloneSince.unixNanoseconds)
        hold.heldSeconds = min(hold.heldSeconds, timeAlone.seconds)
        change.hold = hold
    }

    /// A node of a held group counts as missed. Nodes that are known to be down do not count at all.
    private static func missesNearlyAllNodes(in rows: FleetRows, holds: [GroupName], _ isPaused: (FleetRow) -> Bool)
        -> Bool
    {
        var missed = 0
        var heard = 0
        for row in rows.all where !isPaused(row) {
            guard let own = row.own?.transitions[0], !own.isJob, row.levels[0].shown.verdict != .suspected else {
                continue
            }
            let isHeld = holds.contains(.all) || holds.contains(GroupName(row.identity.group))
            if own.to == .suspected || own.to.isUp && isHeld {
                missed += 1
            } else if own.to.isUp {
                heard += 1
            }
        }
        return missed > 1 && heard * nodesPerHeardNode < heard + missed
    }
}
