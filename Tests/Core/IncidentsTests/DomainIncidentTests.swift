import PhiAccrual
import PhiIncidents
import PhiTestSupport
import Testing

@Suite struct `The incident of a domain` {
    var watch = Watch(datacenter)
    var rack: [String] { watch.nodes(with: "rack", "2") }

    @Test mutating func `opens once and ends once, although the nodes go and come seconds apart`() throws {
        watch.set(rack, .suspected, at: 0, apart: 0.125)
        watch.set(rack, .trusted, at: 100, apart: 1)
        watch.run(to: 999)
        #expect(
            watch.lines == [
                "10 opened: 40 of 40 nodes with rack=2 are down",
                "130 changed: 9 of 40 nodes with rack=2 are down",
                "139 closed: The nodes with rack=2 are back after 2 min",
            ])
        let incident = try #require(watch.opened.first)
        #expect(incident.labels == ["rack": "2", "zone": "a", "env": "prod", "version": "1"])
        #expect(incident.concerns(labels: ["team": "db", "host": "db1"]) && !incident.concerns(labels: ["rack": "3"]))
    }

    @Test mutating func `is the common cause of its nodes, and of no other`() {
        watch.set(rack + ["db/db-5"], .suspected, at: 0)
        watch.run(to: 30)
        #expect(watch.tracker.downNodes.count == 41 && watch.tracker.nodesWithCommonCause.count == 40)
    }

    @Test mutating func `waits while its nodes are still failing`() {
        watch.change { $0.after = .seconds(1) }
        watch.set(rack, .suspected, at: 0, apart: 0.125)
        watch.run(to: 999)
        #expect(watch.lines == ["5.875 opened: 40 of 40 nodes with rack=2 are down"])
    }

    @Test(arguments: [-9.5, -5, 0, 2, 9, 60])
    mutating func `does not delay a lone crash in the same zone`(offset: Double) {
        let lone = (100 + offset, "db/db-5")
        for (time, name) in (rack.enumerated().map { (100 + Double($0) / 16, $1) } + [lone]).sorted(by: <) {
            watch.set([name], .suspected, at: time)
        }
        watch.run(to: 999)
        #expect(
            Set(watch.lines) == [
                "110 opened: 40 of 40 nodes with rack=2 are down",
                "\((110 + offset).notation) opened: db/db-5 is down: its heartbeats stopped",
            ])
    }

    @Test(arguments: [
        (["1", "2"], ["zone=a"]), (["2", "3"], ["rack=2", "rack=3"]), (["3", "4"], ["rack=3", "rack=4"]),
        (["1", "2", "3"], ["zone=a", "rack=3"]), (["1", "2", "3", "4", "5"], ["env=prod"]),
    ])
    mutating func `explains the most with the fewest exceptions`(racks: [String], subjects: [String]) {
        watch.set(racks.flatMap { watch.nodes(with: "rack", $0) }, .suspected, at: 0)
        watch.run(to: 999)
        #expect(watch.messages.map(\.incident.subject).sorted() == subjects.sorted())
    }

    @Test mutating func `widens to the zone, and narrows to the rack that stays down`() {
        watch.set(rack, .suspected, at: 0)
        watch.set(watch.nodes(with: "rack", "1"), .suspected, at: 100)
        watch.set(watch.nodes(with: "rack", "1"), .trusted, at: 200)
        watch.run(to: 999)
        #expect(
            watch.messages.map { "\($0.change.step) \($0.incident.subject)" } == [
                "opened rack=2", "opened zone=a", "closed rack=2", "opened rack=2", "closed zone=a",
            ])
        #expect(Set(watch.opened.map(\.id)).count == 3)
        #expect(watch.tracker.recentlyClosed.map(\.endReason) == [.merged, .merged])
    }

    @Test mutating func `takes in later nodes, and lets the last one have its own`() {
        watch.set(Array(rack[3...]), .suspected, at: 0)
        watch.set(Array(rack[..<3]), .suspected, at: 50, apart: 5)
        watch.run(to: 70)
        #expect(watch.tracker.open.map(\.count) == [39])
        watch.set(Array(rack[1...]), .trusted, at: 200)
        watch.run(to: 999)
        #expect(
            watch.lines == [
                "10 opened: 37 of 40 nodes with rack=2 are down", "90 changed: 40 of 40 nodes with rack=2 are down",
                "210 opened: api/api-1 is down: its heartbeats stopped",
                "210 closed: Some nodes with rack=2 are back after 4 min; 1 node is still down, in another incident",
            ])
        #expect(watch.messages.last?.incident.endReason == .merged)
    }

    @Test mutating func `ends at its repair although many nodes stay dead, and hides no later failure`() {
        watch.set(rack, .suspected, at: 0)
        watch.set(Array(rack[15...]), .trusted, at: 100)
        watch.set([rack[39]], .suspected, at: 200)
        watch.set(Array(rack[15..<39]), .suspected, at: 500)
        watch.set(Array(rack[15..<39]), .trusted, at: 600)
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == ["rack=2", "rest of rack=2", rack[39], "rack=2"])
        #expect(watch.opened.map(\.count) == [40, 15, 1, 24] && watch.tracker.open.map(\.count) == [15, 1])
    }

    @Test mutating func `leaves nodes that died long before in their own incidents`() {
        watch.set(Array(rack[..<25]), .suspected, at: 0, apart: 60)
        for start in [2000.0, 3000] {
            watch.set(Array(rack[25...]), .suspected, at: start)
            watch.set(Array(rack[25...]), .trusted, at: start + 45)
        }
        watch.run(to: 9999)
        #expect(watch.messages.filter { $0.incident.kind == .domain }.map(\.at) == [2010, 2045, 3010, 3045])
        #expect(watch.tracker.open.count == 25)
    }

    @Test mutating func `opens anew if the nodes that came back fail again, although most stayed dead`() {
        watch.set(rack, .suspected, at: 0)
        watch.set(Array(rack[25...]), .trusted, at: 100)
        watch.set(Array(rack[25...]), .suspected, at: 500)
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == ["rack=2", "rack=2"] && watch.tracker.open.map(\.count) == [40])
    }

    @Test mutating func `is a new one at each later failure, although a node that stays dead keeps it open`() {
        watch.set(rack, .suspected, at: 0)
        for start in stride(from: 100.0, to: 8000, by: 1000) {
            watch.set(Array(rack[25...]), .trusted, at: start)
            watch.set(Array(rack[25...]), .suspected, at: start + 900)
        }
        watch.run(to: 9999)
        #expect(watch.opened.map(\.subject) == Array(repeating: "rack=2", count: 9))
        #expect(Set(watch.opened.map(\.began)).count == 9)
    }

    @Test mutating func `sees a repair with nodes that have new names, and pages for their failure`() {
        let (old, new) = (rack, (0..<41).map { "db/new-\($0)" })
        watch.set(old, .suspected, at: 0)
        for name in new { watch.labels[name] = ["rack": "2"] }
        watch.set(new, .trusted, at: 100)
        watch.set(new, .suspected, at: 500)
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == ["rack=2", "rest of rack=2", "rack=2"])
        #expect(watch.opened.map(\.count) == [40, 40, 41])
    }

    @Test mutating func `that flaps stays open from its fourth time until it is steady`() {
        for time in stride(from: 0.0, to: 3600, by: 60) {
            watch.set(rack, .suspected, at: time)
            watch.set(rack, .trusted, at: time + 33)
        }
        watch.run(to: 9999)
        #expect(watch.opened.count == 4 && watch.lines.count == 8)
        #expect(
            watch.lines.suffix(2) == [
                "190 opened: 40 of 40 nodes with rack=2 are down; this has happened again and again",
                "3672 closed: The nodes with rack=2 are back after 58 min",
            ])
    }

    @Test mutating func `changes rarely while a node flaps for an hour`() {
        watch.set(rack, .suspected, at: 0)
        for time in stride(from: 20.0, to: 3600, by: 14) {
            watch.set([rack[0]], .trusted, at: time)
            watch.set([rack[0]], .suspected, at: time + 9)
        }
        // The node has outlived the outage, and then has been away for most of the time since its first absence.
        #expect(watch.opened.map(\.kind) == [.domain, .node] && watch.messages.count <= 8, "\(watch.lines)")
    }

    @Test mutating func `is silenced only if all its nodes are paused`() {
        watch.set(rack, .suspected, at: 0)
        watch.pause(Array(rack[1...]), at: 20, for: 9999)
        watch.pause([rack[0]], at: 100, for: 9999)
        watch.notice("resumed", about: rack[7], at: 200)
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == [10, 100, 200])
        #expect(watch.messages.map(\.incident.isSilenced) == [false, true, false])
    }

    @Test mutating func `uses only the allowed labels, and groups`() {
        watch = Watch(datacenter) { $0.domains = ["rack"] }
        watch.set(watch.nodes(with: "zone", "a"), .suspected, at: 0)
        watch.set(watch.nodes(with: "zone", "a"), .trusted, at: 50)
        watch.set(watch.nodes(with: "team", "db"), .suspected, at: 100)
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == ["rack=1", "rack=2", "db"])
        #expect(watch.lines.last == "110 opened: 50 of 50 nodes of group db are down")
    }

    @Test func `needs three nodes, and names a group before a label that all have`() {
        var watch = Watch(unlabelled("db", 3).mapValues { _ in ["env": "prod"] })
        watch.set(["db/db-1", "db/db-2"], .suspected, at: 0)
        watch.set(["db/db-3"], .suspected, at: 15)
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == ["db/db-1", "db/db-2", "db"] && watch.tracker.open.count == 1)
    }

    @Test func `is not made of nodes that failed minutes apart`() {
        var watch = Watch(unlabelled("db", 4))
        watch.set(watch.labels.keys.sorted(), .suspected, at: 0, apart: 120)
        watch.run(to: 999)
        #expect(watch.opened.map(\.kind) == [.node, .node, .node, .node])
    }

    @Test(.slow) func `is not made by independent crashes, and a rolling deploy does not blame the old version`() {
        let (start, names) = (Watch(datacenter), datacenter.keys.sorted())
        for seed in seeds(1000, quickly: 60) {
            var (watch, random) = (start, SplitMix64(seed: seed))
            var steps: [(at: Double, name: String, verdict: Verdict, isDeploy: Bool)] = []
            for (index, name) in names.shuffled(using: &random).prefix(.random(in: 3...10, using: &random)).enumerated()
            {
                let time = Double(index / 2) * 75 + Double.random(in: 0..<5, using: &random)
                steps += [
                    (time, name, .suspected, false),
                    (time + .random(in: 1..<600, using: &random), name, .trusted, false),
                ]
            }
            // A group with a version of its own is replaced in batches, with or without goodbyes.
            let group = groups[Int(seed % 4)]
            let deployed = names.filter { $0.hasPrefix(group) }.shuffled(using: &random)
            let (batch, away) = (Int.random(in: 1...12, using: &random), Double.random(in: 2..<40, using: &random))
            for name in deployed { watch.labels[name]?["version"] = "old" }
            watch.set(deployed, .trusted, at: 0)
            for (index, name) in deployed.enumerated() {
                let time = 1000 + Double(index / batch) * (away + 2)
                steps += [(time, name, seed % 3 == 0 ? .left : .suspected, false), (time + away, name, .trusted, true)]
            }
            for step in steps.sorted(by: { $0.at < $1.at }) {
                if step.isDeploy { watch.labels[step.name]?["version"] = "new" }
                watch.set([step.name], step.verdict, at: step.at)
            }
            watch.run(to: 9999)
            let domains = watch.messages.filter { $0.incident.kind != .node }
            #expect(
                domains.allSatisfy { $0.at > 1000 && $0.incident.subject != "version=old" }
                    && watch.tracker.open.isEmpty, "seed \(seed)")
        }
    }
}

