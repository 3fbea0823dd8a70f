import HeartbeatProtocol
import PhiAccrual

/// A ping on its way through etcd, from the detector that received it to those that watch its node.
struct SharedPing: Codable, Hashable, Sendable {
    private var group, node, report: String
    private var labels: [String: String]
    private var nanoseconds: Int64
    private var reason: String?
    /// Nil if there are none, as before version 0.4. So is `output`.
    private var options: [String: String]?
    private var output: String?

    private enum CodingKeys: String, CodingKey {
        case group, node, report, labels, reason, options, output
        case nanoseconds = "interval_nanoseconds"
    }

    init(_ ping: Ping) {
        (group, node, labels) = (ping.node.identity.group, ping.node.identity.name, ping.node.labels)
        report = ping.report.rawValue
        (nanoseconds, reason) = (ping.interval, ping.reason?.text)
        options = ping.options == JobOptions() ? nil : ping.options.texts
        output = ping.output.isEmpty ? nil : ping.output
    }

    /// The valid ones in the value of a key.
    static func pings(in value: [UInt8]) -> [Ping] {
        ((try? WireJSON.decode([SharedPing].self, from: value)) ?? []).compactMap { shared in
            guard let report = Ping.Report(rawValue: shared.report),
                let identity = try? NodeIdentity(group: shared.group, name: shared.node),
                let node = try? NodeAnnouncement(identity: identity, labels: shared.labels)
            else { return nil }
            var ping = Ping(
                report, of: node, interval: shared.nanoseconds, reason: shared.reason, output: shared.output ?? "")
            ping.options = (try? JobOptions(texts: shared.options ?? [:])) ?? JobOptions()
            return ping
        }
    }
}
