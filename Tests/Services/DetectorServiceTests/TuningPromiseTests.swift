import PhiAccrual
import PhiAvailability
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import PhiTuning
import Testing

@testable import PhiDetectorService

/// Twenty minutes of a generated fleet whose nodes send a heartbeat every second.
private struct TroubledFleet {
    enum Trouble: CaseIterable {
        case none, oneStaller, allStall, checkpoints, crashLoop, rack, lostGroup, oneOutage, death
    }
    static let seconds = 1200
    static let end = Instant(nanoseconds: Int64(seconds) * 1_000_000_000)

    /// The wait is stated, so that the judge needs no knowledge of stalls. `StallPromiseTests` covers the wait that adapts.
    static var configuration: ServiceConfiguration {
        var configuration = ServiceConfiguration()
        configuration.incidents.waits.stated[.everyone] = .seconds(10)
        return configuration
    }

    let policies: PolicyTable
    private(set) var troubles: [String: Trouble] = [:]
    private(set) var inputs: [DetectorInput] = []

    init(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let stated = [
            nil, ["timeout=4s", "timeout=20s"], ["price=1000,after=3s,within=6s", "price=1e6"],
            ["price=1000,after=3s", "timeout=12s"],
        ]
        let levels = try stated[Int(seed % 4)].map {
            try zip(["suspect", "evict"], $0).map { try Level(name: $0, policy: Policy(parsing: $1)) }
        }
        policies = PolicyTable(levels: levels ?? Level.standard)
        var beats: [(at: Instant, heartbeat: Heartbeat)] = []
        for (group, trouble) in zip(["a", "b"], Trouble.allCases.shuffled(using: &random)) {
            troubles[group] = trouble
            let length = Int.random(in: 17...35, using: &random)
            func silences() -> [Range<Int>] {
                (0..<5).map { round in
                    let start = 100 + 210 * round + .random(in: 0..<150, using: &random)
                    return start..<start + length + .random(in: 0...3, using: &random)
                }
            }
            let common = silences()
            for number in 0..<6 {
                let silent: [Range<Int>] =
                    switch trouble {
                    case .oneStaller where number == 0, .crashLoop where number == 0, .allStall: silences()
                    case .rack where number < 3, .checkpoints, .lostGroup: common
                    case .oneOutage: [common[0]]
                    case .death where number == 0: [500..<Self.seconds]
                    default: []
                    }
                let node = try NodeIdentity(group: group, name: "n\(number)")
                inputs.append(.announcement(node, NodeKey(of: node), at: Instant(nanoseconds: 0)))
                let heard = (0..<Self.seconds).filter { second in !silent.contains { $0.contains(second) } }
                let key = NodeKey(of: node)
                for (sequence, second) in heard.enumerated() {
                    let restarts = trouble == .crashLoop ? silent.count { $0.lowerBound < second } : 0
                    let heartbeat = Heartbeat(
                        key: key, incarnation: UInt32(1 + restarts),
                        sequence: UInt32(trouble == .lostGroup ? second : sequence),
                        announcedInterval: 1_000_000_000)
                    beats.append(
                        (
                            Instant(
                                nanoseconds: Int64(second) * 1_000_000_000 + .random(in: 0..<50_000_000, using: &random)
                            ), heartbeat
                        ))
                }
            }
        }
        inputs +=
            beats.sorted { $0.at < $1.at }.map { .heartbeats([$0.heartbeat], at: $0.at) } + [.advance(to: Self.end)]
    }

    var newDetector: Detector { Detector(.init(levels: policies.levels, model: .adaptive())) }

    func run(under policies: PolicyTable) -> (detector: Detector, events: [Event]) {
        var detector = newDetector
        var events: [Event] = []
        detector.apply(.policies(policies, at: Instant(nanoseconds: 0)), into: &events)
        for input in inputs {
            if let now = input.instant { detector.advanceIdeally(before: now, into: &events) }
            detector.apply(input, into: &events)
        }
        return (detector, events)
    }

