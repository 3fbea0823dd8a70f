import PhiEvents
import Testing

@testable import PhiAccrual
@testable import PhiStateStore

@Suite struct `A packed event` {
    private func event(_ json: [UInt8], of node: String?) -> StoredEvent {
        StoredEvent(
            sequence: 7, topic: FeedTopic(level: "suspect", group: "g", node: node), incarnation: 3, verdict: .trusted,
            at: -5, json: json)
    }

    @Test(arguments: ["node-17", "1", "e", "to", "a\"b", "\u{E9}", "trusted"])
    func `gives the published bytes again`(node: String) throws {
        var packer = EventPacker()
        for sequence in 1...3 as ClosedRange<UInt64> {
            let transition = Transition(
                node: try NodeIdentity(group: "g", name: node), incarnation: 1, life: 1, level: 0,
                effectivePolicy: .init(policy: .phi(8)), from: .learning, to: .trusted, at: Instant(nanoseconds: 0),
                evidence: Evidence(
                    phi: 1e-7 / Double(sequence), silence: 1_234_567, expected: nil, timeout: 99, missing: 0,
                    senderLate: -17, ownLate: 0, samples: 3))
            let place = EventPosition(
                epoch: 7, sequence: sequence, previous: 0, at: Timestamp(unixNanoseconds: 1_800_000_000_123_456_000))
            let event = StoredEvent(.transition(TransitionMessage(transition, level: "suspect", at: place)))
            #expect(packer.pack(event).unpacked == event)
        }
    }

    @Test func `keeps any bytes, also after its shape is no longer shared`() {
        var (random, packer) = (SplitMix64(seed: 1), EventPacker())
        let pieces = ["\"", "n1", "\"n1\"", "0", "19", ".", "-", "e", "T", ":", "x"].map { Array($0.utf8) } + [[0xFF]]
        let events = (0..<3000).map { number in
            let json = (0..<number % 20).flatMap { _ in pieces.randomElement(using: &random) ?? [] }
            return event(json, of: ["n1", "0", "", nil][number % 7 % 4])
        }
        #expect(events.map { packer.pack($0) }.map(\.unpacked) == events)
    }

    @Test func `has the same key as its topic`() {
        var packer = EventPacker()
        let stored = event(Array("{\"n\":12}".utf8), of: "a")
        let digest = packer.pack(stored).topic.digest
        #expect(digest == stored.topic.digest)
        #expect(digest != FeedTopic(level: "suspect", group: "g", node: "ab").digest)
    }
}
