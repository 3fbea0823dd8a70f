import Testing

@testable import PhiAccrual
@testable import PhiEvents

@Suite struct `A stored event` {
    /// Labels that look like the fields.
    private static let lookalikes = [
        "cause": "label", "from": "new", "seconds": "1", "silence_seconds": "2", "threshold": #"{"seconds":3}"#,
        #"x"silence_seconds"#: #""silence_seconds":4,"threshold":{"seconds":5}"#,
    ]

    @Test(arguments: [nil, 0, 1.561, 1e-7, 3e21] as [Double?], [[:], lookalikes])
    func `has the fields that parsing gives`(seconds: Double?, labels: [String: String]) throws {
        var message = TransitionMessage(about: try NodeIdentity(group: "g", name: #""seconds":6"#), level: "suspect")
        (message.from, message.to, message.labels) = (.suspected, .trusted, labels)
        (message.threshold.seconds, message.silenceSeconds) = (seconds, seconds ?? 7)
        message.cause = seconds.map { _ in "timeout" }
        let event = StoredEvent(.transition(message))
        #expect(try EventMessage(event) == .transition(message))
        #expect(event.cause == message.cause)
        #expect(!event.isFirstHeartbeat)
    }

    @Test func `finds a text up to its last byte`() {
        let json = #"{"a":{"ab":"c"}"#
        let event = StoredEvent(
            sequence: 1, topic: FeedTopic(level: nil, group: nil, node: nil), at: 0, json: Array(json.utf8))
        func rest(_ text: String) -> String? { event.json(after: text).map { String(decoding: $0, as: UTF8.self) } }
        #expect(rest(#"{""#) == #"a":{"ab":"c"}"#)
        #expect(rest(#""ab":""#) == #"c"}"#)
        #expect(rest(#""c"}"#) == "")
        #expect(rest(json) == "")
        #expect(rest(json + "}") == nil)
        #expect(rest(#"}""#) == nil)
        #expect(event.cause == nil)
    }
}
