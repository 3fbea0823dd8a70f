import PhiAccrual
import PhiEvents

/// Why the last probes or runs of nodes failed. A reason speaks for the silence in which it arrived, so heartbeats need not remove it.
struct FailureReasons: Sendable {
    private var reasons: [NodeIdentity: (reason: FailureReason, arrival: Instant)] = [:]

    /// The reason of a node's first report comes before the node. So many are kept beyond the number of nodes.
    static let maxUnknown = 1000
    /// How long before a report its reason may have arrived.
    private static let lead = Duration.seconds(1)

    var count: Int { reasons.count }

    mutating func note(_ reason: FailureReason, at now: Instant, nodeCount: Int, isKnown: (NodeIdentity) -> Bool) {
        // In proportion, so that a flood of unknown names costs a constant time for each.
        if reasons.count >= 2 * nodeCount + Self.maxUnknown { reasons = reasons.filter { isKnown($0.key) } }
        if !reason.onlyNamesTarget { reasons[reason.node] = (reason, now) }
    }

    /// - Parameter lastArrival: Of its last heartbeat; nil if it was never heard.
    func text(of node: NodeIdentity, after lastArrival: Instant?) -> String? {
        reasons[node].flatMap {
            $0.arrival >= lastArrival ?? $0.arrival && !$0.reason.isAboutGoodbye ? $0.reason.text : nil
        }
    }

    /// The reason that a sender has sent just before its report.
    func text(beforeReportOf node: NodeIdentity, at now: Instant) -> String? { text(of: node, after: now - Self.lead) }

    /// What a sender has said about the goodbye that has just arrived. A lost packet can delay that goodbye by some seconds.
    mutating func takeStop(of node: NodeIdentity, at now: Instant) -> FailureReason? {
        guard let (reason, arrival) = reasons[node], reason.isAboutGoodbye else { return nil }
        reasons[node] = nil
        return now - arrival < .seconds(30) ? reason : nil
    }

    /// Those of the suspicions and the reported failures among these events.
    func texts(for events: [Event]) -> [NodeIdentity: String] {
        var texts: [NodeIdentity: String] = [:]
        guard !reasons.isEmpty else { return texts }
        for case .transition(let transition) in events where transition.to == .suspected {
            let silence = Duration.nanoseconds(transition.evidence.silence)
            let span = transition.evidence.cause == .failureReported ? max(silence, Self.lead) : silence
            texts[transition.node] = text(
                of: transition.node, after: transition.from == .new ? nil : transition.at - span)
        }
        for case .notice(let notice) in events where notice.code == .failureReported {
            if let node = notice.node { texts[node] = text(beforeReportOf: node, at: notice.at) ?? texts[node] }
        }
        return texts
    }
}

extension FailureReason {
    /// Only events outlast a restart, so a suspected program that gives another reason gets a notice. A prober repeats its reasons.
    func apply(to fleet: inout WatchedFleet, at now: Instant) {
        let key = NodeKey(of: node)
        if target == nil, !isAboutGoodbye, fleet.detector.inspector.isFailurePublished(of: key),
            let status = fleet.detector.status(of: key, at: now), text != fleet.failure(of: status)
        {
            let labels = fleet.labels[node]
            fleet.report(.failureReported(reason: text), of: node, labels: labels)
        }
        fleet.note(self, at: now)
    }
}
