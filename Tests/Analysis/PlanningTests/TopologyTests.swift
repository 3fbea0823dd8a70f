import PhiAccrual
import PhiPlanning
import PhiTestSupport
import Testing

@Suite struct `Topologies` {
    private func fleet(_ nodes: Int, every interval: Duration = .seconds(1), relays: Int = 1) throws -> PlannedFleet {
        let size = try HeartbeatSize(
            of: try NodeIdentity(group: "nodes", name: "node-1"), every: interval.nanoseconds,
            announcing: 10_000_000_000, pinging: 7_000_000_000)
        return PlannedFleet(
            nodes: nodes, interval: interval.nanoseconds, size: size, relays: relays, gather: 500_000)
    }

    private func traffic(_ name: String, _ fleet: PlannedFleet) throws -> Topology.Traffic {
        try #require(Topology.all.first { $0.name == name }).traffic(of: fleet)
    }

    @Test(arguments: [(1_000, 999_000.0), (10_000, 99_990_000.0)])
    func `all-to-all sends a heartbeat for each ordered pair of nodes`(nodes: Int, messages: Double) throws {
        #expect(try traffic("all-to-all", fleet(nodes)).messages == messages)
    }

    @Test func `others send one heartbeat per node, or two with relays`() throws {
        let fleet = try fleet(1_000, every: .milliseconds(500), relays: 2)
        #expect(try traffic("hub", fleet).messages == 2_000)
        #expect(try traffic("ring", fleet).messages == 2_000)
        #expect(try traffic("hub with relays", fleet).messages == 4_000)
    }

    @Test func `a single node has no other one to watch it in a ring`() throws {
        let fleet = try fleet(1)
        #expect(try traffic("ring", fleet).bytes == 0)
        #expect(try traffic("all-to-all", fleet).bytes == 0)
        #expect(try traffic("hub", fleet).messages == 1)
    }

    @Test(.slow) func `an agent rests in a small cluster, and in a large one sends no more bytes than it may`()
        throws
    {
        let (small, large) = (try traffic("gossip", fleet(10)), try traffic("gossip", fleet(10_000)))
        // At most twelve pushes a second, and their answers.
        #expect((4...10).contains(small.messages / 10) && abs(large.messages / 10_000 - 24) < 0.5)
        #expect(small.source == .simulated && large.source == .extrapolated)
        #expect((20_000...23_000).contains(large.bytes / 10_000))
        #expect(try traffic("gossip", fleet(1)).bytes == 0)
    }

    @Test(.slow) func `a billion nodes have finite numbers`() throws {
        for topology in Topology.all {
            let traffic = try topology.traffic(of: try fleet(1_000_000_000, every: .milliseconds(1), relays: 100_000))
            #expect(traffic.messages >= 1e11 && traffic.bytes > traffic.messages && traffic.bytes.isFinite)
        }
    }

    @Test func `a heartbeat has the size of its frame, and one in ten seconds has the name`() throws {
        // 32 bytes and two of framing; the name adds 1 + 5 + 1 + 6 + 2 + 2 bytes.
        let size = try fleet(1).size
        #expect(abs(size.message - (34 + 17.0 / 10)) < 1e-9)
        // Two packets with headers of 20 + 32 bytes.
        #expect(abs(size.alone(10, connections: 0) - 10 * (size.message + 104)) < 1e-9)
        // PING and PONG have 9 and 7 bytes.
        #expect(abs(size.idle - (16 + 208) / 7.0) < 1e-9)
    }

    @Test func `heartbeats that a relay forwards share packets`() throws {
        let fleet = try fleet(100_000, relays: 1)
        let (hub, relayed) = (try traffic("hub", fleet), try traffic("hub with relays", fleet))
        // 50 of them gather in half a millisecond, so their headers hardly count.
        let forwarded = (relayed.bytes - hub.bytes) / 100_000
        #expect(forwarded > fleet.size.message && forwarded < fleet.size.message + 5)
    }
}
