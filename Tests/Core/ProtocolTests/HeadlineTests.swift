import PhiAccrual
import PhiEvents
import PhiRequests
import Testing

@Suite struct `The headline` {
    private func incident(_ kind: Incident.Kind, nodes: Int = 1, isSilenced: Bool = false) -> Incident {
        var incident = Incident()
        (incident.kind, incident.count, incident.isSilenced) = (kind, nodes, isSilenced)
        incident.summary = "db has 1 node up, and needs 2"
        return incident
    }

    private func headline(_ counts: [NodeCondition: Int], _ incidents: Incident...) -> String {
        let headline = Headline(incidents: OpenIncidents(incidents)) { counts[$0] ?? 0 }
        return "\(headline.severity): \(headline.text)"
    }

    @Test func `is calm only if every watched node is up and can be suspected`() {
        #expect(headline([.up: 60]) == "ok: All 60 nodes are up")
        #expect(headline([.up: 1, .left: 2]) == "ok: The only watched node is up")
        #expect(headline([.up: 4, .withoutTimeout: 1]) == "waiting: 1 of 5 nodes has no timeout yet")
        #expect(headline([.up: 3, .new: 2]) == "waiting: 2 of 5 nodes have not sent a heartbeat yet")
        #expect(headline([.paused: 2]) == "waiting: Every node is paused or said goodbye")
        #expect(headline([:]) == "waiting: No node has sent a heartbeat yet")
    }

    @Test func `warns of a receiver that fails, even while all nodes are up`() {
        var headline = Headline(incidents: OpenIncidents()) { $0 == .up ? 2 : 0 }
        headline.mention([HealthIssue(.receiver, "the receiver slack fails")].problems)
        #expect(headline.severity == .warning && headline.text == "All 2 nodes are up; the receiver slack fails")
    }

    @Test(arguments: Problem.Kind.allCases) func `is not green while there is a problem`(kind: Problem.Kind) {
        var headline = Headline(incidents: OpenIncidents()) { $0 == .up ? 2 : 0 }
        headline.mention([Problem(kind, "something is wrong: mend it")])
        #expect(headline.severity == .warning)
        // The sentence about a receiver has no advice.
        #expect(kind == .receiver || !headline.text.contains("mend it"))
    }

    @Test func `tells a fresh suspicion from an outage`() {
        #expect(headline([.up: 9, .suspected: 1]) == "warning: 1 of 10 nodes is suspected")
        #expect(headline([.up: 8, .suspected: 2], incident(.domain)) == "outage: 2 of 10 nodes are down or suspected")
        #expect(headline([.down: 3, .paused: 1]) == "outage: All 3 watched nodes are down")
        #expect(headline([.up: 2, .held: 8]) == "warning: 8 of 10 nodes fell silent at once")
    }

    @Test func `names an incident without suspected nodes, unless it is silenced`() {
        #expect(headline([.up: 2], incident(.group)) == "warning: db has 1 node up, and needs 2")
        #expect(headline([.up: 2], incident(.group, isSilenced: true)) == "ok: All 2 nodes are up")
    }

    @Test func `lists the largest incidents that are not silenced`() {
        let open = OpenIncidents((1...30).map { incident(.domain, nodes: $0, isSilenced: $0 == 30) })
        #expect(open.count == 30 && open.worst.map(\.count) == Array((10...29).reversed()))
    }

    @Test func `speaks durations in at most two units`() {
        #expect(
            [3.2, 59.99, 522, 3599, 7500, 86_390, 129_600].map(\.spokenDuration)
                == ["3.2 s", "1 min", "9 min", "1 h", "2 h 5 min", "1 d", "1 d 12 h"])
    }
}
