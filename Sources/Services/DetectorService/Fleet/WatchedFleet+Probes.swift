import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiRequests

// What probers send beside heartbeats.

extension WatchedFleet {
    /// The heartbeat that a reason carries, if it counts. Apply it as any other heartbeat, so that a recording has it.
    mutating func acceptProvisionalHeartbeat(in reason: FailureReason, at now: Instant) -> Heartbeat? {
        guard let provisional = reason.provisional,
            let status = detector.status(of: provisional.heartbeat.key, at: now),
            status.isProbed, probes.accept(provisional, in: reason, status)
        else { return nil }
        return provisional.heartbeat
    }

    mutating func note(probe reason: FailureReason, at now: Instant) {
        guard reason.target != nil else { return }
        probes.note(reason, nodeCount: recorded.detector.nodeCount) { recorded.detector.knows(NodeKey(of: $0)) }
        let status = detector.status(of: NodeKey(of: reason.node), at: now)
        probes.remarked.note(reason.remarks, of: reason.node, period: .nanoseconds(status?.expected ?? 0), at: now)
        guard let status else { return }
        report(probes.dequeueFailureNotice(after: reason, status), of: reason.node)
        report(probes.dequeueStabilityNotice(of: reason.node, status, at: now), of: reason.node)
    }

    mutating func note(_ awaited: AwaitedProbes, at now: Instant) {
        for node in awaited.ofSuspected { probes.awaitFailure(of: node) }
        for node in awaited.ofUnstable {
            guard let status = detector.status(of: NodeKey(of: node), at: now), status.isProbed else { continue }
            probes.noteInstability(of: node, at: now)
            report(probes.dequeueStabilityNotice(of: node, status, at: now), of: node)
        }
    }

    private mutating func report(_ notice: NodeNotice.Change?, of node: NodeIdentity) {
        if let notice { report(notice, of: node, labels: labels[node]) }
    }

    /// The targets of the probed nodes that these events suspect.
    /// - Parameter failures: What the events will quote.
    mutating func noteSuspicions(in events: [Event], quoting failures: [NodeIdentity: String]) -> [NodeIdentity: String]
    {
        var targets: [NodeIdentity: String] = [:]
        for case .transition(let change) in events
        where change.to == .suspected && change.incarnation == 0 && change.run == nil {
            targets[change.node] = probes.target(of: change.node)
            if change.level == 0 { probes.noteSuspicion(of: change.node, hasError: failures[change.node] != nil) }
        }
        return targets
    }

    func target(of status: NodeStatus) -> String? { status.isProbed ? status.identity.flatMap(probes.target) : nil }

    func recentProbes(of status: NodeStatus) -> RecentProbes? {
        status.isProbed ? status.identity.flatMap(probes.recentProbes) : nil
    }
}

extension NodeStatus {
    /// A node that was probed once may send its own heartbeats now. A prober has no incarnation.
    fileprivate var isProbed: Bool { incarnation == 0 && job == nil }
}
