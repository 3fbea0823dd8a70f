import PhiAccrual
import PhiIncidents
import PhiTestSupport
import Testing

@testable import PhiNotifications

@Suite struct `The queue of a receiver` {
    private static let kinds = Receiver.Kind.allCases.filter(\.traits.getsIncidents)
    private static let failures: [Outcome] = [.unavailable("no connection"), .rejected("status 500")]

    private func names(_ delivery: Delivery) -> [String] { delivery.messages.map(\.incident.id) }

    /// Each incident opens, is tried for a moment, and ends.
    private func pileUp(_ count: Int, in bench: inout Bench) {
        for first in stride(from: 0, to: count, by: 100) {
            let incidents = (first..<min(count, first + 100)).map { Incident.down("old-\($0)") }
            bench.update(incidents.map(IncidentState.init(named:)))
            bench.run(for: .seconds(3))
            bench.update(incidents.map { IncidentState($0.closed()) })
        }
    }

    @Test(.slow, arguments: kinds, 0..<8 as Range<UInt64>)
    func `sends what is firing first and within ten seconds of a return, whatever has piled up`(
        kind: Receiver.Kind, seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        var bench = Bench(kind)
        bench.update(.down("announced"))
        bench.run(for: .seconds(1))
        bench.answer = { _ in Self.failures[Int(seed % 2)] }
        pileUp(seed < 2 ? 1000 : Int.random(in: 0...300, using: &random), in: &bench)
        bench.update(Incident.down("announced").closed(), .down("new"))
        bench.run(for: .milliseconds(Int.random(in: 0...200_000, using: &random)))
        bench.answer = { _ in .accepted }
        bench.run(for: Outbox.maxBackoff)
        let first = try #require(bench.accepted.dropFirst().first)
        #expect(names(first).first == "new")
        bench.run(for: .seconds(5))
        #expect(bench.messages.prefix(3) == ["opened announced", "opened new", "closed announced"])
    }

    @Test(arguments: kinds, failures) func `wakes no one for what is over`(kind: Receiver.Kind, failure: Outcome) {
        var bench = Bench(kind)
        bench.answer = { _ in failure }
        pileUp(30, in: &bench)
        bench.answer = { _ in .accepted }
        bench.run(for: .seconds(200))
        let openings = bench.messages.count { $0.hasPrefix("opened") }
        switch kind.traits.memory {
        case .steps: #expect(openings == 30 && bench.messages.count == 60)
        case .log:
            #expect(openings == 0 && bench.accepted.map(\.messages.count) == [30])
            #expect(Text(bench.accepted[0]).title == "Phi: 30 incidents began and ended since the last message")
        case .alerts, .none: #expect(openings == 0)
        }
        #expect(bench.state.pending == 0 && bench.state.failure == nil)
    }

    /// The receiver refuses each request that has one of some incidents.
    @Test(arguments: kinds, 0..<10 as Range<UInt64>) func `lets no message block another`(
        kind: Receiver.Kind, seed: UInt64
    ) {
        var random = SplitMix64(seed: seed)
        var bench = Bench(kind)
        let refused = Set((0..<Int.random(in: 1...4, using: &random)).map { "refused-\($0)" })
        let others = (0..<Int.random(in: 1...12, using: &random)).map { "other-\($0)" }
        bench.answer = {
            refused.isDisjoint(with: $0.messages.map(\.incident.id)) ? .accepted : .rejected("status 500")
        }
        for id in (refused.sorted() + others).shuffled(using: &random) {
            bench.update(.down(id))
            if Bool.random(using: &random) { bench.run(for: .seconds(Int.random(in: 0...20, using: &random))) }
        }
        bench.run(for: .seconds(60))
        #expect(Set(bench.accepted.flatMap(names)) == Set(others))
        bench.update(others.map { IncidentState(Incident.down($0).closed()) })
        bench.run(for: .seconds(120))
        #expect(Set(bench.messages).isSuperset(of: others.map { "closed \($0)" }))
        #expect(bench.state.pending == refused.count && bench.state.failure == "status 500")
    }

