import PhiDurableFiles
import PhiEvents

extension Receiver.Kind {
    package static let alertmanager = Self(Alertmanager())
}

/// Prometheus's Alertmanager, through version 2 of its API.
struct Alertmanager: Channel {
    /// Alertmanager ends an alert this long after its last repeat. A restart or an upgrade of the sender must fit in.
    static let alertLifetime = Duration.seconds(3600)
    private static let lifetimeOfTest = Duration.seconds(120)
    /// These labels tell alerts apart, so `alert_labels` cannot set them.
    private static let reservedLabels = ["kind", "subject", "group", "node"]

    let traits = Traits(
        memory: .alerts, batching: .upTo(200), rateLimit: .init(interval: .milliseconds(100), burst: 50),
        routesByGroup: true, ignoresUpdates: true, announcesEachEnd: true, repeatInterval: .seconds(10))
    let head = ReceiverOption.url("alertmanager", expecting: "a URL such as 'http://localhost:9093'")
    let options: [ReceiverOption] = [
        .bearerToken, .caFile, .every(upTo: alertLifetime / 4),
        ReceiverOption(
            "alert_labels", expecting: "a mapping from names to values, such as {site: berlin}",
            .mapping { $0.alertLabels = try validLabels($1) }, printed: { ReceiverOption.text(of: $0.alertLabels) }),
    ]

    private static func validLabels(_ labels: [String: String]) throws -> [String: String] {
        for name in labels.keys.sorted() {
            guard !reservedLabels.contains(name) else {
                throw ReceiverOption.Invalid("alert_labels cannot set \(name), which tells alerts apart")
            }
            guard name == name.asLabelName, name.first?.isNumber == false else {
                throw ReceiverOption.Invalid(
                    "Alertmanager refuses the label \"\(name.escapingControls)\": use letters, digits, and _")
            }
        }
        return labels
    }

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        let lifetime = delivery.isTest ? Self.lifetimeOfTest : Self.alertLifetime
        var request = Request(to: Self.urlOfAPI(at: delivery.receiver.target))
        request.setBearerToken(delivery.receiver.secret)
        request.setJSON(
            delivery.messages.flatMap { PostedAlert.all(for: $0, in: delivery, at: time, lifetime: lifetime) })
        return request
    }

    private static func urlOfAPI(at base: String) -> String {
        let path = "/api/v2/alerts"
        let query = base.drop { $0 != "?" }
        var root = base.prefix { $0 != "?" }
        while root.hasSuffix("/") { root.removeLast() }
        return root + (root.hasSuffix(path) ? "" : path) + query
    }
}

/// The labels of an alert are its identity, so those of nodes are annotations.
private struct PostedAlert: Encodable {
    private var labels = ["alertname": "PhiIncident"]
    private var annotations: [String: String]
    private var startsAt: Timestamp
    private var endsAt: Timestamp
    private let generatorURL: String?

    /// So many alerts fire at most for one message. Later news replaces the last of them.
    private static let maxFiring = 10

    /// One alert for the beginning, and one for each piece of news. They all end together.
    static func all(for message: Message, in delivery: Delivery, at time: Timestamp, lifetime: Duration)
        -> [PostedAlert]
    {
        let template = PostedAlert(message, in: delivery, at: time, lifetime: lifetime)
        let first = message.key?.firstNumber ?? 1
        let last = message.key?.lastNumber ?? 1
        let lasting = first..<min(last, first + maxFiring - 1)
        let replaced = max(lasting.upperBound, last - maxFiring)..<last
        return (Array(lasting) + replaced + [last]).map { number in
            var alert = template
            if number > 1 { alert.labels["phi_update"] = "\(number)" }
            if replaced.contains(number) { alert.endsAt = min(alert.endsAt, time) }
            alert.startsAt = min(alert.startsAt, alert.endsAt)
            return alert
        }
    }

    private init(_ message: Message, in delivery: Delivery, at time: Timestamp, lifetime: Duration) {
        let incident = message.incident
        labels["severity"] = incident.severity
        labels.merge(delivery.receiver.alertLabels) { $1 }
        labels["kind"] = incident.kind.rawValue
        labels["subject"] = incident.subject
        labels["group"] = message.group ?? incident.group
        // The nodes that depend on a parent of another group are not that parent.
        labels["node"] = labels["group"] == incident.group ? incident.node : nil
        if let group = message.group, let node = message.node {
            labels["kind"] = Incident.Kind.node.rawValue
            labels["subject"] = "\(group)/\(node)"
            labels["node"] = node
        }
        if let scope = message.key?.sentScope { labels["phi_scope"] = scope }
        annotations = Self.annotations(for: incident.labels)
        let clock = ReceiverClock(delivery.receiver)
        let local = clock.localized(incident)
        annotations["summary"] = local.summary
        annotations["incident"] = incident.id
        annotations["agent"] = delivery.origin.agent
        annotations["count"] = "\(incident.count)"
        annotations["description"] = local.details(.short, clock).text
        generatorURL = delivery.isTest ? delivery.link : delivery.origin.link(to: incident)
        // Alertmanager refuses an end before the start, which a clock that was set back would give.
        let end = incident.ended ?? (incident.isSilenced ? time : nil)
        startsAt = min(incident.began, end ?? time)
        endsAt = end ?? Timestamp(unixNanoseconds: time.unixNanoseconds.addingSaturated(lifetime.nanoseconds))
    }

    /// If several labels would get the same name, those whose names were changed get a hash of their true names too.
    private static func annotations(for labels: [String: String]) -> [String: String] {
        var annotations: [String: String] = [:]
        for (plain, namesakes) in Dictionary(grouping: labels, by: \.key.asLabelName) {
            for (name, value) in namesakes {
                let suffix = namesakes.count == 1 || name == plain ? "" : "_\(fingerprint([name]).prefix(6))"
                annotations["label_\(plain)\(suffix)"] = value
            }
        }
        return annotations
    }
}

extension String {
    /// With `_` for each character that Alertmanager does not allow in a name.
    fileprivate var asLabelName: String {
        unicodeScalars.map { $0.isASCII && UInt8($0.value).isLetterOrDigit ? String($0) : "_" }.joined()
    }
}
