import PhiAccrual
import PhiHeartbeatProtocol
import Testing

@testable import PhiDetectorService

@Suite struct `The labels of an earlier run` {
    @Test func `are not those of a level that no longer exists`() throws {
        let state = [("former", "old"), ("present", "new")].map { level, zone in
            StoredEvent(
                sequence: 1, topic: FeedTopic(level: level, group: "g", node: "n"), verdict: .trusted, at: 0,
                json: Array(#"{"labels":{"zone":"\#(zone)"}}"#.utf8))
        }
        let labels = NodeLabels(in: state) { $0 == "present" }
        #expect(labels[try NodeIdentity(group: "g", name: "n")] == ["zone": "new"])
    }
}
