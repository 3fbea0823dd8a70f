import PhiAccrual

/// A node of the generated world. Its role says by which way the detector hears it.
struct WorldNode: Hashable {
    enum Role: Hashable {
        /// It has a machine and a connection of its own.
        case server(rack: Int)
        /// It shares a machine with nodes of other groups, and has no label that says so.
        case tenant
        case behindProxy
        case behindRelay
        case probed
        case job
    }
    let group: String
    let name: String
    let role: Role

    static let serverGroups = ["api", "cache", "db", "web"]
    static let racks = [1, 2, 3]
    /// How long after its due time a run of a job may end, in seconds.
    static let graceOfJobs = 20.0

    /// Each rack has two nodes of each server group. Only a relay carries the groups `edge` and `shop`.
    static let all: [WorldNode] = {
        var nodes: [WorldNode] = []
        for group in serverGroups {
            for number in 0..<6 {
                nodes.append(WorldNode(group: group, name: "s\(number)", role: .server(rack: racks[number % 3])))
            }
            nodes.append(WorldNode(group: group, name: "tenant", role: .tenant))
            nodes.append(WorldNode(group: group, name: "proxied", role: .behindProxy))
        }
        for number in 0..<3 {
            nodes.append(WorldNode(group: "edge", name: "r\(number)", role: .behindRelay))
            nodes.append(WorldNode(group: "shop", name: "r\(number)", role: .behindRelay))
            nodes.append(WorldNode(group: "sites", name: "p\(number)", role: .probed))
        }
        nodes.append(WorldNode(group: "jobs", name: "sync", role: .job))
        return nodes
    }()

    static let servers = all.filter { $0.rack != nil }

    static func all(_ role: Role) -> [WorldNode] { all.filter { $0.role == role } }

    var path: String { "\(group)/\(name)" }
    var key: NodeKey { NodeKey(of: identity(path)) }
    var labels: [String: String] { rack.map { ["rack": "\($0)"] } ?? [:] }

    var rack: Int? {
        guard case .server(let rack) = role else { return nil }
        return rack
    }

    /// The seconds between its heartbeats, probes, or runs.
    var interval: Double {
        switch role {
        case .probed: name == "p0" ? 10 : 5
        case .job: 60
        default: 1
        }
    }

    /// The address from which it is heard, or the host that is probed.
    var address: String {
        switch role {
        case .tenant: "10.1.0.1"
        case .behindProxy: "10.1.0.2"
        case .behindRelay: "10.1.0.3"
        case .server, .probed, .job: "10.0.0.\(1 + (Self.all.firstIndex(of: self) ?? 0))"
        }
    }

    /// The URL that is probed.
    var target: String? { role == .probed ? "http://\(address):80/health" : nil }
}
