import PhiAccrual
import PhiIncidents
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

@Suite struct `Incidents of the real detector` {
    /// A scenario numbers its nodes across the groups.
    private let nodes = Dictionary(
        uniqueKeysWithValues: (0..<200).map { index in
            let group = groups[index / 50]
            return ("\(group)/\(group)-\(index + 1)", datacenter["\(group)/\(group)-\(index % 50 + 1)"] ?? [:])
        })

    private func watch(_ faults: [String], seed: UInt64) throws -> Watch {
        let lines = groups.map { "nodes 50 group=\($0)" } + ["network delay=5ms jitter=3ms", "learn 30s", "run 150s"]
        let scenario = try Scenario(parsing: (lines + faults).joined(separator: "\n"), file: "test")
        let levels = [try Level(name: "suspect", policy: Policy(parsing: "mistakes=1/1d"))]
        let settings = Simulation.Settings(
            detector: .adaptive(.init(profile: NetworkProfile.any?.lateness)), levels: levels, hold: HoldRule(),
            onClose: .intervals(2))
        var watch = Watch(nodes)
        _ = try Simulation(scenario, seed: seed).run(settings) { event, time in
            watch.run(to: Instant(nanoseconds: time))
            var message = EventMessage(event, levels: levels) { _, _ in
                EventPosition(epoch: 1, sequence: 1, previous: 0, at: watch.time)
            }
            let names = message.topic.names
            message.labels = nodes["\(names.group ?? "")/\(names.node ?? "")"] ?? [:]
            watch.apply(.events([message]))
        }
        watch.run(to: 999)
        return watch
    }

    @Test(.slow, arguments: [(1 as UInt64, 7), (2, 12), (3, 40)])
    func `name a frozen rack once, and a lone crash in time`(seed: UInt64, crashAt: Int) throws {
        let crash = "at \(crashAt)s crash db/db-105"
        let rack = nodes.filter { $0.value["rack"] == "2" }.keys.sorted().map { "at 10s freeze \($0) for=90s" }
        let (both, alone) = (try watch(rack + [crash], seed: seed), try watch([crash], seed: seed))
        let (lone, others) = (
            both.messages.filter { $0.incident.kind == .node }, both.messages.filter { $0.incident.kind != .node }
        )
        #expect(others.map(\.change.step) == [.opened, .closed], "\(both.lines)")
        #expect(others.first?.incident.summary == "40 of 40 nodes with rack=2 are down")
        try #require(lone.count == 1 && alone.messages.count == 1, "\(both.lines)")
        // The two worlds draw other delays.
        #expect(lone[0].at <= alone.messages[0].at + 0.1)
    }

    @Test func `make one message of a held group`() throws {
        let watch = try watch(["at 10s freeze all group=db for=100s"], seed: 1)
        #expect(watch.messages.map { "\($0.change.step) \($0.incident.kind)" } == ["opened domain", "closed domain"])
    }

    @Test func `make few incidents of a rolling restart`() throws {
        let watch = try watch(["at 1s restart all group=web after=20s apart=2s"], seed: 1)
        #expect((1...10).contains(watch.opened.count) && watch.opened[0].subject == "web", "\(watch.lines)")
    }
}

/// Checks that a node which stays suspected gets an incident in time, and is never without one again.
private struct Coverage {
    /// By suspected node, from when on it must be in an incident.
    var dueTimes: [String: Instant] = [:]
    private var covered: Set<String> = []

    mutating func run(_ watch: inout Watch, to seconds: Double) {
        let end = Instant(nanoseconds: Int64(saturating: seconds * 1e9))
        note(watch)
        while let deadline = watch.tracker.nextDeadline, max(deadline, watch.now) < end {
            watch.run(to: max(deadline, watch.now) + .nanoseconds(1))
            note(watch)
        }
        watch.run(to: end)
        note(watch)
    }

    mutating func note(_ watch: Watch) {
        let suspected = watch.verdicts.filter { $0.value.verdict == .suspected }
        dueTimes = dueTimes.filter { suspected[$0.key] != nil }
        covered = covered.filter { suspected[$0] != nil }
        // Until the tracker has advanced, the incidents may be those of a node's last suspicion.
        guard watch.tracker.nextDeadline.map({ $0 > watch.now }) ?? true else { return }
        for name in suspected.keys {
            // `after`, the wait for a domain, and one retry.
            let due = dueTimes[name] ?? watch.now + .milliseconds(20_500)
            dueTimes[name] = due
            if watch.incident(of: name) != nil {
                covered.insert(name)
            } else if covered.contains(name) || watch.now > due {
                Issue.record("\(name) has no incident at \(watch.now.nanoseconds.seconds)")
            }
        }
    }
}

