import PhiEvents

extension Receiver.Kind {
    package static let slack = Self(Slack())
}

/// An incoming webhook of Slack, or of a chat that imitates it.
struct Slack: Channel {
    let traits = Traits(memory: .log, batching: .summaries, rateLimit: .init(interval: .seconds(10), burst: 10))
    let head = ReceiverOption.url("slack")
    let options: [ReceiverOption] = [.caFile]

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        var request = Request(to: delivery.receiver.target)
        request.setJSON(SlackMessage(ChatText(delivery)))
        return request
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

    init(_ chat: ChatText) { text = chat.text }
}
