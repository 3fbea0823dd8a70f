import PhiAccrual
import PhiIncidents
import Testing

@testable import PhiNotifications

@Suite struct `A receiver follows its own nodes` {
    private static let kinds = Receiver.Kind.allCases.filter { $0 != .alive }
    private let storage = ["team": "storage"]

    private func bench(_ kind: Receiver.Kind, labels: [String: String] = [:]) -> Bench {
        var receiver = Receiver(kind, "http://receiver.invalid")
        receiver.labels = labels
        return Bench([receiver])
    }

    /// The second of each message that is no repeat, its step, and its nodes.
    private func lines(_ bench: Bench) -> [String] {
        bench.attempts.filter { $0.outcome == .accepted }.flatMap { attempt in
            attempt.delivery.messages.filter { !$0.isRepeat }.map {
                "\(attempt.at.components.seconds) \($0.step) \($0.incident.nodes.joined(separator: " "))"
            }
        }
    }

    @Test func `by the labels of each node, however many values the others have`() {
        var bench = bench(.slack, labels: ["team": "storage", "env": "prod"])
        let others: [IncidentState.Member] = (0..<40).map { .init("web/\($0)", ["team": "t\($0)", "env": "prod"]) }
        bench.update([.rack(others + [.init("db/test", ["team": "storage", "env": "staging"])])])
        bench.run(for: .seconds(100))
        bench.update([.rack(others + [.init("db/a", ["team": "storage", "env": "prod"])])])
        bench.run(for: .seconds(100))
        #expect(lines(bench) == ["100 opened db/a"])
    }

    @Test(arguments: kinds) func `and learns of each further one after 30 seconds`(kind: Receiver.Kind) {
        var bench = bench(kind)
        for count in 3...5 {
            bench.update([.rack((1...count).map { .init("db/\($0)") })])
            bench.run(for: .seconds(count == 5 ? 999 : 10))
        }
        #expect(lines(bench) == ["0 opened db/1 db/2 db/3", "40 changed db/1 db/2 db/3 db/4 db/5"])
        #expect(bench.accepted.last?.messages.first?.key?.lastNumber == [.alertmanager: 2, .pagerduty: 1][kind])
    }

    @Test(arguments: [false, true]) func `and a restart before an answer pages again only for a further node`(
        hasGrown: Bool
    ) throws {
        var bench = Bench(.alertmanager)
        let first = IncidentState.rack([.init("db/1"), .init("db/2")])
        let last = hasGrown ? IncidentState.rack(first.members + [.init("db/3")]) : first
        bench.update([first])
        _ = bench.reconciler.next(for: bench.reconciler.keys[0], at: bench.now, time: bench.time)
        bench.update([last])
        try bench.restart(with: [Receiver(.alertmanager, "http://receiver.invalid/topic")], open: [last.incident])
        bench.run(for: .seconds(100))
        #expect(bench.accepted.last?.messages.first?.key?.lastNumber == (hasGrown ? 2 : 1))
    }

    @Test(arguments: kinds) func `and learns of one that came back and failed again`(kind: Receiver.Kind) {
        var bench = bench(kind)
        for count in [4, 3, 4] {
            bench.update([.rack((1...count).map { .init("db/\($0)") })])
            bench.run(for: .seconds(100))
        }
        #expect(lines(bench).last == "230 changed db/1 db/2 db/3 db/4")
    }

