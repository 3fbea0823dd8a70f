import CSodium
import DurableFiles
import HeartbeatProtocol
import PlatformFoundation

/// A delivery in the format of its receiver.
struct Request: Hashable, Sendable {
    /// A URL, or a line for the shell.
    private(set) var target: String
    /// The headers, or the variables of a command.
    private(set) var fields: [String: String] = [:]
    /// Nil for GET.
    private(set) var body: [UInt8]?

    /// - Parameters:
    ///   - time: That of this attempt.
    ///   - alertLifetime: After this time without a repeat, Alertmanager ends an alert.
    init(_ delivery: Delivery, at time: Timestamp, alertLifetime: Duration = Receiver.alertLifetime) {
        let receiver = delivery.receiver
        target = receiver.target
        if let token = receiver.secret, [.alertmanager, .ntfy, .alive].contains(receiver.kind) {
            fields["Authorization"] = "Bearer \(String(decoding: token, as: UTF8.self))"
        }
        guard let change = delivery.messages.first else { return }
        switch receiver.kind {
        case .alertmanager:
            target = PostedAlert.url(of: target)
            setJSON(
                delivery.messages.flatMap { PostedAlert.all(for: $0, to: receiver, at: time, lifetime: alertLifetime) })
        case .webhook:
            setJSON(WebhookEvent(change, at: time))
            sign(id: change.id(for: receiver), with: receiver.secret, at: time)
        case .slack: setJSON(SlackMessage(Text(delivery.messages)))
        case .ntfy:
            // Names are only in the body, which ntfy does not interpret.
            let text = Text(delivery.messages)
            fields["Content-Type"] = "text/plain; charset=utf-8"
            fields["Title"] = text.title
            fields["Priority"] = text.isAlarm ? "4" : "3"
            fields["Tags"] = text.isAlarm ? "rotating_light" : text.isRecovery ? "white_check_mark" : nil
            body = Array(text.body.utf8)
        case .pagerduty: setJSON(PagerDutyEvent(change, routingKey: receiver.secret ?? []))
        case .exec:
            let (incident, text) = (change.incident, Text([change]))
            body = ((try? WireJSON.encode(WebhookEvent(change, at: time))) ?? []) + [UInt8(ascii: "\n")]
            fields = [
                "PHI_INCIDENT_TYPE": change.type, "PHI_INCIDENT_ID": incident.id,
                "PHI_INCIDENT_KIND": incident.kind.rawValue, "PHI_INCIDENT_SUMMARY": incident.summary.escapingControls,
                "PHI_INCIDENT_TITLE": text.title, "PHI_INCIDENT_TEXT": text.body,
            ]
        case .alive: break
        }
    }

    private mutating func setJSON(_ value: some Encodable) {
        fields["Content-Type"] = "application/json"
        body = (try? WireJSON.encode(value)) ?? []
    }

    private mutating func sign(id: String, with key: [UInt8]?, at time: Timestamp) {
        let seconds = "\(time.unixNanoseconds / 1_000_000_000)"
        fields["webhook-id"] = id
        fields["webhook-timestamp"] = seconds
        fields["webhook-signature"] = key.map { Self.signature(of: body ?? [], id: id, seconds: seconds, key: $0) }
    }

    /// Source: Standard Webhooks 1.0.0, “Signature scheme”.
    static func signature(of body: [UInt8], id: String, seconds: String, key: [UInt8]) -> String {
        let signed = Array("\(id).\(seconds).".utf8) + body
        var state = crypto_auth_hmacsha256_state()
        var code = [UInt8](repeating: 0, count: Int(crypto_auth_hmacsha256_BYTES))
        crypto_auth_hmacsha256_init(&state, key, key.count)
        crypto_auth_hmacsha256_update(&state, signed, UInt64(signed.count))
        crypto_auth_hmacsha256_final(&state, &code)
        return "v1,\(Data(code).base64EncodedString())"
    }
}

extension Message {
    fileprivate var type: String { "incident.\(step.rawValue)" }
    /// The same in each retry, and after a restart. Receivers with different filters get different nodes, and so different ids.
    fileprivate func id(for receiver: Receiver) -> String {
        let revision = step == .changed ? "-\(incident.revision)" : ""
        let filter = receiver.group == nil && receiver.labels.isEmpty ? "" : "-\(receiver.filterFingerprint.prefix(8))"
        return "\(incident.id)-\(step.rawValue)\(revision)\(filter)"
    }
}

private struct WebhookEvent: Encodable {
    let type: String
    let timestamp: Timestamp
    let data: Incident

    init(_ change: Message, at time: Timestamp) {
        (type, data) = (change.type, change.incident)
        timestamp = change.step == .opened ? data.began : data.ended ?? time
    }
}

