import Foundation
import PhiAccrual
import PhiEvaluation
import PhiRequests
import PhiTestSupport
import PhiTraces
import PhiTuning
import Testing

/// Nodes of one group, each with an interval and with silences, in seconds.
private struct Fleet {
    var nodes: [(interval: Double, silences: [Range<Double>])] = []
    var seconds = 9000.0

    func run(under policies: PolicyTable = PolicyTable(levels: Level.standard)) throws -> (
        detector: Detector, log: SuspicionLog
    ) {
        var detector = Detector(.init(levels: Level.standard, model: .adaptive()))
        var events: [Event] = []
        detector.apply(.policies(policies, at: Instant(nanoseconds: 0)), into: &events)
        var beats: [(at: Double, heartbeat: Heartbeat)] = []
        for (number, node) in nodes.enumerated() {
            let identity = try NodeIdentity(group: "g", name: "n\(number)")
            let key = NodeKey(of: identity)
            detector.apply(.announcement(identity, key, at: Instant(nanoseconds: 0)), into: &events)
            for (sequence, time) in stride(from: 0, to: seconds, by: node.interval).enumerated()
            where !node.silences.contains(where: { $0.contains(time) }) {
                beats.append(
                    (
                        time,
                        Heartbeat(
                            key: key, incarnation: 1, sequence: UInt32(sequence), sent: Int64(time * 1e9),
                            announcedInterval: Int64(node.interval * 1e9))
                    ))
            }
        }
        for beat in beats.sorted(by: { $0.at < $1.at }) {
            let now = Instant(nanoseconds: Int64(beat.at * 1e9))
            detector.advanceIdeally(before: now, into: &events)
            detector.apply(.heartbeats([beat.heartbeat], at: now), into: &events)
        }
        var log = SuspicionLog()
        for event in events { log.apply(event, level: 0) }
        return (detector, log)
    }

    func advice() throws -> SuggestAnswer {
        let (detector, log) = try run()
        let past = FleetPast(log, from: 0, to: Int64(seconds * 1e9), causesAlerts: true)
        return Advisor.advise(detector.tunedNodes { _ in true }, under: detector.policies, after: past) { _ in true }
    }
}

extension PolicyTable {
    fileprivate mutating func tune(_ setting: String, for scope: PolicyScope) throws {
        let policy = try PolicyEdit(parsing: setting).applied(to: effectivePolicy(within: scope, level: 0).policy)
        set(policy, level: 0, from: Origin(.tune, for: scope))
    }
}

@Suite struct `Pasted advice` {
    @Test(.slow, arguments: historySeeds(24, quickly: 6))
    func `quiets the stalls, keeps the outages, and shortens no timeout`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        var fleet = Fleet()
        var outages = 0
        let length = Double.random(in: 32...45, using: &random)
        for number in 0..<Int.random(in: 1...4, using: &random) {
            let count = Int.random(in: 0...4, using: &random)
            let slots = (1..<18).shuffled(using: &random).map {
                500 * Double($0) + 30 * Double(number) + .random(in: 0..<15, using: &random)
            }
            let long = slots.prefix(count).map { $0..<$0 + .random(in: 120...380, using: &random) }
            let stalls = slots.suffix(.random(in: 6...13, using: &random)).map {
                $0..<$0 + length * .random(in: 0.9...1.1, using: &random)
            }
            fleet.nodes.append((random.chance(0.5) ? 1 : 2, long + stalls))
            outages += count
        }
        if random.chance(0.6) { fleet.nodes.append((.random(in: 5...60, using: &random), [])) }
        var policies = PolicyTable(levels: Level.standard)
        let advice = try fleet.advice()
        for suggestion in advice.suggestions {
            try policies.tune(
                suggestion.setting,
                for: try suggestion.node.map { .node(try NodeIdentity(writtenAs: $0)) } ?? .group("g"))
        }
        let after = try fleet.run(under: policies)
        let costs = after.log.costs(causesAlerts: true, at: .max) { _ in true }
        #expect([costs.suspicions, costs.alerts] == [outages, outages], "\(advice.lines(from: "history"))")
        for (old, new) in try zip(
            fleet.run().detector.inspector.allTimeouts(atLevel: 0), after.detector.inspector.allTimeouts(atLevel: 0))
        {
            #expect(new.timeout ?? 0 >= old.timeout ?? 0)
        }
    }

    @Test(arguments: ["outages", "outage", "much of the time", "longer and longer"])
    func `does not exist for a trouble that it would hide`(trouble: String) throws {
        let starts = Array(stride(from: 300.0, to: 8500, by: 600))
        let silences =
            switch trouble {
            case "outages": [500.0..<800, 3000..<3420, 7500..<8040]
            case "outage": [500.0..<545, 3000..<3050, 7500..<7555]
            case "much of the time": starts.map { $0..<$0 + 540 }
            default: starts.map { $0..<$0 + 12 + $0 / 25 }
            }
        let advice = try Fleet(nodes: [(1, silences)]).advice()
        #expect(advice.suggestions.isEmpty)
        #expect(advice.notes.first?.contains(trouble) == true)
    }
}

@Suite struct `A new policy` {
    @Test(arguments: [
        ("after=7s", "shortens the timeout of g/n1, because"), ("timeout=2s", "shortens the timeout of g/n0, g/n1"),
        ("after=100s", nil), ("within=20s", "must send more often"),
        ("phi=8", "--detector akka"), ("phi=3", "one lost heartbeat"), ("phi=3,after=3.2x", nil),
    ])
    func `gets a warning exactly if it may surprise`(setting: String, warning: String?) throws {
        let fleet = Fleet(nodes: [(1, []), (30, [])])
        var policies = PolicyTable(levels: Level.standard)
        try policies.tune(setting, for: .everyone)
        var risks = PolicyRisks(
            of: policies.effectivePolicy(nil, level: 0).policy, atLevel: 0, replacing: try fleet.run().detector)
        risks.examine(in: try fleet.run(under: policies).detector)
        #expect(warning.map { risks.warnings.joined().contains($0) } ?? risks.warnings.isEmpty, "\(risks.warnings)")
    }
}

@Suite struct `The only node of a trace` {
    @Test(arguments: [0, 100]) func `has died if failed checks follow its last heartbeat`(failures: Int) throws {
        let rows = (0..<200 + failures).map { "\(1_700_000_000 + $0),\($0 < 200 ? "up" : "down")\n" }
        let path = temporaryPath()
        defer { unlink(path) }
        try ("time,status\n" + rows.joined()).write(toFile: path, atomically: false, encoding: .utf8)
        var replay = TraceReplay(levels: Level.standard, model: .adaptive())
        try replay.run(TraceFile(path: path), onStep: { _ in })
        #expect(replay.findings.deaths.count == min(1, failures))
    }
}
