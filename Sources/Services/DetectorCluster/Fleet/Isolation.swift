import PhiAccrual
import PhiHeartbeatProtocol

/// How far a detector can trust its own verdicts while it has no cluster. Pure.
///
/// A detector that has lost etcd and misses most nodes has probably lost its own network. It is then *cut off*.
struct Isolation: Sendable {
    /// When the detector last knew the verdicts of its cluster; nil unless it is alone.
    private(set) var aloneSince: Timestamp?
    private(set) var isCutOff = false
    private var lastCutOff = Instant(nanoseconds: .min)

    var isAlone: Bool { aloneSince != nil }

    /// - Parameters:
    ///   - holds: The groups whose suspicions the detector holds.
    ///   - hasNews: Whether an own verdict waits to be shown. Without one, and without a hold, no node is missed.
    mutating func advance(
        aloneSince: Timestamp?, holds: [GroupName], hasNews: Bool, in rows: FleetRows, to now: Instant
    ) {
        self.aloneSince = aloneSince
        isCutOff = isAlone && (hasNews || !holds.isEmpty) && Self.missesMostNodes(in: rows, holds: holds)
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
    private static func missesMostNodes(in rows: FleetRows, holds: [GroupName]) -> Bool {
        var missed = 0
        var heard = 0
        for row in rows.all {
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
        return missed > max(1, heard)
    }
}
