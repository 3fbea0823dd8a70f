import PhiAccrual
import PhiEvents
import PhiGossip
import Testing

@Suite struct `An agent's members` {
    private static let start: Int64 = 1_700_000_000
    private var effects = GossipEffects()

    private static func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }
    private static func agent(_ name: String, seeds: [String] = [], after downtime: Int64 = 0) throws -> GossipAgent {
        var configuration = GossipAgent.Configuration()
        configuration.seeds = seeds
        return GossipAgent(
            configuration, as: try `An agent that gossips`.peer(name), civilTime: (start + downtime) * 1_000_000_000,
            at: at(0), seed: 1)
    }
    private static func news(of peer: GossipPeer, version: UInt32, from sender: String = "b") throws -> GossipMessage {
        var message = GossipMessage(sender: try `An agent that gossips`.peer(sender).announcement.key)
        message.newPeers = [.init(peer: peer, counter: HeartbeatCounter(generation: UInt32(start), version: version))]
        return message
    }
    private mutating func saved() throws -> SavedMembers {
        var agent = try Self.agent("a")
        agent.receive(try Self.news(of: `An agent that gossips`.peer("b"), version: 5), at: Self.at(0), into: &effects)
        effects.removeAll()
        return agent.saved(at: Self.at(0))
    }
    private mutating func run(_ agent: inout GossipAgent, until seconds: Int64) {
        while agent.nextStep <= Self.at(seconds) { agent.advance(to: agent.nextStep, into: &effects) }
    }

    @Test mutating func `are expected until they are heard, also one whose address the agent has now`() throws {
        var (agent, dead) = (try Self.agent("a"), try `An agent that gossips`.peer("c"))
        dead.address = agent.me.address
        agent.receive(try Self.news(of: dead, version: 5), at: Self.at(0), into: &effects)
        run(&agent, until: 8)
        #expect(effects.findings == [.expected(dead.announcement)] && effects.messages.isEmpty)
        agent.receive(try Self.news(of: dead, version: 6), at: Self.at(8), into: &effects)
        #expect(effects.findings.last == .expectedNoLonger(dead.announcement.identity))
    }

    @Test mutating func `show no life by a counter that is newer than a saved one`() throws {
        var agent = try Self.agent("a", after: 100)
        let other = try `An agent that gossips`.peer("b")
        #expect(agent.restore(try saved(), at: Self.at(0)) == [other.announcement.identity])
        for version: UInt32 in [40, 41] {
            agent.receive(try Self.news(of: other, version: version), at: Self.at(1), into: &effects)
        }
        #expect(effects.arrivals.map(\.counter.version) == [41])
    }

    @Test mutating func `are only addresses to join through after the retention`() throws {
        var agent = try Self.agent("a", after: 100_000)
        #expect(agent.restore(try saved(), at: Self.at(0)).isEmpty && agent.nodeCount == 0)
        run(&agent, until: 0)
        #expect(effects.messages.map(\.to) == [.address("tcp://b:7713")])
    }

    @Test mutating func `are saved in bytes that stay readable, and not for another cluster`() throws {
        let saved = try saved()
        let bytes = saved.encoded(cluster: "shop")
        let golden =
            "010400000073686f700100000000f15365050000008b1aff7be1f126780c0000007463703a2f2f62"
            + "3a3737313309000000026462016202007b7d00f153650000000000000000"
        #expect(bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined() == golden)
        #expect(try SavedMembers(decoding: bytes, cluster: "shop") == saved)
        #expect(throws: SavedMembers.Unusable.self) { try SavedMembers(decoding: bytes, cluster: "other") }
        for count in bytes.indices {
            #expect(throws: SavedMembers.Unusable.self) {
                try SavedMembers(decoding: Array(bytes.prefix(count)), cluster: "shop")
            }
        }
    }

    @Test mutating func `are known to be missing if pushes arrive, but no answers`() throws {
        var agent = try Self.agent("a", seeds: ["tcp://b:7713"])
        run(&agent, until: 9)
        #expect(agent.isolation(at: Self.at(9)) == nil && agent.isolation(at: Self.at(10)) == .noMessages)
        var message = try Self.news(of: `An agent that gossips`.peer("b"), version: 5)
        message.wantsAnswer = true
        message.entries = [.init(key: agent.me.announcement.key, counter: agent.counter)]
        agent.receive(message, at: Self.at(11), into: &effects)
        #expect(agent.isolation(at: Self.at(11)) == .noAnswers)
        message.wantsAnswer = false
        agent.receive(message, at: Self.at(12), into: &effects)
        #expect(agent.isolation(at: Self.at(12)) == nil)
    }

    @Test mutating func `are not missed by a first agent`() throws {
        var agent = try Self.agent("a")
        run(&agent, until: 60)
        #expect(agent.isolation(at: Self.at(60)) == nil)
    }
}
