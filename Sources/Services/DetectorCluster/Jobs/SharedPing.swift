import PhiAccrual
import PhiEvents

/// A ping on its way through etcd, from the detector that received it to those that watch its node.
struct SharedPing: Codable, Hashable, Sendable {
    private var group, node, report: String
    private var labels: [String: String]
    private var nanoseconds: Int64
    private var reason: String?
    /// Nil if there are none. So is `output`.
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

    /// Nil if it is invalid.
    var ping: Ping? {
        guard let report = Ping.Report(rawValue: report), let identity = try? NodeIdentity(group: group, name: node),
            let node = try? NodeAnnouncement(identity: identity, labels: labels)
        else { return nil }
        var ping = Ping(report, of: node, interval: nanoseconds, reason: reason, output: output ?? "")
        ping.options = (try? JobOptions(texts: options ?? [:])) ?? JobOptions()
        return ping
    }
}

/// A ping with the identity and the time that it has got where it arrived.
struct OrderedPing: Equatable, Sendable {
    let id: String
    let ping: Ping
    /// When it was sent, in Unix nanoseconds by the cluster's clock.
    var at: Int64
    /// For how long it then waited for a stalled detector, in nanoseconds; nil if it did not.
    var waited: Int64?
    /// Whether its sender had an answer before etcd had the ping, so that later pings may have overtaken it.
    var isLate = false
    /// Whether other detectors may have received it too.
    var isBroadcast = false

    /// The copies of one ping reach all detectors within this time.
    static let maxSpread: Int64 = 5_000_000_000  // ns
    static let usualSpread: Int64 = 900_000_000  // ns

    /// Senders do not number their pings, so a copy is known by what it says.
    func isCopy(of other: OrderedPing, within spread: Int64 = maxSpread) -> Bool {
        isBroadcast && other.isBroadcast && at.subtractingSaturated(other.at).magnitude < spread && saysSame(as: other)
    }

    func saysSame(as other: OrderedPing) -> Bool {
        ping.report == other.ping.report && ping.reason == other.ping.reason
            && ping.options.runID == other.ping.options.runID
    }

    private struct Value: Codable {
        let id: String
        let at: Int64
        let waited: Int64?
        let late, broadcast: Bool?
        let ping: SharedPing
    }

    static func json(of pings: some Sequence<OrderedPing>) -> [UInt8] {
        let values = pings.map {
            Value(
                id: $0.id, at: $0.at, waited: $0.waited, late: $0.isLate ? true : nil,
                broadcast: $0.isBroadcast ? true : nil,
                ping: SharedPing($0.ping))
        }
        return (try? WireJSON.encode(values)) ?? []
    }

    /// Leaves out what is invalid.
    static func all(in json: [UInt8]?) -> [OrderedPing] {
        guard let json, let values = try? WireJSON.decode([Value].self, from: json) else { return [] }
        return values.compactMap { value in
            value.ping.ping.map {
                OrderedPing(
                    id: value.id, ping: $0, at: value.at, waited: value.waited, isLate: value.late == true,
                    isBroadcast: value.broadcast == true)
            }
        }
    }
}
