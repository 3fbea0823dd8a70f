import PhiDurableFiles
import PhiEvents

extension Receiver.Kind {
    package static let pagerduty = Self(PagerDuty())
}

/// A service of PagerDuty, through version 2 of its Events API.
struct PagerDuty: Channel {
    private static let usualURL = "https://events.pagerduty.com/v2/enqueue"

    /// PagerDuty accepts 120 events a minute.
    let traits = Traits(memory: .alerts, batching: .none, rateLimit: .init(interval: .milliseconds(600), burst: 20))
    let head = ReceiverOption(
        "pagerduty", expecting: "the routing key of an integration; another address goes into 'url'",
        .secret { receiver, key in
            guard key.isToken else { throw ReceiverOption.Invalid() }
            receiver.secret = Array(key.utf8)
        })
    let options: [ReceiverOption] = [.url("url"), .caFile]

    func complete(_ receiver: inout Receiver) {
        if receiver.target.isEmpty { receiver.target = Self.usualURL }
    }

    /// PagerDuty knows an alert only under its routing key.
    func account(of receiver: Receiver) -> String? { String(decoding: receiver.secret ?? [], as: UTF8.self) }

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        var request = Request(to: delivery.receiver.target)
        request.setJSON(PagerDutyEvent(delivery))
        return request
    }
}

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
    private struct Link: Encodable {
        let href: String
        let text: String
    }
    private let routingKey, action, key: String
    private var payload: Payload?
    private var client, clientURL: String?
    private var links: [Link]?

    private enum CodingKeys: String, CodingKey {
        case payload, client, links
        case routingKey = "routing_key"
        case action = "event_action"
        case key = "dedup_key"
        case clientURL = "client_url"
    }

    /// - Parameter delivery: Of one message.
    init(_ delivery: Delivery) {
        let message = delivery.messages[0]
        let incident = message.incident
        let isFiring = message.phase == .firing
        routingKey = String(decoding: delivery.receiver.secret ?? [], as: UTF8.self)
        action = isFiring ? "trigger" : "resolve"
        key = Self.key(of: message)
        guard isFiring else { return }
        payload = Payload(
            summary: ReceiverClock(delivery.receiver).localized(incident).summary.cut(toBytes: 1024),
            source: incident.subject.cut(toBytes: 255),
            severity: incident.severity, class: incident.kind.rawValue, group: incident.group,
            timestamp: incident.began,
            details: incident)
        client = "Phi (\(delivery.origin.name))"
        clientURL = delivery.linkForPeople
        links = delivery.linkForPeople.map { [Link(href: $0, text: "The incident in Phi")] }
    }

    private static func key(of message: Message) -> String {
        let number = message.key.flatMap { $0.firstNumber > 1 ? "\($0.firstNumber)" : nil }
        // The number comes first, because a subject may end in anything.
        let parts = ["phi", message.key?.sentScope, number, message.key?.inheritedTopic ?? message.incident.topicInKey]
        let whole = parts.compactMap(\.self).joined(separator: "/")
        return whole.utf8.count <= 255 ? whole : "phi/\(fingerprint([whole]))"
    }
}
