import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@Suite struct `A reply to history` {
    private typealias Answer = HistoryAnswer<EventMessage>

    @Test(arguments: 0..<50 as Range<UInt64>) func `has the entries that a general decoder finds`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let entries = try (0..<seed % 7).map { _ in try Self.entry(using: &random) }
        let next = random.chance(0.5) ? Answer.Next(from: Timestamp(unixNanoseconds: 7), cursor: -3) : nil
        let answer = Answer(entries: entries, next: next, isMemoryOnly: random.chance(0.5))
        let json = Array(#"{"id":4,"ok":"#.utf8) + (try WireJSON.encode(answer)) + "}".utf8

        let reply = HistoryReply(json)
        let general = try #require(try WireJSON.decode(ControlReply<HistoryAnswer<JSONValue>>.self, from: json).ok)
        #expect(reply.entries == (try general.entries.map { try WireJSON.encode($0) }))
        let rest = try #require(try WireJSON.decode(ControlReply<Answer>.self, from: reply.frameJSON).ok)
        #expect(rest.entries.isEmpty && rest.next == next && rest.isMemoryOnly == answer.isMemoryOnly)
        for (bytes, entry) in zip(reply.entries, entries) {
            switch try #require(HistoryReply.content(of: bytes)) {
            case .event(let message): #expect(message == entry.event)
            case .firstHeartbeats(let first): #expect(first == entry.firstHeartbeats)
            }
        }
    }

    @Test func `keeps a refusal whole`() {
        let json = Array(#"{"error":{"code":"busy","expected":[{"entries":[{}]}],"message":"entries"},"id":1}"#.utf8)
        let reply = HistoryReply(json)
        #expect(reply.entries.isEmpty && reply.frameJSON == json)
    }

    @Test func `reads an event beside a key of a later version, and passes over an unknown kind`() throws {
        let event = EventMessage.transition(
            TransitionMessage(about: try NodeIdentity(group: "a", name: "b"), level: "c"))
        let entry = Array(#"{"event":"#.utf8) + event.json + #","later":1}"#.utf8
        guard case .event(event) = HistoryReply.content(of: entry) else { throw CancellationError() }
        #expect(HistoryReply.content(of: Array(#"{"event":{"kind":"later"}}"#.utf8)) == nil)
    }

    /// Its texts are made of what could mislead a reader that only counts brackets.
    private static func entry(using random: inout SplitMix64) throws -> Answer.Entry {
        let parts = ["{", "}", "[", "]", "\"", "\\", ":", ",", "\n", "φ", "entries", "event"]
        func text() -> String { (0..<4).map { _ in parts[.random(in: parts.indices, using: &random)] }.joined() }
        let time = Timestamp(unixNanoseconds: .random(in: 0..<1 << 61, using: &random))
        if random.chance(0.2) { return .init(Answer.FirstHeartbeats(at: time, group: text(), count: 2)) }
        var transition = TransitionMessage(about: try NodeIdentity(group: "lab", name: "a"), level: "suspect")
        transition.place.at = time
        transition.explanation = text()
        transition.labels = ["entries": text()]
        transition.silenceSeconds = .random(in: 0..<100, using: &random)
        return .init(event: .transition(transition))
    }
}
