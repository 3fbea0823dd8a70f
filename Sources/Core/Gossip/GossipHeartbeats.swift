import PhiAccrual

/// Translates newer counters into heartbeats for the local detector.
///
/// Each newer counter is one heartbeat, and the next in sequence: versions that were never seen were replaced by newer ones on their way,
/// and are no lost heartbeats. So the detector learns how often gossip brings news of a node.
///
/// The first one of a generation has the number of its version. So the numbers are never above the versions, and go on when this agent
/// starts again with the state of its detector.
package struct GossipHeartbeats: Sendable {
    private struct Last {
        var generation: UInt32 = 0
        var sequence: UInt32 = 0
    }
    /// By the number of the node.
    private var last: [Last] = []

    package init() {}

    /// The answer in the numbers that the detector knows; nil if it has no heartbeat of the node.
    package func peerAnswer(for answer: GossipEffects.Answer) -> PeerAnswer? {
        guard answer.node < last.count else { return nil }
        let entry = answer.silence.entry
        return PeerAnswer(
            peer: answer.peer, node: entry.key, incarnation: entry.counter.generation,
            sequence: last[answer.node].sequence,
            silence: Int64(answer.silence.milliseconds) * 1_000_000)
    }

    /// - Parameter interval: How often agents raise their counters, in nanoseconds.
    package mutating func heartbeat(for arrival: GossipEffects.Arrival, every interval: Int64) -> Heartbeat {
        if arrival.node >= last.count { last += Array(repeating: Last(), count: arrival.node + 1 - last.count) }
        let (counter, before) = (arrival.counter, last[arrival.node])
        let sequence =
            if counter.generation == before.generation {
                before.sequence &+ 1
            } else if counter.isGoodbye {
                // A restored detector may know later versions than the agent saved.
                arrival.formerVersion &+ UInt32(clamping: SavedMembers.interval.nanoseconds / max(1, interval) + 3)
            } else {
                counter.version
            }
        last[arrival.node] = Last(generation: counter.generation, sequence: sequence)
        return Heartbeat(
            key: arrival.key, incarnation: arrival.counter.generation, sequence: last[arrival.node].sequence,
            announcedInterval: interval, isLeaving: arrival.counter.isGoodbye)
    }
}