    @Test(.slow, arguments: kinds, failures)
    func `tries a receiver that is away at a modest rate`(
        kind: Receiver.Kind, failure: Outcome
    ) {
        var bench = Bench(kind)
        bench.answer = { _ in failure }
        pileUp(100, in: &bench)
        bench.update(.down("new"))
        bench.run(for: .seconds(3600))
        #expect(bench.attempts.count < 1000)
    }

    @Test(arguments: 0..<40 as Range<UInt64>) func `gives one id only one body, and each retry its id`(seed: UInt64)
        throws
    {
        let receiver = Receiver(.webhook, "http://receiver.invalid")
        var bench = Bench([receiver])
        var random = SplitMix64(seed: seed)
        var members: [IncidentState.Member] = [.init("db/0")]
        for step in 1...30 {
            switch Int.random(in: 0...5, using: &random) {
            case 0: bench.answer = { _ in .accepted }
            case 1, 2: bench.answer = { _ in .rejected("no answer") }
            case 3: members.append(.init("db/\(step)"))
            case 4: for index in members.indices { members[index].isPaused = step.isMultiple(of: 2) }
            default: try bench.restart(with: [receiver], open: [IncidentState.rack(members).incident])
            }
            bench.update([.rack(members)])
            bench.run(for: .seconds(Int.random(in: 0...60, using: &random)))
        }
        let requests = bench.attempts.enumerated().map {
            $1.delivery.request(at: Timestamp(unixNanoseconds: Int64($0) << 30))
        }
        let bodies = Dictionary(grouping: requests, by: { $0.fields["webhook-id"] }).mapValues { Set($0.map(\.body)) }
        #expect(!bodies.isEmpty && bodies.values.allSatisfy { $0.count == 1 })
        let steps = bench.attempts.map {
            "\($0.delivery.messages[0].step) \($0.delivery.messages[0].incident.revision)"
        }
        #expect(Set(steps).count == bodies.count && Set(steps).count { $0.hasPrefix("opened") } == 1)
    }

    /// People and scripts take the last message about a node for its state.
    @Test(arguments: kinds.filter { !$0.traits.keepsAlerts }, 0..<20 as Range<UInt64>)
    func `ends with what is true of each node`(kind: Receiver.Kind, seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var bench = Bench(kind)
        var open: [String: Incident] = [:]
        for step in 0..<40 {
            let node = "\(Int.random(in: 0..<4, using: &random))"
            let roll = Int.random(in: 0..<8, using: &random)
            if roll < 3 {
                bench.answer = { _ in roll == 0 ? .accepted : Self.failures[roll - 1] }
            } else if let incident = open.removeValue(forKey: node) {
                bench.update(incident.closed())
            } else {
                open[node] = .down("\(step)", node: node)
                bench.update(.down("\(step)", node: node))
            }
            bench.run(for: .seconds(Int.random(in: 0...20, using: &random)))
        }
        bench.answer = { _ in .accepted }
        bench.run(for: .seconds(120))
        let last = Dictionary(bench.accepted.flatMap(\.messages).map { ($0.incident.node ?? "", $0.phase) }) { $1 }
        #expect(Set(last.filter { $0.value == .firing }.keys) == Set(open.keys))
    }

    @Test func `sends an end past a message that is always asked to wait`() {
        var bench = Bench(.webhook)
        bench.update(.down("b"))
        bench.run(for: .zero)
        bench.answer = {
            names($0) == ["a"] ? HTTPAnswer(status: 503, retryAfter: .seconds(2)).usualOutcome : .accepted
        }
        bench.update(.down("a"), Incident.down("b").closed())
        bench.run(for: .seconds(60))
        #expect(bench.messages == ["opened b", "closed b"])
    }