    /// What a detector finds in its history after a restart.
    func past(of events: [Event]) -> FleetPast {
        var book = AvailabilityBook(levels: policies.levels.map(\.name), maxAge: .seconds(86_400))
        for (sequence, event) in zip(UInt64(1)..., events) {
            let message = EventMessage(event, levels: policies.levels) {
                EventPosition(epoch: 1, sequence: sequence, previous: 0, at: Timestamp(unixNanoseconds: $1.nanoseconds))
            }
            AvailabilityEvent(json: message.json, topic: message.topic, at: message.place.at.unixNanoseconds).map {
                book.apply($0)
            }
        }
        return book.past(
            under: Self.configuration.incidents.waits, causesAlerts: true,
            at: Timestamp(unixNanoseconds: Self.end.nanoseconds))
    }

    /// The judge: the numbers of suspicions and of those that lasted ten seconds, as a subscriber would count them.
    static func counts(in events: [Event], of scope: PolicyScope) -> [Int] {
        var open: [NodeIdentity: Instant] = [:]
        var durations: [Duration] = []
        for case .transition(let change) in events
        where change.level == 0 && [.everyone, .group(change.node.group), .node(change.node)].contains(scope) {
            if let start = open.removeValue(forKey: change.node) { durations.append(change.at - start) }
            if change.to == .suspected { open[change.node] = change.at }
        }
        durations += open.values.map { end - $0 }
        return [durations.count, durations.count { $0 >= .seconds(10) }]
    }
}

