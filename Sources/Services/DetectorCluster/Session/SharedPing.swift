import HeartbeatProtocol
import PhiAccrual

/// A ping on its way through etcd, from the detector that received it to those that watch its node.
struct SharedPing: Codable, Hashable, Sendable {
    private var group, node, report: String
    private var labels: [String: String]
    private var nanoseconds: Int64
    private var reason: String?

    private enum CodingKeys: String, CodingKey {
        case group, node, report, labels, reason
        case nanoseconds = "interval_nanoseconds"
    }
    private static let reports: [String: Heartbeat.Report] = ["alive": .alive, "leaving": .leaving, "failed": .failed]

    init(_ ping: Ping) {
        (group, node, labels) = (ping.node.identity.group, ping.node.identity.name, ping.node.labels)
        report = Self.reports.first { $0.value == ping.report }?.key ?? ""
        (nanoseconds, reason) = (ping.interval, ping.reason?.text)
    }

    /// The valid ones in the value of a key.
    static func pings(in value: [UInt8]) -> [Ping] {
        ((try? WireJSON.decode([SharedPing].self, from: value)) ?? []).compactMap { shared in
            guard let report = reports[shared.report],
                let identity = try? NodeIdentity(group: shared.group, name: shared.node),
                let node = try? NodeAnnouncement(identity: identity, labels: shared.labels)
            else { return nil }
            return Ping(report, of: node, interval: shared.nanoseconds, reason: shared.reason)
        }
    }
}
