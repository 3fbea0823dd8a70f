import PhiBasics

/// A heartbeat that continues trust in a probed target, and never ends a suspicion.
///
/// A target may answer without passing its probe. If its prober has just started, or the probes before got no answer, only the
/// detector knows whether the target is suspected. This heartbeat travels in a `FailureReason`.
package struct ProvisionalHeartbeat: Hashable, Sendable {
    package let heartbeat: Heartbeat
    /// So many may count in a row. Without a limit, a prober that keeps restarting would keep a failed target trusted.
    package let limit: Int

    package init(_ heartbeat: Heartbeat, limit: Int) {
        self.heartbeat = heartbeat
        self.limit = min(limit, Int(Int32.max))
    }

    init?(_ frame: SideFrame) {
        let labels = frame.node.labels
        guard let limit = labels["provisional"].flatMap({ Int($0) }),
            let sequence = labels["sequence"].flatMap({ UInt32($0) }), let sent = labels["sent"].flatMap({ Int64($0) })
        else { return nil }
        self.init(
            Heartbeat(key: frame.node.key, sequence: sequence, sent: sent, announcedInterval: frame.interval),
            limit: limit)
    }

    func add(to labels: inout [String: String]) {
        labels["provisional"] = "\(limit)"
        labels["sequence"] = "\(heartbeat.sequence)"
        labels["sent"] = "\(heartbeat.sent ?? 0)"
    }
}
