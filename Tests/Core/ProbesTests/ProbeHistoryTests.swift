import PhiAccrual
import PhiHeartbeatFormat
import PhiProbes
import Testing

struct `The history of probes` {
    /// - Parameter results: `s` a success, `e` an error.
    private func tally(after results: String) -> ProbeTally? {
        var history = ProbeHistory(failureThreshold: 3)
        for result in results { history.record(error: result == "s" ? nil : "status 503") }
        return history.tally
    }
    private func times(_ count: Int, _ results: String) -> String { String(repeating: results, count: count) }

    @Test func `is unstable if over half of ten times the threshold have failed`() {
        #expect(tally(after: times(40, "es"))?.stability == nil)
        #expect(tally(after: times(5, "ees"))?.stability == nil)
        let expected = ProbeTally(count: 30, failed: 20, stability: .unstable, lastError: "status 503")
        #expect(tally(after: times(40, "ees")) == expected)
    }

    @Test func `is steady with occasional errors, and after one long outage`() {
        #expect(tally(after: times(20, "essss"))?.stability == .steady)
        #expect(tally(after: times(30, "s") + times(100, "e") + "s")?.stability == .steady)
    }

    @Test func `forgets an error with its probe`() {
        #expect(tally(after: "e" + times(29, "s"))?.lastError == "status 503")
        #expect(tally(after: "e" + times(30, "s")) == tally(after: times(30, "s")))
    }

    @Test func `travels with the name of its target`() throws {
        var description = FailureReason(naming: "http://h:80/", of: try NodeIdentity(group: "g", name: "n"))
        description.tally = tally(after: "es")
        let frame = try #require(description.frame.withUnsafeBytes { SideFrame(decoding: $0) })
        #expect(FailureReason(frame) == description)
    }

    @Test func `fits into a frame with the longest texts`() throws {
        let long = String(repeating: "\"", count: 500)
        let node = try NodeIdentity(group: String(repeating: "g", count: 64), name: String(repeating: "n", count: 64))
        let heartbeat = Heartbeat(key: NodeKey(of: node), sequence: .max, sent: .max, announcedInterval: 1_000_000)
        for var reason in [FailureReason(long, of: node, probing: long), FailureReason(naming: long, of: node)] {
            reason.tally = ProbeTally(count: 10_000, failed: 10_000, stability: .unstable, lastError: long)
            reason.provisional = ProvisionalHeartbeat(heartbeat, limit: .max)
            let read = reason.frame.withUnsafeBytes { SideFrame(decoding: $0) }.flatMap(FailureReason.init)
            #expect(read?.text == reason.text && read?.target == reason.target)
            #expect(read?.provisional == reason.provisional && read?.tally?.failed == 10_000)
        }
    }
}
