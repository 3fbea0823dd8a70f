import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiRequests

/// What probers have said about their targets, and which of it subscribers need.
///
/// A notice for each failed probe would flood the event log. So a failure is published only if an alert needs it, and an unstable
/// target only a few times within the time for which that notice holds.
struct ProbeRecords: Sendable {
    private struct Record {
        var target: String
        var tally: ProbeTally?
        /// Whether the node's suspicion has no error yet, or its alert waits for a result.
        var isFailureWanted = true
        /// The sequence number of the last provisional heartbeat that counted, and how many did in a row.
        var lastProvisional: UInt32?
        var provisionalInRow = 0
    }
    private var records: [NodeIdentity: Record] = [:]
    /// The unstable nodes, and when to say so again. After a restart, a node can be here before its prober is heard.
    private var unstable: [NodeIdentity: Instant] = [:]
    var remarked = RemarkedTargets()

    /// A notice of an unstable node holds for at least so many periods.
    private static let periodsOfInstability = 5

    func target(of node: NodeIdentity) -> String? { records[node]?.target }
    func recentProbes(of node: NodeIdentity) -> RecentProbes? { records[node]?.tally.map(RecentProbes.init) }

    mutating func note(_ reason: FailureReason, nodeCount: Int, isKnown: (NodeIdentity) -> Bool) {
        guard let target = reason.target else { return }
        if records.count >= 2 * nodeCount + FailureReasons.maxUnknown {
            records = records.filter { isKnown($0.key) }
            unstable = unstable.filter { isKnown($0.key) }
            remarked.keep(where: isKnown)
        }
        records[reason.node, default: Record(target: target)].target = target
        records[reason.node]?.tally = reason.tally
    }

    mutating func dequeueFailureNotice(after reason: FailureReason, _ status: NodeStatus) -> NodeNotice.Change? {
        guard records[reason.node]?.isFailureWanted == true, !reason.onlyNamesTarget,
            status.levels[0].verdict == .suspected
        else { return nil }
        records[reason.node]?.isFailureWanted = false
        return .probeFailed(reason: reason.text)
    }

    /// A node becomes unstable when its prober says so, and stays unstable until the prober calls it steady. A tally that says neither
    /// changes nothing. Meanwhile the notice is repeated, because it holds only for a time.
    mutating func dequeueStabilityNotice(
        of node: NodeIdentity, _ status: NodeStatus, at now: Instant
    ) -> NodeNotice.Change? {
        guard let record = records[node], let tally = record.tally, status.levels[0].verdict != .new else { return nil }
        if tally.stability == .steady {
            let wasUnstable = unstable.removeValue(forKey: node) != nil
            return wasUnstable ? .probesSteady : nil
        }
        if tally.stability == .unstable, unstable[node] == nil { unstable[node] = now }
        guard let nextNotice = unstable[node], now >= nextNotice else { return nil }
        let time = max(IncidentTiming.unstableProbes, .nanoseconds(status.expected ?? 0) * Self.periodsOfInstability)
        unstable[node] = now + time / 3
        let text = FailureReason.text(of: RecentProbes(tally).summary, probing: record.target)
        return .probesUnstable(reason: text, seconds: time.nanoseconds.seconds)
    }

    /// The node's incident has ended. If the node returns, only new failures make it unstable.
    mutating func noteDeparture(of node: NodeIdentity) { unstable[node] = nil }

    mutating func noteSuspicion(of node: NodeIdentity, hasError: Bool) { records[node]?.isFailureWanted = !hasError }

    mutating func awaitFailure(of node: NodeIdentity) { records[node]?.isFailureWanted = true }

    mutating func noteInstability(of node: NodeIdentity, at now: Instant) { unstable[node] = now }

    /// Whether a provisional heartbeat counts.
    mutating func accept(_ provisional: ProvisionalHeartbeat, in reason: FailureReason, _ status: NodeStatus) -> Bool {
        let verdict = status.levels[0].verdict
        guard verdict == .trusted || verdict == .learning, let target = reason.target else { return false }
        var record = records[reason.node] ?? Record(target: target)
        if record.lastProvisional != status.sequence { record.provisionalInRow = 0 }
        guard record.provisionalInRow < provisional.limit else { return false }
        record.provisionalInRow += 1
        record.lastProvisional = provisional.heartbeat.sequence
        records[reason.node] = record
        return true
    }
}
