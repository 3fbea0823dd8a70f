import PhiAccrual

/// The last moments of an agent that leaves.
struct Farewell: Sendable {
    let start: Instant
    var nextRound: Instant
    /// Numbers of the peers that answered with the goodbye of this agent.
    var confirmers: Set<Int> = []
    var isOver = false
}

// How an agent leaves. Its peers may be leaving too, so it passes on all goodbyes that it knows, until peers that stay have them.

extension GossipAgent {
    private static var maxFarewell: Duration { .seconds(2) }
    private static var farewellRound: Duration { .milliseconds(100) }
    private static var peersPerFarewellRound: Int { 16 }

    /// Whether the agent has said goodbye, and does nothing more.
    package var hasLeft: Bool { farewell?.isOver ?? false }

    /// Begins to say goodbye. Go on with `advance` and `receive` until `hasLeft`, which takes at most two seconds.
    package mutating func leave(at now: Instant, into effects: inout GossipEffects) {
        guard farewell == nil else { return }
        counter = .goodbye(of: counter.generation)
        farewell = Farewell(start: now, nextRound: now)
        continueFarewell(at: now, into: &effects)
    }

    mutating func continueFarewell(at now: Instant, into effects: inout GossipEffects) {
        guard let state = farewell, !state.isOver, now >= state.nextRound else { return }
        farewell?.nextRound = now + Self.farewellRound
        var message = GossipMessage(sender: key)
        message.wantsAnswer = true
        message.entries = goodbyes
        message.questions = [key]  // the answer shows that the peer has the goodbye
        let peers = records.indices.filter { isReachable($0) && !state.confirmers.contains($0) }.shuffled(
            using: &random)
        let present = peers.filter { isPresent($0, at: now) }
        for peer in (present.isEmpty ? peers : present).prefix(Self.peersPerFarewellRound) {
            send(message, to: .node(peer), into: &effects)
        }
        endFarewellIfDone(at: now)
    }

    /// The goodbye of this agent, and those of others.
    var goodbyes: [GossipMessage.Entry] {
        let others = records.indices.filter { records[$0].counter.isGoodbye }.prefix(GossipMessage.maxEntries - 1)
        return [.init(key: key, counter: counter)]
            + others.map { .init(key: directory.key(of: $0), counter: records[$0].counter) }
    }

    mutating func noteConfirmation(in message: GossipMessage, from sender: Int, at now: Instant) {
        if message.silences.contains(where: { $0.entry == .init(key: key, counter: counter) }) {
            farewell?.confirmers.insert(sender)
        }
        endFarewellIfDone(at: now)
    }

    private mutating func endFarewellIfDone(at now: Instant) {
        guard let state = farewell else { return }
        let staying = records.indices.count { isReachable($0) && isPresent($0, at: now) }
        let confirmed = state.confirmers.count { isReachable($0) }
        if now >= state.start + Self.maxFarewell || confirmed >= min(configuration.fanout, staying) {
            farewell?.isOver = true
        }
    }
}