    @Test func `sends a change that came while the opening was retried`() {
        var bench = Bench(.webhook)
        bench.answer = { _ in .rejected("status 500") }
        bench.update(.down("a"))
        bench.run(for: .seconds(5))
        bench.update(Incident.down("a").changed { $0.isSilenced = true })
        bench.answer = { _ in .accepted }
        bench.run(for: .seconds(10))
        #expect(bench.messages == ["opened a", "changed a"])
        #expect(bench.accepted.map(\.messages[0].incident.isSilenced) == [false, true])
    }
}

@Suite struct `A dead man's switch` {
    private func bench(teams: [String?]) -> Bench {
        let receivers = teams.enumerated().map { number, team in
            var receiver = Receiver(.slack, "http://\(number).invalid")
            receiver.labels["team"] = team
            return receiver
        }
        var bench = Bench(receivers + [Receiver(.alive, "http://alive.invalid")])
        bench.answer = { $0.receiver.target == "http://0.invalid" ? .unavailable("it is away") : .accepted }
        return bench
    }

    private func calls(_ bench: Bench) -> Int { bench.attempts.count { $0.delivery.messages.isEmpty } }

    /// The first receiver fails.
    @Test(
        arguments: [([nil], true), ([nil, nil], false), (["a", "b"], true), (["b", "a"], false)] as [([String?], Bool)])
    func `stops only while an incident reaches no one`(teams: [String?], stops: Bool) {
        var bench = bench(teams: teams)
        bench.run(for: .seconds(30))
        bench.update(.down("a", labels: ["team": "a"]))
        bench.run(for: .seconds(600))
        #expect(calls(bench) == (stops ? 1 : 11))
        #expect(bench.log.contains { $0.hasSuffix("the calls of alive stop") } == stops)
        bench.answer = { _ in .accepted }
        bench.run(for: .seconds(60))
        #expect(calls(bench) == (stops ? 2 : 12))
    }

    @Test(arguments: [Outcome.gone, .unavailable("busy", retryAfter: .seconds(3600))])
    func `stops for an incident that its receiver is not even offered`(outcome: Outcome) {
        var bench = bench(teams: ["a", "b"])
        bench.answer = { $0.receiver.target == "http://0.invalid" ? outcome : .accepted }
        let first = Incident.down("first", labels: ["team": "a"])
        bench.update(first)
        bench.run(for: .seconds(1))
        bench.update(first.closed(), .down("second", labels: ["team": "a"]))
        bench.run(for: .seconds(600))
        #expect(calls(bench) == 0)
    }

    @Test func `goes on if a receiver that works refuses only an incident that is over, which is given up later`() {
        var bench = bench(teams: [nil])
        bench.answer = { $0.messages.contains { $0.incident.id == "a" } ? .rejected("no") : .accepted }
        for incident in [.down("a"), Incident.down("a").closed(), .down("b"), Incident.down("b").closed()] {
            bench.update(incident)
            bench.run(for: .seconds(30))
        }
        let earlier = calls(bench)
        bench.run(for: .seconds(600))
        #expect(calls(bench) == earlier + 10 && bench.state.failure == "no")
        bench.run(for: .seconds(3600))
        #expect(bench.state.pending == 0 && bench.state.dropped == 1 && bench.state.failure == nil)
    }

    @Test func `stays stopped while only ended incidents wait`() {
        var bench = bench(teams: [nil])
        bench.update(.down("a"))
        bench.run(for: .seconds(30))
        bench.update(Incident.down("a").closed())
        bench.run(for: .seconds(600))
        #expect(calls(bench) == 0)
    }

    @Test(arguments: [
        ("OK", true), ("", true), (#"{"ok":true}"#, true), ("OK (not found)", false), ("OK (rate limited)", false),
        (#"{"ok":false,"msg":"Monitor not found or not active."}"#, false),
    ])
    func `believes a status of 200 only if its text agrees`(body: String, isAccepted: Bool) {
        let outcome = Alive().outcome(of: HTTPAnswer(status: 200, body: body))
        #expect(isAccepted ? outcome == .accepted : outcome.failure?.hasSuffix(body) == true)
    }
}
