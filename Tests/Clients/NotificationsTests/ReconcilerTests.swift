import PhiAccrual
import PhiIncidents
import PhiTestSupport
import Testing

@testable import PhiNotifications

@Suite struct `A receiver` {
    private let a = Incident.down("a")
    private let away: (Delivery) -> Outcome = { _ in .unavailable("it is away") }
    private let back: (Delivery) -> Outcome = { _ in .accepted }

    @Test(arguments: [Receiver.Kind.webhook, .slack, .ntfy, .pagerduty, .email, .exec])
    func `gets a beginning and an end at once, and each once`(kind: Receiver.Kind) {
        var bench = Bench(kind)
        bench.update(a)
        bench.run(for: .seconds(3600))
        bench.update(a.closed())
        bench.run(for: .seconds(3600))
        #expect(bench.messages == ["opened a", "closed a"])
        #expect(bench.attempts.map(\.at) == [.zero, .seconds(3600)])
        #expect(bench.reconciler.saved.receivers.values.allSatisfy { $0.isEmpty })
    }

    @Test(arguments: [(Receiver.Kind.webhook, ["opened a", "closed a"]), (.slack, ["closed a"])])
    func `learns what began and ended while it was away`(kind: Receiver.Kind, expected: [String]) {
        var bench = Bench(kind)
        bench.answer = away
        bench.update(a)
        bench.run(for: .seconds(600))
        bench.update(a.closed())
        #expect(bench.state.failure == "it is away" && bench.state.pending == 1)
        bench.answer = back
        bench.run(for: .seconds(30))
        #expect(bench.messages == expected)
        #expect(bench.log == ["receiver \(kind) fails: it is away", "receiver \(kind) works again"])
    }

    @Test func `is left alone for as long as it asks, up to an hour`() {
        for (asked, expected) in [(90, 90), (Int.max, 3600)] {
            var bench = Bench(.slack)
            bench.answer = { _ in HTTPAnswer(status: 429, retryAfter: .seconds(asked)).usualOutcome }
            bench.update(a)
            bench.run(for: .seconds(expected))
            #expect(bench.attempts.map(\.at) == [.zero, .seconds(expected)])
        }
    }

