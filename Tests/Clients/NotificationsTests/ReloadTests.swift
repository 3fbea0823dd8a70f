import PhiIncidents
import Testing

@testable import PhiNotifications

@Suite struct `A receiver in a changed configuration` {
    private static let kinds = Receiver.Kind.allCases.filter { $0 != .alive }
    private let a = Incident.down("a")

    private func bench(knowing incident: Incident, _ receivers: Receiver...) -> Bench {
        var bench = Bench(receivers)
        bench.update(incident)
        bench.run(for: .zero)
        return bench
    }

    @Test(arguments: kinds) func `that is removed gets the ends of what it knows, and goes`(kind: Receiver.Kind) {
        var bench = bench(knowing: a, Receiver(kind, "http://old.invalid"))
        bench.update(.down("unsent"))
        bench.reload([])
        bench.update(.down("later"))
        bench.run(for: .seconds(1))
        #expect(bench.messages == ["opened a", "closed a"] && bench.reconciler.keys.isEmpty)
    }

    @Test func `that is removed and away is tried for ten minutes, and only with ends`() {
        var bench = Bench(.pagerduty)
        bench.answer = { _ in .unavailable("it is away") }
        bench.update(a)
        bench.run(for: .zero)
        bench.reload([])
        #expect(bench.reconciler.statuses.isEmpty)
        bench.run(for: .seconds(3600))
        #expect(Set(bench.attempts.dropFirst().map { $0.delivery.messages[0].step }) == [.closed])
        #expect((570...600).contains(bench.attempts.last?.at.components.seconds ?? 0) && bench.reconciler.keys.isEmpty)
    }

    @Test func `that is back before it got its ends keeps its alerts`() {
        let receiver = Receiver(.pagerduty, "http://old.invalid")
        var bench = bench(knowing: a, receiver)
        bench.reload([])
        bench.reload([receiver])
        bench.run(for: .seconds(3600))
        #expect(bench.messages == ["opened a"] && bench.state.name == "pagerduty")
    }

    @Test(arguments: [Receiver.Kind.alertmanager, .pagerduty])
    func `whose alerts get another identity ends the old ones`(kind: Receiver.Kind) {
        var receiver = Receiver(kind, "http://old.invalid")
        var bench = bench(knowing: a, receiver)
        if kind == .pagerduty { receiver.secret = [65] } else { receiver.alertLabels = ["site": "b"] }
        bench.reload([receiver])
        bench.run(for: .seconds(1))
        #expect(bench.messages == ["opened a", "opened a", "closed a"])
        #expect(bench.accepted.map { $0.receiver.destination == receiver.destination } == [false, true, false])
    }

    /// The recipients of a mail and the routing key of PagerDuty say who is told, and their URL does not.
    @Test(arguments: kinds.filter { $0 != .email && $0 != .pagerduty }, [false, true])
    func `with another URL gets the open alerts, and their ends`(kind: Receiver.Kind, restarts: Bool) throws {
        var bench = bench(knowing: a, Receiver(kind, "http://old.invalid"))
        let new = Receiver(kind, "http://new.invalid")
        if restarts { try bench.restart(with: [new], open: [a]) } else { bench.reload([new]) }
        bench.run(for: .seconds(1))
        bench.update(a.closed())
        bench.run(for: .seconds(1))
        #expect(bench.messages == ["opened a", "opened a", "closed a"])
        #expect(bench.accepted.dropFirst().allSatisfy { $0.receiver == new })
    }

    @Test(arguments: kinds.filter { !$0.traits.needsRepeats }, [false, true])
    func `with another name and the same URL gets nothing again`(kind: Receiver.Kind, restarts: Bool) throws {
        var receiver = Receiver(kind, "http://old.invalid")
        var bench = bench(knowing: a, receiver)
        receiver.name = "renamed"
        if restarts { try bench.restart(with: [receiver], open: [a]) } else { bench.reload([receiver]) }
        bench.run(for: .seconds(60))
        #expect(bench.messages == ["opened a"])
    }

    @Test(arguments: [Receiver.Kind.email, .pagerduty], [false, true])
    func `with another server for the same account continues where it was`(kind: Receiver.Kind, restarts: Bool) throws {
        var bench = bench(knowing: a, Receiver(kind, "http://old.invalid"))
        let new = Receiver(kind, "http://new.invalid")
        if restarts { try bench.restart(with: [new], open: [a]) } else { bench.reload([new]) }
        bench.run(for: .seconds(1))
        bench.update(a.closed())
        bench.run(for: .seconds(1))
        #expect(bench.messages == ["opened a", "closed a"] && bench.accepted.last?.receiver == new)
    }

    @Test func `that shares its service with another ends no alert that the other needs`() {
        var (storage, web) = (Receiver(.pagerduty, "http://a.invalid"), Receiver(.pagerduty, "http://a.invalid"))
        (storage.labels, web.labels) = (["team": "storage"], ["team": "web"])
        var bench = Bench([storage, web])
        bench.update([.rack([.init("db/a", storage.labels), .init("web/a", web.labels)])])
        bench.run(for: .zero)
        bench.update([.rack([.init("web/a", web.labels)])], departures: ["db/a": .recovered])
        bench.run(for: .seconds(99))
        #expect(bench.messages == ["opened rack", "opened rack"])
    }

    @Test func `that shares its routing key leaves its alerts to the other`() {
        var (storage, web) = (Receiver(.pagerduty, "http://a.invalid"), Receiver(.pagerduty, "http://b.invalid"))
        (storage.labels, web.labels) = (["team": "storage"], ["team": "web"])
        let incident = Incident.down("w", labels: web.labels)
        var bench = bench(knowing: incident, storage, web)
        bench.reload([web])
        bench.run(for: .seconds(60))
        #expect(bench.messages == ["opened w"])
        bench.update(incident.closed())
        bench.run(for: .zero)
        #expect(bench.messages == ["opened w", "closed w"])
    }
}
