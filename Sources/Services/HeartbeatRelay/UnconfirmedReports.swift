import PhiAccrual
import PhiEvents

/// Keeps pings, failures, and goodbyes until a detector has answered after them. Pure.
///
/// A sender takes the relay's subscription for delivery, and the relay subscribes only while it has a detector. But it needs up to
/// 10 s to notice that a link is cut, and it stays subscribed if only one of several shards is away. What it accepts in such a time is
/// sent again through the next connection. So a report can arrive twice, if the connection breaks right after it.
struct UnconfirmedReports {
    private struct Report {
        let frame: [UInt8]
        let node: NodeKey
        /// By the index of a detector, when the report was sent through the present connection.
        var sentAt: [Int: Instant] = [:]
    }

    /// At most 10 MB.
    static let capacity = 10_000

    private var reports: ArraySlice<Report> = []

    var isEmpty: Bool { reports.isEmpty }
    var unsentCount: Int { reports.count { $0.sentAt.isEmpty } }

    /// Whether no later frame would say the same again. A prober repeats its errors for each new subscriber.
    static func mustArrive(_ frame: SideFrame) -> Bool { frame.kind != .reason || frame.node.labels["target"] == nil }
    static func mustArrive(_ heartbeat: Heartbeat) -> Bool { heartbeat.isPing || heartbeat.report != .alive }

    /// - Returns: False if the oldest report had to make room before it was sent.
    mutating func append(_ frame: [UInt8], of node: NodeKey) -> Bool {
        reports.append(Report(frame: frame, node: node))
        return reports.count <= Self.capacity || !reports.removeFirst().sentAt.isEmpty
    }

    /// The report that was appended last has been sent to a detector.
    mutating func noteSent(to detector: Int, at now: Instant) { reports[reports.endIndex - 1].sentAt[detector] = now }

    /// Offers a detector the reports that it has not got, the oldest first.
    /// - Parameter send: Returns whether the detector wanted the report, and has taken it.
    mutating func sendMissing(to detector: Int, at now: Instant, by send: ([UInt8], NodeKey) -> Bool) {
        for index in reports.indices where reports[index].sentAt[detector] == nil {
            if send(reports[index].frame, reports[index].node) { reports[index].sentAt[detector] = now }
        }
    }

    /// One detector is enough, as it is for a job that connects directly. A late copy could make another one count a run twice.
    mutating func noteAnswer(of detector: Int, toAllSentUntil instant: Instant) {
        reports.removeAll { $0.sentAt[detector] ?? Instant(nanoseconds: .max) <= instant }
        if reports.isEmpty { reports = [] }
    }

    /// What was sent through the former connection may be lost.
    mutating func noteNewConnection(to detector: Int) {
        for index in reports.indices { reports[index].sentAt[detector] = nil }
    }
}