@Suite struct `The name of a cause` {
    /// - Parameter labels: Gives the further labels of the node with a number from 0 to 3 in a rack from 1 to 4.
    private func summaries(
        losing isDown: ([String: String]) -> Bool, labels: (_ rack: Int, _ number: Int) -> [String: String]
    ) -> [String] {
        let nodes = (0..<16).map {
            ("web/n\($0)", labels($0 / 4 + 1, $0 % 4).merging(["rack": "\($0 / 4 + 1)"]) { $1 })
        }
        var watch = Watch(Dictionary(uniqueKeysWithValues: nodes))
        watch.set(nodes.filter { isDown($0.1) }.map(\.0), .suspected, at: 0)
        watch.run(to: 999)
        return watch.opened.map(\.summary)
    }

    @Test func `comes with each other one that fits as well`() {
        let found = summaries(
            losing: { $0["rack"] == "2" }, labels: { rack, _ in ["arch": rack == 2 ? "arm64" : "amd64"] })
        #expect(found == ["4 of 4 nodes with rack=2 are down (also fits: arch=arm64)"])
    }

    @Test(arguments: 1...3) func `is not a label that two dead racks share with living nodes`(living: Int) {
        let found = summaries(
            losing: { ["1", "2"].contains($0["rack"]) },
            labels: { rack, number in ["kernel": rack <= 2 || rack == 3 && number < living ? "6.1" : "6.6"] })
        #expect(found == ["4 of 4 nodes with rack=1 are down", "4 of 4 nodes with rack=2 are down"])
    }

    @Test func `lists the whole racks within it`() {
        let found = summaries(losing: { $0["zone"] == "a" }, labels: { rack, _ in ["zone": rack <= 2 ? "a" : "b"] })
        #expect(found == ["8 of 8 nodes with zone=a are down (all of rack=1, rack=2)"])
    }

    @Test func `is the version of a bad rollout`() {
        let found = summaries(
            losing: { $0["version"] == "2.0" }, labels: { _, number in ["version": number == 0 ? "2.0" : "1.9"] })
        #expect(found == ["4 of 4 nodes with version=2.0 are down"])
    }
}
