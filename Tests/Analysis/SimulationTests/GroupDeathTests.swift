import PhiAccrual
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

@Suite struct `The silence of a whole group` {
    /// Changes of holds, and the first suspicion of each wave, in whole seconds.
    private func run(_ faults: String, web: String = "", hold: HoldRule = HoldRule()) throws -> (
        holds: [HoldChange], waves: [Int64]
    ) {
        let text = "nodes 12 group=web \(web)\nnodes 30 group=db\nlearn 60s\nrun 200s\n\(faults)"
        let detector = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
        let settings = Simulation.Settings(
            detector: detector, levels: Level.standard(for: detector), hold: hold, onClose: .intervals(2))
        var (holds, suspicions): ([HoldChange], [Int64]) = ([], [])
        _ = try Simulation(try Scenario(parsing: text, file: "test"), seed: 1).run(settings) { event, time in
            if case .hold(let change) = event { holds.append(change) }
            if case .transition(let change) = event, change.level == 0, change.to == .suspected {
                suspicions.append(time / .seconds(1))
            }
        }
        try #require(suspicions.count.isMultiple(of: 12))
        return (holds, stride(from: 11, to: suspicions.count, by: 12).map { suspicions[$0] })
    }

    @Test func `is held for one reconnection time if the connections closed`() throws {
        let (holds, waves) = try run("at 0s crash all group=web")
        #expect(holds.map(\.phase) == [.begins, .expired] && holds[0].closed == 12)
        #expect(holds[1].at - holds[0].at == .seconds(5) && waves.count == 1 && waves[0] < 10)
        var hold = HoldRule()
        hold.reconnectionTime = .seconds(15)
        #expect(try run("at 0s crash all group=web", hold: hold).waves == [waves[0] + 10])
    }

    @Test(arguments: [
        ("at 0s cut all group=web for=20s", ""), ("at 0s disconnect all group=web", ""),
        ("at 0s disconnect 1 group=web\nat 0s cut all group=web for=20s", "relay=r"),
        ("at 0s cut all group=web for=20s\nat 60s cut all group=web for=20s", ""),
    ])
    func `causes no suspicion after a cut, or a restart of a proxy or a relay`(faults: String, web: String) throws {
        let (holds, waves) = try run(faults, web: web)
        #expect(waves.isEmpty && holds.allSatisfy { $0.closed == 0 })
    }

    @Test(arguments: [4, 10, 60])
    func `is not held again after restarts, until the network is at fault`(down: Int) throws {
        let (holds, waves) = try run(
            """
            at 0s restart all group=web after=\(down)s
            at 80s cut all group=web for=8s
            at 140s cut all group=web for=20s
            """)
        #expect(
            holds.filter { $0.phase == .begins || $0.phase == .omitted }.map(\.phase) == [.begins, .omitted, .begins])
        #expect(holds.first { $0.phase == .omitted }?.restarted ?? 0 >= 3)
        #expect(waves.filter { $0 >= 80 }.map { $0 < 86 } == [true])
    }

    @Test func `is held after restarts if its relay restarts`() throws {
        let faults =
            "at 0s restart all group=web after=10s\nat 80s disconnect 1 group=web\nat 80001ms cut all group=web for=20s"
        let (holds, waves) = try run(faults, web: "relay=r")
        #expect(holds.count { $0.phase == .begins } == 2 && waves.isEmpty)
    }

    @Test func `is found in each round of a crash loop`() throws {
        #expect(try run("at 0s crash-loop all group=web up=20s down=10s for=140s").waves.count == 6)
    }
}
