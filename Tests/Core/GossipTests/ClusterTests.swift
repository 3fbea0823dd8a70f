import PhiAccrual
import PhiGossip
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

@Suite struct `A cluster that gossips` {
    private static let second: Int64 = 1_000_000_000

    private static func cluster(
        of size: Int, detectors: Int = 0, maxBytes: Int = 20_000, confirmations: Int = 0, seed: UInt64 = 1
    ) throws -> GossipCluster {
        var configuration = GossipAgent.Configuration()
        configuration.maxBytes = maxBytes
        var watching = Detector.Configuration(
            levels: Level.standard, model: .adaptive(.init(profile: NetworkProfile.any?.lateness)))
        watching.rules.all.hold = HoldRule()
        watching.rules.all.confirmations = confirmations
        return try GossipCluster(of: size, configuration, detectors: detectors, watching: watching, seed: seed)
    }

    @Test(arguments: inFull([1, 2, 3] as [UInt64], quickly: [1])) func `knows a new agent after a few rounds`(
        seed: UInt64
    ) throws {
        let size = 64
        var cluster = try Self.cluster(of: size + 1, seed: seed)
        cluster.start(0..<size)
        cluster.run(until: 5 * Self.second)
        cluster.start(size, joining: 3)
        cluster.run(until: cluster.now + 6 * Self.second)  // log₂ 64 periods
        #expect((0..<size).allSatisfy { cluster.agents[$0].counter(of: size) != nil })
        #expect(cluster.agents[size].nodeCount == size)
    }

    @Test(arguments: inFull([1, 2, 3] as [UInt64], quickly: [1]))
    func `learns all names within the limit on bytes when many join through one seed at once`(seed: UInt64) throws {
        let size = 60
        var cluster = try Self.cluster(of: size, seed: seed)
        cluster.start(0..<1)
        for number in 1..<size { cluster.start(number, joining: 0) }
        cluster.run(until: 6 * Self.second)  // log₂ 64 periods
        #expect(cluster.agents.allSatisfy { $0.nodeCount == size - 1 })
    }

    @Test func `learns all names, and keeps its limit, when counters alone would use all bytes`() throws {
        var cluster = try Self.cluster(of: 10, maxBytes: 1000)
        cluster.start(0..<1)
        for number in 1..<10 { cluster.start(number, joining: 0) }
        cluster.run(until: 9 * Self.second)
        // The bytes of one second at once, and what names overdraw.
        #expect(cluster.bytes <= 10 * (1000 * 10 + 500))
        cluster.run(until: 30 * Self.second)
        #expect(cluster.agents.allSatisfy { $0.nodeCount == 9 })
    }

    @Test func `spreads a goodbye`() throws {
        var cluster = try Self.cluster(of: 40)
        cluster.start(0..<40)
        cluster.run(until: 5 * Self.second)
        cluster.leave(7)
        cluster.run(until: cluster.now + 15 * Self.second)
        #expect((0..<40).allSatisfy { $0 == 7 || cluster.agents[$0].counter(of: 7)?.isGoodbye == true })
    }

    @Test(.slow) func `sends no more than it may, and less often instead`() throws {
        var cluster = try Self.cluster(of: 100, maxBytes: 2000)
        cluster.start(0..<100)
        cluster.run(until: 30 * Self.second)
        // Each agent may send the bytes of one second at once.
        #expect(cluster.bytes <= 100 * 2000 * 31)
        #expect(cluster.agents.allSatisfy { $0.interval > 2 * Self.second })
    }

    @Test(.slow, arguments: [0, 3, 16]) func `asks other agents about a crash`(confirmations: Int) throws {
        var cluster = try Self.cluster(of: 12, detectors: 1, confirmations: confirmations)
        cluster.start(0..<12)
        cluster.run(until: 60 * Self.second)
        cluster.crash(11)
        cluster.run(until: 75 * Self.second)
        var suspicions: [Evidence] = []
        for case .transition(let change) in cluster.observers[0].events where change.to == .suspected {
            suspicions.append(change.evidence)
        }
        try #require(suspicions.count == 1)
        let (peers, timeout) = (try #require(suspicions[0].peers), try #require(suspicions[0].timeout))
        #expect(peers.answered >= 5)
        switch confirmations {
        case 0: #expect(peers.delay == 0)
        case 3: #expect(peers.agreed == 3 && peers.delay < timeout / 3)
        default: #expect(peers.agreed <= 10 && peers.delay == timeout)
        }
    }

    @Test(.slow) func `spreads its counters over an interval that has grown`() throws {
        var cluster = try Self.cluster(of: 100, maxBytes: 1000)
        cluster.start(0..<100)
        cluster.run(until: 20 * Self.second)
        for _ in 0..<10 {
            let before = cluster.agents.map(\.counter)
            cluster.run(until: cluster.now + Self.second)
            #expect(zip(before, cluster.agents).count { $0 != $1.counter } < 35)
        }
    }

    @Test func `holds suspicions in an agent that is cut off`() throws {
        var cluster = try Self.cluster(of: 12, detectors: 12)
        cluster.start(0..<12)
        cluster.run(until: 60 * Self.second)
        let cut = cluster.now
        cluster.move(11..<12, toSide: 1)
        cluster.run(until: cut + 15 * Self.second)
        let alone = cluster.counts(of: 11..<12, from: cut)
        #expect(alone.holds == 1 && alone.suspicions == 0)
        let others = cluster.counts(of: 0..<11, from: cut)
        #expect(others.holds == 0 && others.suspicions == 11)

        cluster.move(11..<12, toSide: 0)
        cluster.run(until: cluster.now + 30 * Self.second)
        #expect(cluster.suspicions == 0)
    }
}
