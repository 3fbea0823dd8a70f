import PhiEvents

extension Receiver.Kind {
    package static let exec = Self(Exec())
}

/// A command that gets the body of a webhook as its input, and the text for people in its variables.
struct Exec: Channel {
    let traits = Traits(memory: .steps, batching: .none, rateLimit: .init(interval: .seconds(1), burst: 20))
    let head = ReceiverOption("exec", expecting: "a line for the shell", .text { $0.target = $1 })
    let options: [ReceiverOption] = []

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        let incident = delivery.messages[0].incident
        let event = WebhookEvent(delivery)
        let text = Text(delivery)
        var request = Request(to: delivery.receiver.target)
        request.transport = .shell
        request.body = ((try? WireJSON.encode(event)) ?? []) + [UInt8(ascii: "\n")]
        request.fields = [
            "PHI_INCIDENT_TYPE": event.type, "PHI_INCIDENT_ID": incident.id,
            "PHI_INCIDENT_KIND": incident.kind.rawValue,
            "PHI_INCIDENT_SUMMARY": incident.summary.escapingControls, "PHI_INCIDENT_TITLE": text.title,
            "PHI_INCIDENT_TEXT": text.body, "PHI_INCIDENT_SCOPE": delivery.origin.scope,
            "PHI_INCIDENT_HEADLINE": text.headline, "PHI_INCIDENT_URL": delivery.link ?? "",
            "PHI_INCIDENT_OVER": "\(incident.ended != nil || delivery.messages[0].wasMissed)",
        ]
        return request
    }
}