    @Test func `accepts only with a status of 2xx`() {
        #expect(
            (100..<600).filter { Webhook().outcome(of: HTTPAnswer(status: $0)) == .accepted } == Array(200..<300))
    }

    @Test func `that is gone gets nothing until a reload`() {
        var bench = Bench(.webhook)
        bench.answer = { _ in Webhook().outcome(of: HTTPAnswer(status: 410)) }
        bench.update(a)
        bench.run(for: .seconds(3600))
        #expect(bench.attempts.count == 1)
        bench.answer = back
        bench.reload([bench.attempts[0].delivery.receiver])
        bench.run(for: .zero)
        #expect(bench.messages == ["opened a"])
    }

    @Test func `that rejects one message gets the others within a second`() {
        var bench = Bench(.webhook)
        bench.answer = { $0.messages[0].incident.id == "a" ? .rejected("no") : .accepted }
        bench.update(a)
        bench.run(for: .seconds(100))
        bench.update(.down("b"))
        bench.run(for: .seconds(1))
        #expect(bench.messages == ["opened b"] && bench.state.failure == "no")
    }

    @Test func `gets only its labels, and the end of all that it got`() {
        var receiver = Receiver(.webhook, "http://receiver.invalid")
        receiver.labels = ["team": "storage"]
        var bench = Bench([receiver])
        let (storage, blind) = (
            Incident.down("s", labels: ["team": "storage"]), Incident.down("x").changed { $0.kind = .blind }
        )
        bench.update(.down("w", labels: ["team": "web"]), storage, blind)
        bench.run(for: .seconds(1))
        receiver.labels = ["team": "web"]
        bench.reload([receiver])
        bench.update(storage.closed())
        bench.run(for: .seconds(1))
        #expect(bench.messages == ["opened x", "opened s", "opened w", "closed s"])
    }

    @Test func `that a reload adds gets what is open, and one that it keeps gets nothing again`() {
        let (old, kept, new) = (
            Receiver(.slack, "http://a.invalid"), Receiver(.slack, "http://b.invalid"),
            Receiver(.ntfy, "http://c.invalid/t")
        )
        var bench = Bench([old, kept])
        bench.update(a)
        bench.run(for: .seconds(1))
        bench.reload([new, kept])
        bench.run(for: .seconds(1))
        #expect(bench.accepted.map(\.receiver.target) == [old, kept, new, old].map(\.target))
        #expect(bench.reconciler.next(for: [old].keys[0], at: bench.now, time: bench.time) == nil)
    }

    @Test func `gets after a restart only the end of what is no longer open`() throws {
        let receiver = Receiver(.pagerduty, "http://receiver.invalid/SECRET")
        var bench = Bench([receiver])
        bench.update(a, .down("b"))
        bench.run(for: .seconds(1))
        #expect(!String(decoding: bench.reconciler.saved.bytes, as: UTF8.self).contains("SECRET"))
        try bench.restart(with: [receiver], open: [a])
        bench.run(for: .seconds(100))
        #expect(bench.messages == ["opened a", "opened b", "closed b"])
    }

    @Test func `keeps its state in bytes of a known version`() throws {
        let incident = String(decoding: try WireJSON.encode(a), as: UTF8.self)
        let saved = """
            {"receivers":{"k":[{"acknowledged":{"count":1,"phase":"firing","revision":1},"digest":7,"group":"db",\
            "hasNews":false,"incident":\(incident),"key":{"firstNumber":1,"lastNumber":2,"scope":"here"},"loss":"merged",\
            "severity":1,"takenOverNodes":[7],"wasSent":true}]},"roles":{"k":"r"},"version":4}
            """
        #expect(try SavedLedgers(Array(saved.utf8)).bytes == Array(saved.utf8))
        for version in 2...3 {
            let former = saved.replacing("\"version\":4", with: "\"version\":\(version)")
            #expect(try SavedLedgers(Array(former.utf8)).bytes == Array(saved.utf8))
        }
        #expect([Receiver(.slack, "http://a.invalid")].keys == ["e307392688737a30bde90990-1"])
        for bad in ["", String(saved.dropLast()), saved.replacing("\"version\":4", with: "\"version\":5")] {
            #expect(throws: SavedLedgers.Unreadable.self) { try SavedLedgers(Array(bad.utf8)) }
        }
    }

    @Test func `learns of a pause only if it knows the incident`() {
        var bench = Bench(.slack)
        let (silenced, b) = (a.changed { $0.isSilenced = true }, Incident.down("b").changed { $0.isSilenced = true })
        for incidents in [[a, b], [silenced], [silenced.closed(), b.closed()]] {
            bench.update(incidents.map(IncidentState.init(named:)))
            bench.run(for: .seconds(100))
        }
        #expect(
            bench.accepted.map { Text($0).title }
                == ["opened", "silenced", "resolved"].map { "Phi: incident \($0)" })
    }

    @Test func `that is read by people gets a storm in few messages, and misses nothing`() {
        var bench = Bench(.slack)
        for second in 0..<100 {
            bench.update((0..<10).map { IncidentState(named: .down("\(second)-\($0)")) })
            bench.run(for: .seconds(1))
        }
        bench.run(for: .seconds(10))
        #expect(bench.messages.count == 1000 && bench.accepted.count <= 21)
    }

    @Test(.slow) func `that stays away costs bounded memory, and still gets the end of what it knows`() {
        var bench = Bench(.webhook)
        bench.update(a)
        bench.run(for: .zero)
        bench.update(a.closed())
        for number in 0..<2000 { bench.update(.down("\(number)"), .down("\(number)").closed()) }
        #expect(bench.state.pending < 1300 && bench.state.pending + bench.state.dropped == 2001)
        bench.run(for: .zero)
        #expect(bench.messages.prefix(2) == ["opened a", "closed a"] && bench.messages.count == 50)
        #expect(bench.log.count == 1)
    }

    @Test func `that is Alertmanager gets all alerts again and again, and an end for five minutes`() {
        var bench = Bench(.alertmanager)
        for id in ["a", "b"] {
            bench.update(.down(id))
            bench.run(for: .seconds(3))
        }
        bench.run(for: .seconds(25))
        #expect(bench.attempts.map(\.at) == [0, 3, 10, 20, 30].map { .seconds($0) })
        #expect(bench.accepted.last?.messages.count == 2)
        bench.update(a.closed(), .down("b").closed())
        bench.run(for: .seconds(3600))
        #expect(bench.attempts.last?.at == .seconds(340))
    }

    @Test(arguments: [Receiver.Kind.alertmanager, .pagerduty], [true, false])
    func `that keeps alerts never gets an old end for a present alert`(kind: Receiver.Kind, hasEnd: Bool) {
        var bench = Bench(kind)
        bench.update(a)
        bench.run(for: .zero)
        bench.update(a.closed())
        if hasEnd { bench.run(for: .zero) }
        let earlier = bench.accepted.count
        bench.update(.down("again", node: "a"))
        bench.run(for: .seconds(60))
        let later = bench.accepted.dropFirst(earlier).flatMap(\.messages)
        let keys = Dictionary(grouping: later, by: \.phase).mapValues { Set($0.map(\.key)) }
        // PagerDuty gets the end first. Alertmanager gets both in one request, so they need different keys.
        #expect(keys[.firing] == [AlertKey(scope: "here", number: hasEnd || kind == .pagerduty ? 1 : 2)])
        #expect(later.last?.phase == .firing)
        #expect(keys[.ended] == (hasEnd ? nil : [AlertKey(scope: "here")]))
    }

    @Test func `that is a dead man's switch is called only while the detector can judge`() {
        var bench = Bench(.alive)
        let blind = a.changed { $0.kind = .blind }
        bench.run(for: .seconds(61))
        bench.canJudge = false
        bench.run(for: .seconds(200))
        bench.canJudge = true
        bench.update(blind)
        bench.run(for: .seconds(200))
        bench.update(blind.closed(), .down("b"))
        bench.run(for: .seconds(1))
        #expect(bench.attempts.map(\.at) == [0, 60, 461].map { .seconds($0) })
    }

    /// Answers get lost, too, so a failed attempt may have arrived.
    @Test(arguments: [Receiver.Kind.alertmanager, .pagerduty, .webhook, .slack], seeds(25, quickly: 6))
    func `ends up believing what is true, whatever fails`(kind: Receiver.Kind, seed: UInt64) throws {
        let receiver = Receiver(kind, "http://receiver.invalid")
        var (bench, random, open) = (Bench([receiver]), SplitMix64(seed: seed), [String: Incident]())
        for step in 0..<60 {
            let node = "\(Int.random(in: 0..<4, using: &random))"
            let roll = Int.random(in: 0..<10, using: &random)
            switch (open[node], roll) {
            case (_, 0): try bench.restart(with: [receiver], open: open.values.sorted { $0.id < $1.id })
            case (_, 1...3): bench.answer = [away, back, { _ in .rejected("no") }][roll - 1]
            case (nil, _): open[node] = .down("\(step)", node: node)
            case (let incident?, 4...5): open[node] = incident.changed { $0.isSilenced.toggle() }
            case (let incident?, _):
                bench.update(incident.closed(roll == 6 ? .merged : .recovered))
                open[node] = nil
            }
            if let incident = open[node] { bench.update(incident) }
            if Bool.random(using: &random) { bench.run(for: .seconds(Int.random(in: 0..<20, using: &random))) }
        }
        bench.answer = back
        bench.run(for: .seconds(600))
        for lostAnswersArrive in [false, true] {
            var believed: [String: Message] = [:]
            for attempt in bench.attempts where attempt.outcome == .accepted || lostAnswersArrive {
                for message in attempt.delivery.messages {
                    believed[
                        message.key.map { "\(message.incident.subject) \($0.firstNumber)" } ?? message.incident.id] =
                        message
                }
            }
            let firing = believed.values.filter { $0.phase == .firing }.map(\.incident.id)
            #expect(firing.sorted() == open.values.filter { !$0.isSilenced }.map(\.id).sorted())
        }
        #expect(bench.state.pending == 0 && bench.state.failure == nil)
    }
}
