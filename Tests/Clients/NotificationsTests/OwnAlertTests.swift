import PhiAccrual
import PhiIncidents
import Testing

@testable import PhiNotifications

@Suite struct `In Alertmanager, a node of a common incident` {
    private struct Posted: Decodable {
        let labels: [String: String]
        let endsAt: Timestamp
    }
    private var bench = Bench(.alertmanager)

    private func outage(_ subject: String, _ names: [String], labels: [String: String] = [:]) -> IncidentState {
        var state = IncidentState.rack(names.map { .init($0, labels) })
        state.incident.subject = subject
        return state
    }

    private mutating func update(_ states: IncidentState..., departures: [String: Incident.EndReason] = [:]) {
        bench.update(states, departures: departures)
        bench.run(for: .seconds(100))
    }

    /// The labels of all alerts that were ever posted as firing, or as ended.
    private func alerts(ended: Bool = false) throws -> [String] {
        var found: Set<String> = []
        for attempt in bench.attempts {
            let time = Timestamp(unixNanoseconds: attempt.at.nanoseconds)
            let posted = try WireJSON.decode([Posted].self, from: attempt.delivery.request(at: time).body ?? [])
            for alert in posted where (alert.endsAt <= time) == ended {
                let values = ["kind", "subject", "group", "node", "phi_update"].compactMap { alert.labels[$0] }
                found.insert(values.joined(separator: " "))
            }
        }
        return found.sorted()
    }

    @Test(arguments: ["all", "address=10.0.0.5", "proxy=::1", "rest of all"])
    mutating func `keeps its own alert if it shares only an address or a moment`(subject: String) throws {
        update(outage(subject, ["db/a", "db/b", "web/c"]))
        update(outage(subject, ["db/a", "web/c"]), departures: ["db/b": .recovered])
        #expect(try alerts() == ["node db/a db a", "node db/b db b", "node web/c web c"])
        #expect(try alerts(ended: true) == ["node db/b db b"])
    }

    @Test(arguments: ["rack", "address"]) mutating func `shares its group's alert if it shares a label`(name: String)
        throws
    {
        update(outage("\(name)=2", ["db/a", "db/b", "web/c"], labels: [name: "2"]))
        #expect(try alerts() == ["domain \(name)=2 db", "domain \(name)=2 web"])
    }

    @Test mutating func `shares an alert with two more of its group, and stays in it`() throws {
        update(outage("all", ["db/a", "db/b", "db/c"]))
        update(outage("all", ["db/a"]), departures: ["db/b": .recovered, "db/c": .recovered])
        #expect(try alerts() == ["domain all db"] && alerts(ended: true).isEmpty)
    }

    @Test mutating func `keeps its own alert when more of its group fail`() throws {
        update(outage("all", ["db/a"]))
        update(outage("all", ["db/a", "db/b", "db/c"]))
        #expect(try alerts() == ["domain all db", "node db/a db a"] && alerts(ended: true).isEmpty)
    }

    @Test mutating func `pages once while it moves between incidents`() throws {
        update(IncidentState(named: .down("first", node: "a")))
        let common = outage("all", ["db/a", "web/c"])
        update(common, IncidentState(named: .down("first", node: "a").closed(.merged)), departures: ["db/a": .merged])
        update(
            IncidentState(named: .down("last", node: "a")), IncidentState(common.incident.closed(.merged)),
            departures: ["db/a": .merged, "web/c": .recovered])
        #expect(try alerts() == ["node db/a db a", "node web/c web c"])
        #expect(try alerts(ended: true) == ["node web/c web c"])
        update(IncidentState(named: .down("last", node: "a").closed()), departures: ["db/a": .recovered])
        #expect(try alerts(ended: true) == alerts())
    }

    @Test mutating func `keeps its own alert over a restart`() throws {
        let common = outage("all", ["db/a", "db/b"])
        update(common)
        try bench.restart(with: [Receiver(.alertmanager, "http://receiver.invalid/topic")], open: [common.incident])
        bench.run(for: .seconds(100))
        #expect(try alerts() == ["node db/a db a", "node db/b db b"] && alerts(ended: true).isEmpty)
    }

    @Test(arguments: [Receiver.Kind.pagerduty, .slack]) mutating func `is unlike one at other receivers`(
        kind: Receiver.Kind
    ) {
        bench = Bench(kind)
        update(outage("all", ["db/a", "db/b", "web/c"]))
        #expect(bench.messages == ["opened rack"])
    }
}
