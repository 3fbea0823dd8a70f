import PhiAccrual

/// A fleet of nodes that send heartbeats with one interval.
package struct PlannedFleet: Hashable, Sendable {
    package var nodes: Int
    package var interval: Int64  // ns
    package var size: HeartbeatSize
    /// Number of relays, in the topology that has them.
    package var relays: Int
    /// Nanoseconds for which a relay collects heartbeats.
    package var gather: Int64

    package init(nodes: Int, interval: Int64, size: HeartbeatSize, relays: Int, gather: Int64) {
        (self.nodes, self.interval, self.size) = (nodes, interval, size)
        (self.relays, self.gather) = (relays, gather)
    }

    /// Number of nodes that watch others. A single node has none to watch.
    fileprivate var peers: Int { nodes > 1 ? nodes : 0 }
    /// Heartbeats per second, if each node sends one per interval.
    fileprivate var rate: Double { Double(nodes) * 1e9 / Double(interval) }
}

/// Who sends heartbeats to whom. Numbers are floating-point, because 10⁹ nodes that watch each other have 10¹⁸ pairs.
package struct Topology: Sendable {
    package struct Traffic: Hashable, Sendable {
        /// Per second, in the whole fleet.
        package var messages, bytes: Double
        package var source = Plan.Source.computed
    }
    /// The work of one detector.
    package enum Workload: Hashable, Sendable {
        /// It receives the heartbeats of `nodes` nodes.
        case heartbeats(nodes: Int, connections: Int)
        /// It belongs to one agent of a cluster.
        case gossip(agents: Int)
    }
    package let name: String
    /// How many detectors there are, and the work of each.
    let detectors: @Sendable (PlannedFleet) -> (count: Int, each: Workload)
    private let traffic: @Sendable (PlannedFleet) throws -> Traffic

    package func traffic(of fleet: PlannedFleet) throws -> Traffic { try traffic(fleet) }

    /// All topologies, from the most traffic in a large fleet to the least.
    package static let all = [
        Topology(
            name: "all-to-all", detectors: { ($0.peers, .heartbeats(nodes: $0.nodes - 1, connections: $0.nodes - 1)) },
            traffic: { direct($0, Double($0.nodes) * (Double($0.nodes) - 1)) }),
        Topology(name: "gossip", detectors: { ($0.peers, .gossip(agents: $0.nodes)) }, traffic: GossipTraffic.of),
        Topology(
            name: "hub with relays", detectors: { (1, .heartbeats(nodes: $0.nodes, connections: $0.relays)) },
            traffic: relayed),
        Topology(
            name: "hub", detectors: { (1, .heartbeats(nodes: $0.nodes, connections: $0.nodes)) },
            traffic: { direct($0, Double($0.nodes)) }),
        // Each node watches the one before it.
        Topology(
            name: "ring", detectors: { ($0.peers, .heartbeats(nodes: 1, connections: 1)) },
            traffic: { direct($0, Double($0.peers)) }),
    ]

    /// Each connection carries the heartbeats of one node.
    private static func direct(_ fleet: PlannedFleet, _ connections: Double) -> Traffic {
        let messages = connections * 1e9 / Double(fleet.interval)
        return Traffic(messages: messages, bytes: fleet.size.alone(messages, connections: connections))
    }

    @Sendable private static func relayed(_ fleet: PlannedFleet) -> Traffic {
        let (nodes, relays) = (direct(fleet, Double(fleet.nodes)), Double(fleet.relays))
        let forwarded = fleet.size.gathered(fleet.rate / relays, for: Double(fleet.gather) / 1e9)
        return Traffic(messages: 2 * nodes.messages, bytes: nodes.bytes + relays * forwarded)
    }
}
