import DurableFiles
import HeartbeatProtocol

/// Where notifications go: one item of the configuration's `notify`.
package struct Receiver: Hashable, Sendable, CustomStringConvertible {
    package enum Kind: String, Hashable, Sendable, CaseIterable {
        case alertmanager, webhook, slack, ntfy, pagerduty, exec
        /// A dead man's switch. It gets no incidents, but a call at regular times.
        case alive
    }

    /// How a kind of receiver treats what it gets.
    struct Traits {
        /// It keeps an alert open under its key until the end arrives.
        var keepsAlerts = false
        /// It routes an alert by the label `group`, so the nodes of each group need their own alert.
        var routesByGroup = false
        /// It tells no one that an open alert has changed, so news needs a further alert.
        var ignoresUpdates = false
        /// It tells people “resolved” for each end, without the reason. So an alert whose nodes have gone to a wider incident
        /// must go on firing.
        var announcesEachEnd = false
        /// It ends an alert that is not repeated.
        var needsRepeats = false
        /// It is a program that gets each change, and not only news for people.
        var getsEachChange = false
        /// It cannot learn from one message that something began and ended.
        var needsOpeningBeforeEnd = false
    }

    package let kind: Kind
    /// A URL, or a line for the shell. Each part of it may be a secret, even the host.
    package var target: String
    /// For logs, `status`, and metrics.
    package var name: String
    /// The signing key of a webhook, the routing key of PagerDuty, or else a bearer token.
    package var secret: [UInt8]?
    /// The path of the authorities to trust instead of the system's.
    package var caFile: String?
    /// It hears only of nodes that have these labels.
    package var labels: [String: String] = [:]
    /// It hears only of nodes of this group.
    package var group: String?
    /// Labels for each alert in Alertmanager.
    package var alertLabels: [String: String] = [:]
    /// Time between the repeats for Alertmanager, and between the calls of `alive`.
    package var every: Duration
    /// Time limit of one request or command.
    package var timeout = Duration.seconds(20)

    /// Each has a thread.
    package static let maxCount = 100
    /// Alertmanager ends an alert this long after its last repeat. A restart or an upgrade of the sender must fit in.
    package static let alertLifetime = Duration.seconds(3600)
    /// What tells alerts apart, and so cannot be among `alertLabels`.
    package static let reservedAlertLabels = ["kind", "subject", "group", "node"]

    package init(_ kind: Kind, _ target: String) {
        (self.kind, self.target, name) = (kind, target, kind.rawValue)
        every = .seconds(kind == .alive ? 60 : 10)
    }

    package var description: String { name }

    /// Names the place that remembers what it was sent. It stays the same if a filter, a name, or a signing key changes.
    var destination: String {
        let place = kind == .pagerduty ? ["", routingKey] : [target, ""]
        return fingerprint([kind.rawValue] + place + Self.words(of: alertLabels))
    }

    /// Stays the same if only its URL or command changes, as for a new token. PagerDuty knows an alert only under its routing key.
    var role: String {
        fingerprint([kind.rawValue, name, routingKey, filterFingerprint] + Self.words(of: alertLabels))
    }

    var filterFingerprint: String { fingerprint([group ?? ""] + Self.words(of: labels)) }

    private var routingKey: String { kind == .pagerduty ? String(decoding: secret ?? [], as: UTF8.self) : "" }
    private static func words(of labels: [String: String]) -> [String] { labels.map { "\($0)=\($1)" }.sorted() }
}

extension Receiver.Kind {
    var traits: Receiver.Traits {
        switch self {
        case .alertmanager:
            .init(
                keepsAlerts: true, routesByGroup: true, ignoresUpdates: true, announcesEachEnd: true, needsRepeats: true
            )
        case .pagerduty: .init(keepsAlerts: true)
        case .webhook: .init(getsEachChange: true, needsOpeningBeforeEnd: true)
        case .exec: .init(needsOpeningBeforeEnd: true)
        case .slack, .ntfy, .alive: .init()
        }
    }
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
        let filters = sharing.map { Selection.Filter(group: $0.group, labels: $0.labels) }
        return Selection(filters: receiver.kind == .alive ? [] : filters, splitsByGroup: traits.routesByGroup)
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
        return (all.first { key.hasPrefix($1.destination) } ?? all.first { roles[$0] == nil && $1.role == roles[key] })?
            .0
    }

    /// What to tell a user who gives these receivers no state folder.
    package var warningsWithoutState: [String] {
        guard contains(where: { $0.kind != .alive }) else { return [] }
        return ["notify has no state folder, so a restart forgets dead nodes and leaves their alerts open: add --state"]
    }
}

/// How a receiver fares, for `status` and metrics. It has no secrets.
package struct ReceiverState: Hashable, Sendable {
    package var name: String
    package var kind: String
    /// Incidents of which it has not acknowledged the beginning, a silence, or the end.
    package var pending = 0
    /// Requests of this run that it accepted.
    package var delivered = 0
    /// Attempts of this run that failed.
    package var failed = 0
    /// Ended incidents that were dropped from its full backlog in this run.
    package var dropped = 0
    /// Why it fails; nil while it works.
    package var failure: String?
    package var failingSince: Timestamp?
    package var lastDelivery: Timestamp?
}
