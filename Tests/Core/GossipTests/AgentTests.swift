import PhiAccrual
import PhiEvents
import PhiGossip
import Testing

@Suite struct `An agent that gossips` {
    static let generation: UInt32 = 1_700_000_000
    private var effects = GossipEffects()

    static func peer(_ name: String) throws -> GossipPeer {
        GossipPeer(
            announcement: try NodeAnnouncement(identity: NodeIdentity(group: "db", name: name)),
            address: "tcp://\(name):7713")
    }
    private static func agent(_ name: String, retention: Duration = .seconds(86_400), maxNodes: Int = 10) throws
        -> GossipAgent
    {
        var configuration = GossipAgent.Configuration()
        (configuration.retention, configuration.maxNodes) = (retention.nanoseconds, maxNodes)
        return GossipAgent(
            configuration, as: try peer(name), civilTime: Int64(generation) * 1_000_000_000,
            at: Instant(nanoseconds: 0), seed: 1)
    }
    private static func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }
    private static func counter(_ version: UInt32, generation: UInt32 = generation) -> HeartbeatCounter {
        HeartbeatCounter(generation: generation, version: version)
    }
    private static func message(_ peer: GossipPeer, _ counter: HeartbeatCounter, isNew: Bool = false) -> GossipMessage {
        var message = GossipMessage(sender: peer.announcement.key)
        if isNew {
            message.newPeers = [.init(peer: peer, counter: counter)]
        } else {
            message.entries = [.init(key: peer.announcement.key, counter: counter)]
        }
        return message
    }

    @Test mutating func `takes only a newer counter for a sign of life`() throws {
        let other = try Self.peer("b")
        var agent = try Self.agent("a")
        agent.receive(Self.message(other, Self.counter(5), isNew: true), at: Self.at(1), into: &effects)
        #expect(effects.arrivals.isEmpty && agent.nodeCount == 1)
        for version in [5, 4, 12, 11] as [UInt32] {
            agent.receive(Self.message(other, Self.counter(version)), at: Self.at(2), into: &effects)
        }
        #expect(effects.arrivals.map(\.counter.version) == [12])
    }

    @Test mutating func `learns all others when it joins through an agent that has run for long`() throws {
        var (seed, newcomer) = (try Self.agent("seed"), try Self.agent("new"))
        let now = Self.at(100)
        seed.receive(Self.message(try Self.peer("other"), Self.counter(5), isNew: true), at: now, into: &effects)
        var message = Self.message(try Self.peer("new"), Self.counter(1), isNew: true)
        message.wantsAnswer = true
        for _ in 0..<2 {
            seed.receive(message, at: now, into: &effects)
            let answer = try #require(effects.messages.last).message
            newcomer.receive(answer, at: now, into: &effects)
            message = try #require(effects.messages.last).message
        }
        #expect(newcomer.nodeCount == 2)
    }

    @Test mutating func `counts a counter that jumps as one heartbeat`() throws {
        let other = try Self.peer("b")
        var (agent, heartbeats) = (try Self.agent("a"), GossipHeartbeats())
        agent.receive(Self.message(other, Self.counter(5), isNew: true), at: Self.at(1), into: &effects)
        for version in [6, 13, 14] as [UInt32] {
            agent.receive(Self.message(other, Self.counter(version)), at: Self.at(2), into: &effects)
        }
        let sent = effects.arrivals.map { heartbeats.heartbeat(for: $0, every: 1) }
        #expect(sent.map(\.sequence) == [6, 7, 8])
        #expect(sent.allSatisfy { $0.incarnation == Self.generation && $0.sent == nil })
    }

    @Test mutating func `keeps a goodbye whatever older counters say`() throws {
        let other = try Self.peer("b")
        var agent = try Self.agent("a")
        agent.receive(Self.message(other, Self.counter(5), isNew: true), at: Self.at(1), into: &effects)
        agent.receive(Self.message(other, .goodbye(of: Self.generation)), at: Self.at(2), into: &effects)
        agent.receive(Self.message(other, Self.counter(900)), at: Self.at(3), into: &effects)
        #expect(effects.arrivals.map(\.counter.isGoodbye) == [true])
        // Its next life is news, with the address that it has then.
        var restarted = other
        restarted.address = "tcp://elsewhere:7713"
        let next = Self.counter(1, generation: Self.generation + 4)
        effects.removeAll()
        agent.receive(Self.message(other, next), at: Self.at(4), into: &effects)
        #expect(effects.arrivals.isEmpty && effects.messages.last?.message.requests == [other.announcement.key])
        agent.receive(Self.message(restarted, next, isNew: true), at: Self.at(4), into: &effects)
        #expect(effects.arrivals.map(\.counter) == [next] && agent.nodeCount == 1)
        #expect(agent.directory[effects.arrivals[0].node]?.address == restarted.address)
    }

    @Test mutating func `does not revive a forgotten node by an old counter`() throws {
        let other = try Self.peer("b")
        var agent = try Self.agent("a", retention: .seconds(60))
        agent.receive(Self.message(other, Self.counter(5), isNew: true), at: Self.at(1), into: &effects)
        for second in 2..<80 { agent.advance(to: Self.at(Int64(second)), into: &effects) }
        #expect(agent.nodeCount == 0)
        effects.removeAll()
        agent.receive(Self.message(other, Self.counter(5)), at: Self.at(81), into: &effects)
        agent.receive(Self.message(other, Self.counter(5), isNew: true), at: Self.at(81), into: &effects)
        #expect(agent.nodeCount == 0 && effects.arrivals.isEmpty)
        agent.receive(Self.message(other, Self.counter(6), isNew: true), at: Self.at(82), into: &effects)
        #expect(agent.nodeCount == 1)
    }

    @Test mutating func `moves above a newer counter under its own name, once a minute`() throws {
        let me = try Self.peer("a")
        var agent = try Self.agent("a")
        agent.receive(Self.message(me, Self.counter(9)), at: Self.at(1), into: &effects)
        #expect(agent.counter == Self.counter(1, generation: Self.generation + 1))
        #expect(effects.findings.isEmpty)
        // Only another agent with this name can be above the new generation.
        for second in 2..<60 {
            agent.receive(
                Self.message(me, Self.counter(1, generation: Self.generation + 2)), at: Self.at(Int64(second)),
                into: &effects)
        }
        #expect(agent.counter.generation == Self.generation + 1)
        #expect(effects.findings == [.duplicateName(generation: Self.generation + 2)])
        agent.receive(
            Self.message(me, Self.counter(1, generation: Self.generation + 2)), at: Self.at(61), into: &effects)
        #expect(agent.counter.generation == Self.generation + 3)
    }

    @Test mutating func `reaches an agent whose name another one has`() throws {
        var (first, second) = (try Self.peer("b"), try Self.peer("b"))
        (first.address, second.address) = ("tcp://first:7713", "tcp://second:7713")
        let newer = Self.counter(1, generation: Self.generation + 9)
        var agent = try Self.agent("a")
        agent.receive(Self.message(second, newer, isNew: true), at: Self.at(1), into: &effects)
        effects.removeAll()
        agent.receive(Self.message(first, Self.counter(50), isNew: true), at: Self.at(2), into: &effects)
        let message = try #require(effects.messages.first { $0.to == .address(first.address) }).message
        #expect(message.entries == [.init(key: first.announcement.key, counter: newer)])
    }

    @Test mutating func `refuses counters from the future, its own address, and too many nodes`() throws {
        var agent = try Self.agent("a", maxNodes: 2)
        let others = try ["b", "c", "d"].map(Self.peer)
        let future = Self.counter(1, generation: Self.generation + 200_000)
        agent.receive(Self.message(others[0], future, isNew: true), at: Self.at(1), into: &effects)
        #expect(agent.refusals[.future] == 1 && agent.nodeCount == 0)
        agent.receive(Self.message(others[0], Self.counter(1), isNew: true), at: Self.at(1), into: &effects)
        agent.receive(Self.message(others[0], Self.counter(.max - 1)), at: Self.at(1), into: &effects)
        #expect(agent.refusals[.future] == 2 && effects.arrivals.isEmpty)

        var impostor = others[1]
        impostor.address = agent.me.address
        agent.receive(Self.message(impostor, Self.counter(1), isNew: true), at: Self.at(1), into: &effects)
        #expect(agent.refusals[.ownAddress] == 1 && agent.nodeCount == 1)

        for other in others {
            agent.receive(Self.message(other, Self.counter(2), isNew: true), at: Self.at(2), into: &effects)
        }
        #expect(agent.refusals[.nodeLimit] == 1 && agent.nodeCount == 2)
        // The refused ones cost the others nothing.
        agent.receive(Self.message(others[0], Self.counter(3)), at: Self.at(3), into: &effects)
        #expect(effects.arrivals.last?.counter == Self.counter(3))
    }
}
