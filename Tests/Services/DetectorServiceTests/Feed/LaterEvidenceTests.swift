import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorService

@Suite struct `What a late tracker gets beside its snapshot` {
    private static let heard = NoticeMeaning.heardAgain(seconds: 63)
    private static let silent = NoticeMeaning.silentAgain(silenceSeconds: 3)
    private static let closed = NoticeMeaning.connectionClosed(graceSeconds: 2)
    private var log = EventLog(epoch: 7, capacity: 100)

    init() throws { _ = try log.add("a", .suspected) }

    private mutating func add(_ meanings: NoticeMeaning...) throws {
        for meaning in meanings {
            let place = log.nextPlace(
                on: FeedTopic(level: nil, group: "g", node: "a"), at: Timestamp(unixNanoseconds: 0))
            let notice = NoticeMessage(meaning, about: try NodeIdentity(group: "g", name: "a"), at: place)
            log.append(StoredEvent(.notice(notice)), of: .notice(notice))
        }
    }

    private func evidence(at second: Int64) -> [NoticeMeaning?] {
        log.laterEvidence(againstNodesSuspectedAt: "suspect", at: Timestamp(unixNanoseconds: second * 1_000_000_000))
            .map(\.meaning)
    }

    @Test mutating func `says that a node is heard, until that expires`() throws {
        try add(Self.closed, Self.heard, Self.silent, Self.heard, Self.heard)
        #expect(evidence(at: 62) == [Self.heard])
        #expect(evidence(at: 63).isEmpty)
    }

    @Test mutating func `has only the evidence of the present silence`() throws {
        try add(.failureReported, .flapping)
        #expect(evidence(at: 1) == [.failureReported])
        try add(Self.heard, Self.silent, Self.closed)
        #expect(evidence(at: 1) == [Self.silent, Self.closed])
    }

    @Test mutating func `has nothing of an earlier suspicion`() throws {
        try add(Self.heard)
        for verdict in [Verdict.trusted, .suspected] {
            _ = try log.add("a", verdict)
            #expect(evidence(at: 1).isEmpty)
        }
    }
}
