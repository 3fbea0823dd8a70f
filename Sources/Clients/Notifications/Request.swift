import CSodium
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
        guard let change = delivery.changes.first else { return }
        switch receiver.kind {
        case .alertmanager:
            target = Alert.url(of: target)
            setJSON(delivery.changes.map { Alert($0.incident, for: receiver, at: time, lifetime: alertLifetime) })
        case .webhook:
            setJSON(WebhookEvent(change, at: time))
            sign(id: change.messageID, with: receiver.secret, at: time)
        case .slack: setJSON(SlackMessage(Text(delivery.changes)))
        case .ntfy:
            // Names are only in the body, which ntfy does not interpret.
            let text = Text(delivery.changes)
            fields["Content-Type"] = "text/plain; charset=utf-8"
            fields["Title"] = text.title
            fields["Priority"] = text.isAlarm ? "4" : "3"
            fields["Tags"] = text.isAlarm ? "rotating_light" : text.isRecovery ? "white_check_mark" : nil
            body = Array(text.body.utf8)
        case .pagerduty: setJSON(PagerDutyEvent(change.incident, routingKey: receiver.secret ?? []))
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

extension IncidentChange {
    fileprivate var type: String { "incident.\(step.rawValue)" }
    /// The same in each retry, and after a restart.
    fileprivate var messageID: String {
        "\(incident.id)-\(step.rawValue)" + (step == .changed ? "-\(incident.revision)" : "")
    }
}

private struct WebhookEvent: Encodable {
    let type: String
    let timestamp: Timestamp
    let data: Incident

    init(_ change: IncidentChange, at time: Timestamp) {
        (type, data) = (change.type, change.incident)
        timestamp = change.step == .opened ? data.began : data.ended ?? time
    }
}

/// An alert of Alertmanager's API, version 2. Its labels are its identity, so those of nodes are annotations.
private struct Alert: Encodable {
    private var labels = ["alertname": "PhiIncident"]
    private var annotations: [String: String]
    private let startsAt: Timestamp
    private let endsAt: Timestamp

    init(_ incident: Incident, for receiver: Receiver, at time: Timestamp, lifetime: Duration) {
        labels["severity"] = incident.severity
        labels.merge(receiver.alertLabels) { $1 }
        (labels["kind"], labels["subject"]) = (incident.kind.rawValue, incident.subject)
        (labels["group"], labels["node"]) = (incident.group, incident.node)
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

    init(_ incident: Incident, routingKey: [UInt8]) {
        let isFiring = Ledger.Phase(of: incident) == .firing
        self.routingKey = String(decoding: routingKey, as: UTF8.self)
        action = isFiring ? "trigger" : "resolve"
        let whole = "phi/\(incident.alertKey)"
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
