import Basics

/// What one run of a job says, by a URL or by `phi beat --once`.
package struct Ping: Hashable, Sendable {
    /// Without labels, the node keeps those that it has.
    package let node: NodeAnnouncement
    /// The interval that it announces, in nanoseconds; 0 if none.
    package let interval: Int64
    package let report: Heartbeat.Report
    package let reason: FailureReason?

    /// - Parameter reason: Why it failed. Any text will do: it becomes one line, and is cut.
    package init(_ report: Heartbeat.Report, of node: NodeAnnouncement, interval: Int64 = 0, reason: String? = nil) {
        (self.report, self.node, self.interval) = (report, node, interval)
        self.reason = reason.flatMap { text in
            let line = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            return report == .failed && !line.isEmpty ? FailureReason(line, of: node.identity) : nil
        }
    }

    package var heartbeat: Heartbeat {
        var heartbeat = Heartbeat(key: node.key, sequence: 0, announcedInterval: interval)
        (heartbeat.report, heartbeat.isPing) = (report, true)
        return heartbeat
    }
}
