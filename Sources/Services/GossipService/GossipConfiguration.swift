import PhiAccrual
import PhiEvents
import PhiGossip
import PhiZeroMQ

/// What an agent of a cluster without a coordinator needs to know.
package struct GossipConfiguration: Hashable, Sendable {
    /// Agents of other clusters are refused.
    package var cluster: String
    package var announcement: NodeAnnouncement
    /// Endpoint to bind, for other agents.
    package var bind: Endpoint
    /// How other agents reach this one; nil: at `bind`.
    package var advertise: Endpoint?
    /// Running agents to join through, with their keys.
    package var join: [Endpoint] = []
    /// How many other agents must agree with a suspicion.
    package var confirmations = 0
    /// The folder in which the agent keeps its members; nil: none.
    package var state: String?
    /// The seeds are taken from `join`.
    package var settings = GossipAgent.Configuration()

    package init(cluster: String, announcement: NodeAnnouncement, bind: Endpoint) {
        (self.cluster, self.announcement, self.bind) = (cluster, announcement, bind)
    }

    /// Why the configuration is invalid; nil if it is valid.
    package var mistake: String? {
        if let reason = NodeIdentity.invalidity(ofName: cluster) {
            return "invalid cluster name \"\(cluster.escapingControls)\": \(reason)"
        }
        for (option, endpoint) in [("--bind", bind)] + (advertise.map { [("--advertise", $0)] } ?? [])
            + join.map({ ("--join", $0) }) where !GossipConnections.isUsable(endpoint.address)
        {
            return "\(option) \(endpoint) is not an address of an agent: write, for example, tcp://127.0.0.1:7713"
        }
        if bind.hasAnyHost, advertise == nil {
            return "--bind \(bind) does not say how other agents reach this one: add --advertise tcp://HOST:PORT"
        }
        if !GossipAgent.Configuration.intervals.contains(settings.every) {
            let interval = Duration.nanoseconds(settings.every).notation
            return "--every \(interval) is out of range: give a time from 100ms to 1h"
        }
        if !Self.fanouts.contains(settings.fanout) {
            return "--fanout \(settings.fanout) is out of range: give a number from 1 to 16"
        }
        if !Self.byteRates.contains(settings.maxBytes) {
            return "--max-bytes \(settings.maxBytes) is out of range: give 1000 to 1000000000 bytes per second"
        }
        return nil
    }

    private static let fanouts = 1...16
    private static let byteRates = 1000...1_000_000_000
}

/// A configuration of an agent that cannot be used.
package struct InvalidGossip: Error, Hashable, Sendable, CustomStringConvertible {
    package let reason: String
    package var description: String { reason }
}

extension Endpoint {
    fileprivate var hasAnyHost: Bool { host == "*" || host == "0.0.0.0" || host == "[::]" }
}
