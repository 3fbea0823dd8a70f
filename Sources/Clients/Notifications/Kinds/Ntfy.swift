import PhiEvents

extension Receiver.Kind {
    package static let ntfy = Self(Ntfy())
}

/// A topic of ntfy.
struct Ntfy: Channel {
    /// ntfy takes a body of more than 4,096 bytes for an attachment.
    private static let maxBytes = 4000
    private static let maxTitleBytes = 200

    let traits = Traits(memory: .log, batching: .summaries, rateLimit: .init(interval: .seconds(10), burst: 10))
    let head = ReceiverOption(
        "ntfy", expecting: "the URL of a topic, such as 'https://ntfy.sh/TOPIC'",
        .secret { receiver, text in
            guard let url = URLParts(text), url.isHTTP, url.path.contains(where: { $0 != "/" }) else {
                throw ReceiverOption.Invalid()
            }
            receiver.target = text.hasSuffix("/") ? String(text.dropLast()) : text
        })
    let options: [ReceiverOption] = [.bearerToken, .caFile]

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        let text = Text(delivery)
        var request = Request(to: delivery.receiver.target)
        request.setBearerToken(delivery.receiver.secret)
        request.fields["Content-Type"] = "text/plain; charset=utf-8"
        let title = text.headline.cut(toBytes: Self.maxTitleBytes)
        let isPlain = title.allSatisfy(\.isASCII) && !title.contains("=?")
        request.fields["Title"] = isPlain ? title : title.encodedWords.joined(separator: " ")
        request.fields["Click"] = delivery.linkForPeople
        // At priority 2, a phone neither rings nor vibrates.
        request.fields["Priority"] = delivery.messages.allSatisfy(\.wasMissed) ? "2" : "3"
        if text.isRecovery { request.fields["Tags"] = "white_check_mark" }
        if delivery.messages.contains(where: { $0.phase == .firing && $0.incident.healthRule?.harm != .lostRedundancy })
        {
            request.fields["Priority"] = "4"
            request.fields["Tags"] = "rotating_light"
        }
        // A phone cuts a long title, so the body has the summary again.
        request.body = Array(text.body.cut(toBytes: Self.maxBytes).utf8)
        return request
    }
}