    @Test(arguments: kinds) func `and learns that a group has lost more`(kind: Receiver.Kind) {
        var bench = bench(kind)
        for severity in [1, 5] {
            var shortage = IncidentState(
                Incident.down("g").changed { ($0.kind, $0.summary) = (.group, "lacks \(severity)") })
            shortage.severity = severity
            bench.update([shortage])
            bench.run(for: .seconds(100))
        }
        #expect(
            bench.accepted.flatMap(\.messages).filter { !$0.isRepeat }.map(\.incident.summary) == [
                "lacks 1", "lacks 5",
            ])
    }

    @Test func `and gets its end when they are back, while others are still down`() {
        var bench = bench(.slack, labels: storage)
        bench.update([.rack([.init("db/a", storage), .init("web/a")])])
        bench.run(for: .seconds(100))
        bench.update([.rack([.init("web/a")])], departures: ["db/a": .recovered])
        bench.run(for: .seconds(100))
        #expect(bench.accepted.map { $0.messages[0].incident.endReason } == [nil, .recovered])
        #expect(bench.accepted.last?.messages[0].incident.summary == "db/a is back (incident about rack=2)")
    }

    @Test func `and keeps the alert of one until it was told of it in the next incident`() {
        var bench = bench(.pagerduty)
        bench.update([.rack([.init("db/b")]), .init(named: .down("a"))])
        bench.run(for: .seconds(100))
        bench.update(
            [.rack([.init("db/b"), .init("db/a")]), .init(Incident.down("a").closed(.merged))],
            departures: ["db/a": .merged])
        bench.run(for: .seconds(100))
        #expect(lines(bench).suffix(2) == ["130 changed db/b db/a", "130 closed db/a"])
    }

    @Test(arguments: [true, false]) func `and at Alertmanager keeps a node's alert firing beside that of its rack`(
        restarts: Bool
    ) throws {
        var bench = bench(.alertmanager)
        bench.update(.down("a"))
        bench.run(for: .seconds(10))
        let rack = IncidentState.rack([.init("db/a"), .init("db/b"), .init("web/a")])
        bench.update([rack, .init(Incident.down("a").closed(.merged))], departures: ["db/a": .merged])
        bench.run(for: .seconds(990))
        if restarts { try bench.restart(with: [bench.attempts[0].delivery.receiver], open: [rack.incident]) }
        #expect(lines(bench) == ["0 opened db/a", "10 opened db/a db/b", "10 opened web/a"])
        bench.update(
            [.init(rack.incident.closed())], departures: ["db/a": .recovered, "db/b": .recovered, "web/a": .recovered])
        bench.run(for: .zero)
        #expect(
            lines(bench).dropFirst(3).sorted() == ["1000 closed db/a", "1000 closed db/a db/b", "1000 closed web/a"])
    }

    @Test(arguments: kinds) func `also after an upgrade, which replaces each key without a scope`(kind: Receiver.Kind)
        throws
    {
        var bench = bench(kind)
        let receiver = Receiver(kind, "http://receiver.invalid")
        let saved = """
            {"receivers":{"\([receiver].keys[0])":[{"acknowledged":{"count":1,"phase":"firing","revision":1},"incident":\
            \(String(decoding: try WireJSON.encode(Incident.down("a")), as: UTF8.self)),"wasSent":true}]},"roles":{},"version":1}
            """
        bench.reconciler = Reconciler(
            [receiver], restoring: try SavedLedgers(Array(saved.utf8)), seed: 1, at: bench.now)
        bench.reconciler.origin = Bench.origin
        bench.reconciler.synchronize(open: [.down("a")], at: bench.now, time: bench.time)
        bench.update(.down("a"))
        bench.run(for: .seconds(100))
        bench.update(Incident.down("a").closed())
        bench.run(for: .zero)
        let steps = bench.accepted.flatMap(\.messages).filter { !$0.isRepeat }.map {
            "\($0.step) \($0.key?.sentScope ?? "-")"
        }
        #expect(steps == (kind.traits.keepsAlerts ? ["opened here", "closed -", "closed here"] : ["closed -"]))
    }

    @Test(arguments: [
        #"{"firstNumber":1,"lastNumber":1}"#, #"{"firstNumber":2,"inheritedTopic":"a","lastNumber":3,"scope":"b"}"#,
    ])
    func `and a key is saved as it was read, with or without a scope`(json: String) throws {
        let key = try WireJSON.decode(AlertKey.self, from: Array(json.utf8))
        #expect(String(decoding: try WireJSON.encode(key), as: UTF8.self) == json)
        #expect(key.isFormer == !json.contains("scope"))
    }
}