@Suite struct `Incidents of any history` {
    @Test(.slow, arguments: seeds(30, quickly: 8)) func `cover each node that stays down, and each ends once`(
        seed: UInt64
    )
        throws
    {
        var random = SplitMix64(seed: seed)
        let names = (0..<30).map { "g\($0 % 3)/n\($0)" }
        func labels() -> [String: String] {
            let parent = random.next() % 3 == 0 ? names.randomElement(using: &random) : nil
            return ["rack": "\(random.next() % 4)", "parent": parent].compactMapValues { $0 }
        }
        var watch = Watch(Dictionary(uniqueKeysWithValues: names.map { ($0, labels()) })) {
            $0.minTrusted = ["g1": 6]
            // A stated wait is exact, whatever the groups learn about stalls.
            $0.after = .seconds(10)
        }
        var (time, coverage) = (0.0, Coverage())
        for _ in 0..<150 {
            time += [0, 0.5, 3, 20].randomElement(using: &random) ?? 0
            coverage.run(&watch, to: time)
            let name = names[Int(random.next() % 30)]
            let some = random.next() % 4 == 0 ? watch.nodes(with: "rack", "\(random.next() % 4)") : [name]
            switch random.next() % 17 {
            case 0..<5: watch.set(some, .suspected, at: time)
            case 5..<9: watch.set(some, .trusted, at: time)
            case 9: watch.set(some, random.next() % 2 == 0 ? .left : .forgotten, at: time)
            case 10: watch.pause(some, at: time, for: 50)
            case 11: watch.labels[name] = labels()
            case 12:
                try watch.restart(at: time)
                coverage.dueTimes = [:]
            case 13: for name in some + some + some { watch.notice("restarted", about: name, at: time) }
            case 14:
                watch.change { $0.domains = random.next() % 2 == 0 ? nil : [] }
            case 15:
                for length in [60.0, 1, 1, 1, 1] {
                    watch.set([name], .suspected, at: time)
                    time += length
                    coverage.run(&watch, to: time)
                    watch.set([name], .trusted, at: time)
                    coverage.note(watch)
                }
                watch.set([name], .suspected, at: time)
            default:
                time += 2000
                coverage.run(&watch, to: time)
                let listed = watch.tracker.open.filter { $0.kind == .node || $0.kind == .domain }.flatMap(\.nodes)
                #expect(listed.sorted() == watch.verdicts.filter { $0.value.verdict == .suspected }.keys.sorted())
            }
        }
        watch.set(names, .trusted, at: time)
        watch.run(to: time + 9999)
        #expect(watch.tracker.open.isEmpty && watch.tracker.nextDeadline == nil)
        for life in Dictionary(grouping: watch.messages, by: \.incident.id).values {
            let steps = life.map(\.change.step)
            #expect(steps == [.opened] + steps.filter { $0 == .changed } + [.closed])
            #expect(life.map(\.incident.revision) == Array(1...life.count))
        }
    }

    @Test(.slow, arguments: [(100_000, 1), (6000, 3)])
    func `are few and small with many nodes and label values`(count: Int, every: Int) throws {
        var watch = Watch([:])
        let nodes = try (0..<count).map { try NodeIdentity(group: "g", name: "n\($0)") }
        for isDown in [true, false] {
            let snapshot = nodes.enumerated().map { index, node in
                let verdict: Verdict = isDown && index % every == 0 ? .suspected : .trusted
                // The minority has died one after the other.
                let since = Timestamp(
                    unixNanoseconds: watch.time.unixNanoseconds - Int64(every == 1 ? 0 : index) * 100_000_000_000)
                return NodeVerdict(node, verdict, since: since, labels: ["host": node.name])
            }
            watch.apply(snapshot: snapshot)
            watch.run(to: watch.now + .seconds(100))
            #expect(watch.tracker.open.count == (!isDown ? 0 : every == 1 ? 1 : 1001))
        }
        #expect(watch.opened.reduce(0) { $0 + $1.count } == (count + every - 1) / every)
        let largest = try #require(watch.opened.last)
        #expect(try WireJSON.encode(largest).count < 2000 && largest.concerns(labels: ["host": "n99999"]))
        #expect(watch.tracker.recentlyClosed.count <= 200)
    }
}
