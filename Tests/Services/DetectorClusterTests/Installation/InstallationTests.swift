import PhiAccrual
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import WholeServiceTests

@Suite struct `Three detectors on etcd` {
    @Test(.slow) func `give a new one the incidents of nodes that died one by one`() throws {
        let history = try TwinHistory(seed: 1)
        for node in 0..<6 {
            try history.wait(80)
            history.stop(node)
        }
        try history.wait(30)
        let new = try history.replace(0)
        try history.wait(60)
        #expect(new.nodesInIncidents == Set((0..<6).map { ["web/n\($0)"] }))
    }

    @Test(.slow) func `notice that a new one hears no node, although it knows the jobs`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        let new = try history.replace(2)
        new.machine.isCutFromNodes = true
        try history.wait(90)
        #expect(new.isDeaf)
    }

    @Test(.slow) func `end the alert for a run whose ping has waited at one without etcd`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        history.stop(10)
        history.members[2].cluster?.etcd.isCut = true
        try history.wait(25)
        history.members[2].broadcast(
            Ping(.alive, of: history.nodes[10], interval: 86_400_000_000_000, reason: nil))
        try history.wait(25)
        #expect(history.members[0].nodesInIncidents.contains(["jobs/n10"]))
        history.members[2].cluster?.etcd.isCut = false
        try history.wait(60)
        #expect(
            history.members[0].nodesInIncidents == [],
            "\(history.eventsInEtcd(ofNodesIn: "jobs/n10").joined(separator: "\n"))")
    }

    @Test(.slow, arguments: [false, true])
    func `excuse a run that may have ended while all were down`(followsGoodbye: Bool)
        throws
    {
        let history = try TwinHistory(seed: 1)
        let job = try NodeAnnouncement(identity: NodeIdentity(group: "jobs", name: "backup"), labels: [:])
        func send(_ report: Ping.Report, after seconds: Int) throws {
            try history.wait(seconds)
            var ping = Ping(report, of: job, interval: .seconds(30), reason: nil)
            ping.options = try JobOptions(texts: ["grace": "8s"])
            history.members[0].broadcast(ping)
        }
        try send(.alive, after: 20)
        try send(.alive, after: 30)
        if followsGoodbye { try send(.leaving, after: 1) }
        try send(.started, after: 29)
        try history.wait(2)
        try history.cutPower(for: 120)
        try history.wait(25)
        for member in history.members { #expect(member.states["jobs/backup"] != .suspected) }
        try history.wait(90)
        for member in history.members { #expect(member.states["jobs/backup"] == .suspected) }
    }

    @Test(.slow) func `name a node that only one hears, and do not blame it when that one stops`() throws {
        let history = try TwinHistory(seed: 1)
        history.sendsOnlyToFirst = [history.nodes[3].identity]
        try history.wait(45)
        for member in history.members {
            #expect(
                member.cluster?.part.status.warning?.hasPrefix("d1, d2 do not hear web/n3, which d0 hears:") == true)
        }
        history.members[0].kill()
        try history.wait(60)
        #expect(history.members[1].states["web/n3"] == .trusted)
        #expect(history.members[1].problems.contains { $0.text.contains("no verdict on web/n3") })

        history.stop(3)
        _ = try history.replace(0)
        try history.wait(90)
        #expect(history.members[1].nodesInIncidents == [["web/n3"]])
    }

    @Test(.slow, arguments: [false, true]) func `do not page for the hold of one that is cut off`(
        losesEtcd: Bool
    ) throws {
        let history = try TwinHistory(seed: 1, hold: HoldRule(maxDuration: .seconds(120)))
        try history.wait(60)
        let sender = try #require(history.members.first { $0.isSender })
        sender.machine.isCutFromNodes = true
        sender.cluster?.etcd.isCut = losesEtcd
        try history.wait(90)
        #expect(sender.run?.health.detection.holds.isEmpty == false)
        #expect(history.story.filter { $0.contains("fell silent at once") } == [])
    }

    @Test(.slow) func `page for a long hold that all have`() throws {
        let history = try TwinHistory(seed: 1, hold: HoldRule(maxDuration: .seconds(120)))
        try history.wait(60)
        for node in history.nodes.indices { history.stop(node) }
        try history.wait(90)
        let messages = history.story.filter { $0.contains("fell silent at once") }
        let ofSingle = messages.count { $0.contains("single sends") }
        #expect(ofSingle > 0 && messages.count == 2 * ofSingle, "\(messages)")
    }

    @Test(.slow) func `count the time of a hold that all have had as an outage`() throws {
        let history = try TwinHistory(seed: 1, hold: HoldRule())
        try history.wait(60)
        for node in 0..<10 { history.stop(node) }
        try history.wait(60)
        for member in history.members {
            let times = try member.availability(from: Instant(nanoseconds: 0), for: .seconds(120))
            #expect(times["web/n0"]?.suspected ?? 0 > 50)
        }
    }

    @Test(.slow) func `say that they miss most nodes if they hold them without etcd`() throws {
        let history = try TwinHistory(seed: 1, hold: HoldRule(maxDuration: .seconds(120)))
        try history.wait(60)
        for member in history.members { member.cluster?.etcd.isCut = true }
        for node in history.nodes.indices { history.stop(node) }
        try history.wait(60)
        for member in history.members {
            #expect(member.problems.contains { $0.text.contains("misses most nodes") })
        }
    }

    @Test(.slow) func `do not take a run for hung whose end went to the others`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        let job = try NodeAnnouncement(identity: NodeIdentity(group: "jobs", name: "backup"), labels: [:])
        func send(_ report: Ping.Report) throws {
            var ping = Ping(report, of: job, interval: .seconds(86_400), reason: nil)
            ping.options = try JobOptions(texts: ["max_duration": "40s"])
            history.members[0].broadcast(ping)
            try history.wait(2)
        }
        try send(.alive)
        try send(.started)
        history.members[2].cluster?.etcd.isCut = true
        try send(.alive)
        try history.wait(15)
        history.server.stop()
        try history.wait(60)
        #expect(history.story.filter { $0.contains("jobs/backup is down") } == [])
    }

    /// Each ping goes to any detector, and no detector reaches another one.
    @Test(.slow, arguments: historySeeds(12, quickly: 3))
    func `tell of a run that has hung while etcd was away, and of no other`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let history = try TwinHistory(seed: seed, hasListen: false)
        let job = try NodeAnnouncement(identity: NodeIdentity(group: "etl", name: "load"), labels: [:])
        func send(_ report: Ping.Report, run: String, thenWait seconds: ClosedRange<Int>) throws {
            var ping = Ping(report, of: job, interval: .seconds(3600), reason: nil)
            ping.options = try JobOptions(texts: ["max_duration": "5s"])
            ping.options.runID = run
            history.members[.random(in: 0..<3, using: &random)].broadcast(ping)
            try history.wait(.random(in: seconds, using: &random))
        }
        let hangs = seed % 3 > 0
        try history.wait(20)
        try send(.alive, run: "before", thenWait: 5...10)
        history.server.stop()
        try history.wait(.random(in: 1...20, using: &random))
        try send(.started, run: "first", thenWait: 1...3)
        if !hangs { try send(.alive, run: "first", thenWait: 0...0) }
        try history.wait(.random(in: 6...60, using: &random))
        try send(.started, run: "second", thenWait: 1...3)
        try send(.alive, run: "second", thenWait: 0...20)
        history.server.start()
        try history.wait(25)
        let pages = history.story.count { $0.contains("sends firing") && $0.contains("etl/load") }
        #expect(pages == (hangs ? 1 : 0), "\(history.story.joined(separator: "\n"))")
        try history.wait(60)
        for member in history.members { #expect(!member.nodesInIncidents.contains(["etl/load"])) }
    }

    @Test(.slow) func `tell of no run that has hung within a pause while etcd was away`() throws {
        let history = try TwinHistory(seed: 1, hasListen: false)
        let job = try NodeAnnouncement(identity: NodeIdentity(group: "etl", name: "load"), labels: [:])
        func send(_ report: Ping.Report, thenWait seconds: Int) throws {
            var ping = Ping(report, of: job, interval: .seconds(3600), reason: nil)
            ping.options = try JobOptions(texts: ["max_duration": "3s"])
            history.members[1].broadcast(ping)
            try history.wait(seconds)
        }
        try history.wait(20)
        try send(.alive, thenWait: 10)
        let selection = NodeSelection(.node(job.identity))
        let request = try PauseRequest(.all(selection), for: .seconds(40), endsWhenHeard: false, reason: "work")
        history.members[0].ask(.detector(.pause(request)))
        try history.wait(5)
        history.server.stop()
        try history.wait(3)
        try send(.started, thenWait: 20)
        try send(.alive, thenWait: 20)
        history.server.start()
        try history.wait(40)
        #expect(history.story.filter { $0.contains("etl/load") } == [])
    }

    @Test(.slow) func `report the nodes of a lost zone, if one of them is left`() throws {
        let history = try TwinHistory(seed: 1, hold: HoldRule())
        try history.wait(60)
        history.server.stop()
        history.members[0].kill()
        history.members[1].kill()
        for node in 0..<7 { history.stop(node) }
        try history.wait(70)
        #expect(history.story.contains { $0.contains("d2 sends firing") && $0.contains("7 of 10 nodes") })
    }

    @Test(.slow) func `let another one send what the sender cannot deliver`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        func sender() -> SimulatedService? { history.members.first { $0.isSender } }
        let mute = try #require(sender())
        history.mute = [mute.name]
        history.stop(3)
        try history.wait(60)
        let successor = try #require(sender()).name
        #expect(
            successor != mute.name
                && history.story.contains { $0.contains("\(successor) sends") && $0.contains("web/n3") })
    }

    @Test(.slow) func `pass the role round only once if etcd has no room for the alerts`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        let members = history.members.compactMap(\.cluster)
        let sender = try #require(members.first { $0.part.member.isSender })
        let other = try #require(members.first { $0 !== sender })
        var failing = history.members[0].run?.health.receivers ?? []
        failing[0].failure = "no route"
        func handovers() -> [Bool] {
            var role = SenderRole()
            return [0, 100].map { start in
                for (detector, second) in [(other, 0), (sender, 1), (sender, 90)] {
                    role.advance(
                        detector.part.member, receivers: failing, isBehind: false,
                        to: history.server.now + .seconds(start + second))
                }
                return role.isSteppingBack
            }
        }
        #expect(handovers() == [true, true])
        sender.reports.put([.alerts(Array(repeating: 32, count: 2 << 20))], at: history.server.now)
        try history.wait(5)
        #expect(handovers() == [true, false])
    }

    @Test(.slow) func `keep the labels that a restored etcd has lost`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        let snapshot = history.server.data
        let node = try NodeAnnouncement(identity: history.nodes[3].identity, labels: ["rack": "new"])
        history.nodes[3] = node
        try history.wait(5)
        history.stop(3)
        history.server.stop()
        history.server.data = snapshot
        history.server.start()
        try history.wait(60)
        for member in history.members {
            #expect(member.cluster?.part.fleet[node.identity]?.labels == node.labels)
            #expect(member.ownLabels(of: node.identity) == node.labels)
        }
    }

    @Test(.slow) func `follow a step of the clock once most of them have it`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(20)
        let members = history.members.compactMap(\.cluster)
        let before = members[0].part.clock.offset
        for (index, blamed) in [["d0"], ["d2"], []].enumerated() {
            history.members[index].machine.clockError = .seconds(3600)
            try history.wait(5)
            for member in members {
                #expect(abs((member.part.clock.offset - before).seconds - (index == 0 ? 0 : 3600)) < 1)
                #expect(
                    member.part.status.problems?.map { String($0.prefix(15)) } == blamed.map { "the clock of " + $0 })
            }
        }
    }

    /// Each set has an order of its own, even within one process. A seed that has failed must fail again.
    @Test(.slow, arguments: [2000, 2001, 2002] as [UInt64])
    func `write the same to etcd in each run of a history`(
        seed: UInt64
    ) throws {
        let runs = try (0..<2).map { _ in
            let history = try TwinHistory(seed: seed, hold: HoldRule())
            try history.run()
            return history.server.data.history.map {
                "\($0.revision) \($0.key) \(String(decoding: $0.value ?? [], as: UTF8.self))"
            }
        }
        let difference = zip(runs[0], runs[1]).first { $0 != $1 }
        #expect(difference?.0 == difference?.1)
        #expect(runs[0].count == runs[1].count)
    }

    /// In these histories, the job succeeds again a few seconds after the detectors have voted on its missed run.
    @Test(.slow, arguments: [784_425_230, 784_425_260]) func `tell of a missed run that they find late`(
        seed: UInt64
    ) throws {
        let history = try TwinHistory(seed: seed, hold: seed % 3 == 0 ? nil : HoldRule(), hasListen: false)
        try history.run()
        #expect(history.violations == [])
    }

    /// In these histories, a detector starts with a wrong clock, or is restored from a backup.
    @Test(.slow, arguments: [1011, 1027, 1037]) func `answer alike after a start from an odd state`(seed: UInt64)
        throws
    {
        let history = try TwinHistory(seed: seed, hold: seed % 3 == 0 ? nil : HoldRule())
        try history.run()
        #expect(history.violations == [])
    }

    @Test(Soak.twins.trait) func `alert and answer like one that never fails`() async throws {
        let first = try Soak.twins.seed(short: 1000)
        try await withThrowingTaskGroup(of: Void.self) { group in
            let drawn = (0..<(Soak.isFull ? 500 : inFull(16, quickly: 6)) as Range<UInt64>).map { first &+ $0 }
            let kept: [UInt64] = [1010, 1114]
            for seed in kept + drawn {
                group.addTask {
                    let history = try TwinHistory(
                        seed: seed, hold: seed % 3 == 0 ? nil : HoldRule(), hasListen: seed % 10 != 0)
                    try history.run()
                    guard !history.violations.isEmpty else { return }
                    Issue.record("\((["seed \(seed)"] + history.violations + history.story).joined(separator: "\n"))")
                }
            }
            try await group.waitForAll()
        }
    }
}
