import PhiAccrual
import PhiEvents

/// How etcd itself is doing, by the metrics of the member in use.
struct EtcdHealth: Sendable {
    /// An entry in etcd's list of members.
    struct Member: Decodable, Sendable {
        /// In decimal. The metrics have it in hexadecimal, as `etcdctl` does.
        let id: String
        /// A member that has never started has neither a name nor an address for clients.
        let name: String?
        let clientURLs: [String]?
        let peerURLs: [String]?

        private enum CodingKeys: String, CodingKey {
            case name, clientURLs, peerURLs
            case id = "ID"
        }
    }

    /// From this share of etcd's quota on, people are told.
    private static let alarmingUsage = 0.75

    private var isNearQuota = false
    /// The members to which the one in use has no connection.
    private var missing: [String] = []

    init() {}

    /// The API names the quota only from version 3.6 on, and never says which members are connected.
    init(metrics: [UInt8], members: [Member]) {
        let lines = metrics.split(separator: UInt8(ascii: "\n"))
        func samples(_ start: String) -> [String] {
            lines.filter { $0.starts(with: start.utf8) }.map {
                String(decoding: $0.dropFirst(start.utf8.count), as: UTF8.self)
            }
        }
        if let quota = samples("etcd_server_quota_backend_bytes ").first.flatMap(Double.init), quota > 0,
            let size = samples("etcd_mvcc_db_total_size_in_use_in_bytes ").first.flatMap(Double.init)
        {
            isNearQuota = size / quota > Self.alarmingUsage
        }

        // A connection is a line such as {Local="8e9e05c52164694d",Remote="91bc3c398fb3c146"} 1. A proxy has none, and knows nothing.
        let connections = samples("etcd_network_active_peers{").filter { !$0.hasSuffix(" 0") }
        let connected = Set(connections.flatMap { $0.split(separator: "\"") }.compactMap { UInt64($0, radix: 16) })
        guard !connected.isEmpty else { return }
        missing = members.filter { UInt64($0.id).map(connected.contains) == false }.prefix(5).map { member in
            let address = member.clientURLs?.first ?? member.peerURLs?.first ?? "no address"
            return "\(member.name ?? "without a name") (\(address))".cut(to: 200).escapingControls
        }.sorted()
    }

    var quotaProblem: String? {
        guard isNearQuota else { return nil }
        return "etcd has used over \(Int(Self.alarmingUsage * 100)) % of its quota: "
            + "lower its --auto-compaction-retention, or raise its --quota-backend-bytes"
    }

    /// Nil if no member is missing.
    var missingMembers: String? {
        guard !missing.isEmpty else { return nil }
        return
            "etcd lacks its member \(missing.joined(separator: ", ")), so the next fault may stop it: start or replace that member"
    }
}
