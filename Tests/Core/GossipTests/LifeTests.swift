import Foundation
import PhiAccrual
import PhiGossip
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

@Suite struct `A cluster that gossips for long` {
    private static let second: Int64 = 1_000_000_000

    private static func cluster(
        of size: Int, clockError: Int64 = 10_000_000, retention: Int64 = 86_400, maxBytes: Int = 20_000
    ) throws -> GossipCluster {
        var (configuration, network) = (GossipAgent.Configuration(), GossipNetwork())
        configuration.maxBytes = maxBytes
        (configuration.retention, network.clockError) = (retention * second, clockError)
        let watching = Detector.Configuration(levels: Level.standard, model: .adaptive())
        return try GossipCluster(of: size, configuration, detectors: 0, watching: watching, network: network, seed: 1)
    }

    @Test(.slow, arguments: historySeeds(20, quickly: 2))
    func `keeps its promises through a random life`(seed: UInt64) throws {
        var life = try GossipLife(seed: seed)
        life.run(steps: 10)
        #expect(life.faults == [])
    }

    @Test func `forgets a dead member in time, although its agents keep starting anew`() throws {
        var cluster = try Self.cluster(of: 4, retention: 60)
        cluster.start(0..<4)
        cluster.run(until: 5 * Self.second)
        cluster.crash(3)
        for turn in 0..<8 {
            cluster.crash(turn % 3)
            cluster.start(turn % 3, joining: (turn + 1) % 3)
            cluster.run(until: cluster.now + 10 * Self.second)
            if turn < 5 { #expect(cluster.agents[turn % 3].nodeCount == 3) }
        }
        #expect((0..<3).allSatisfy { cluster.agents[$0].nodeCount == 2 })
    }

    @Test func `passes all goodbyes to the last of a hundred agents`() throws {
        var cluster = try Self.cluster(of: 100)
        cluster.start(0..<100)
        cluster.run(until: 2 * Self.second)
        for number in 1..<100 { cluster.leave(number) }
        cluster.run(until: cluster.now + 2 * Self.second)
        #expect(cluster.agents[0].nodeCount == 0)
    }

    @Test(arguments: [0, 1_000_000, second])
    func `finds together after all have stopped, also if each first runs alone`(gap: Int64) throws {
        var cluster = try Self.cluster(of: 4)
        func run(_ numbers: Range<Int>, seeds: [Int]) {
            var start = GossipCluster.Start(seeds: seeds)
            start.keepsState = true
            for number in numbers { cluster.start(number, start) }
            cluster.run(until: cluster.now + 20 * Self.second)
            #expect(numbers.count == 1 || cluster.agents.allSatisfy { $0.nodeCount == 3 })
            for number in numbers {
                cluster.leave(number)
                cluster.run(until: cluster.now + gap)
            }
            cluster.run(until: cluster.now + 3 * Self.second)
        }
        run(0..<4, seeds: [0])
        for number in 0..<4 { run(number..<number + 1, seeds: []) }
        run(0..<4, seeds: [])
    }

    @Test(.slow, arguments: [10, 17, 30]) func `has no isolated agent if pushes leave no bytes for answers`(size: Int)
        throws
    {
        var cluster = try Self.cluster(of: size, maxBytes: 1000)
        cluster.start(0..<size)
        let isolated = (1...60).filter { seconds in
            cluster.run(until: Int64(seconds) * Self.second)
            return cluster.agents.contains { $0.isolation(at: Instant(nanoseconds: cluster.now)) != nil }
        }
        #expect(isolated == [])
    }

    /// Whole counters take 24 messages and 3,060 bytes a second.
    @Test(arguments: [(10_000_000, 12.0, 900.0), (500_000_000, 24.5, 1700)] as [(Int64, Double, Double)])
    func `needs half the bytes with digests, and half the messages if clocks agree`(
        clockError: Int64, messages: Double, bytes: Double
    ) throws {
        var cluster = try Self.cluster(of: 30, clockError: clockError)
        cluster.start(0..<30)
        cluster.run(until: 10 * Self.second)
        let before = (messages: cluster.messages, bytes: cluster.bytes, arrivals: cluster.arrivals)
        cluster.run(until: 20 * Self.second)
        #expect(Double(cluster.messages - before.messages) / 300 < messages)
        #expect(Double(cluster.bytes - before.bytes) / 300 < bytes)
        // Each agent gets each counter.
        #expect(abs(cluster.arrivals - before.arrivals - 30 * 29 * 10) < 30 * 29 / 4)
    }
}