/// An alert of Alertmanager's API, version 2. Its labels are its identity, so those of nodes are annotations.
private struct PostedAlert: Encodable {
    private var labels = ["alertname": "PhiIncident"]
    private var annotations: [String: String]
    private var startsAt: Timestamp
    private var endsAt: Timestamp

    /// So many alerts fire at most for one message. Later news replaces the last of them.
    private static let maxFiring = 10

    /// One alert for the beginning, and one for each piece of news. They all end together.
    static func all(for message: Message, to receiver: Receiver, at time: Timestamp, lifetime: Duration)
        -> [PostedAlert]
    {
        let template = PostedAlert(message, for: receiver, at: time, lifetime: lifetime)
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

    private init(_ message: Message, for receiver: Receiver, at time: Timestamp, lifetime: Duration) {
        let incident = message.incident
        labels["severity"] = incident.severity
        labels.merge(receiver.alertLabels) { $1 }
        (labels["kind"], labels["subject"]) = (incident.kind.rawValue, incident.subject)
        labels["group"] = message.group ?? incident.group
        // The nodes that depend on a parent of another group are not that parent.
        labels["node"] = labels["group"] == incident.group ? incident.node : nil
        if let scope = message.key?.scope { labels["phi_scope"] = scope }
        annotations = ["summary": incident.summary, "incident": incident.id, "count": "\(incident.count)"]
        annotations["description"] = incident.nodeList
        for (name, value) in incident.labels.sorted(by: <) {
            let plain = name.unicodeScalars.map {
                $0.isASCII && ($0.properties.isAlphabetic || ("0"..."9").contains($0)) ? "\($0)" : "_"
            }
            annotations["label_\(plain.joined())"] = value
        }
        // Alertmanager refuses an end before the start, which a clock that was set back would give.
        let end = incident.ended ?? (incident.isSilenced ? time : nil)
        startsAt = min(incident.began, end ?? time)
        endsAt = end ?? Timestamp(unixNanoseconds: time.unixNanoseconds.addingSaturated(lifetime.nanoseconds))
    }

    static func url(of base: String) -> String {
        let (path, query) = ("/api/v2/alerts", base.drop { $0 != "?" })
        var root = base.prefix { $0 != "?" }
        while root.hasSuffix("/") { root.removeLast() }
        return root + (root.hasSuffix(path) ? "" : path) + query
    }
}

private struct SlackMessage: Encodable {
    private let text: String
    private let mrkdwn = false
    private let unfurlLinks = false

    private enum CodingKeys: String, CodingKey {
        case text, mrkdwn
        case unfurlLinks = "unfurl_links"
    }

    /// Even without its markup, Slack reads `<!channel>` as a mention.
    init(_ text: Text) {
        let lines = "\(text.title)\n\(text.body)".unicodeScalars
        self.text = lines.map { ["&": "&amp;", "<": "&lt;", ">": "&gt;"][$0] ?? String($0) }.joined()
    }
}

/// An event of PagerDuty's Events API, version 2.
private struct PagerDutyEvent: Encodable {
    private struct Payload: Encodable {
        let summary, source, severity, `class`: String
        let group: String?
        let timestamp: Timestamp
        let details: Incident

        private enum CodingKeys: String, CodingKey {
            case summary, source, severity, `class`, group, timestamp
            case details = "custom_details"
        }
    }
    private let routingKey, action, key: String
    private var payload: Payload?

    private enum CodingKeys: String, CodingKey {
        case payload
        case routingKey = "routing_key"
        case action = "event_action"
        case key = "dedup_key"
    }

    init(_ message: Message, routingKey: [UInt8]) {
        let incident = message.incident
        let isFiring = message.phase == .firing
        self.routingKey = String(decoding: routingKey, as: UTF8.self)
        action = isFiring ? "trigger" : "resolve"
        let number = message.key.flatMap { $0.firstNumber > 1 ? "\($0.firstNumber)" : nil }
        // The number comes first, because a subject may end in anything.
        let whole = ["phi", message.key?.scope, number, incident.kind.rawValue, incident.subject].compactMap(\.self)
            .joined(separator: "/")
        key = whole.utf8.count <= 255 ? whole : "phi/\(fingerprint([whole]))"
        guard isFiring else { return }
        payload = Payload(
            summary: incident.summary.cut(toBytes: 1024), source: incident.subject.cut(toBytes: 255),
            severity: incident.severity, class: incident.kind.rawValue, group: incident.group,
            timestamp: incident.began,
            details: incident)
    }
}

extension Incident {
    fileprivate var severity: String { kind == .unstable ? "warning" : "critical" }
}
