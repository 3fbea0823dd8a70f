import PhiAccrual
import PhiGossip
import PhiSimulation

/// What the agents of `phi gossip` send, with its default settings.
enum GossipTraffic {
    /// Larger clusters take seconds to simulate.
    static let maxSimulated = 100

    /// Simulates the cluster. In a larger one, each agent sends about as many messages, with more counters, until it reaches its limit.
    @Sendable static func of(_ fleet: PlannedFleet) throws -> Topology.Traffic {
        guard fleet.nodes > 1 else { return Topology.Traffic(messages: 0, bytes: 0) }
        var measurements = GossipMeasurements(watching: .init(levels: Level.standard, model: .adaptive()))
        measurements.configuration.every = max(fleet.interval, GossipAgent.Configuration.intervals.lowerBound)
        measurements.configuration.readsDigests = measurements.configuration.allowsDigests(among: fleet.nodes)
        let agents = min(fleet.nodes, maxSimulated)
        let (messages, simulated, _) = try measurements.traffic(agents: agents)
        // Each message has a header, and a digest or the counter of its sender.
        var least = GossipMessage(sender: NodeKey(rawValue: 0))
        if measurements.configuration.readsDigests { least.digest = GossipDigest() }
        let fixed = messages * Double(least.size + (least.digest == nil ? GossipMessage.Entry.size : 0))
        let counters = max(0, simulated - fixed) * Double(fleet.nodes - 1) / Double(agents - 1)
        let bytes = min(fixed + counters, Double(measurements.configuration.maxBytes))
        let packet = HeartbeatSize.framed(Int(bytes / messages)) + HeartbeatSize.perSegment
        return Topology.Traffic(
            messages: messages * Double(fleet.nodes), bytes: messages * packet * Double(fleet.nodes),
            source: agents == fleet.nodes ? .simulated : .extrapolated)
    }
}
