import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiDetectorService

struct `The reason of a failed probe` {
    @Test func `is quoted only for the silence in which it arrived`() throws {
        var watch = Watch.trusting("a", afterHeartbeats: 20, every: .seconds(1))
        let node = try NodeIdentity(group: "lab", name: "a")
        watch.advance(to: .seconds(100))
        for (second, expected) in [(18, nil), (20, "status 503")] as [(Int64, String?)] {
            var reasons = FailureReasons()
            reasons.note(
                FailureReason("status 503", of: node), at: Instant(nanoseconds: .seconds(second)), nodeCount: 1
            ) { _ in true }
            #expect(reasons.texts(for: watch.events)[node] == expected)
        }
    }

    @Test func `of unknown nodes takes bounded memory, and displaces none of a known node`() throws {
        var reasons = FailureReasons()
        for number in 0..<5000 {
            let reason = FailureReason("no", of: try NodeIdentity(group: "lab", name: "\(number)"))
            reasons.note(reason, at: Instant(nanoseconds: 0), nodeCount: 1) { $0.name == "0" }
        }
        #expect(
            try reasons.count <= 1002 && reasons.text(of: NodeIdentity(group: "lab", name: "0"), after: nil) == "no")
    }
}
