import PhiCivilTime
import PhiDurableFiles
import PhiEvents

/// Where notifications go: one item of the configuration's `notify`.
package struct Receiver: Hashable, Sendable, CustomStringConvertible {
    package let kind: Kind
    /// A URL, or a line for the shell. Each part of it may be a secret, even the host.
    package var target: String
    /// For logs, `status`, and metrics.
    package var name: String
    /// A signing key, a routing key, a bearer token, or a password, as its kind says.
    package var secret: [UInt8]?
    /// The path of the authorities to trust instead of the system's.
    package var caFile: String?
    /// It hears only of nodes that have these labels.
    package var labels: [String: String] = [:]
    /// It hears only of the nodes of these groups, and with these names. Both are written as a `NameList`.
    package var group: String?
    package var node: String?
    /// Labels for each alert in Alertmanager.
    package var alertLabels: [String: String] = [:]
    /// By key, the values of the options that only its kind knows.
    var settings: [String: [String]] = [:]
    /// Time between two repeats, if its kind needs them.
    package var every: Duration
    /// Time after which it is reminded of an alert that is still firing; nil: never.
    package var reminderInterval: Duration?
    /// The name of the zone for the times in its texts; nil: UTC.
    package var zone: String?
    /// Time limit of one request or command.
    package var timeout = Duration.seconds(20)

    /// Each has a thread.
    package static let maxCount = 100

    package init(_ kind: Kind, _ target: String) {
        self.kind = kind
        self.target = target
        name = kind.name
        every = kind.traits.repeatInterval ?? .seconds(10)
    }

    /// Call it after all options were set.
    package mutating func complete() throws(ReceiverOption.Invalid) {
        zone = zone ?? CivilZone.local.name
        try kind.channel.complete(&self)
    }

    package var description: String { name }

    /// Names the place that remembers what it was sent. It stays the same if a filter, a name, or a signing key changes.
    var destination: String {
        let place = account.map { ["", $0] } ?? [target, ""]
        return fingerprint([kind.name] + place + Self.words(of: alertLabels))
    }

    /// - Parameter key: One of `keys`, of any list of receivers.
    func hasDestination(of key: String) -> Bool { key.hasPrefix(destination) }

    /// Stays the same if only its URL or command changes, as for a new token.
    var role: String {
        let filter = fingerprint([group ?? ""] + Self.words(of: labels) + (node.map { [$0] } ?? []))
        return fingerprint([kind.name, name, account ?? "", filter] + Self.words(of: alertLabels))
    }

    package var filter: NodeSelection {
        NodeSelection(
            groups: group.map { [$0] } ?? [], names: NameList(node.map { [$0] } ?? []),
            labels: labels.sorted { $0.key < $1.key }.map { LabelPattern(name: $0, value: $1) })
    }

    private var account: String? { kind.channel.account(of: self) }
    private static func words(of labels: [String: String]) -> [String] { labels.map { "\($0)=\($1)" }.sorted() }
}

extension [Receiver] {
    /// The nodes that one of these receivers follows.
    ///
    /// Items that name the same PagerDuty service or the same Alertmanager share their alerts there. Each of them follows the nodes
    /// of all, so that none ends an alert that another still needs.
    func selection(of receiver: Receiver) -> Selection {
        let traits = receiver.kind.traits
        let sharing =
            traits.keepsAlerts
            ? filter { $0.target == receiver.target && $0.destination == receiver.destination } : [receiver]
        let filters = sharing.map(\.filter)
        return Selection(filters: traits.getsIncidents ? filters : [], splitsByGroup: traits.routesByGroup)
    }

    /// What identifies each receiver through reloads and restarts. It reveals no secret.
    var keys: [String] {
        var seen: [String: Int] = [:]
        return map(\.destination).map { destination in
            seen[destination, default: 0] += 1
            return "\(destination)-\(seen[destination] ?? 1)"
        }
    }

    /// The key of the receiver that continues the ledger of a former one: one at its destination, or else a new one in its role.
    /// - Parameter roles: Of all former receivers, by their keys.
    func successor(of key: String, formerRoles roles: [String: String]) -> String? {
        let keys = keys
        if keys.contains(key) { return key }
        let all = zip(keys, self)
        return (all.first { $1.hasDestination(of: key) } ?? all.first { roles[$0] == nil && $1.role == roles[key] })?
            .0
    }
}