@Suite struct `The predictions of tuning` {
    private func expect(
        _ costs: PolicyCosts, toBe truth: [Int], isEstimate: Bool, at place: Testing.SourceLocation = #_sourceLocation
    ) {
        for (predicted, actual) in zip([costs.suspicions, costs.alerts ?? -1], truth) {
            #expect(
                abs(predicted - actual) * 10 <= (isEstimate ? actual : 0), "\(costs), \(truth)", sourceLocation: place)
        }
    }

    @Test(arguments: seeds(32, quickly: 8)) func `hold for each suggestion, and none hides a fault`(seed: UInt64)
        throws
    {
        let fleet = try TroubledFleet(seed: seed)
        let (detector, events) = fleet.run(under: fleet.policies)
        let past = fleet.past(of: events)
        let nodes = detector.tunedNodes { _ in true }
        let answer = Advisor.advise(nodes, under: fleet.policies, after: past) { _ in true }
        let needy = fleet.troubles.compactMap { group, trouble -> String? in
            if trouble == .oneStaller { return "\(group)/n0" }
            return trouble == .allStall || trouble == .checkpoints ? group : nil
        }
        #expect(Set(answer.suggestions.map { $0.node ?? $0.group ?? "" }) == Set(needy), "\(fleet.troubles) \(answer)")

        var tuned = fleet.policies
        for suggestion in answer.suggestions {
            let scope: PolicyScope =
                try suggestion.node.map { .node(try NodeIdentity(writtenAs: $0)) } ?? .group(suggestion.group ?? "")
            for command in suggestion.command.split(separator: " && ") {
                let setting = command.split(separator: " ")[2]
                let level = setting.hasPrefix("evict=") ? 1 : 0
                let edit = try PolicyEdit(parsing: String(setting.trimmingPrefix("evict=")))
                tuned.set(
                    try edit.applied(to: tuned.effectivePolicy(within: scope, level: level).policy), level: level,
                    from: Origin(.tune, for: scope))
                #expect(tuned.contradiction(within: scope) == nil)
            }
            let after = TroubledFleet.counts(in: fleet.run(under: tuned).events, of: scope)
            #expect(after == [0, 0])
            expect(suggestion.effect.before, toBe: TroubledFleet.counts(in: events, of: scope), isEstimate: false)
            expect(suggestion.effect.after, toBe: after, isEstimate: suggestion.effect.isEstimate)
        }
        #expect(Advisor.advise(nodes, under: tuned, after: past) { _ in true }.suggestions.isEmpty)
    }

    @Test(arguments: seeds(32, quickly: 4)) func `hold for what-if, from heartbeats and from the history`(
        seed: UInt64
    ) throws {
        let fleet = try TroubledFleet(seed: seed)
        var random = SplitMix64(seed: ~seed)
        let (detector, events) = fleet.run(under: fleet.policies)
        let name = seed % 4 == 1 || seed % 4 == 2 ? "timeout" : "after"
        let seconds = Int.random(in: 2...40, using: &random)
        let request = WhatIfRequest(
            edit: try PolicyEdit(parsing: "\(name)=\(seconds)s"),
            scope: Bool.random(using: &random) ? .everyone : .group("a"))
        var tuned = fleet.policies
        tuned.set(
            try request.edit.applied(to: tuned.levels[0].policy), level: 0, from: Origin(.tune, for: request.scope))
        let truth = TroubledFleet.counts(in: fleet.run(under: tuned).events, of: request.scope)

        var whole = RecentInputs(from: fleet.newDetector, at: Instant(nanoseconds: 0))
        for input in fleet.inputs { whole.append(input) }
        for recent in seconds > 6 ? [whole, nil] : [whole] {
            let question = WhatIf(
                model: .adaptive(), recent: recent, request: request, level: 0, policies: fleet.policies,
                nodes: detector.tunedNodes { _ in true }, now: TroubledFleet.end)
            let effect = try #require(
                try question.replay().answer(after: fleet.past(of: events), AlertRule(TroubledFleet.configuration))
                    .effect)
            #expect(effect.isEstimate == (recent == nil))
            expect(effect.before, toBe: TroubledFleet.counts(in: events, of: request.scope), isEstimate: false)
            expect(effect.after, toBe: truth, isEstimate: effect.isEstimate)
        }
    }

    @Test(arguments: seeds(200, quickly: 20)) func `include a command that undoes the tune`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let scope = PolicyScope.group("a")
        func tuning(_ table: PolicyTable, _ setting: String?) throws -> PolicyTable {
            var table = table
            table.set(
                try setting.map { try PolicyEdit(parsing: $0).applied(in: table, to: scope, level: 0) }, level: 0,
                from: Origin(.tune, for: scope))
            return table
        }
        let settings = [
            nil, "after=7s", "within=20s", "threshold=4", "threshold=auto", "timeout=9s", "mistakes=1/1d", "phi=8",
        ]
        var table = PolicyTable(levels: Level.standard)
        for _ in 0..<4 {
            guard let tuned = try? tuning(table, settings.randomElement(using: &random)!) else { continue }
            var undone = tuned
            for command in tuned.command(restoring: table, for: scope, level: 0).split(separator: " && ") {
                let word = command.split(separator: " ")[2]
                undone = try tuning(undone, word == "--unset" ? nil : String(word.trimmingPrefix("suspect=")))
            }
            let policies = [undone, table].map { table in
                var policy = TimeoutRule.completePolicies(
                    [0, 1].map { table.effectivePolicy(within: scope, level: $0).policy })[0]
                if case .threshold = policy.rule { policy.after = policy.after ?? .intervals(3.2) }
                return policy
            }
            #expect(policies[0] == policies[1])
            table = tuned
        }
    }

    @Test func `keep their totals when old suspicions are dropped`() throws {
        var log = SuspicionLog(capacity: 8)
        let node = try NodeIdentity(group: "a", name: "b")
        for minute in 0..<100 as Range<Int64> {
            log.apply(
                .began(.init(incarnation: 1, life: 1, missing: 0), timeout: 3, .conclusive), of: node,
                at: minute * 60_000_000_000)
            log.apply(.closed, of: node, at: minute * 60_000_000_000 + (minute % 2) * 20_000_000_000)
        }
        #expect(log.completeSince > 85 * 60_000_000_000)
        #expect(log.costs(causesAlerts: true, at: .max) { _ in true } == PolicyCosts(suspicions: 100, alerts: 50))
    }

    @Test func `name a tuned policy that hides a reloaded one`() throws {
        var tables = try ["timeout=3s", "timeout=5s"].map { PolicyTable(levels: [.suspect(try Policy(parsing: $0))]) }
        #expect(tables[1].hiddenChanges(since: tables[0]).isEmpty)
        for index in tables.indices { tables[index].set(.phi(3), level: 0, from: Origin(.tune, for: .group("web"))) }
        #expect(
            tables[1].hiddenChanges(since: tables[0]).first?.hasSuffix("phi tune --unset suspect --group web") == true)
        #expect(tables[1].hiddenChanges(since: tables[1]).isEmpty)
    }
}
