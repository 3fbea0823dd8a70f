import PhiAccrual
import PhiRequests

/// The lines for an HTTP listener that keeps its members from one connection to the next. Pure.
///
/// The `Membership` of a connection does not know the members of earlier connections, so it cannot wait for them after a lost state.
/// The listener must do that itself, and these lines give it the facts by which the libraries decide:
///
/// - Each member comes with the log that has confirmed it, and with the time for which to keep it if another log begins.
/// - A node that the detector knows to be no member is `lost`, even if it has not joined on this connection.
/// - A `beacon` says that the state is complete, and for how long the detector has listened. So the listener needs no clock.
package enum KeptMemberLines {
    /// - Parameter membership: It has just applied `page`, and has returned `changes`.
    package static func lines(for changes: [MemberChange], after page: MembersPage, in membership: Membership)
        -> [MemberLine]
    {
        let header = page.header
        let unreported = unreportedChanges(in: page, besides: changes, in: membership)
        var lines = (unreported + changes).map { change in
            var line = MemberLine(change, after: header)
            switch change {
            case .joined(let member), .updated(let member):
                line.epoch = header.epoch
                line.keepSeconds = membership.timeToReturn(of: member.identity)
            case .lost, .live, .stale: break
            }
            return line
        }
        if !header.more {
            var beacon = MemberLine("beacon", nil)
            beacon.epoch = header.epoch
            beacon.listeningSeconds = header.listeningSeconds
            lines.append(beacon)
        }
        return lines
    }

    /// The verdicts that change nothing on this connection, but may matter to the listener. There is at most one for each node.
    private static func unreportedChanges(
        in page: MembersPage, besides changes: [MemberChange], in membership: Membership
    ) -> [MemberChange] {
        var reported = Set(changes.compactMap { $0.member?.identity })
        var unreported: [MemberChange] = []
        for event in page.events.reversed() {
            guard case .transition(let transition) = event, let node = event.node else { continue }
            guard membership.selection.admits(node), reported.insert(node).inserted else { continue }
            if let member = membership.member(of: node) {
                // The verdict may have another interval, and so change the time for which to keep the member.
                unreported.append(.updated(member))
            } else if transition.cause != Evidence.Cause.stateLost.rawValue {
                let member = Member(
                    identity: node, life: transition.life ?? 0, incarnation: transition.incarnation,
                    labels: transition.labels)
                let verdict = MemberChange.Reason(description: transition.to.rawValue)
                unreported.append(.lost(member, transition.to.isUp ? .relabelled : verdict))
            }
        }
        return unreported.reversed()
    }
}

extension MemberChange {
    fileprivate var member: Member? {
        switch self {
        case .joined(let member), .updated(let member), .lost(let member, _): member
        case .live, .stale: nil
        }
    }
}
